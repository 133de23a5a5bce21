"""Replay a TLC or ITF trace against a spec.

TLC's output may be written with or without `-tool`, and only its first trace is read. Action names
only label the report. If no action connects two states, the report has the closest step.

A trace that omits fields is allowed if some values of those fields fit all of its states. A lasso
must repeat forever, including the step that closes it. If omitted fields have not repeated after
1000 iterations, the result is inconclusive.

Quint's `mbt::` variables are skipped, and `main::bank::total` is the field `total`. The tag of a
variant is an enum member, the name of a record class, `Some` or `None`.
"""

from __future__ import annotations

import json
from collections.abc import Generator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

from modelcheck.commands.replay.action_inference import NoMatchingStep, Undecided, infer_actions
from modelcheck.compiler.options import DEFAULT_OPTIONS, CompileOptions
from modelcheck.engines.replay import AcceptedTrace
from modelcheck.ir.module import Module
from modelcheck.ir.values import Value
from modelcheck.manifests.parameters import RawParameters
from modelcheck.report.errors import InvalidTraceValue
from modelcheck.runner.errors import UnreadableTrace
from modelcheck.runner.spec_loading import PreparedSpec, load_target, resolve_single_target
from modelcheck.runner.speculation import prepare_compiled, with_presumptions
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen
from modelcheck.tla.trace_decoder import decode_value, rename_identifiers
from modelcheck.tla.trace_parser import RawTrace, TraceParseError, parse_trace
from modelcheck.tla.union_representation import choose_encoding
from modelcheck.tla.value_encoding import fields_by_variable


@frozen
class ExternalReplay:
    """The result of replaying another checker's trace against a spec."""

    spec: PreparedSpec
    trace: RawTrace
    result: AcceptedTrace | NoMatchingStep | Undecided
    omitted: tuple[str, ...]
    """The fields that are missing from some state of the trace."""


def first_simulated_trace(text: str) -> str | None:
    """Return the first line of what `mc simulate --traces N --report itf` writes; else `None`."""
    lines = text.strip().split("\n")
    with suppress(ValueError, LookupError, TypeError, RecursionError):
        first, last = (json.loads(line)["#meta"] for line in (lines[0], lines[1:][-1]))
        if first["source"] == last["source"] and last["status"] == "inconclusive":
            return lines[0]
    return None


def replay_external_trace(
    spec: str, parameters: RawParameters, path: Path, text: str
) -> ExternalReplay | None:
    """Replay the trace in `text`, read from `path`; return `None` if it is not TLC or ITF.

    Raises: `SpecError`; `ConfigError` if the trace is malformed (MC307) or does not fit the spec
    (MC334).
    """
    with _reporting_parse_errors(path):
        trace = parse_trace(text)
    if trace is None:
        return None
    target = resolve_single_target(spec)
    file, (cls,) = load_target(target, parameters)

    def replay(options: CompileOptions) -> ExternalReplay:
        what = "replaying a TLC or ITF trace"
        return _replay(prepare_compiled(target, parameters, file, cls, what, options), trace, path)

    return with_presumptions(DEFAULT_OPTIONS, replay)


def _replay(prepared: PreparedSpec, trace: RawTrace, path: Path) -> ExternalReplay:
    module = prepared.loaded.module
    with _reporting_parse_errors(path):
        states = _decode_states(trace, module, path)
    omitted = tuple(
        field.name for field in module.fields if any(field.name not in state for state in states)
    )
    return ExternalReplay(
        prepared, trace, infer_actions(prepared.program, states, trace.loop), omitted
    )


@contextmanager
def _reporting_parse_errors(path: Path) -> Generator[None]:
    """Report a failure to parse the trace as MC307."""
    try:
        yield
    except TraceParseError as error:
        raise ConfigError(UnreadableTrace(str(path), str(error))) from error
    except RecursionError as error:
        raise ConfigError(UnreadableTrace(str(path), "a value is nested too deeply")) from error


def _decode_states(trace: RawTrace, module: Module, path: Path) -> list[dict[str, Value]]:
    def invalid(number: int, problem: str) -> ConfigError:
        return ConfigError(InvalidTraceValue(str(path), number, problem))

    fields = {field.name: field.type for field in module.fields}
    names = {**{name: name for name in fields}, **fields_by_variable(module)}
    original = choose_encoding(module).original_names()
    states: list[dict[str, Value]] = []
    for number, state in enumerate(trace.states):
        values: dict[str, Value] = {}
        for variable, raw in state.items():
            name = _field_for_variable(variable, names)
            if name is None:
                raise invalid(number, f"{module.name} has no field {variable!r}")
            if name in values:
                raise invalid(number, f"{variable!r} is the second variable for the field {name!r}")
            try:
                values[name] = decode_value(rename_identifiers(raw, original), fields[name])
            except TraceParseError as error:
                raise invalid(number, f"{variable}: {error}") from error
        states.append(values)
    return states


def _field_for_variable(variable: str, names: Mapping[str, str]) -> str | None:
    """Return the field for a variable, which Quint may qualify by modules: `main::bank::total`."""
    parts = variable.split("::")
    suffixes = (".".join(parts[start:]) for start in range(len(parts)))
    return next((names[suffix] for suffix in suffixes if suffix in names), None)
