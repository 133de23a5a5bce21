"""Parse and validate a spec's manifest, reporting all errors at once."""

from __future__ import annotations

import tomllib
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Final

from modelcheck.loader.parameter_overrides import format_override
from modelcheck.manifests import manifest as manifest_types
from modelcheck.manifests import schema
from modelcheck.manifests.errors import NoManifest, UnknownModel, UnreadableManifest
from modelcheck.manifests.toml_tables import KeySpans, Table, parse_error_details
from modelcheck.source.decoding import TomlValue, read_text
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.quoting import did_you_mean, parse_size, quote_names
from modelcheck.source.span import SourceFile, file_span

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator

    from modelcheck.manifests.parameters import RawParameters

DEFAULT_MODEL: Final = "default"
"""The model that is checked when no parameters are set."""

_CLAIMS: Final = "claims"
_CLASSIFY: Final = "classify"
_HUNTS: Final = "hunts"
SIBLINGS: Final = "specs"
"""The key of a model for the specs that follow the first one in a file."""
_MUTATION, _FLOOR = "mutation", "floor"
_MAX_SCORE: Final = 100

_HOLDS, _PROVED, _FOR_ALL = "holds", "proved", "forAll"
_FULL_MODEL_KEYS: Final = schema.keys_of(schema.FullResult)
"""Keys that only a full model has; a brief one has none of them."""
_COUNT_KEYS: Final = frozenset({"distinctStates", "totalStates", "stateDepth", "orbits"})
VACUITY_CHECKED: Final = "vacuityChecked"
_NAME_LIST_KEYS: Final = ("unreachable", "dead", "untested", "vacuous", "within")
_COVERAGE_KEYS: Final = schema.keys_of(schema.Coverage)
EXPECTATION_KEYS: Final = (*_FULL_MODEL_KEYS, *_COVERAGE_KEYS)
CHECKED: Final = "checked"
DROP_DEAD_MESSAGES: Final = "dropDeadMessages"
_NO_VIOLATION_KEYS: Final = ("result", *schema.keys_of(schema.NoViolation))
_EXTRA_KEYS: Final = schema.keys_of(
    schema.Proofs, schema.Variants, schema.Siblings, schema.Resources, schema.Reduction
)
_SHORT_MANIFEST_KEYS: Final = (_HOLDS, *_COVERAGE_KEYS, *_EXTRA_KEYS)
"""The top-level keys of a short manifest, which describe a brief `default` model."""
_MODEL_KEYS: Final = (
    *schema.keys_of(schema.Settings, schema.Holds),
    *EXPECTATION_KEYS,
    *_EXTRA_KEYS,
)


def manifest_path(spec: Path) -> Path:
    return spec.with_suffix(".toml")


def read_manifest(spec: Path) -> manifest_types.Manifest:
    """Parse the manifest of the spec file `spec`.

    Raises: `ConfigError` listing all errors: no manifest (MC313), invalid TOML (MC314), unknown
    keys (MC315), invalid values (MC316), missing keys (MC317).
    """
    path = manifest_path(spec)
    source = read_manifest_source(path)
    if source is None:
        raise ConfigError(NoManifest(str(spec), str(path), span=file_span(str(spec))))
    root = parse_root_table(source)
    is_short = "models" not in root.entries and (_HOLDS in root.entries or _expects_none(root))
    model_keys = _result_keys(root, _SHORT_MANIFEST_KEYS) if is_short else ("models",)
    root.reject_unknown_keys((*model_keys, *schema.keys_of(schema.TopLevel)))
    models = None if is_short else root.get_table("models", "[models]")
    model_tables = () if models is None else models.subtables()
    if models is not None and DEFAULT_MODEL not in models.entries:
        models.report_missing_key(DEFAULT_MODEL, f"[models.{DEFAULT_MODEL}]")
    parsed = [_parse_model(name, table, path) for name, table in model_tables]
    if is_short:
        entries = {key: value for key, value in root.entries.items() if key in model_keys}
        parsed.append(_parse_model(DEFAULT_MODEL, replace(root, entries=entries), path))
    claims = root.get_string(_CLAIMS)
    floor = _min_mutation_score(root)
    valid = tuple(model for model in parsed if model is not None)
    classify = _parse_classify(root, valid)
    hunts = root.get_optional_table(_HUNTS)
    hunted = () if hunts is None else tuple(_parse_hunt(*named) for named in hunts.subtables())
    if root.diagnostics:
        raise ConfigError(*root.diagnostics)
    floor_span = root.span(_MUTATION, _FLOOR)
    return manifest_types.Manifest(
        str(path), valid, claims, root.span(_CLAIMS), floor, floor_span, is_short, classify, hunted
    )


