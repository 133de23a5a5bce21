"""Read a trace back from a saved JSON report.

A file holds one report, or one per line. Only the keys that a trace needs are required, so a
hand-written trace may omit the statistics, and the states and choices of its steps.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from typing import Final, cast

from modelcheck.ir.claims import ClaimNames
from modelcheck.ir.expr import Call, OneOf
from modelcheck.ir.module import NO_BODY, OPAQUE, Field, Module
from modelcheck.ir.stmt import Function
from modelcheck.ir.traversal import walk
from modelcheck.ir.tuple_values import has_variadic_tuple
from modelcheck.ir.types import Type
from modelcheck.ir.values import REFERENCE_PREFIX, Atom, Value
from modelcheck.report import errors
from modelcheck.report.json_report import SCHEMA
from modelcheck.report.json_values import DecodeError, SavedValue, decode, describe_json, encode
from modelcheck.semantics.trace import Binding, ProjectedStep, State, Step, Trace
from modelcheck.source.decoding import is_json_list, is_json_object
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names, quote_tuple_item

PLAIN_TRACE_NAME: Final = "trace"
"""The name under which the explorer saves a trace that is for no claim or cover."""

_NO_NAMES: Final = ClaimNames()
_MAX_NESTING: Final = 100
"""Values are decoded recursively; no report comes near this depth."""
_SAVE_AGAIN: Final = "save a new report: `mc check SPEC --report json -o NEW_FILE`"


@frozen
class SavedTrace:
    """An undecoded trace from a report, with its claim or cover and its parameters."""

    path: str
    spec: str
    """The class name."""
    target: str
    """The file and class, as written in the report."""
    name: str
    spec_hash: str | None
    parameters: tuple[tuple[str, str], ...]
    """In the syntax of `-p`."""
    constants: tuple[tuple[str, str], ...]
    """Constants that the states depend on but `-p` cannot set; not every report has them."""
    steps: tuple[Mapping[str, object], ...]
    binding: Mapping[str, object]
    raiser: str | None
    """The claim that raises at the end of the trace, if the report names one."""
    loop: int | None = None
    """The step whose state the last step returns to; the last step itself if the trace stutters."""
    all_names: tuple[str, ...] = ()
    """The claims and covers for which the same report has a trace."""
    has_path_states: bool = False


def read_saved_trace(
    text: str,
    path: str,
    spec: str,
    name: str | None,
    names: ClaimNames = _NO_NAMES,
    *,
    allow_other_specs: bool = False,
    is_required: bool = True,
) -> SavedTrace:
    """Return a trace of the class `spec` from `text`, the content of the file `path`.

    `name` selects a claim or cover; by default, the first that has a trace. If there is no report
    for `spec`, `allow_other_specs` falls back to the first other class that has such a trace.
    `names` are the spec's: they resolve both `name` and the names in the report, which may be
    older.  Unless `is_required`, an unknown `name` selects the first trace.
    Raises: `ConfigError` (MC330 to MC336, MC374) if there is no such trace.
    """
    reports = [_validate_report(report, path) for report in _parse_reports(text, path)]
    with_verdict = [report for report in reports if report.get("verdict", "") is not None]
    named = {str(report["spec"]).rpartition("::")[2]: report for report in reversed(with_verdict)}
    if spec not in named and allow_other_specs and named:
        spec = _first_spec_with_trace(named, name, names)
    if spec not in named:
        for document in reports:
            if document not in with_verdict:
                why = f"`{path}` has no verdict (reason: {document.get('reason')})"
                raise ConfigError(errors.NoResult(why, _SAVE_AGAIN))
        saved_specs = ", ".join(sorted(named))
        raise ConfigError(errors.ReportSpecMismatch(path, saved_specs, spec))
    report = named[spec]
    entries = _entries_with_traces(report)
    if not entries:
        raise ConfigError(errors.NoTrace(path, spec))
    chosen = _select_entry(entries, name, names)
    if chosen is None and is_required:
        raise ConfigError(errors.NoSuchTrace(path, str(name), quote_names(entries)))
    chosen = chosen or next(iter(entries))
    entry = entries[chosen]
    trace, binding, raiser = entry.get("trace"), entry.get("binding"), entry.get("claim")
    steps = trace if is_json_list(trace) else []
    if not all(map(is_json_object, steps)):
        raise _not_a_report(path, "a step is not an object")
    spec_hash = report.get("spec_hash")
    return SavedTrace(
        path,
        spec,
        str(report["spec"]),
        names.resolve(chosen),
        spec_hash if isinstance(spec_hash, str) else None,
        _parameter_texts(report, "parameters"),
        _parameter_texts(report, "constants"),
        tuple(step for step in steps if is_json_object(step)),
        binding if is_json_object(binding) else {},
        names.resolve(raiser) if isinstance(raiser, str) else None,
        _validate_loop_index(entry.get("loop"), path, steps),
        tuple(entries),
        report.get("path_states") is True,
    )


def _select_entry(entries: Collection[str], name: str | None, names: ClaimNames) -> str | None:
    """Return the entry for the same claim as `name`, or without a name the first."""
    if name in entries:
        return name
    # A report of another class may have claims of components that the spec lacks.
    names = names._replace(declared=(*names.declared, *(key for key in entries if "." in key)))
    matches = (key for key in entries if name is None or names.resolve(key) == names.resolve(name))
    return next(matches, None)


def _first_spec_with_trace(
    reports: Mapping[str, Mapping[str, object]], name: str | None, names: ClaimNames
) -> str:
    """Return the first class with a trace for `name`, preferably a violated one; else any."""
    candidates = [
        spec
        for spec, report in reports.items()
        if _select_entry(_entries_with_traces(report), name, names) is not None
    ]
    violated = [spec for spec in candidates if reports[spec].get("verdict") == "violated"]
    return next(iter(violated or candidates or reports))


def _not_a_report(path: str, why: str) -> ConfigError:
    return ConfigError(errors.NotAReport(path, why))


def _validate_loop_index(loop: object, path: str, steps: list[object]) -> int | None:
    """Validate the index of the step that a lasso loops back to.

    Raises: `ConfigError` (MC331) if the trace has no such step.
    """
    if loop is None:
        return None
    if not isinstance(loop, int) or isinstance(loop, bool) or not 0 <= loop < len(steps):
        raise _not_a_report(path, f"its trace has no step {describe_json(loop)} to loop back to")
    return loop


def changed_constants(saved: SavedTrace, module: Module) -> tuple[str, str] | None:
    """Return the old and new values of the fixed constants that have changed, if any."""
    return _changed_values(saved.constants, module.fixed)


def changed_parameters(saved: SavedTrace, module: Module) -> tuple[str, str] | None:
    """Return the old and new values of the parameters that have changed, if any."""
    return _changed_values(saved.parameters, module.parameters)


def _changed_values(saved: tuple[tuple[str, str], ...], current: Binding) -> tuple[str, str] | None:
    now = {name: _format_parameter(encode(value)) for name, value in current}
    changed = [(name, text) for name, text in saved if now.get(name, text) != text]
    if not changed:
        return None
    then = " ".join(f"{name}={text}" for name, text in changed)
    return then, " ".join(f"{name}={now[name]}" for name, _ in changed)


def decode_trace(saved: SavedTrace, module: Module) -> Trace:
    """Decode a saved trace with the types of `module`.

    Raises: `ConfigError` (MC334) if a step has names or values that `module` does not.
    """
    steps: list[Step] = []
    for number, raw in enumerate(saved.steps):
        try:
            steps.append(_decode_step(raw, module))
        except DecodeError as misfit:
            raise ConfigError(errors.InvalidTraceValue(saved.path, number, str(misfit))) from misfit
    return Trace(tuple(steps))


@frozen
class TraceSubject:
    """The binding of a trace's claim; for an evaluation error, also the claim that raises."""

    binding: Binding
    raiser: str | None


