"""Configuration files: strict YAML to frozen typed settings, with all errors reported at once with their location.

Scalars follow the YAML 1.2 core schema, so `1e-4` is a number and `no` is text. Surprising or unsafe features are refused:
duplicate keys, anchors, aliases, tags, several documents, infinities, huge or deeply nested files. Values keep their type: a quoted
"3" is not a number and 3.0 is not a whole number.
"""

import difflib
import itertools
import json
import logging
import math
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Annotated, Any, ClassVar, Literal, Union, get_args, get_origin

import pydantic
import yaml

from vidgen.errors import ConfigError
from vidgen.system import file_types
from vidgen.system.text import decode

log = logging.getLogger(__name__)

MAX_BYTES = 1 << 20
MAX_DEPTH = 32
MAX_FAULTS = 20
_COMMENTED_KEY = re.compile(r"#[#\s]*\w+:")
DISCRIMINATOR = "kind"
"""The key that selects one of several types for a section."""
EXTENDS = "extends"
"""The key that names another configuration, whose values hold wherever a file states none."""

Key = tuple[str | int, ...]


class Settings(pydantic.BaseModel):
    """Base of every configuration section: unknown keys, infinities and later changes are errors; defaults are checked too.

    Attributes:
        earlier_defaults: for keys whose default has changed, what stored files without them mean.
        renamed: old keys, which still work, and their current names; keys of subsections are written with a dot.
    """

    model_config = pydantic.ConfigDict(
        extra="forbid", frozen=True, validate_default=True, allow_inf_nan=False, use_attribute_docstrings=True
    )
    earlier_defaults: ClassVar[Mapping[str, Any]] = {}
    renamed: ClassVar[Mapping[str, str]] = {}

    @pydantic.field_validator("*", mode="after")
    @classmethod
    def _home(cls, value: Any) -> Any:
        """Expand a leading `~` in paths, like a shell."""
        if isinstance(value, Path) and str(value).startswith("~") and not os.path.lexists(value):
            return Path(os.path.expanduser(value))
        if isinstance(value, Mapping) and any(isinstance(item, Path) for item in value.values()):
            return {name: cls._home(item) for name, item in value.items()}
        return value


@dataclass(frozen=True, order=True)
class Origin:
    """The origin of a key or value: a position in a file (1-based; 0 for none) or a `--set` argument."""

    line: int
    column: int
    source: str

    def __str__(self) -> str:
        return f"{self.source}:{self.line}:{self.column}" if self.line else self.source


@dataclass(frozen=True)
class Document:
    """Plain data (dict, list, str, int, float, bool, None) with the origin of each part.

    Attributes:
        data: the outermost mapping.
        source: name of the document, for messages about parts without a position.
        keys: origins of keys by path.
        values: origins of values by path.
        texts: original text by path, for unquoted values that were not read as text.
        faults: YAML errors by path, which are ignored if the key expects text.
        of_other_kinds: origins of the keys that were written for another `kind` than their section has now.
        commented_out: origins of the keys without a value, below which a key is commented out.
        bases: the names of the included configurations that it extends.
    """

    data: dict[str, Any]
    source: str
    keys: dict[Key, Origin] = field(default_factory=dict)
    values: dict[Key, Origin] = field(default_factory=dict)
    texts: dict[Key, str] = field(default_factory=dict)
    faults: dict[Key, ConfigError] = field(default_factory=dict)
    of_other_kinds: set[Origin] = field(default_factory=set)
    commented_out: set[Origin] = field(default_factory=set)
    bases: set[str] = field(default_factory=set)

    def origin(self, key: Key, *, of_key: bool = False) -> Origin:
        """The origin of `key`, or of the nearest enclosing part."""
        places = self.keys if of_key else self.values
        if key in places:
            return places[key]
        return self.origin(key[:-1]) if key else Origin(0, 0, self.source)


def load[T: pydantic.BaseModel](
    path: Path, schema: type[T], sets: Sequence[str] = (), values: Mapping[str, Any] | None = None, *, is_stored: bool = False
) -> T:
    """Settings of the file `path`, changed by the `key.path=value` assignments in `sets`.

    A file that no longer fits an included configuration that it extends gets the newest earlier version of it that fits.

    Args:
        values: further changes by key path, as values instead of YAML text.
        is_stored: whether vidgen wrote the file, so old keys are not reported, and absent ones have their earlier defaults.

    Raises:
        ConfigError: the file cannot be read, or its content does not match `schema`; one line per error.
    """

    def settings_of(document: Document) -> T:
        _rename(document, schema, is_told=not is_stored)
        for assignment in sets:
            _assign(document, assignment, schema)
        for key, value in (values or {}).items():
            _put(document, key.split("."), value, Origin(0, 0, f"{key}={value}"))
        _settle_empty_sections(document, schema)
        settings = validate(document, schema)
        return with_earlier_defaults(settings) if is_stored else settings

    document = read(path)
    try:
        return settings_of(document)
    except ConfigError:
        recipes = _recipes()
        for release, earlier in reversed(_earlier_recipes().items()):
            recipes |= earlier
            if changed := document.bases & earlier.keys() & shipped().keys():
                with suppress(ConfigError):
                    settings = settings_of(_read_with_bases(find(path), (), recipes))
                    log.warning("%s: its keys fit only the %s of vidgen %s, so it extends that one", path, min(changed), release)
                    return settings
        raise


