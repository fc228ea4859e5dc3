# `make demo` and `make test` set everything up by themselves; `make demo TORCH=cpu` does so without the CUDA libraries.
# Without make: sh tools/bootstrap && .venv/bin/vidgen demo --overwrite
.DEFAULT_GOAL := help
.PHONY: help demo test test-long test-promises test-slow test-browser test-gpu test-newest fuzz mutants kill lint lint-here lint-windows docs bench export-table clean
export TORCH
# Rewriting the assertions of all tests takes each process 20 seconds, unless pytest may keep the result.
test test-long test-promises test-slow test-browser test-gpu: export PYTHONDONTWRITEBYTECODE =

help: ## show this list
	@sed -n 's/^\([a-z-]*\):.*## \(.*\)/make \1\t\2/p' Makefile | expand -t 20

.venv/.ready: .python-version requirements.lock pyproject.toml setup.py tools/bootstrap
	@sh tools/bootstrap

demo: .venv/.ready ## turn label maps into a street, animate a photo, and measure both
	.venv/bin/vidgen demo --overwrite

test: .venv/.ready ## run the tests
	@.venv/bin/python -m compileall -q vidgen flow
	.venv/bin/python -m pytest -n 2 --dist loadfile --no-loadscope-reorder

test-long: .venv/.ready ## run the tests that take seconds each
	.venv/bin/python -m pytest -n 2 -m 'long and not slow'

test-promises: .venv/.ready ## of the slow tests, run the demo and check that memory does not grow
	.venv/bin/python -m pytest -n 2 -m slow -k 'test_demo.py or memory_does_not_grow'

test-slow: .venv/.ready ## run the tests that take minutes
	.venv/bin/python -m pytest -m slow

test-browser: .venv/.ready ## test the HTML pages in headless Chromium
	.venv/bin/python -m pytest -n 2 --dist loadfile -m browser

test-gpu: .venv/.ready ## train and run every kind of model on the GPU, or on a simulated one
	.venv/bin/python -m pytest -n 2 -m gpu

test-newest: ## run tests with the newest release of each dependency
	sh tools/test-newest

fuzz: .venv/.ready ## give damaged files to every reader, for SECONDS=60
	.venv/bin/python -m tests.fuzz --seconds $(or $(SECONDS),60)

mutants: .venv/.ready ## change lines one by one, and see whether a test notices; FILES="flow/warp.py ..."
	.venv/bin/python tools/stress/mutants.py $(FILES)

kill: .venv/.ready ## end trainings, translations and evaluations at random moments, RUNS=100 times
	.venv/bin/python tools/stress/kill.py --runs $(or $(RUNS),100)

lint: lint-here lint-windows ## check style, imports and types

lint-here: .venv/.ready
	.venv/bin/ruff check .
	.venv/bin/ruff format --check .
	.venv/bin/lint-imports --no-logo
	.venv/bin/mypy

lint-windows: .venv/.ready
	.venv/bin/mypy --platform win32 --cache-dir .mypy_cache/win32

docs: .venv/.ready ## build the documentation in site/
	NO_MKDOCS_2_WARNING=1 .venv/bin/mkdocs build --strict --quiet

bench: .venv/.ready ## measure speed and memory
	.venv/bin/python tools/benchmarks/bench.py

export-table: .venv/.ready ## export every translator, and compare it in every engine
	.venv/bin/python tools/stress/export_table.py --markdown

clean: ## remove caches and build products, not .venv
	rm -rf build dist site *.egg-info .pytest_cache .mypy_cache .ruff_cache .hypothesis
	find . -name __pycache__ -not -path './.venv/*' -prune -exec rm -rf {} +