def trace_subject(saved: SavedTrace, module: Module) -> TraceSubject:
    """Decode the binding and the raising claim; both are dropped if they do not fit `module`."""
    names = module.evaluated_claims()
    raiser = saved.raiser if saved.raiser in names else None
    function = names.get(raiser or saved.name)
    if function is not None:
        with suppress(DecodeError):
            binding = _decode_arguments(saved.binding, function)
            if len(binding) == len(function.parameters):
                return TraceSubject(binding, raiser)
    return TraceSubject((), None)


def _parse_reports(text: str, path: str) -> list[object]:
    """Parse `text` as one JSON document, or else as JSON Lines."""
    try:
        return [json.loads(text)]
    except json.JSONDecodeError as error:
        lines = [line for line in text.split("\n") if line.strip()]
        try:
            reports: list[object] = [json.loads(line) for line in lines]
        except (ValueError, RecursionError):
            reports = []
        if reports:
            return reports
        raise ConfigError(errors.InvalidJson(path, f"{error.msg}, line {error.lineno}")) from error
    except ValueError as error:  # `int` accepts only a few thousand digits.
        raise _not_a_report(path, "it contains a number with too many digits") from error
    except RecursionError as error:
        raise _not_a_report(path, "it is nested too deeply") from error


def _validate_report(report: object, path: str) -> Mapping[str, object]:
    if not is_json_object(report):
        raise _not_a_report(path, "it is not an object")
    schema = report.get("schema")
    if not isinstance(schema, str):
        raise _not_a_report(path, 'it has no "schema"')
    if schema != SCHEMA:
        raise ConfigError(errors.SchemaMismatch(path, schema, SCHEMA))
    if not isinstance(report.get("spec"), str):
        raise _not_a_report(path, 'it has no "spec"')
    if _nesting_depth(report) > _MAX_NESTING:
        raise _not_a_report(path, "it is nested too deeply")
    return report