def with_earlier_defaults[T: pydantic.BaseModel](settings: T) -> T:
    """Give the keys that a stored file lacks the values that held before they existed. They still count as not set."""
    sections = {name: with_earlier_defaults(value) for name, value in settings if isinstance(value, Settings)}
    defaults = settings.earlier_defaults if isinstance(settings, Settings) else {}
    absent = {name: value for name, value in defaults.items() if name not in settings.model_fields_set}
    return settings.model_construct(set(settings.model_fields_set), **(dict(settings) | sections | absent))


def read(path: Path, sets: Sequence[str] = ()) -> Document:
    """Data of a YAML file with the `key.path=value` assignments in `sets` applied, not yet checked against a schema.

    They include the values of the configuration that the file extends.

    Args:
        path: the file, or the name of an included configuration such as vid2vid/street; see `find`.

    Raises:
        ConfigError: the file or one that it extends is missing or not strict YAML, or an assignment does not fit it.
    """
    document = _read_with_bases(find(path), (), _recipes())
    for assignment in sets:
        _assign(document, assignment)
    return document


def shipped() -> dict[str, Path]:
    """Files of the included configurations by name, such as `vid2vid/street`."""
    return _configurations_in(_configurations_folder())


def _configurations_folder() -> Path:
    inside = Path(__file__).parents[1] / "configs"  # installed; in a source tree the folder is next to the package
    return inside if inside.is_dir() else Path(__file__).parents[2] / "configs"


def _configurations_in(folder: Path) -> dict[str, Path]:
    return {f"{path.parent.name}/{path.stem}": path for path in sorted(folder.glob("*/*.yaml"))}


def _earlier_recipes() -> dict[str, dict[str, Path]]:
    """For each release, oldest first, the configurations that were removed after it, or have lost keys."""
    releases = sorted(_configurations_folder().glob("earlier/*/"), key=lambda folder: [*map(int, folder.name.split("."))])
    return {folder.name: _configurations_in(folder) for folder in releases}


def _recipes() -> dict[str, Path]:
    """The newest file of every name that stored files may hold."""
    return {name: path for earlier in _earlier_recipes().values() for name, path in earlier.items()} | shipped()


def find(path: Path) -> Path:
    """`path` if it exists, otherwise the included configuration of that name."""
    name = path.as_posix().removeprefix("configs/").removesuffix(".yaml")
    return path if path.exists() else _recipes().get(name, path)


def validate[T: pydantic.BaseModel](document: Document, schema: type[T]) -> T:
    """Convert `document` to an instance of `schema`.

    Raises:
        ConfigError: with one line per error: `position: key.path: expected ..., got ...`.
    """
    try:
        _rename(document, schema)
        _take_texts(document, schema)
        return schema.model_validate_json(json.dumps(document.data, default=str), strict=True)
    except pydantic.ValidationError as error:
        if _drop_keys_of_other_kinds(error, document, schema):
            return validate(document, schema)
        raise ConfigError(_describe(error, document, schema)) from None
    except (ValueError, RecursionError) as error:
        raise ConfigError(f"{document.source}: cannot be used as settings ({error})") from None


def from_data[T: pydantic.BaseModel](data: Mapping[str, Any], schema: type[T], where: str) -> T:
    """Settings from plain data; `where` is used in messages.

    Raises:
        ConfigError: one line per error.
    """
    return validate(Document(dict(data), where), schema)


def parse_duration(text: str) -> float:
    """Seconds in a duration such as `90s`, `5m`, `1h30m` or `0.5h`.

    Raises:
        ConfigError: `text` is not a duration above 0 seconds.
    """
    match = _DURATION.fullmatch(text.strip())
    seconds = sum(float(value or 0) * unit for value, unit in zip(match.groups(), (3600, 60, 1), strict=True)) if match else 0
    if seconds <= 0:
        raise ConfigError(f"{_show(text)} is not a duration", hint="write it like 90s, 5m, 1h30m or 0.5h")
    return seconds


def dump(settings: pydantic.BaseModel) -> str:
    """YAML with every value of `settings`, defaults included, that `load` reads back to an equal object."""
    return to_yaml(settings.model_dump(mode="json"))


