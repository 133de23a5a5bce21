"""Translate a refinement mapping to an `INSTANCE` of the abstract module."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.export.tla.constants import constants
from modelcheck.export.tla.definitions import Definition, comment
from modelcheck.export.tla.syntax.identifiers import module_name
from modelcheck.export.tla.syntax.pretty_printer import concat, group, render_lines, symbols_in
from modelcheck.export.tla.value_encoding import build_encoding, unsupported_error
from modelcheck.ir.expr import Expr, Local
from modelcheck.ir.stmt import Return
from modelcheck.passes.normal_form import function_as_expression
from modelcheck.source.diagnostic import SpecError

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from modelcheck.export.tla.constants import Constant
    from modelcheck.export.tla.definitions import ExportContext
    from modelcheck.export.tla.syntax.pretty_printer import Doc
    from modelcheck.ir.module import Module, Refinement, Typed


def refinement(
    mapping: Refinement, source: ExportContext, given: Iterable[Constant]
) -> Iterator[Definition]:
    """Give the instance, and the claim that every step is one of its steps.

    `given` are the constants of the abstract module. Those that this module has too, with the same
    value, need no substitution.
    """
    world, given = source.scope.world, tuple(given)
    own = {each.name: each.value for each in constants(source, world.taken)}
    shared = {each.name for each in given if own.get(each.name) == each.value}
    rows: list[Doc] = [
        concat(f"{each.name} <- ", world.literal(each.value).text)
        for each in given
        if each.name not in shared
    ]
    variables = build_encoding(mapping.abstract, (), world.encoding).names
    for name, value in mapped_fields(mapping, source.module):
        rows.append(group(f"{variables[name]} <-", source.scope(value).text, by=4))
    if not rows:
        raise SpecError(unsupported_error("a refinement of nothing", mapping.function.span))
    *others, last = rows
    whole = group(*(concat(each, ",") for each in others), last, always=True)
    lines = render_lines(concat("    ", whole))
    of = source.name(instance_name(mapping, source.module))
    instance = "\n".join([f"{of} == INSTANCE {module_name(mapping.abstract.name)} WITH", *lines])
    yield Definition(of, instance, symbols_in(whole) | shared, mapping.function.span)
    name = source.name(mapping.name)
    steps = rf"{name} == {of}!Init /\ [][{of}!Next]_({of}!vars)"
    # `Spec` has the fairness of the abstract module as well.
    claim = f"{name} == {of}!Spec" if mapping.compares_fairness else steps
    text = "\n".join([*comment(mapping.function.doc), claim])
    yield Definition(name, text, frozenset({of}), mapping.function.span)


def mapped_fields(mapping: Refinement, module: Typed) -> Iterator[tuple[str, Expr]]:
    """Yield each field of the abstract spec with its value in terms of `module`."""
    for each in mapping.abstract.fields:
        told = Local(f"{mapping.mapped}.{each.name}", each.type, span=each.span)
        body = (*mapping.function.body, Return(told, span=each.span))
        yield (
            each.name,
            function_as_expression(module, replace(mapping.function, body=body, result=each.type)),
        )


def instance_name(mapping: Refinement, module: Module) -> str:
    """Give the name of the instance: of several, each has that of its mapping."""
    # The dot keeps it apart from the spec's own names, and is dropped from the identifier.
    return ".Abstract" if len(module.refinements) == 1 else f".Abstract_{mapping.name}"
