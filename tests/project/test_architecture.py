"""The rules of the house, checked from the syntax trees: who uses which library, and what is never written.

`lint-imports` checks the floors, which pyproject.toml lists.
"""

import ast
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

REPOSITORY = Path(__file__).resolve().parents[2]

FRONT_DOOR = "vidgen"
SHARED = {"base", "settings", "cascade", "clip_cascade"}  # files of the translators' room that are no translators
KINDLESS = ("recurrence", "model", "stages", "losses")
ONLY_IN = {
    **{name: {"vidgen.media"} for name in ("av", "PIL", "pillow_heif", "OpenImageIO")},
    "click": {"vidgen.app.cli"},
    "yaml": {"vidgen.system.config", "vidgen.media.photo_sets.formats"},  # the last reads the files of other programs
    **{
        name: set() for name in ("openvino", "pickle", "dill", "marshal", "shelve", "joblib", "torchvision.io", "decord", "imageio")
    },
}
LOADERS = {"vidgen.models.weights.state_dicts", "flow.engines"}  # the last: RAFT's published files
PROGRAM_LOADERS = {"vidgen.evaluation.metrics.programs"}  # for a file that the user names for that purpose
OPENERS = {
    "vidgen.system.durable": "it is the one",
    "vidgen.training.run": "run.lock has no content worth keeping",
    "vidgen.training.recorder": "metrics.jsonl grows by lines, and a half line is dropped on resume",
    "vidgen.training.data.shards": "tar files in a folder that durable publishes",
    "vidgen.media.sources": "a scratch copy of standard input",
    "vidgen.app.studio.archives": "an archive that goes to the browser as it is packed",
    "vidgen.media.label_arrays": "the entry of an .npz, whose bytes go to durable as they are packed",
}
FORBIDDEN_CALLS = {
    "eval",
    "exec",
    "compile",
    "__import__",
    "os.system",
    "os.popen",
    "cv2.VideoCapture",
    "cv2.VideoWriter",
    "cv2.imread",
    "cv2.imwrite",
    "tempfile.NamedTemporaryFile",  # Windows cannot open it by its name
    "yaml.load",
    "yaml.full_load",
    "yaml.unsafe_load",
    "torch.jit._serialization.load",
    "torch.export.load",
    "torch.hub.load",
    "torchvision.io.read_image",
    "torchvision.io.read_video",
    # They map a file into memory, which some network and FUSE mounts refuse.
    "safe_open",
    "np.memmap",
    "mmap.mmap",
}
FORBIDDEN_METHODS = {"extractall"}
FORBIDDEN_NAMES = {"utils", "util", "helpers", "helper", "misc", "common"}
SLOW_AT_TOP = {"torchvision", "torchmetrics", "skimage", "tensorboard"}


@dataclass(frozen=True)
class Import:
    """One imported module or name, with its line and whether it stands at the top level."""

    target: str
    line: int
    at_top: bool


@dataclass(frozen=True)
class Source:
    """A Python file of the packages."""

    name: str
    tree: ast.Module

    @cached_property
    def nodes(self) -> list[ast.AST]:
        return list(ast.walk(self.tree))

    def imports(self, known: set[str]) -> Iterator[Import]:
        """Every import; `from package import module` counts as that module where it is one of `known`."""
        top = set(map(id, self.tree.body))
        for node in self.nodes:
            if isinstance(node, ast.Import):
                yield from (Import(alias.name, node.lineno, id(node) in top) for alias in node.names)
            elif isinstance(node, ast.ImportFrom) and node.level == 0 and node.module:
                for alias in node.names:
                    full = f"{node.module}.{alias.name}"
                    ours = node.module.split(".")[0] in ("vidgen", "flow")
                    yield Import(node.module if ours and full not in known else full, node.lineno, id(node) in top)


def module_name(path: Path) -> str:
    parts = path.relative_to(REPOSITORY).with_suffix("").parts
    return ".".join(parts[:-1] if parts[-1] == "__init__" else parts)


FILES = {module_name(path): path for package in ("vidgen", "flow") for path in sorted((REPOSITORY / package).rglob("*.py"))}
KNOWN = set(FILES)


@pytest.fixture(scope="module")
def sources() -> list[Source]:
    return [Source(name, ast.parse(path.read_text(encoding="utf-8"))) for name, path in FILES.items()]


