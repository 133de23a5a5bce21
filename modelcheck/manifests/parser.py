"""Parse and validate a spec's manifest, reporting all errors at once."""

from __future__ import annotations

import tomllib
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Final, cast

from modelcheck.frontend.loader.parameter_overrides import format_override
from modelcheck.manifests.errors import BrokenManifest, NoManifest, UnknownModel
from modelcheck.manifests.manifest import Expectation, Manifest, Mode, Model, ResultKind, TimeClass
from modelcheck.manifests.toml_spans import KeySpans, file_span, parse_error_details
from modelcheck.manifests.toml_tables import Table
from modelcheck.source.decoding import read_text
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.span import SourceFile
from modelcheck.source.spelling import did_you_mean

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from modelcheck.manifests.parameters import RawParameters
    from modelcheck.source.span import Span

DEFAULT_MODEL: Final = "default"
"""The model that a check without parameters is of."""

_CLAIMS: Final = "claims"
_MUTATION, _FLOOR = "mutation", "floor"
_MAX_SCORE: Final = 100

EXPECTATION_KEYS: Final = (
    "result",
    "distinctStates",
    "totalStates",
    "stateDepth",
    "orbits",
    "violated",
    "covers",
    "unreachable",
    "dead",
    "untested",
    "vacuous",
    "within",
)
_FULL: Final = ("result", "distinctStates", "totalStates", "stateDepth", "orbits", "violated")
"""The keys that stand in a model together; a brief one has none of them."""
_HOLDS: Final = "holds"
_SHORT: Final = (
    _HOLDS,
    "covers",
    "unreachable",
    "dead",
    "untested",
    "vacuous",
    "within",
    "proved",
    "forAll",
)
"""The keys of a brief model that may stand alone in a manifest: it is `default`."""
_PROVED, _FOR_ALL = "proved", "forAll"
_MODEL: Final = (
    "time",
    "parameters",
    "mode",
    _HOLDS,
    *EXPECTATION_KEYS,
    _PROVED,
    _FOR_ALL,
    "twins",
)


def manifest_path(spec: Path) -> Path:
    """Give where the manifest of a spec's file stands."""
    return spec.with_suffix(".toml")


def read_manifest(spec: Path) -> Manifest:
    """Read the manifest of a spec's file.

    Raises: `ConfigError` with every fault: none there (MC313), no TOML (MC314), unknown keys
    (MC315), entries of another kind (MC316), keys that are missing (MC317).
    """
    path = manifest_path(spec)
    source = manifest_source(path)
    if source is None:
        raise ConfigError(NoManifest(str(spec), str(path), span=file_span(str(spec))))
    top = read_tables(source)
    is_short = "models" not in top.entries and _HOLDS in top.entries
    top.refuse_others((*(_SHORT if is_short else ("models",)), _CLAIMS, _MUTATION))
    models = None if is_short else top.table("models", "[models]")
    named = () if models is None else [(name, models.table(name)) for name in models.entries]
    if models is not None and DEFAULT_MODEL not in models.entries:
        models.missing(DEFAULT_MODEL, f"[models.{DEFAULT_MODEL}]")
    read = [_model(name, table) for name, table in named if table is not None]
    if is_short:
        entries = {key: value for key, value in top.entries.items() if key in _SHORT}
        read.append(_model(DEFAULT_MODEL, replace(top, entries=entries)))
    claims = top.text(_CLAIMS) if _CLAIMS in top.entries else None
    floor = _min_mutation_score(top)
    if top.findings:
        raise ConfigError(*top.findings)
    found = tuple(model for model in read if model is not None)
    place = top.span(_MUTATION, _FLOOR)
    return Manifest(str(path), found, claims, top.span(_CLAIMS), floor, place, is_short)


def _min_mutation_score(top: Table) -> int | None:
    """Give how many of a hundred mutants must be noticed, if the manifest says that."""
    table = top.optional_table(_MUTATION)
    if table is None:
        return None
    table.refuse_others((_FLOOR,))
    floor = table.count(_FLOOR, least=1)
    if floor is not None and floor > _MAX_SCORE:
        wanted = "a part of a hundred, from 1 to 100"
        table.wrong(_FLOOR, floor, wanted, f"{_FLOOR} = 85")
    return floor


def read_tables(source: SourceFile) -> Table:
    """Give the tables of a manifest; what is wrong with their entries is yet to be found.

    Raises: `ConfigError` (MC314) when it is not TOML.
    """
    path = source.path
    try:
        entries = tomllib.loads(source.text)
    except tomllib.TOMLDecodeError as error:
        why, span = parse_error_details(error, source)
        raise ConfigError(BrokenManifest(path, f"is not TOML: {why}", span=span)) from None
    except (ValueError, RecursionError) as error:
        deep = isinstance(error, RecursionError)
        why = "nests too deeply" if deep else "has a number with too many digits"
        raise ConfigError(BrokenManifest(path, why, span=file_span(path))) from None
    return Table("the manifest", entries, (), KeySpans(source), [])


def get_model(manifest: Manifest, name: str) -> Model:
    """Give a model of the manifest.  Raises: `ConfigError` (MC305) when there is none."""
    models = {each.name: each for each in manifest.models}
    if name not in models:
        present = ", ".join(f"`{each}`" for each in models)
        advice = did_you_mean(name, list(models)) or "name one of these"
        finding = UnknownModel(manifest.path, name, present, advice, span=file_span(manifest.path))
        raise ConfigError(finding)
    return models[name]


