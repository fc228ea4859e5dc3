"""The documentation: it builds without a warning, is complete, asks no other host for anything, and fits a telephone."""

import importlib.util
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import click
import pytest

import vidgen
from tests import chromium
from tests.conftest import REPOSITORY
from vidgen.app import cli
from vidgen.app.cli import originals
from vidgen.app.commands import catalog
from vidgen.system import config


@pytest.fixture(scope="session")
def site(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The built site."""
    if importlib.util.find_spec("mkdocs") is None or importlib.util.find_spec("mkdocstrings") is None:
        pytest.skip("the extra docs is not installed")
    folder = tmp_path_factory.mktemp("site")
    line = [sys.executable, "-m", "mkdocs", "build", "--strict", "--quiet", "-d", str(folder)]
    done = subprocess.run(line, cwd=REPOSITORY, capture_output=True, text=True, check=False, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    return folder


def commands(group: click.Group, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], click.Command]]:
    for name, command in group.commands.items():
        if not command.hidden:
            yield (*path, name), command
            if isinstance(command, click.Group):
                yield from commands(command, (*path, name))


@pytest.mark.slow
def test_every_command_option_configuration_and_public_name_is_in_the_site(site: Path) -> None:
    page = (site / "commands.html").read_text(encoding="utf-8")
    for words, command in commands(cli.cli):
        assert f'id="{"-".join(words)}"' in page
        options = [option for option in command.params if isinstance(option, click.Option) and not option.hidden]
        assert [option.opts for option in options if max(option.opts, key=len) not in page] == []
    names = (site / "configuration.html").read_text(encoding="utf-8")
    assert [name for name in config.shipped() if f"<code>{name}</code>" not in names] == []
    python = (site / "python.html").read_text(encoding="utf-8")
    public = set(vidgen.__all__) - {"__version__"}
    assert {name for name in public if not re.search(rf'id="[\w.]+\.{name}"', python)} == set()
    flags = (site / "migrating.html").read_text(encoding="utf-8")
    assert [flag for flag in originals.TRAINING | originals.TESTING | originals.SINGAN if f"<code>{flag}</code>" not in flags] == []
    assert "<!-- generated" not in page + names + flags


@pytest.mark.slow
def test_the_site_names_no_address_of_another_host_to_load_from(site: Path) -> None:
    loaded = r'<(?:script|img|iframe|source|video)[^>]+src="(https?:)?//|<link[^>]+href="(https?:)?//(?![^"]*")'
    assert [path.name for path in site.rglob("*.html") if re.search(loaded, path.read_text(encoding="utf-8"))] == []
    sheets = "".join(path.read_text(encoding="utf-8") for path in site.rglob("*.css"))
    assert len(sheets) > 10_000
    assert re.findall(r"url\(['\"]?https?:", sheets) == []


@pytest.mark.browser
def test_pages_fit_the_screen_and_ask_only_their_own_folder(site: Path, tmp_path: Path) -> None:
    with chromium.browser(tmp_path) as browser:
        for width in (1280, 400):
            for page in ("index", "commands", "python", "architecture", "recipes/measuring"):
                browser.open(site / f"{page}.html", width=width, height=900)
                assert browser.ask("document.documentElement.scrollWidth") <= width, page
                assert browser.ask("getComputedStyle(document.querySelector('.md-header')).position") == "sticky"
                assert [request for request in browser.requests if not request.startswith(("file:", "data:"))] == []


def test_the_page_of_commands_lists_them_without_the_site() -> None:
    rows = re.findall(r"(?m)\| `([\w-]+)` \| (.*) \|$", (REPOSITORY / "docs" / "commands.md").read_text(encoding="utf-8"))
    assert dict(rows) == {words[0]: command.get_short_help_str(200) for words, command in commands(cli.cli) if len(words) == 1}


def test_every_translator_has_a_description_for_the_list_of_models() -> None:
    assert [name for name, translator in catalog.translators().items() if not translator["about"]] == []


def test_the_changelog_has_the_version_of_the_package_on_top() -> None:
    text = (REPOSITORY / "CHANGELOG.md").read_text(encoding="utf-8")
    newest = re.findall(r"(?m)^## (\S+)(.*)$", text)[0]
    is_released = "dev" not in vidgen.__version__
    assert newest == (vidgen.__version__.partition(".dev")[0], "" if is_released else " (unreleased)")


def test_the_architecture_page_names_files_that_exist() -> None:
    names = re.findall(r"`(\w+/[\w/]+\.py)`", (REPOSITORY / "docs" / "architecture.md").read_text(encoding="utf-8"))
    assert len(names) > 20
    assert [name for name in names if not (REPOSITORY / ("tests" if "/test_" in name else "vidgen") / name).is_file()] == []


def test_every_link_leads_to_a_file_and_a_heading() -> None:
    def exists(page: Path, name: str, anchor: str) -> bool:
        target = REPOSITORY / "CHANGELOG.md" if name == "changelog.md" else page.parent / (name or page.name)
        if not (anchor and target.exists()):
            return target.exists()
        headings = re.findall(r"(?m)^#+ (.*)", target.read_text(encoding="utf-8"))
        return anchor in {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}

    pages = [*REPOSITORY.glob("*.md"), *(REPOSITORY / "docs").rglob("*.md")]
    link = re.compile(r"\]\(([\w./-]*)#?([\w-]*)\)")
    links = [(page, *found) for page in pages for found in link.findall(page.read_text(encoding="utf-8"))]
    assert len(links) > 100
    assert [found for found in links if not exists(*found)] == []