def dotted(node: ast.AST) -> str:
    """`a.b.c` of an attribute chain of names; empty for anything else."""
    if isinstance(node, ast.Name):
        return node.id
    if isinstance(node, ast.Attribute) and (base := dotted(node.value)):
        return f"{base}.{node.attr}"
    return ""


def is_within(target: str, module: str) -> bool:
    return target == module or target.startswith(f"{module}.")


def import_faults(source: Source) -> Iterator[str]:
    """Imports that the list of single owners forbids."""
    for item in source.imports(KNOWN):
        where = f"{source.name}:{item.line}"
        for library, owners in ONLY_IN.items():
            if is_within(item.target, library) and not any(is_within(source.name, owner) for owner in owners):
                yield f"{where}: imports {library}, which only {' and '.join(sorted(owners)) or 'nobody'} may"
        if item.at_top and item.target.split(".")[0] in SLOW_AT_TOP:
            yield f"{where}: imports {item.target} at the top, which costs every start seconds"
        if any(part in ("tools", "tests") for part in item.target.split(".")[:1]):
            yield f"{where}: imports {item.target}, which is not shipped"


def call_faults(source: Source) -> Iterator[str]:
    """Calls that run foreign code, lose frames, or write files where a crash would leave half of one."""
    for node in source.nodes:
        if not isinstance(node, ast.Call):
            continue
        name, where = dotted(node.func), f"{source.name}:{node.lineno}"
        keywords = {item.arg: item.value for item in node.keywords}
        allowed = name == "torch.jit._serialization.load" and source.name in PROGRAM_LOADERS
        is_method = isinstance(node.func, ast.Attribute) and node.func.attr in FORBIDDEN_METHODS
        if (name in FORBIDDEN_CALLS and not allowed) or is_method:
            yield f"{where}: calls {name or ast.unparse(node.func)}"
        if name == "torch.load" and not (source.name in LOADERS and is_literal(keywords.get("weights_only"), True)):
            yield f"{where}: torch.load belongs into {' or '.join(sorted(LOADERS))}, with a literal weights_only=True"
        for key in ("shell", "allow_pickle"):
            if key in keywords and not is_literal(keywords[key], False):
                yield f"{where}: {name}(..., {key}=...)"
        if not is_within(source.name, "flow") and source.name not in OPENERS and writes(node, name):
            yield f"{where}: {name or ast.unparse(node.func)} writes; vidgen.system.durable does that"


def is_literal(node: ast.AST | None, value: bool) -> bool:
    return isinstance(node, ast.Constant) and node.value is value


def writes(call: ast.Call, name: str) -> bool:
    """Whether a call opens a file for writing, or writes a whole one, by any other means than vidgen.system.durable."""
    if isinstance(call.func, ast.Attribute) and call.func.attr in ("write_text", "write_bytes"):
        return not name.startswith("durable.")
    if name in ("os.replace", "os.rename", "shutil.move", "torch.save", "np.save", "np.savez"):
        return not (call.args and ast.unparse(call.args[0]) == "buffer")  # what is written into memory
    if name == "open" or (isinstance(call.func, ast.Attribute) and call.func.attr == "open" and name != "av.open"):
        arguments = [*call.args, *(item.value for item in call.keywords if item.arg == "mode")]
        modes = [item.value for item in arguments if isinstance(item, ast.Constant) and isinstance(item.value, str)]
        return any(set(mode) <= set("rwaxbt+") and set(mode) & set("wax+") for mode in modes)
    return False


def form_faults(source: Source) -> Iterator[str]:
    """Relative imports, `import *`, and names that say nothing."""
    for node in source.nodes:
        if isinstance(node, ast.ImportFrom):
            if node.level:
                yield f"{source.name}:{node.lineno}: relative import"
            if any(alias.name == "*" for alias in node.names):
                yield f"{source.name}:{node.lineno}: import *"
    for part in source.name.split("."):
        if part in FORBIDDEN_NAMES:
            yield f"{source.name}: {part} says nothing about what is in it"


def test_libraries_have_one_owner(sources: list[Source]) -> None:
    assert [fault for source in sources for fault in import_faults(source)] == []


def test_nothing_runs_foreign_code_or_writes_past_durable(sources: list[Source]) -> None:
    assert [fault for source in sources for fault in call_faults(source)] == []