def manifest_source(path: Path) -> SourceFile | None:
    """Give the text of the manifest at `path`, `None` if there is none.

    Raises: `ConfigError` (MC314) where it cannot be read.
    """
    try:
        return SourceFile(str(path), read_text(path))
    except FileNotFoundError:
        return None
    except OSError as error:
        why = f"cannot be read: {error.strerror or error}"
    except ValueError as error:
        why = f"cannot be read: {error}"
    raise ConfigError(BrokenManifest(str(path), why, span=file_span(str(path))))


def _model(name: str, table: Table) -> Model | None:
    table.refuse_others(_MODEL)
    is_brief = _is_brief(table)
    time = table.word("time", TimeClass, TimeClass.FAST if is_brief else None)
    mode = table.word("mode", Mode, Mode.EXHAUSTIVE)
    parameters = _parameters(table)
    if name == DEFAULT_MODEL and parameters:
        wanted = "empty: `default` is what `mc check SPEC` looks at"
        table.wrong("parameters", table.entries["parameters"], wanted, "parameters = {}")
    expected = _expectation(table, _read_holds(table))
    if expected is not None and _PROVED in table.entries:
        named = table.names(_PROVED)
        places = {f"{_PROVED}.{name}": table.span(_PROVED, name) for name in named}
        places = {**expected.places, **places}
        expected = replace(expected, proved=named, for_all=table.names(_FOR_ALL), places=places)
    elif _FOR_ALL in table.entries:
        table.missing(_PROVED, 'proved = ["agreement"]')
    inner = table.optional_table("twins")
    twins: list[tuple[str, Expectation]] = []
    for twin, each in [] if inner is None else [(n, inner.table(n)) for n in inner.entries]:
        if each is None:
            continue
        each.refuse_others(EXPECTATION_KEYS)
        found = _expectation(each, None)
        if found is not None:
            twins.append((twin, found))
    if time is None or mode is None or expected is None:
        return None
    return Model(name, time, mode, parameters, expected, tuple(twins))


def _is_brief(table: Table) -> bool:
    """Tell whether a model says only which claims hold."""
    return _HOLDS in table.entries and not any(key in table.entries for key in _FULL)


def _parameters(table: Table) -> RawParameters:
    inner = table.optional_table("parameters")
    if inner is None:
        return ()
    return tuple((name, _text(inner, name)) for name in inner.entries)


def _is_plain(value: object) -> bool:
    """Tell whether a value is made of numbers, bools, texts and lists."""
    if isinstance(value, list):
        parts = cast("list[object]", value)
        return bool(parts) and all(map(_is_plain, parts))
    return isinstance(value, bool | int | str)


def _as_tuples(value: object) -> object:
    return tuple(map(_as_tuples, cast("list[object]", value))) if isinstance(value, list) else value


def _text(table: Table, name: str) -> str:
    """Give a parameter as it is typed after `-p NAME=`."""
    match table.entries[name]:
        case bool() | int() | str() as value:
            return format_override(value)
        case [*values] if _is_plain(values):
            return format_override(_as_tuples(values))
        case other:
            wanted = "a number, a bool, a text or a list of these"
            table.wrong(name, other, wanted, f"{name} = 3")
            return ""


def _read_holds(table: Table) -> tuple[str, ...]:
    if "holds" not in table.entries:
        table.missing("holds", 'holds = ["agreement"]')
    return table.names("holds")


def _expectation(table: Table, holds: tuple[str, ...] | None) -> Expectation | None:
    distinct = generated = depth = None
    result: ResultKind | None = ResultKind.SUCCESS
    is_brief = _is_brief(table)
    if not is_brief:
        result = table.word("result", ResultKind)
        distinct = table.count("distinctStates")
        generated = table.count("totalStates")
        depth = table.count("stateDepth")
    orbits = table.count("orbits") if "orbits" in table.entries else None
    violated = table.lengths("violated")
    covers = table.steps("covers")
    unreachable = table.names("unreachable")
    dead = table.names("dead")
    untested = table.names("untested") if "untested" in table.entries else None
    vacuous = table.names("vacuous") if "vacuous" in table.entries else None
    within = table.names("within")
    if result is None or (None in {distinct, generated, depth} and not is_brief):
        return None
    return Expectation(
        result,
        distinct,
        generated,
        depth,
        orbits,
        holds,
        violated,
        covers,
        unreachable,
        dead,
        untested,
        within,
        _places(
            table,
            {
                "holds": holds or (),
                "violated": [name for name, _ in violated],
                "covers": [name for name, _ in covers],
                "unreachable": unreachable,
                "dead": dead,
                "untested": untested or (),
                "vacuous": vacuous or (),
                "within": within,
            },
        ),
        vacuous=vacuous,
    )


def _places(table: Table, named: Mapping[str, Iterable[str]]) -> dict[str, Span]:
    places = {"": table.span(), **{key: table.span(key) for key in table.entries}}
    for key, names in named.items():
        places.update({f"{key}.{name}": table.span(key, name) for name in names})
    return places
