"""Turn a counterexample of the new interpreter into a verdict, without running any of its steps."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from operator import itemgetter
from typing import cast

from modelcheck.crosscheck import values as plain
from modelcheck.crosscheck.paths import Goal, Path
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.ir import values
from modelcheck.ir.module import Module
from modelcheck.ir.stmt import Parameter
from modelcheck.results.verdict import Violated
from modelcheck.semantics.trace import Binding, Step, Trace


def to_verdict(path: Path, module: Module, classes: Mapping[str, type]) -> tuple[str, Violated]:
    """Return the violated claim, which is `evaluation` if the goal raises, and its verdict."""

    def convert(value: plain.PyObject) -> values.Value:
        match value:
            case plain.Element(type_name, name):
                with suppress(LookupError):
                    return to_value(plain.build(value, classes))
                return values.Atom(type_name, name, 0)
            case plain.Record(type_name, attributes):
                parts = {
                    name: convert(part) for name, part in sorted(attributes, key=itemgetter(0))
                }
                return values.Record(type_name, tuple(parts), tuple(parts.values()))
            case plain.Entries(pairs):
                return values.MapValue((convert(key), convert(item)) for key, item in pairs)
            case plain.NamedItems() if names := getattr(
                classes.get(value.type_name), "_fields", ()
            ):
                return values.Record(value.type_name, names, tuple(map(convert, value)))
            case tuple():
                return tuple(map(convert, value))
            case frozenset():
                return frozenset(map(convert, value))
            case float() | bytes():
                return values.Atom(type(value).__name__, repr(value), 0)
            case _:
                return value

    def bind(parameters: Sequence[Parameter], arguments: Sequence[plain.Plain]) -> Binding:
        return tuple((p.name, convert(x)) for p, x in zip(parameters, arguments, strict=True))

    steps = tuple(
        Step(
            move.action,
            bind(module.action(move.action).function.parameters, move.arguments)
            if move.action
            else (),
            tuple(map(convert, move.choices)),
            tuple(map(convert, fields or ())),
        )
        for move, fields, _ in path.steps
    )
    name, arguments, error = cast("Goal", path.goal)
    binding = bind(module.evaluated_claims()[name].parameters, arguments)
    if error is None:
        return name, Violated(Trace(steps), binding)
    return "evaluation", Violated(Trace(steps), binding, f"{name} raises {error}", name)
