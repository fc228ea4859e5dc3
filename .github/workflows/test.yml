name: test
on:
  push: {branches: [main]}
  pull_request:
permissions: {contents: read}
jobs:
  test:
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-latest, macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
      - uses: astral-sh/setup-uv@v6
        with: {python-version: "3.14", activate-environment: true}
      - run: uv pip install --torch-backend=cpu --no-verify-hashes --constraint requirements.lock -e ".[dev,track,export]"
      - run: vidgen doctor
      - run: vidgen demo
      - run: python -m pytest -n 2 --dist loadfile
        if: runner.os != 'Windows'
      # Many other tests fork, or send POSIX signals.
      - run: python -m pytest tests/system/test_platforms.py tests/models/kernels tests/compatibility/test_stored_files.py tests/models/translators/test_vid2vid_parity.py
        if: runner.os == 'Windows'
