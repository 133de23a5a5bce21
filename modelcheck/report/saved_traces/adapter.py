"""Adapt a trace saved from one spec class for replay against another."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.ir.values import Atom
from modelcheck.report.json_values import DecodeError, decode, describe_json
from modelcheck.report.saved_traces.errors import InvalidTraceValue
from modelcheck.report.saved_traces.reader import _choices, _function, _is_list, _is_object
from modelcheck.semantics.trace import ProjectedStep
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from modelcheck.ir.module import Module
    from modelcheck.ir.stmt import Function
    from modelcheck.ir.values import Value
    from modelcheck.report.saved_traces.reader import SavedTrace
    from modelcheck.semantics.trace import Binding


def adapt_steps(saved: SavedTrace, module: Module) -> tuple[ProjectedStep, ...]:
    """Give the steps of a run with the values that `module` knows: fields it has not are left out.

    Raises: `ConfigError` (MC334) when an argument is of another type.
    """
    return tuple(_attempts(saved, module))


def is_compatible(saved: SavedTrace, module: Module) -> bool:
    """Tell whether a run may be one of the protocol of `module`: it shares fields and actions."""
    fields = {each.name for each in module.fields}
    actions = {each.name for each in module.actions}
    known = [each["state"] for each in saved.steps if _is_object(each.get("state"))]
    states = [set(each) for each in known if _is_object(each) and each]
    taken = {name for each in saved.steps if isinstance(name := each.get("action"), str)}
    return any(fields & each for each in states) if states else bool(taken & actions)


def _attempts(saved: SavedTrace, module: Module) -> Iterator[ProjectedStep]:
    for number, raw in enumerate(saved.steps):
        action = raw.get("action")
        name = None if action is None else str(action)
        known = name is None or any(each.name == name for each in module.actions)
        try:
            if known:
                function = _function(name, module)
                arguments = _arguments(raw.get("arguments"), function)
                choices = _decode_choices(raw.get("choices"), function)
            else:
                arguments, choices = (), ()
        except DecodeError as misfit:
            raise ConfigError(InvalidTraceValue(saved.path, number, str(misfit))) from misfit
        fields = tuple(_fields(raw.get("state"), module))
        yield ProjectedStep(name, arguments, choices, fields, raw.get("error") is not None)


def _arguments(raw: object, function: Function) -> Binding:
    """Give the arguments; of one whose parameter the function has not, what it looked like."""
    types = {each.name: each.type for each in function.parameters}
    given: Mapping[str, object] = raw if _is_object(raw) else {}
    return tuple(
        (name, decode(value, types[name], name) if name in types else _untyped_value(value))
        for name, value in given.items()
    )


def _untyped_value(raw: object) -> Value:
    """Give what can be shown of a value of no type."""
    return Atom("", raw if isinstance(raw, str) else describe_json(raw), 0)


def _decode_choices(raw: object, function: Function) -> tuple[Value, ...]:
    """Give the choices, or none where the function does not choose among such values."""
    try:
        return _choices(raw if _is_list(raw) else [], function)
    except DecodeError:
        return ()


def _fields(raw: object, module: Module) -> Iterator[tuple[str, Value]]:
    """Give the fields of a state that the module has as well, with the same type."""
    state: Mapping[str, object] = raw if _is_object(raw) else {}
    for field in module.fields:
        if field.name in state:
            try:
                yield field.name, decode(state[field.name], field.type, field.name)
            except DecodeError:
                continue