def read_classify_model(spec: Path) -> manifest_types.ClassifyModel:
    """Return the `[classify]` table of the manifest of `spec`; both are optional.

    Raises: `ConfigError` as `read_manifest` does, unless the file cannot have that table.
    """
    source = read_manifest_source(manifest_path(spec)) if spec.is_file() else None
    if source and _CLASSIFY in source.text and _CLASSIFY in parse_root_table(source).entries:
        return read_manifest(spec).classify
    return manifest_types.ClassifyModel()


def _parse_classify(
    root: Table, models: tuple[manifest_types.Model, ...]
) -> manifest_types.ClassifyModel:
    has_all_models = not root.diagnostics
    table = root.get_optional_table(_CLASSIFY)
    if table is None:
        return manifest_types.ClassifyModel()
    table.reject_unknown_keys(schema.keys_of(schema.Classify))
    name, own, span = table.entries.get("model"), _parse_parameters(table), table.span("parameters")
    for model in models:
        if model.name == name:
            parameters = tuple({**dict(model.parameters), **dict(own)}.items())
            return manifest_types.ClassifyModel(model.name, parameters, model.expected.within, span)
    if name is not None and has_all_models:
        names = " or ".join(f'"{model.name}"' for model in models)
        table.report_invalid_value("model", name, names, f'model = "{models[-1].name}"')
    return manifest_types.ClassifyModel(None, own, (), span)


def _parse_hunt(variant: str, table: Table) -> manifest_types.HuntedVariant:
    table.reject_unknown_keys(schema.keys_of(schema.Hunt))
    fast = manifest_types.TimeClass.FAST
    time = table.get_enum("time", manifest_types.TimeClass, fast) or fast
    seed = table.get_count("seed") if "seed" in table.entries else None
    parameters = _parse_parameters(table)
    return manifest_types.HuntedVariant(variant, parameters, seed or 0, time, table.span())


def _min_mutation_score(root: Table) -> int | None:
    """Return the minimum mutation score in percent, if the manifest sets one."""
    table = root.get_optional_table(_MUTATION)
    if table is None:
        return None
    table.reject_unknown_keys(schema.keys_of(schema.Mutation))
    floor = table.get_count(_FLOOR, minimum=1)
    if floor is not None and floor > _MAX_SCORE:
        requirement = "a percentage from 1 to 100"
        table.report_invalid_value(_FLOOR, floor, requirement, f"{_FLOOR} = 85")
    return floor


def parse_root_table(source: SourceFile) -> Table:
    """Parse `source` and return its root table, without validating the entries.

    Raises: `ConfigError` (MC314) if it is not valid TOML.
    """
    path = source.path
    try:
        entries = tomllib.loads(source.text)
    except tomllib.TOMLDecodeError as error:
        reason, span = parse_error_details(error, source)
        raise ConfigError(UnreadableManifest(path, f"is not TOML: {reason}", span=span)) from None
    except (ValueError, RecursionError) as error:
        deep = isinstance(error, RecursionError)
        reason = "nests too deeply" if deep else "has a number with too many digits"
        raise ConfigError(UnreadableManifest(path, reason, span=file_span(path))) from None
    return Table("the manifest", entries, (), KeySpans(source), [])


def get_model(manifest: manifest_types.Manifest, name: str) -> manifest_types.Model:
    """Return the model called `name`.  Raises: `ConfigError` (MC305) if there is none."""
    models = {model.name: model for model in manifest.models}
    if name not in models:
        present = quote_names(models)
        hint = did_you_mean(name, list(models)) or "choose one of these"
        diagnostic = UnknownModel(manifest.path, name, present, hint, span=file_span(manifest.path))
        raise ConfigError(diagnostic)
    return models[name]


def read_manifest_source(path: Path) -> SourceFile | None:
    """Read the manifest at `path`, or return `None` if it does not exist.

    Raises: `ConfigError` (MC314) if it is unreadable.
    """
    try:
        return SourceFile(str(path), read_text(path))
    except FileNotFoundError:
        return None
    except OSError as error:
        reason = f"cannot be read: {error.strerror or error}"
    except ValueError as error:
        reason = f"cannot be read: {error}"
    raise ConfigError(UnreadableManifest(str(path), reason, span=file_span(str(path))))