def to_yaml(data: Mapping[str, Any]) -> str:
    """YAML of plain data that reads back to the same values."""
    return yaml.dump(data, Dumper=_Dumper, sort_keys=False, width=120)


def template(schema: type[pydantic.BaseModel], given: Mapping[str, Any]) -> str:
    """YAML that holds `given` and, commented out, every other setting with its default; each with its description."""
    return "".join(line + "\n" for line in _template_lines(schema, given, ""))


def _template_lines(schema: type[pydantic.BaseModel], given: Mapping[str, Any] | None, indent: str) -> Iterator[str]:
    """Lines of one section; `given` is None in a section that is commented out as a whole."""
    for name, item in schema.model_fields.items():
        is_given = given is not None and name in given
        start = indent if is_given or given is None else f"{indent}# "
        value = given[name] if given is not None and name in given else item.get_default(call_default_factory=True)
        meaning = " ".join((item.description or "").split())
        choices = _choices(item.annotation)
        if choices and name != DISCRIMINATOR:
            meaning = f"{meaning} [{', '.join(choices)}]".strip()
        if meaning:
            yield f"{indent}# {meaning}"
        section = _section(item.annotation, value)
        if section is None:
            yield f"{start}{name}: {_inline(value)}"
            continue
        yield f"{start}{name}:"
        yield from _template_lines(section, value if is_given else None, f"{start}  ")


def _section(annotation: Any, value: Any) -> type[pydantic.BaseModel] | None:
    """The class of a section with this value, or None if the value is not a section."""
    if isinstance(value, pydantic.BaseModel):
        return type(value)
    if not isinstance(value, Mapping):
        return None
    models = _models(annotation)
    return next((model for model in models if value.get(DISCRIMINATOR) in _tags(model)), models[0] if models else None)


def _choices(annotation: Any) -> tuple[str, ...]:
    return tuple(str(value) for value in get_args(annotation)) if get_origin(annotation) is Literal else ()


def _inline(value: Any) -> str:
    plain = pydantic.TypeAdapter(Any).dump_python(value, mode="json")
    return yaml.dump(plain, Dumper=_Dumper, default_flow_style=True, sort_keys=False, width=10**6).removesuffix("...\n").rstrip()


# --- reading -------------------------------------------------------------------------------------------------------------