def _nesting_depth(document: object) -> int:
    """Return the depth of a JSON document, without recursion."""
    depth, level = 0, [document]
    while level:
        depth += 1
        items = [item for node in level if is_json_list(node) for item in node]
        level = items + [item for node in level if is_json_object(node) for item in node.values()]
    return depth


def _entries_with_traces(report: Mapping[str, object]) -> dict[str, Mapping[str, object]]:
    """Return the entries that have a trace, by name: properties first, then covers."""
    by_name: dict[str, Mapping[str, object]] = {}
    for part in ("properties", "covers"):
        entries = report.get(part)
        if is_json_list(entries):
            for entry in entries:
                if not is_json_object(entry):
                    continue
                trace = entry.get("trace")
                if is_json_list(trace) and trace:
                    by_name.setdefault(str(entry.get("name")), entry)
    return by_name


def _parameter_texts(report: Mapping[str, object], key: str) -> tuple[tuple[str, str], ...]:
    values = report.get(key)
    if not is_json_object(values):
        return ()
    return tuple((name, _format_parameter(value)) for name, value in values.items())


def _format_parameter(value: object) -> str:
    """Format a JSON value as it is typed after `-p NAME=`."""
    if isinstance(value, bool):
        return "true" if value else "false"
    if is_json_object(value):
        # A record is typed as its fields; `is` names its class.
        return _format_parameter([field for name, field in value.items() if name != "is"])
    if is_json_list(value):
        parts = (
            f"({_format_parameter(item)})"
            if is_json_object(item) or is_json_list(item)
            else quote_tuple_item(item)
            if isinstance(item, str)
            else _format_parameter(item)
            for item in value
        )
        return ",".join(parts) + ("," if len(value) == 1 else "")
    return str(value)


def _decode_step(raw: Mapping[str, object], module: Module) -> Step:
    action, error = raw.get("action"), raw.get("error")
    if action is not None and not isinstance(action, str):
        message = "the action is not a name"
        raise DecodeError(message)
    function = _action_function(action, module)
    arguments = raw.get("arguments", {})
    return Step(
        action,
        _decode_arguments(arguments if is_json_object(arguments) else {}, function),
        _decode_choices(raw.get("choices"), function),
        _decode_state(raw.get("state"), module),
        error if isinstance(error, str) else None,
    )


def _action_function(action: str | None, module: Module) -> Function:
    if action is None:
        return module.init
    for declared in module.actions:
        if declared.name == action:
            return declared.function
    names = ", ".join(declared.name for declared in module.actions)
    message = f"{module.name} has no action {action!r}; it has {names}"
    raise DecodeError(message)


def _decode_arguments(raw: Mapping[str, object], function: Function) -> Binding:
    types = {parameter.name: parameter.type for parameter in function.parameters}
    for name in raw:
        if name not in types:
            message = f"{function.name} has no parameter {name!r}"
            raise DecodeError(message)
    return tuple((name, decode(raw[name], types[name], name)) for name in types if name in raw)


def _decode_state(raw: object, module: Module) -> State | None:
    """Decode a state; an absent or empty one is `None`, which matches any state."""
    if raw is None or raw == {}:
        return None
    if not is_json_object(raw):
        message = "the state is not an object"
        raise DecodeError(message)
    names = module.field_names()
    for name in (*raw, *names):
        if name not in names or name not in raw:
            missing = "lacks" if name in names else "has"
            message = f"the state {missing} the field {name!r}"
            raise DecodeError(message)
    return tuple(_decode_field(raw[field.name], field) for field in module.fields)


def _decode_field(raw: object, field: Field) -> Value:
    if f'"is": "{REFERENCE_PREFIX}' in json.dumps(raw):
        return _SavedFrames(raw)
    return decode(raw, field.type, field.name)


class _SavedFrames(SavedValue):
    """The frames of a compiled process, in which a reference stands for any object.

    A replay presumes nothing, so its frames hold the objects themselves.  Their contents are
    compared in the fields that own them.
    """

    def __eq__(self, other: object) -> bool:
        return _matches(json.loads(self._json), encode(cast("Value", other)))

    __hash__ = SavedValue.__hash__


def _matches(saved: object, actual: object) -> bool:
    """Return whether two JSON values are equal, except where `saved` has a reference."""
    if is_json_object(saved) and str(saved.get("is")).startswith(REFERENCE_PREFIX):
        return actual is not None
    if is_json_object(saved) and is_json_object(actual):
        return saved.keys() == actual.keys() and all(_matches(saved[k], actual[k]) for k in saved)
    if is_json_list(saved) and is_json_list(actual):
        return len(saved) == len(actual) and all(map(_matches, saved, actual))
    return saved == actual