def test_imports_are_absolute_and_names_say_something(sources: list[Source]) -> None:
    assert [fault for source in sources for fault in form_faults(source)] == []


def test_imports_run_in_no_circle(sources: list[Source]) -> None:
    graph = {
        source.name: {item.target for item in source.imports(KNOWN) if item.target in KNOWN} - {source.name, FRONT_DOOR}
        for source in sources
        if source.name != FRONT_DOOR
    }
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        pytest.fail(" <- ".join(error.args[1]))


def test_the_recurrence_and_its_training_ask_for_no_kind_of_generator(sources: list[Source]) -> None:
    shared = [source for source in sources if source.name.startswith(tuple(f"vidgen.models.vid2vid.{name}" for name in KINDLESS))]
    assert len(shared) >= len(KINDLESS)
    for source in shared:
        assert not [node.lineno for node in source.nodes if dotted(node).endswith("config.generator")], source.name


def test_training_asks_for_no_kind_of_generator(sources: list[Source]) -> None:
    for source in (source for source in sources if source.name.startswith("vidgen.training.")):
        assert not [node.lineno for node in source.nodes if dotted(node).endswith("generator.kind")], source.name


def test_the_training_loop_names_no_translator_and_no_file_format(sources: list[Source]) -> None:
    loop = next((source for source in sources if source.name == "vidgen.training.loop"), None)
    assert loop is not None
    translators = {name.split(".")[-1] for name in KNOWN if name.startswith("vidgen.models.translators.")} - SHARED
    texts = {node.value for node in ast.walk(loop.tree) if isinstance(node, ast.Constant) and isinstance(node.value, str)}
    imported = {item.target for item in loop.imports(KNOWN)}
    assert not texts & translators
    assert not {text for text in texts if text.startswith(".") and text[1:].isalnum()}
    assert not {f"vidgen.models.translators.{name}" for name in translators} & imported


@pytest.mark.parametrize(
    ("module", "code"),
    [
        ("vidgen.inference.model", "import av"),
        ("vidgen.editing.clips", "from PIL import Image"),
        ("vidgen.app.commands.train", "import click"),
        ("vidgen.training.run", "from yaml import safe_load"),
        ("vidgen.evaluation.metrics.quality", "import torchvision"),
        ("vidgen.media.images", "from torchvision import io"),
        ("vidgen.models.weights.state_dicts", "import pickle"),
    ],
)
def test_a_forbidden_import_is_seen(module: str, code: str) -> None:
    assert list(import_faults(Source(module, ast.parse(code))))


@pytest.mark.parametrize(
    ("module", "code"),
    [
        ("vidgen.training.data.clips", "torch.load(path, weights_only=True)"),
        ("vidgen.models.weights.state_dicts", "torch.load(path)"),
        ("vidgen.models.weights.state_dicts", "torch.load(path, weights_only=safe)"),
        ("vidgen.media.decoding", "cv2.VideoCapture(name)"),
        ("vidgen.system.config", "yaml.load(text, Loader=loader)"),
        ("vidgen.app.commands.train", "subprocess.run(line, shell=True)"),
        ("vidgen.app.commands.train", "eval(text)"),
        ("vidgen.training.data.clips", "np.load(path, allow_pickle=True)"),
        ("vidgen.models.weights.state_dicts", "archive.extractall(folder)"),
        ("vidgen.app.commands.report", "open(path, 'w')"),
        ("vidgen.app.commands.report", "(folder / name).open(mode='a')"),
        ("vidgen.app.commands.report", "Path(name).write_text(page)"),
        ("vidgen.models.weights.files", "torch.save(state, path)"),
        ("vidgen.models.weights.state_dicts", "torch.jit._serialization.load(path)"),
    ],
)
def test_a_forbidden_call_is_seen(module: str, code: str) -> None:
    assert list(call_faults(Source(module, ast.parse(code))))


def test_what_the_house_allows_is_not_a_fault() -> None:
    code = (
        "from vidgen.system import durable\ndurable.write_text(path, text)\nopen(path, 'rb')\ntorch.load(path, weights_only=True)\n"
    )
    source = Source("vidgen.models.weights.state_dicts", ast.parse(code))
    assert [*import_faults(source), *call_faults(source), *form_faults(source)] == []
