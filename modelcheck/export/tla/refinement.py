"""Translate a refinement mapping to an `INSTANCE` of the abstract module."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from modelcheck.export.tla.constants import used_constants
from modelcheck.export.tla.definitions import Definition, comment_lines
from modelcheck.export.tla.syntax.identifiers import module_name
from modelcheck.export.tla.syntax.pretty_printer import concat, group, render_lines, symbols_in
from modelcheck.export.tla.value_encoding import build_value_encoding, unsupported_error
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


def refinement_definitions(
    mapping: Refinement, context: ExportContext, abstract_constants: Iterable[Constant]
) -> Iterator[Definition]:
    """Yield the `INSTANCE` definition and the property that the spec implements it.

    `abstract_constants` that this module also has, with the same value, need no substitution.
    """
    values, abstract_constants = context.scope.values, tuple(abstract_constants)
    own = {each.name: each.value for each in used_constants(context, values.taken)}
    shared = {each.name for each in abstract_constants if own.get(each.name) == each.value}
    substitutions: list[Doc] = [
        concat(f"{each.name} <- ", values.literal(each.value).text)
        for each in abstract_constants
        if each.name not in shared
    ]
    variables = build_value_encoding(mapping.abstract, (), values.encoding).names
    for name, value in mapped_fields(mapping, context.module):
        substitutions.append(group(f"{variables[name]} <-", context.scope(value).text, indent=4))
    if not substitutions:
        raise SpecError(unsupported_error("a refinement of nothing", mapping.function.span))
    *others, last = substitutions
    with_clause = group(*(concat(each, ",") for each in others), last, always=True)
    lines = render_lines(concat("    ", with_clause))
    instance_id = context.name(instance_name(mapping, context.module))
    instance = "\n".join(
        [f"{instance_id} == INSTANCE {module_name(mapping.abstract.name)} WITH", *lines]
    )
    yield Definition(instance_id, instance, symbols_in(with_clause) | shared, mapping.function.span)
    name = context.name(mapping.name)
    steps = rf"{name} == {instance_id}!Init /\ [][{instance_id}!Next]_({instance_id}!vars)"
    # `Spec` has the fairness of the abstract module as well.
    claim = f"{name} == {instance_id}!Spec" if mapping.compares_fairness else steps
    text = "\n".join([*comment_lines(mapping.function.doc), claim])
    yield Definition(name, text, frozenset({instance_id}), mapping.function.span)


def mapped_fields(mapping: Refinement, module: Typed) -> Iterator[tuple[str, Expr]]:
    """Yield each field of the abstract spec with its value in terms of `module`."""
    for each in mapping.abstract.fields:
        result = Local(f"{mapping.mapped}.{each.name}", each.type, span=each.span)
        body = (*mapping.function.body, Return(result, span=each.span))
        yield (
            each.name,
            function_as_expression(module, replace(mapping.function, body=body, result=each.type)),
        )


def instance_name(mapping: Refinement, module: Module) -> str:
    """Return the name of the instance; with several, each includes its mapping's name."""
    # The dot keeps it apart from the spec's own names, and is dropped from the identifier.
    return ".Abstract" if len(module.refinements) == 1 else f".Abstract_{mapping.name}"