def _decode_choices(raw: object, function: Function) -> tuple[Value, ...]:
    """Decode the choices, or return none if their types are ambiguous.

    That loses nothing: a step without choices may make any that lead to its state.
    """
    types = _choice_types(function)
    if any(has_variadic_tuple(type_) for type_ in types):
        return ()  # the engines record such a tuple as a sequence or as a record
    values: list[Value] = []
    if is_json_list(raw):
        for raw_choice in raw:
            candidates: set[Value] = set()
            for type_ in types:
                with suppress(DecodeError):
                    candidates.add(decode(raw_choice, type_))
            if not candidates:
                message = f"{function.name} has no choice that matches {describe_json(raw_choice)}"
                raise DecodeError(message)
            if len(candidates) > 1:
                return ()
            values += candidates
    return tuple(values)


def _choice_types(function: Function) -> set[Type]:
    """Return the types of all `oneof`s in `function` and its helpers."""
    if function.body is NO_BODY:
        return {OPAQUE}
    nodes = [*walk(*function.body)]
    own = {node.type for node in nodes if isinstance(node, OneOf)}
    helpers = {node.function.name: node.function for node in nodes if isinstance(node, Call)}
    return own.union(*map(_choice_types, helpers.values()))


# --- Adapt a trace saved from one spec class for replay against another.


def adapt_steps(saved: SavedTrace, module: Module) -> tuple[ProjectedStep, ...]:
    """Decode the steps of `saved` for `module`, dropping the fields that it does not have.

    Raises: `ConfigError` (MC334) if an argument has the wrong type.
    """
    return tuple(_project_steps(saved, module))


def is_compatible(saved: SavedTrace, module: Module) -> bool:
    """Return whether the trace shares a field with `module`, or an action if it has no states."""
    fields = set(module.field_names())
    actions = {action.name for action in module.actions}
    raw_states = [step["state"] for step in saved.steps if is_json_object(step.get("state"))]
    states = [set(state) for state in raw_states if is_json_object(state) and state]
    taken = {name for step in saved.steps if isinstance(name := step.get("action"), str)}
    return any(fields & state for state in states) if states else bool(taken & actions)


def has_other_history(saved: SavedTrace, module: Module) -> bool:
    """Return whether the saved fields differ from those of `module`, but only in histories."""
    state = saved.steps[0].get("state")
    changed = {*state} ^ set(module.field_names()) if is_json_object(state) else ()
    prefixes = tuple(f"{history.path}." for history in module.histories)
    return bool(changed) and all(name.startswith(prefixes) for name in changed)


def _project_steps(saved: SavedTrace, module: Module) -> Iterator[ProjectedStep]:
    for number, raw in enumerate(saved.steps):
        action = raw.get("action")
        name = None if action is None else str(action)
        is_defined = name is None or any(action.name == name for action in module.actions)
        try:
            if is_defined:
                function = _action_function(name, module)
                arguments = _decode_known_arguments(raw.get("arguments"), function)
                choices = _try_decode_choices(raw.get("choices"), function)
            else:
                arguments, choices = (), ()
        except DecodeError as misfit:
            raise ConfigError(errors.InvalidTraceValue(saved.path, number, str(misfit))) from misfit
        fields = tuple(_decode_shared_fields(raw.get("state"), module))
        yield ProjectedStep(name, arguments, choices, fields, raw.get("error") is not None)


def _decode_known_arguments(raw: object, function: Function) -> Binding:
    """Decode the arguments; one that `function` does not take is kept for display only."""
    types = {parameter.name: parameter.type for parameter in function.parameters}
    given: Mapping[str, object] = raw if is_json_object(raw) else {}
    return tuple(
        (name, decode(value, types[name], name) if name in types else _untyped_value(value))
        for name, value in given.items()
    )


def _untyped_value(raw: object) -> Value:
    """Wrap a JSON value of unknown type in an atom, for display."""
    return Atom("", raw if isinstance(raw, str) else describe_json(raw), 0)


def _try_decode_choices(raw: object, function: Function) -> tuple[Value, ...]:
    """Decode the choices, or return none if they do not fit the function's `oneof`s."""
    try:
        return _decode_choices(raw, function)
    except DecodeError:
        return ()


def _decode_shared_fields(raw: object, module: Module) -> Iterator[tuple[str, Value]]:
    """Yield the fields of a saved state that `module` also has, with the same type."""
    state: Mapping[str, object] = raw if is_json_object(raw) else {}
    for field in module.fields:
        if field.name in state:
            with suppress(DecodeError):
                yield field.name, _decode_field(state[field.name], field)