def _parse_model(name: str, table: Table, path: Path) -> manifest_types.Model | None:
    table.reject_unknown_keys(_result_keys(table, _MODEL_KEYS))
    is_brief = _is_brief_model(table)
    time = table.get_enum(
        "time", manifest_types.TimeClass, manifest_types.TimeClass.FAST if is_brief else None
    )
    mode = table.get_enum("mode", manifest_types.Mode, manifest_types.Mode.EXHAUSTIVE)
    parameters = _parse_parameters(table)
    if name == DEFAULT_MODEL and parameters:
        requirement = "empty: `default` is the model that `mc check SPEC` uses"
        table.report_invalid_value(
            "parameters", table.entries["parameters"], requirement, "parameters = {}"
        )
    expected = _parse_spec_expectation(table)
    if expected is not None and _PROVED in table.entries:
        proved = table.get_string_list(_PROVED)
        spans = {f"{_PROVED}.{name}": table.span(_PROVED, name) for name in proved}
        spans = {**expected.spans, **spans}
        expected = replace(
            expected, proved=proved, for_all=table.get_string_list(_FOR_ALL), spans=spans
        )
    elif _FOR_ALL in table.entries:
        table.report_missing_key(_PROVED, 'proved = ["agreement"]')
    variant_tables = table.get_optional_table("twins")
    variants: list[tuple[str, manifest_types.Expectation]] = []
    if variant_tables is not None:
        for variant, variant_table in variant_tables.subtables():
            variant_table.reject_unknown_keys(EXPECTATION_KEYS)
            if _expects_none(variant_table):
                found, example = variant_table.entries["result"], 'result = "safety failure"'
                variant_table.report_invalid_value("result", found, "a failure", example)
            expectation = _parse_expectation(variant_table, None)
            if expectation is not None:
                variants.append((variant, expectation))
    resources = _parse_resources(table, path.parent)
    drops = table.get_flag(DROP_DEAD_MESSAGES)
    if drops and resources.is_sharded:
        requirement, example = "false with `store` or `cluster`", f"{DROP_DEAD_MESSAGES} = false"
        table.report_invalid_value(DROP_DEAD_MESSAGES, drops, requirement, example)
    siblings = tuple(_parse_siblings(table))
    if time is None or mode is None or expected is None:
        return None
    return manifest_types.Model(
        name, time, mode, parameters, expected, tuple(variants), resources, siblings, drops
    )


def _parse_siblings(model: Table) -> Iterator[tuple[str, manifest_types.Expectation]]:
    tables = model.get_optional_table(SIBLINGS)
    for name, table in () if tables is None else tables.subtables():
        table.reject_unknown_keys(_result_keys(table, (_HOLDS, *EXPECTATION_KEYS)))
        if expected := _parse_spec_expectation(table):
            yield name, expected


def _expects_none(table: Table) -> bool:
    """Return whether a table expects that no violation is found."""
    return table.entries.get("result") == manifest_types.ResultKind.NO_VIOLATION_FOUND.value


def _result_keys(table: Table, usual: tuple[str, ...]) -> tuple[str, ...]:
    """Return the keys that `table` may have: the `usual` ones, unless it expects no violation."""
    if not _expects_none(table):
        return usual
    others = (key for key in usual if key not in {_HOLDS, *EXPECTATION_KEYS})
    return (*_NO_VIOLATION_KEYS, *others)


def _parse_spec_expectation(table: Table) -> manifest_types.Expectation | None:
    """Return what a table expects of a spec that is not a variant."""
    if not (_HOLDS in table.entries or is_partial(table) or _expects_none(table)):
        table.report_missing_key(_HOLDS, 'holds = ["agreement"]')
    expected = _parse_expectation(table, table.get_string_list(_HOLDS))
    if expected is None or not _expects_none(table):
        return expected
    checked = table.get_string_list(CHECKED) if CHECKED in table.entries else None
    return replace(expected, result=manifest_types.ResultKind.NO_VIOLATION_FOUND, checked=checked)


def _parse_resources(table: Table, folder: Path) -> manifest_types.Resources:
    """Return a model's resources; a relative `store` starts at `folder`."""

    def read(key: str, is_valid: Callable[[str], object], kind: str, example: str) -> str | None:
        value = table.entries.get(key)
        if value is None or (isinstance(value, str) and is_valid(value)):
            return value
        table.report_invalid_value(key, value, kind, f'{key} = "{example}"')
        return None

    store = read("store", lambda text: text.strip() and "\0" not in text, "a path", "states")
    cluster = read("cluster", str.strip, "an address", "local:2")
    memory = read("memory", parse_size, "a size in quotes", "4G")
    return manifest_types.Resources(
        None if store is None else folder / store,
        cluster,
        None if memory is None else parse_size(memory),
    )