_DURATION = re.compile("".join(rf"(?:([0-9]{{1,6}}(?:\.[0-9]{{1,6}})?){unit})?" for unit in "hms"))
_NULL = re.compile(r"(?:null|Null|NULL|~|)")
_BOOL = re.compile(r"(?:true|True|TRUE|false|False|FALSE)")
_DECIMAL = re.compile(r"[-+]?[0-9]+")
_PREFIXED = re.compile(r"0o[0-7]+|0x[0-9a-fA-F]+")
_FLOAT = re.compile(r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?")
_NON_FINITE = re.compile(r"[-+]?\.(?:inf|Inf|INF)|\.(?:nan|NaN|NAN)")


class _Dumper(yaml.SafeDumper):
    """Quotes every string that YAML 1.1 or 1.2 would read as another type; never writes aliases."""

    def ignore_aliases(self, data: Any) -> bool:
        return True


_Dumper.add_implicit_resolver("tag:yaml.org,2002:float", re.compile(rf"(?:{_FLOAT.pattern})$"), list("-+.0123456789"))
_Dumper.add_implicit_resolver("tag:yaml.org,2002:int", re.compile(rf"(?:{_PREFIXED.pattern})$"), ["0"])


def _read_with_bases(path: Path, extending: tuple[Path, ...], recipes: Mapping[str, Path]) -> Document:
    """Read a file, and lay it over the one that it extends.

    Args:
        extending: the files that have led to this one.
        recipes: the file of each name that may be extended.
    """
    document = _Reader(_text(path), str(path)).document()
    if EXTENDS not in document.data:
        return document
    where = f"{document.origin((EXTENDS,))}: {EXTENDS}"
    name = document.data.pop(EXTENDS)
    base = _base_file(name, path.parent, where, recipes)
    _forget(document, (EXTENDS,))
    chain = (*extending, path.resolve())
    if base.resolve() in chain:
        raise ConfigError(f"{where}: {base} leads back to this file")
    if len(chain) > MAX_DEPTH:
        raise ConfigError(f"{where}: more than {MAX_DEPTH} files extend one another")
    inherited = _read_with_bases(base, chain, recipes)
    document.bases.update(inherited.bases, {name} & recipes.keys())
    document.of_other_kinds.update(inherited.of_other_kinds)
    document.commented_out.update(inherited.commented_out)
    _inherit(document, inherited, ())
    return document


def _base_file(name: Any, folder: Path, where: str, recipes: Mapping[str, Path]) -> Path:
    """Find the included configuration of a name, or a YAML file relative to a folder."""
    if not isinstance(name, str):
        raise ConfigError(f"{where}: expected the name of one configuration, got {_show(name)}")
    if name in recipes:
        return recipes[name]
    if not name.endswith((".yaml", ".yml")):
        near = difflib.get_close_matches(name, shipped(), n=1)
        hint = f"did you mean {near[0]}?" if near else "list the included ones with: vidgen config list"
        raise ConfigError(f"{where}: {_show(name)} is neither an included configuration nor a .yaml file", hint=hint)
    path = folder / os.path.expanduser(name)
    if not os.path.isfile(path):
        raise ConfigError(f"{where}: {path}: no such file", hint=_near_files(path))
    return path


def _inherit(document: Document, base: Document, section: Key) -> None:
    """Give a section the values of a base that it lacks, with their origins. Sections are merged, but lists are not."""
    own, inherited = _value(document.data, section), _value(base.data, section)
    if DISCRIMINATOR in own and own[DISCRIMINATOR] != inherited.get(DISCRIMINATOR):
        document.of_other_kinds.update(_written_within(base, section))
    for name, value in inherited.items():
        key = (*section, name)
        if isinstance(value, dict) and document.keys.get(key) in document.commented_out:
            own[name] = {}
        if name not in own:
            own[name] = value
            places: tuple[Any, ...] = ((document.keys, base.keys), (document.values, base.values), (document.texts, base.texts))
            for ours, theirs in places:
                ours.update({path: place for path, place in theirs.items() if path[: len(key)] == key})
        elif isinstance(own[name], dict) and isinstance(value, dict):
            _inherit(document, base, key)


def _written_within(document: Document, section: Key) -> list[Origin]:
    """Return the origins of the keys that files state at any depth of a section."""
    return [place for key, place in document.keys.items() if key[: len(section)] == section != key and place.line]


def _drop_keys_of_other_kinds(error: pydantic.ValidationError, document: Document, schema: type[pydantic.BaseModel]) -> bool:
    """Remove the unknown keys that were written for another kind of their section, and tell whether there were any."""
    unknown = [_locate(item["loc"], document.data, schema)[0] for item in error.errors() if item["type"] == "extra_forbidden"]
    dropped = [key for key in dict.fromkeys(unknown) if document.keys.get(key) in document.of_other_kinds]
    for key in dropped:
        del _value(document.data, key[:-1])[key[-1]]
        _forget(document, key)
    if dropped:
        log.info("%s: these keys belong to another kind, and are left out: %s", document.source, ", ".join(map(_dotted, dropped)))
    return bool(dropped)


def _is_left_empty(document: Document, key: Key) -> bool:
    """Tell whether a file has nothing after a key, as when all lines below it are commented out. YAML reads that as null."""
    return document.texts.get(key) == "" and bool(document.origin(key).line)


def _settle_empty_sections(document: Document, schema: type[pydantic.BaseModel]) -> None:
    """Give a required section whose keys are commented out its defaults. Say what became of an empty optional one."""
    for key in [key for key in document.texts if _is_left_empty(document, key)]:
        kinds = list(_kinds_of(document, schema, key))
        if not any(isinstance(kind, type) and issubclass(kind, pydantic.BaseModel) for kind in kinds):
            continue
        section, where = _value(document.data, key), f"{document.origin(key, of_key=True)}: {_dotted(key)}"
        if type(None) not in kinds:
            if section is None and document.keys[key] in document.commented_out:
                _value(document.data, key[:-1])[key[-1]] = {}
        elif section is None:
            log.warning("%s: is empty, so this section is turned off; write {} to have it, or null to confirm", where)
        else:
            log.warning("%s: is empty, so its inherited values hold; write null to turn it off, or {} to confirm", where)


def _text(path: Path) -> str:
    kind = file_types.other_kind(path, "a configuration file")
    if kind is not None or path.is_dir():
        inside = path / "config.yaml"
        hint = f"the configuration of this run is {inside}" if inside.is_file() else None
        raise ConfigError(f"{path}: is {kind or 'a folder'}; expected a configuration file (YAML)", hint=hint)
    try:
        with open(path, "rb") as file:
            content = file.read(MAX_BYTES + 1)
        if len(content) > MAX_BYTES:
            raise ConfigError(f"{path}: larger than the limit of {MAX_BYTES >> 20} MiB for configurations")
        return decode(content)
    except FileNotFoundError:
        raise ConfigError(f"{path}: no such file", hint=_near_files(path)) from None
    except OSError as error:
        raise ConfigError(f"{path}: cannot be read ({error.strerror or error})") from None
    except ValueError as error:
        raise ConfigError(f"{path}: cannot be read ({error})", hint="save the file as UTF-8") from None


def _near_files(path: Path) -> str | None:
    try:
        names = [entry.name for entry in path.parent.iterdir() if entry.suffix in (".yaml", ".yml")]
    except OSError:
        names = []
    near = difflib.get_close_matches(path.name, names, n=3) or sorted(names)[:5]
    if near:
        return f"in {path.parent} there is {', '.join(near)}"
    included = difflib.get_close_matches(path.as_posix(), shipped(), n=3)
    return f"vidgen includes {', '.join(included)}" if included else None


class _Reader:
    """Builds plain data from the events of a YAML text and records the position of each key and value."""

    def __init__(self, text: str, source: str) -> None:
        self.text = text
        self.source = source
        self.keys: dict[Key, Origin] = {}
        self.values: dict[Key, Origin] = {}
        self.texts: dict[Key, str] = {}

    def document(self) -> Document:
        data = self.value()
        if data is None:
            data = {}
        if not isinstance(data, dict):
            raise ConfigError(f"{self.source}: expected `key: value` lines, got {_show(data)}")
        return Document(data, self.source, self.keys, self.values, self.texts, commented_out=self._commented_out())

    def _commented_out(self) -> set[Origin]:
        """Find the sections whose keys are commented out. Any other key without a value is null, as some programs write it."""
        lines = self.text.splitlines()

        def comments_below(place: Origin) -> Iterator[str]:
            below = (lines[index].strip() for index in range(place.line, len(lines)))
            return itertools.takewhile(lambda line: not line or line.startswith("#"), below)

        empty = (place for key, place in self.keys.items() if self.texts.get(key) == "")
        return {place for place in empty if any(map(_COMMENTED_KEY.match, comments_below(place)))}

    def value(self) -> Any:
        """The single value in the text, or None."""
        try:
            self.events = self._checked_events()
            first = next(self.events, None)
            data = None if first is None else self._build(first, ())
            extra = next(self.events, None)
        except yaml.MarkedYAMLError as error:
            mark = error.problem_mark or error.context_mark
            place = f"{self.source}:{mark.line + 1}:{mark.column + 1}" if mark else self.source
            raise ConfigError(f"{place}: not valid YAML: {error.problem or error.context}") from None
        except (yaml.YAMLError, ValueError, RecursionError) as error:
            raise ConfigError(f"{self.source}: not valid YAML: {' '.join(str(error).split())}") from None
        if extra is not None:
            raise self._fault(extra, "a second document starts here; a configuration is one document")
        return data

    def _checked_events(self) -> Iterator[Any]:
        depth = 0
        for event in yaml.parse(self.text, Loader=yaml.SafeLoader):
            if isinstance(event, yaml.AliasEvent) or getattr(event, "anchor", None):
                raise self._fault(event, "anchors (&) and aliases (*) are not allowed; write the value out, or quote the text")
            if tag := getattr(event, "tag", None):
                raise self._fault(event, f"tags are not allowed, got {_show(tag)}; quote the text if it starts with '!'")
            depth += isinstance(event, yaml.CollectionStartEvent) - isinstance(event, yaml.CollectionEndEvent)
            if depth > MAX_DEPTH:
                raise self._fault(event, f"nested deeper than {MAX_DEPTH} levels")
            if isinstance(event, yaml.NodeEvent | yaml.CollectionEndEvent):
                yield event

    def _build(self, event: Any, key: Key) -> Any:
        self.values[key] = self._origin(event)
        if isinstance(event, yaml.ScalarEvent):
            value = self._scalar(event)
            if not isinstance(value, str):
                self.texts[key] = event.value
            return value
        if isinstance(event, yaml.SequenceStartEvent):
            items: list[Any] = []
            while not isinstance(event := next(self.events), yaml.SequenceEndEvent):
                items.append(self._build(event, (*key, len(items))))
            return items
        mapping: dict[str, Any] = {}
        while not isinstance(event := next(self.events), yaml.MappingEndEvent):
            name = self._name(event, key)
            mapping[name] = self._build(next(self.events), (*key, name))
        return mapping

    def _name(self, event: Any, parent: Key) -> str:
        if not isinstance(event, yaml.ScalarEvent):
            raise self._fault(event, "a key must be a word, not a list or a mapping")
        key = (*parent, event.value)
        if key in self.keys:
            raise self._fault(event, f"{_dotted(key)}: written twice, first at {self.keys[key]}")
        self.keys[key] = self._origin(event)
        return event.value

    def _scalar(self, event: Any) -> str | int | float | bool | None:
        text: str = event.value
        if any("\ud800" <= letter <= "\udfff" for letter in text):
            raise self._fault(event, f"text must be Unicode, got {_show(text)}")
        if not event.implicit[0]:  # quoted
            return text
        if _NULL.fullmatch(text):
            return None
        if _BOOL.fullmatch(text):
            return text.lower() == "true"
        if _DECIMAL.fullmatch(text) or _PREFIXED.fullmatch(text):
            if len(text) > 100:
                raise self._fault(event, f"a number of {len(text)} digits is too long")
            return int(text, 0 if text[1:2] in ("o", "x") else 10)
        if _NON_FINITE.fullmatch(text) or (_FLOAT.fullmatch(text) and not math.isfinite(float(text))):
            raise self._fault(event, f"numbers must be finite, got {_show(text)}")
        return float(text) if _FLOAT.fullmatch(text) else text

    def _origin(self, event: Any) -> Origin:
        return Origin(event.start_mark.line + 1, event.start_mark.column + 1, self.source)

    def _fault(self, event: Any, message: str) -> ConfigError:
        return ConfigError(f"{self._origin(event)}: {message}")


def _assign(document: Document, assignment: str, schema: type[pydantic.BaseModel] | None = None) -> None:
    """Apply one `key.path=value`; a number in the path is a position in a list. With a schema, old keys are accepted."""
    place = Origin(0, 0, f"--set {assignment}")
    path, equals, text = assignment.partition("=")
    parts = path.strip().split(".")
    if not equals or not all(parts):
        raise ConfigError(f"{place}: expected KEY.PATH=VALUE", hint="for example train.batch_size=2")
    reader = _Reader(text, str(place))
    try:
        value, fault = reader.value(), None
    except ConfigError as error:
        value, fault = text, error
    today = parts if schema is None else _of_today(document.data, schema, parts)
    key = _put(document, today, value, place)
    document.texts.update({(*key, *inner): written for inner, written in reader.texts.items()})
    if not text.lstrip().startswith(("'", '"')):
        document.texts[key] = text.strip()
    if fault is not None:
        document.faults[key] = fault
    if schema is not None and today != parts:
        log.info("--set %s is now written %s; both work", path.strip(), _dotted(key))
        _drop_null(document, schema, key)


def _put(document: Document, parts: Sequence[str], value: Any, place: Origin) -> Key:
    """Set a value, and return its key."""
    parent: Any = document.data
    key: Key = ()
    for part in parts[:-1]:
        step = _step(parent, part, key, place)
        key = (*key, step)
        if isinstance(parent, dict) and parent.get(step) is None:
            parent[step] = {}
            document.keys[key] = document.values[key] = place
        parent = parent[step]
    step = _step(parent, parts[-1], key, place)
    if step == DISCRIMINATOR and parent.get(step) != value:
        document.of_other_kinds.update(_written_within(document, key))
    parent[step] = value
    key = (*key, step)
    _forget(document, key)
    document.keys[key] = document.values[key] = place
    return key


def _step(parent: Any, part: str, key: Key, place: Origin) -> str | int:
    if isinstance(parent, dict):
        return part
    if isinstance(parent, list) and part.isdecimal() and len(part) < 10 and int(part) < len(parent):
        return int(part)
    expected = f"a list of {len(parent)}, positions start at 0" if isinstance(parent, list) else f"{_show(parent)}, not a section"
    raise ConfigError(f"{place}: {_dotted(key)} is {expected}")


# --- text ----------------------------------------------------------------------------------------------------------------


def _take_texts(document: Document, schema: type[pydantic.BaseModel]) -> None:
    """Use the original text for keys of type text if YAML read another type, such as for a folder named 2024.

    Raises:
        ConfigError: the value is not valid YAML, and the key does not expect text.
    """
    for key, text in document.texts.items():
        kinds = list(_kinds_of(document, schema, key))
        if _wants_text(kinds) and not (type(None) in kinds and _NULL.fullmatch(text)):
            parent: Any = document.data
            for part in key[:-1]:
                parent = parent[part]
            if parent[key[-1]] is not None or key in document.faults:
                parent[key[-1]] = text
                document.faults.pop(key, None)
    if document.faults:
        raise next(iter(document.faults.values()))


def _wants_text(kinds: Sequence[Any]) -> bool:
    plain = {kind for kind in kinds if kind is not type(None)}
    return bool(plain) and plain <= {str, Path}


def _kinds_of(document: Document, schema: type[pydantic.BaseModel], key: Key) -> Iterator[Any]:
    """The allowed types of the value at `key`, with unions expanded."""
    kinds: list[Any] = [schema]
    data: Any = document.data
    for part in key:
        inner: list[Any] = []
        for kind in kinds:
            if isinstance(kind, type) and issubclass(kind, pydantic.BaseModel):
                tags = _tags(kind)
                fits = not tags or (isinstance(data, dict) and data.get(DISCRIMINATOR) in tags)
                inner += [kind.model_fields[part].annotation] if fits and part in kind.model_fields else []
            elif get_origin(kind) is not None and get_args(kind):
                inner.append(get_args(kind)[-1 if issubclass(get_origin(kind), Mapping) else 0])
        kinds = [alternative for annotation in inner for alternative in _alternatives(annotation)]
        inside: Any = data if isinstance(data, dict | list) else {part: {}}
        data = inside[part]
    yield from kinds


def _alternatives(annotation: Any) -> Iterator[Any]:
    if get_origin(annotation) is Union:
        for part in get_args(annotation):
            yield from _alternatives(part)
    elif get_origin(annotation) is Annotated:
        yield from _alternatives(get_args(annotation)[0])
    elif get_origin(annotation) is not Literal:
        yield annotation
    else:
        yield Literal


# --- describing faults ---------------------------------------------------------------------------------------------------


def _describe(error: pydantic.ValidationError, document: Document, schema: type[pydantic.BaseModel]) -> str:
    """One line per wrong key, in the order of the file; several errors for one key are the branches of a union."""
    faults: dict[tuple[Origin, str], dict[str, str]] = {}
    for item in error.errors(include_url=False):
        origin, key, expected, found = _fault(item, document, schema)
        faults.setdefault((origin, _dotted(key)), {})[expected] = found
    lines = []
    for (origin, name), messages in sorted(faults.items(), key=lambda fault: (not fault[0][0].line, fault[0])):
        lines.append(": ".join(filter(None, [str(origin), name, " or ".join(messages) + next(iter(messages.values()))])))
    return "\n".join(lines[:MAX_FAULTS] + ([f"... and {len(lines) - MAX_FAULTS} more"] if len(lines) > MAX_FAULTS else []))


def _fault(item: Any, document: Document, schema: type[pydantic.BaseModel]) -> tuple[Origin, Key, str, str]:
    """Position, key path, message and `, got ...` of a pydantic error."""
    key, models = _locate(item["loc"], document.data, schema)
    kind, found = item["type"], item["input"]
    got = f", got {_show(found)}"
    if kind == "extra_forbidden":
        known = list(dict.fromkeys(name for model in models for name in model.model_fields))
        return document.origin(key, of_key=True), key, "unknown key", _suggest(str(key[-1]), known)
    if kind == "missing":
        return document.origin(key[:-1]), key, "missing; it has no default", ""
    if kind in ("union_tag_invalid", "union_tag_not_found") and isinstance(found, dict):
        key = (*key, DISCRIMINATOR)
        known = [tag for model in models for tag in _tags(model)]
        if DISCRIMINATOR not in found:
            return document.origin(key), key, f"missing; it must be one of {', '.join(known)}", ""
        word = str(found[DISCRIMINATOR])
        return document.origin(key), key, f"unknown {DISCRIMINATOR} {_show(word)}", _suggest(word, known)
    if kind in ("model_type", "model_attributes_type", "dict_type", "union_tag_not_found"):
        return document.origin(key), key, "expected a section of `key: value` lines", got
    message = item["msg"].removeprefix("Value error, ").removeprefix("Assertion failed, ")
    return document.origin(key), key, message, "" if isinstance(found, dict) else got


def _locate(
    location: tuple[int | str, ...], data: Any, schema: type[pydantic.BaseModel]
) -> tuple[Key, list[type[pydantic.BaseModel]]]:
    """The key path of a pydantic location, without its union tags, and the possible models of its last part."""
    models: list[type[pydantic.BaseModel]] = [schema]
    key: Key = ()
    for position, part in enumerate(location):
        if isinstance(data, list) and isinstance(part, int) and part < len(data):
            key, data = (*key, part), data[part]
        elif len(models) > 1 and all(_tags(model) for model in models):
            models = [model for model in models if part in _tags(model)] or models
        elif isinstance(data, dict) and (part in data or position == len(location) - 1):
            annotations = [model.model_fields[str(part)].annotation for model in models if part in model.model_fields]
            key, data = (*key, part), data.get(str(part))
            models = [model for annotation in annotations for model in _models(annotation)] or models
    return key, models


def _rename(document: Document, schema: type[pydantic.BaseModel], *, is_told: bool = False) -> None:
    """Move values from old keys to the current ones.

    Args:
        is_told: log them for the author of the file.

    Raises:
        ConfigError: both the old and the new key are set.
    """
    for old, new in list(_renamed(document.data, [schema], ())):
        where = document.origin(old, of_key=True)
        _move(document, old, new)
        if is_told:
            log.info("%s: the key %s is now written %s; both work", where, _dotted(old), _dotted(new))
        _drop_null(document, schema, new)


def _drop_null(document: Document, schema: type[pydantic.BaseModel], key: Key) -> None:
    """Remove a null from an old key if the current key does not accept it."""
    if _value(document.data, key) is None and type(None) not in _kinds_of(document, schema, key):
        del _value(document.data, key[:-1])[key[-1]]
        _forget(document, key)


def _forget(document: Document, key: Key) -> None:
    """Drop the places of a key, and of all keys below it."""
    for places in (document.keys, document.values, document.texts, document.faults):
        for old in [old for old in places if old[: len(key)] == key]:
            del places[old]


def _renamed(data: Any, models: Sequence[type[pydantic.BaseModel]], key: Key) -> Iterator[tuple[Key, Key]]:
    """Old keys with their new paths, starting with inner sections."""
    if isinstance(data, list):
        for index, item in enumerate(data):
            yield from _renamed(item, models, (*key, index))
    if not isinstance(data, dict):
        return
    chosen = _chosen(data, models)
    names = _names_of_today(chosen)
    for name, value in data.items():
        yield from _renamed(value, _models_at(chosen, names.get(name, str(name)).split(".")), (*key, name))
    for name in data.keys() & names.keys():
        yield (*key, name), (*key, *names[name].split("."))


def _of_today(data: Any, schema: type[pydantic.BaseModel], parts: Sequence[str]) -> list[str]:
    """The current form of a key path that may contain old keys."""
    models: Sequence[type[pydantic.BaseModel]] = [schema]
    today: list[str] = []
    for part in parts:
        chosen = _chosen(data, models)
        now = _names_of_today(chosen).get(part, part).split(".")
        for step in now:
            data = data.get(step) if isinstance(data, dict) else data[int(step)] if _is_place(data, step) else None
        if not part.isdecimal():
            models = _models_at(chosen, now)
        today += now
    return today


def _names_of_today(models: Sequence[type[pydantic.BaseModel]]) -> dict[str, str]:
    """Earlier key -> the key now."""
    return {old: new for model in models if issubclass(model, Settings) for old, new in model.renamed.items()}


def _is_place(data: Any, part: str) -> bool:
    return isinstance(data, list) and part.isdecimal() and len(part) < 10 and int(part) < len(data)


def _chosen(data: Any, models: Sequence[type[pydantic.BaseModel]]) -> list[type[pydantic.BaseModel]]:
    """The `models` that match a section with this data."""
    kind = data.get(DISCRIMINATOR) if isinstance(data, dict) else None
    return [model for model in models if not _tags(model) or kind in _tags(model)]


def _models_at(models: Sequence[type[pydantic.BaseModel]], names: Sequence[str]) -> list[type[pydantic.BaseModel]]:
    """The possible settings classes for the key of an inner section."""
    for name in names:
        annotations = [model.model_fields[name].annotation for model in models if name in model.model_fields]
        models = [model for annotation in annotations for model in _models(annotation)]
    return list(models)


def _value(data: Any, key: Key) -> Any:
    for part in key:
        data = data[part]
    return data


def _move(document: Document, old: Key, new: Key) -> None:
    place = _value(document.data, old[:-1])
    taken = place.pop(old[-1])
    for section in new[len(old) - 1 : -1]:
        if not isinstance(place.get(section), dict):
            place[section] = {}
        place = place[section]
    if new[-1] in place:
        if taken is None:
            _forget(document, old)
            return
        name = _dotted(new[len(old) - 1 :])
        where = document.origin(old, of_key=True)
        raise ConfigError(f"{where}: {_dotted(old)}: is the old name of {name}; both are set, keep only {name}")
    place[new[-1]] = taken
    places_of_all: tuple[dict[Key, Any], ...] = (document.keys, document.values, document.texts, document.faults)
    for places in places_of_all:
        for path in [path for path in places if path[: len(old)] == old]:
            places[(*new, *path[len(old) :])] = places.pop(path)


def _models(annotation: Any) -> list[type[pydantic.BaseModel]]:
    """The settings classes named in a type annotation."""
    if isinstance(annotation, type) and issubclass(annotation, pydantic.BaseModel):
        return [annotation]
    return [model for argument in get_args(annotation) for model in _models(argument)]


def _tags(model: type[pydantic.BaseModel]) -> tuple[str, ...]:
    """The values of the key that selects this model; empty for a model that is not one of several."""
    item = model.model_fields.get(DISCRIMINATOR)
    return get_args(item.annotation) if item else ()


def _suggest(word: str, known: Sequence[str]) -> str:
    near = difflib.get_close_matches(word, known, n=1)
    return (f", did you mean '{near[0]}'?" if near else "") + f" (known: {', '.join(known)})"


def _show(value: Any) -> str:
    if isinstance(value, dict):
        return "a section"
    text = repr(value)
    return text if len(text) <= 60 else f"{text[:57]}..."


def _dotted(key: Key) -> str:
    return ".".join(str(part) for part in key)
