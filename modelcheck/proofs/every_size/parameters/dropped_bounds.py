"""Drop the bounds that depend on a symbolic parameter, by blanking them in the spec's text.

    Annotated[int, Interval(ge=0, le=N)]    ->    Annotated[int, Interval(ge=0, **{})]
    Annotated[list[Item], MaxLen(N)]        ->    Annotated[list[Item], 0        ]

The result is compiled like any spec, so no type keeps a bound of one size, and nothing moves.

This is sound because CPython never reads a bound.  The bound of a stored value turns a step into
an evaluation error, and that of a parameter limits the arguments that are tried.  Without them,
the spec has every trace that it had, and a claim is made for every argument that it had.  So what
is proved holds of the original, except that `evaluation` no longer says that these bounds are kept.

A parameter that has lost a bound still ranges over its type.  The domain that its guard gives would
omit the arguments for which the code before the guard raises.

Of an `Interval`, only the dependent end is dropped.  On a field that is an integer or a dict of
integers, a linear bound without a quota stays, and is part of `evaluation`.  A bound without an
encoding, such as `MaxLen(3)` on a `set[int]`, is dropped later.  With it go every field's `MinLen`,
`MultipleOf`, `MaxLen` of a set or dict, and bound on a union.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Final, NamedTuple, TypeAlias

from annotated_types import Ge, Gt, Interval, Le, Len, Lt, MaxLen, MinLen, MultipleOf

from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.lowering.core.enumerable import may_be_small
from modelcheck.compiler.python_tier.members import MemberCollector
from modelcheck.compiler.python_tier.type_hints import HintAnalyser
from modelcheck.ir.bit_width import is_bounded
from modelcheck.ir.module import Module
from modelcheck.ir.type_relations import nested_types
from modelcheck.ir.types import BagType, Type
from modelcheck.loader.errors.parametric import UnsupportedDependency
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.loader.syntax.traversal import unqualified_name
from modelcheck.proofs.every_size.parameters.dependency_analysis import (
    Dependencies,
    evaluate_in,
    source_snippet,
)
from modelcheck.proofs.every_size.parameters.user_locations import user_location
from modelcheck.runner.iteration_limits import limited_loops, table_lookups
from modelcheck.runner.spec_loading import PreparedSpec, reload_spec
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.span import SourceFile, Span
from modelcheck.tier_runtime.description import TypeHint

_DROPPABLE: Final = (Interval, Ge, Gt, Le, Lt, Len, MinLen, MaxLen, MultipleOf)
"""The metadata that only restricts values.  Any other is refused if it is dependent."""


def dependent_bounds(
    file: LoadedFile, dependencies: Dependencies
) -> Iterator[ast.expr | ast.keyword]:
    """Yield the dependent calls in the metadata of `Annotated`; of an `Interval`, such ends."""
    for node in ast.walk(file.tree):
        match node:
            case ast.Subscript(head, ast.Tuple([_, *metadata])) if (
                unqualified_name(head) == "Annotated"
            ):
                for call in (item for item in metadata if isinstance(item, ast.Call)):
                    parts = call.keywords if unqualified_name(call.func) == "Interval" else [call]
                    if type(evaluate_in(file, call)) in _DROPPABLE:
                        yield from filter(dependencies.parameters_in, parts)
            case _:
                pass


def blank_bounds(source: SourceFile, bounds: Iterable[ast.expr | ast.keyword]) -> SourceFile:
    """Return `source` with something inert in place of each bound, padded to the same extent."""
    lines = [*source.lines]
    for bound in bounds:
        span = source.span(bound)
        filler = "**{}" if isinstance(bound, ast.keyword) else "0"
        for number in range(span.line, span.end_line + 1):
            line = lines[number - 1]
            start = span.column - 1 if number == span.line else 0
            end = span.end_column - 1 if number == span.end_line else len(line)
            lines[number - 1] = line[:start] + filler.ljust(end - start) + line[end:]
            filler = ""
    return replace(source, text="\n".join(lines))


def has_guarded_scalars(module: Module) -> bool:
    """Return whether a parameter may range over its guard only because its type is so large."""
    parameters = (x for action in module.actions for x in action.function.parameters)
    return any(x.domain and is_bounded(x.type) and may_be_small(x.type) for x in parameters)


def reload_without_bounds(spec: PreparedSpec, source: SourceFile) -> PreparedSpec:
    """Load the blanked `source` in place of the spec's own.

    Raises: `ConfigError` (MC343) where that changes more than types; `SpecError`.
    """
    original = spec.loaded
    spec = spec.for_reloads_with(replace(original.options, has_dropped_bounds=True))
    relaxed = reload_spec(spec, spec.parameters, source.text)
    spans = [reason.span for reason in relaxed.loaded.reasons]
    spans = spans or [*_uses_of_bounds(original.module, relaxed.loaded.module)]
    if spans:
        span = user_location(spans[0], original)
        text = source_snippet(original.sources.get(span.path), span)
        advice = "give its type bounds that are the same at every size"
        raise ConfigError(UnsupportedDependency("this", "a bound", text, advice, span=span))
    return relaxed.with_lemmas([claim.name for claim in original.module.claims])


class Widening(NamedTuple):
    """How a parameter has lost bounds."""

    is_only_in_classes: bool
    """Whether they were all on attributes of classes, and none in its own annotation."""


WidenedParameters: TypeAlias = dict[tuple[str, str], Widening]
"""By the names of the action and the parameter.  One that has kept its bounds is absent."""


def widened_parameters(original: LoadedSpec, relaxed: LoadedSpec) -> WidenedParameters:
    """Return the parameters of fair actions that have lost a bound."""
    if relaxed is original:
        return {}
    before, after = dict(_bound_counts(original)), dict(_bound_counts(relaxed))
    return {
        key: Widening(is_only_in_classes=own == after[key][0])
        for key, (own, _) in before.items()
        if before[key] != after[key]
    }


def _bound_counts(spec: LoadedSpec) -> Iterator[tuple[tuple[str, str], tuple[int, int]]]:
    """Yield how many bounds each such parameter has, without and with those of its classes."""

    def own(hint: TypeHint) -> int:
        is_plain_class = hint.cls is not tuple and not getattr(hint.cls, "__parameters__", ())
        items = () if is_plain_class else hint.attributes.values()
        return len(hint.limits) + sum(map(own, (*hint.options, *hint.arguments, *items)))

    members = MemberCollector(
        spec.file, HintAnalyser.for_file(spec.file), spec.options.opens_groups
    )
    members.collect(spec.spec_class, spec.module.span)
    methods = {method.qualified_name: method for method in members.methods}
    for action in (action for action in spec.module.actions if action.fair):
        method = methods[action.name]
        for parameter, argument in zip(
            action.function.parameters, method.definition.args.args[1:], strict=True
        ):
            hint = members.parameter_hint(method, argument)
            total = sum(len(part.limits) for part in members.hints.with_records(hint).walk())
            yield (action.name, parameter.name), (own(hint), total)


def _uses_of_bounds(original: Module, relaxed: Module) -> Iterator[Span]:
    """Yield the places where a bound has had a meaning beyond its type."""
    values = {constant.name: constant.value for constant in relaxed.constants}
    for constant in original.constants:
        if constant.name not in values or values[constant.name] != constant.value:
            yield constant.span
    # `EncodingLimits` examines the original, and would overlook a limit that only this form has.
    yield from sorted(_limits(relaxed) - _limits(original))
    # A `Counter` without a bound gets the default one, which is such a limit too.
    counts = {field.name: _declared_counts(field.type) for field in original.fields}
    for field in relaxed.fields:
        if _declared_counts(field.type) < counts.get(field.name, 0):
            yield field.span


def _limits(module: Module) -> set[Span]:
    return {*table_lookups(module), *(loop.span for loop in limited_loops(module))}


def _declared_counts(type_: Type) -> int:
    return sum(isinstance(part, BagType) and part.is_count_declared for part in nested_types(type_))