def _is_brief_model(table: Table) -> bool:
    """Return whether a model's table expects only claims, and no state counts."""
    has_only_holds = _HOLDS in table.entries and table.entries.keys().isdisjoint(_FULL_MODEL_KEYS)
    return has_only_holds or _expects_none(table)


def is_partial(table: Table) -> bool:
    """Return whether a table lists violations, and no other result.

    A bug can make the state space infinite. If the search of a failing spec or variant does not
    end, `--write` records the violations that it has found, and no other result:

    ```toml
    [models.default]
    time = "fast"
    violated = { charged_once = 2 }
    ```

    **Such a table does not show that any claim holds.** The gate stops soon after these violations,
    and skips the search with symmetry reduction. It fails if one is missing or has another length,
    or if it meets a further one.

    `--write` gives up after 1,024,000 states, or 16,000 if the spec is not compiled. If the spec
    may depend on an iteration order, it then records what it finds in 16,000 states. It gives up
    after 1,000 if those are already 250 steps deep, as when each step appends to a list. But it
    always goes on until it has a violation or, for a variant, each one in its `breaks`.

    A class with recorded counts keeps them, however large. Its search is given up only if it has a
    violation, and more than both 1,000 states and four times its `distinctStates`. The gate then
    fails. A model with a `store` or a `cluster` is always searched to the end.

    The gate also searches to the end a variant that a short manifest checks by its `breaks`. If
    that variant is too large, `--write` adds a table `[twins.NAME]` with its violations. The other
    variants still need no table.
    """
    keys = table.entries.keys() & {_HOLDS, *EXPECTATION_KEYS}
    return keys == {"violated"} and bool(table.entries["violated"])


def _parse_parameters(table: Table) -> RawParameters:
    inner = table.get_optional_table("parameters")
    if inner is None:
        return ()
    return tuple((name, _parameter_text(inner, name)) for name in inner.entries)


def _is_parameter_value(value: TomlValue) -> bool:
    """Return whether `value` is a bool, int, string or non-empty list of such values."""
    if isinstance(value, list):
        return bool(value) and all(map(_is_parameter_value, value))
    return isinstance(value, bool | int | str)


def _lists_to_tuples(value: TomlValue) -> object:
    return tuple(map(_lists_to_tuples, value)) if isinstance(value, list) else value


def _parameter_text(table: Table, name: str) -> str:
    """Return a parameter's value in the syntax of `-p NAME=VALUE`."""
    value = table.entries[name]
    if _is_parameter_value(value):
        return format_override(_lists_to_tuples(value))
    requirement = "an integer, a bool, a string or a list of these"
    table.report_invalid_value(name, value, requirement, f"{name} = 3")
    return ""


def _parse_expectation(
    table: Table, holds: tuple[str, ...] | None
) -> manifest_types.Expectation | None:
    distinct = generated = depth = None
    result: manifest_types.ResultKind | None = manifest_types.ResultKind.SUCCESS
    is_full = not (_is_brief_model(table) or is_partial(table))
    has_counts = is_full and table.entries.keys() & _COUNT_KEYS != {"orbits"}
    if is_full:
        result = table.get_enum("result", manifest_types.ResultKind)
    if has_counts:
        distinct = table.get_count("distinctStates")
        generated = table.get_count("totalStates")
        depth = table.get_count("stateDepth")
    orbits = table.get_count("orbits") if "orbits" in table.entries else None
    violated = table.get_trace_lengths("violated")
    covers = table.get_cover_depths("covers")
    lists = {key: table.get_string_list(key) for key in _NAME_LIST_KEYS if key in table.entries}
    is_vacuity_checked = table.get_flag(VACUITY_CHECKED)
    if result is None or (None in {distinct, generated, depth} and has_counts):
        return None
    names = {_HOLDS: holds or (), "violated": dict(violated), "covers": dict(covers), **lists}
    spans = {"": table.span(), **{key: table.span(key) for key in table.entries}}
    spans |= {f"{key}.{name}": table.span(key, name) for key in names for name in names[key]}
    return manifest_types.Expectation(
        result,
        distinct,
        generated,
        depth,
        orbits,
        holds,
        violated,
        covers,
        lists.get("unreachable", ()),
        lists.get("dead", ()),
        lists.get("untested"),
        lists.get("within", ()),
        spans,
        vacuous=lists.get("vacuous"),
        is_partial=is_partial(table),
        is_vacuity_checked=is_vacuity_checked,
        has_only_orbits=is_full and not has_counts,
    )
