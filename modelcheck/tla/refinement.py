"""Translate a refinement mapping to an `INSTANCE` of the abstract module."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from modelcheck.ir.expr import Expr, Local
from modelcheck.ir.module import Module, Refinement, Typed
from modelcheck.ir.stmt import Return
from modelcheck.passes.normal_form import function_as_expression
from modelcheck.tla import syntax, value_encoding
from modelcheck.tla.constants import Constant, used_constants
from modelcheck.tla.definitions import Definition, ExportContext, comment_lines


def refinement_definitions(
    mapping: Refinement, context: ExportContext, abstract_constants: Iterable[Constant]
) -> Iterator[Definition]:
    """Yield the `INSTANCE` definition and the property that the spec implements it.

    `abstract_constants` that this module also has, with the same value, need no substitution.
    """
    values, abstract_constants = context.scope.values, tuple(abstract_constants)
    own = {constant.name: constant.value for constant in used_constants(context, values.taken)}
    shared = {
        constant.name for constant in abstract_constants if own.get(constant.name) == constant.value
    }
    substitutions: list[syntax.Doc] = [
        syntax.concat(f"{constant.name} <- ", values.literal(constant.value).text)
        for constant in abstract_constants
        if constant.name not in shared
    ]
    variables = value_encoding.build_value_encoding(mapping.abstract, (), values.encoding).names
    for name, value in mapped_fields(mapping, context.module):
        substitutions.append(
            syntax.group(f"{variables[name]} <-", context.scope(value).text, indent=4)
        )
    if not substitutions:
        raise value_encoding.unsupported_error(mapping.function.span, "a refinement of nothing")
    *others, last = substitutions
    with_clause = syntax.group(*(syntax.concat(other, ",") for other in others), last, always=True)
    lines = syntax.render_lines(syntax.concat("    ", with_clause))
    instance_id = context.name(instance_name(mapping, context.module))
    instance = "\n".join(
        [f"{instance_id} == INSTANCE {syntax.module_name(mapping.abstract.name)} WITH", *lines]
    )
    yield Definition(
        instance_id, instance, syntax.symbols_in(with_clause) | shared, mapping.function.span
    )
    name = context.name(mapping.name)
    steps = rf"{name} == {instance_id}!Init /\ [][{instance_id}!Next]_({instance_id}!vars)"
    # `Spec` has the fairness of the abstract module as well.
    claim = f"{name} == {instance_id}!Spec" if mapping.compares_fairness else steps
    text = "\n".join([*comment_lines(mapping.function.doc), claim])
    yield Definition(name, text, frozenset({instance_id}), mapping.function.span)


def mapped_fields(mapping: Refinement, module: Typed) -> Iterator[tuple[str, Expr]]:
    """Yield each field of the abstract spec with its value in terms of `module`."""
    for field in mapping.abstract.fields:
        result = Local(f"{mapping.mapped}.{field.name}", field.type, span=field.span)
        body = (*mapping.function.body, Return(result, span=field.span))
        function = replace(mapping.function, body=body, result=field.type)
        yield field.name, function_as_expression(module, function)


def instance_name(mapping: Refinement, module: Module) -> str:
    """Return the name of the instance; with several, each includes its mapping's name."""
    # The dot keeps it apart from the spec's own names, and is dropped from the identifier.
    return ".Abstract" if len(module.refinements) == 1 else f".Abstract_{mapping.name}"
