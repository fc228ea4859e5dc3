"""The included translators and configurations, read as text to avoid heavy imports."""

import ast
import re
from collections.abc import Mapping
from pathlib import Path

import vidgen
from vidgen.system import config

_PAPER = re.compile(r".*?\b(19|20)[0-9]{2}\b")
"""A citation, up to its year."""
_TRANSLATORS = Path(vidgen.__file__).parent / "models" / "translators"
_FIRST = (
    "street-hd",
    "street",
    "vid2vid/street_enhancer",
    "vid2vid/one_clip_lean",
    "vid2vid/one_clip",
    "pix2pixhd/stills",
    "cut/unpaired",
    "flowers",
)
"""What most people look for: ready models, and configurations that learn from their own data on a CPU."""


def _rank(name: str) -> int:
    return _FIRST.index(name) if name in _FIRST else len(_FIRST)


def as_text(sections: Mapping[str, Mapping[str, str]]) -> str:
    """Names and descriptions in two columns, under headings."""
    width = max(len(name) for rows in sections.values() for name in rows)
    return "\n\n".join(
        "\n".join([f"{heading}:", *(f"  {name:{width}}  {text}" for name, text in rows.items())])
        for heading, rows in sections.items()
    )


def configuration_sections(described: Mapping[str, str]) -> dict[str, dict[str, str]]:
    """The few configurations to start with, and the others."""
    headings = {"For your own data, on a CPU": True, "Other recipes, and those of the papers": False}
    return {
        heading: {name: text for name, text in described.items() if (name in _FIRST) == first}
        for heading, first in headings.items()
    }


def translators() -> dict[str, dict[str, str]]:
    """Description, paper and configurations of every translator."""
    kinds = {name: str(config.read(Path(name)).data["model"]["kind"]) for name in config.shipped()}
    listed = {}
    for path in sorted(_TRANSLATORS.glob("*.py")):
        tree = ast.parse(path.read_text(encoding="utf-8"))
        if not any(isinstance(node, ast.FunctionDef | ast.alias) and node.name == "build" for node in ast.walk(tree)):
            continue  # shared code
        title, _, rest = (ast.get_docstring(tree) or "").partition("\n")
        paper = _PAPER.match(" ".join(rest.partition("Source: ")[2].split()))
        listed[path.stem] = {
            "about": title.partition(": ")[2].rstrip("."),
            "paper": paper[0] if paper else "",
            "configurations": ", ".join(name for name, kind in kinds.items() if kind == path.stem),
        }
    return listed


def models() -> dict[str, str]:
    """The included models, with the titles of their cards."""
    folder = _TRANSLATORS.parent / "weights" / "shipped"
    cards = {path.stem: path.with_suffix(".md") for path in sorted(folder.glob("*.safetensors"))}
    return {name: cards[name].read_text("utf-8").splitlines()[0].partition(": ")[2].strip() for name in sorted(cards, key=_rank)}


def configurations() -> dict[str, str]:
    """The included configurations, with the first sentence of their descriptions."""
    return {name: _description(path) for name, path in sorted(config.shipped().items(), key=lambda item: _rank(item[0]))}


def _description(path: Path) -> str:
    lines: list[str] = []
    for line in path.read_text(encoding="utf-8").splitlines():
        if not line.startswith("#"):
            break
        text = line.lstrip("# ")
        lines += [] if text.startswith("vidgen ") and not lines else [text]
    return " ".join(lines).partition(". ")[0].rstrip(".") + "."
