"""Lower Python's builtin functions, with hints for the unsupported ones."""

from __future__ import annotations

import ast
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from modelcheck.compiler.lowering.core import coercions, dispatch, method_rewrites, unions
from modelcheck.compiler.lowering.core.arguments import match_arguments, signature_error
from modelcheck.compiler.lowering.core.builders import (
    arith,
    as_int,
    bind,
    compare,
    integer,
    iterator,
    make_tuple,
    type_with_default,
    with_value,
)
from modelcheck.compiler.lowering.core.coercions import enum_value
from modelcheck.compiler.lowering.core.context import LoweringError
from modelcheck.compiler.lowering.core.scope import Scope
from modelcheck.compiler.lowering.core.type_errors import (
    format_type,
    has_mixed_dict,
    type_mismatch_error,
)
from modelcheck.compiler.lowering.expressions import collection_literals, comprehensions, strings
from modelcheck.compiler.lowering.expressions.integers import once, once_each
from modelcheck.compiler.lowering.expressions.operators import (
    build_binary_op,
    check_orderable,
    has_method,
)
from modelcheck.compiler.lowering.expressions.tabulation import or_reject, tabulate
from modelcheck.compiler.lowering.expressions.tuple_unions import tuple_length
from modelcheck.compiler.lowering.primitives import higher_order, iterator_builtins, key_functions
from modelcheck.compiler.lowering.primitives.dicts import lower_defaultdict_call
from modelcheck.compiler.lowering.primitives.intrinsics import CallLowering
from modelcheck.compiler.lowering.primitives.itertools_functions import ITERTOOLS
from modelcheck.compiler.lowering.primitives.lists import lower_deque_call
from modelcheck.compiler.lowering.resolution import name_resolution
from modelcheck.compiler.lowering.resolution.record_classes import instances_of
from modelcheck.compiler.lowering.resolution.type_analysis import MAX_COUNT
from modelcheck.ir import expr as ex
from modelcheck.ir import types as ty
from modelcheck.ir.expr import Expr
from modelcheck.ir.type_relations import (
    assignable_join,
    element_type,
    has_iteration_order,
    is_assignable,
    item_types,
    make_union,
    union_members,
    unorderable_component,
)
from modelcheck.ir.types import Type
from modelcheck.lang import Map
from modelcheck.loader.errors.expressions import DictKeywords
from modelcheck.loader.errors.typing import (
    SAVED_BY_LOOP,
    ImpossibleClassTest,
    MixedDict,
    NotACondition,
    NotIterable,
    UnsupportedType,
)
from modelcheck.loader.syntax.traversal import located
from modelcheck.passes.expr_properties import may_choose
from modelcheck.source.span import Span, is_generated
from modelcheck.tier_runtime.iteration import iteration_keys, iteration_length

UNSUPPORTED_BUILTINS: Final[tuple[tuple[object, str], ...]] = (
    *((builtin, "") for builtin in (float, hash, id, round, hasattr, callable, vars, dir)),
    (iter, "if one loop consumes it, use the collection itself; otherwise keep an index"),
    (type, "if no subclass of `C` occurs, write `isinstance(x, C)` for `type(x) is C`"),
    (print, "call it as a statement, with no `file` if that only goes to a log"),
    (input, "make it a parameter of an action: every value is explored"),
    (open, "make the input a parameter of an action"),
    (getattr, "name the field: `x.field`"),
    (setattr, "name the field: `self.field = ...`"),
    (eval, "write the expression itself"),
    (exec, "write the statements themselves"),
)
"""Unsupported builtins and their hints, which are empty if no equivalent is known."""


def _lower_abs(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    (operand,), _ = match_arguments(node, scope, "abs(n)", min_args=1)
    span = scope.span(node)
    return once(
        dispatch.lower_int(operand, scope),
        "the number",
        lambda n: ex.Conditional(compare(n, "<", 0), ex.Negate(n, span=span), n, ty.INT, span=span),
    )


def _lower_divmod(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    operands, _ = match_arguments(node, scope, "divmod(a, b)", min_args=2)
    left, right = (dispatch.lower_int(operand, scope) for operand in operands)
    span = scope.span(node)
    return once_each(
        left, right, lambda a, b: make_tuple((arith(a, "//", b), arith(a, "%", b)), span)
    )


def _lower_int_call(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    operands, _ = match_arguments(node, scope, "int(condition)", min_args=0, max_args=1)
    if not operands:
        return integer(0, scope.span(node))
    if has_method(operands[0], "__int__", scope):
        call = method_rewrites.method_call(node, operands[0], "__int__")
        return dispatch.lower_as(call, scope, ty.INT)
    value, span = enum_value(dispatch.lower_expr(operands[0], scope, ty.INT)), scope.span(node)
    is_string = isinstance(value.type, ty.StrType) or ty.is_text(value.type)
    if is_string:
        scope.context.releases.note_conversion()
        return or_reject(tabulate(int, [value], ty.INT, scope, span), "`int(...)`", span)
    return dispatch.check_type(as_int(value), ty.INT)


def _lower_pow(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    operands, _ = match_arguments(node, scope, "pow(base, exponent)", min_args=2)
    base, exponent = (dispatch.lower_int(operand, scope) for operand in operands)
    return build_binary_op(base, ast.Pow(), exponent, node, scope)


def _lower_sum(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    """Lower a sum of integers or conditions, or `sum(lists, [])`."""
    usage = "sum(n for x in xs) or sum(numbers, start) or sum(lists, [])"
    (operand, *starts), keywords = match_arguments(
        node, scope, usage, min_args=1, max_args=2, keywords=("start",)
    )
    starts += keywords.values()
    span, items = scope.span(node), comprehensions.lower_iterable(operand, scope)
    element = element_type(items.type)
    match starts, element:
        case [ast.List(elts=[])], ty.ListType(kind=ty.ListKind.LIST):
            row, outer = bind("the row", items)
            item, inner = bind("the item", row)
            return ex.ListComprehension(item, (outer, inner), ty.ListType(item.type), span=span)
        case _, ty.BoolType():
            items = _count_true(items)
        case _ if not is_assignable(element, ty.INT):
            error = type_mismatch_error(ty.INT, element, items.span)
            if starts:  # Without a start, CPython adds the first item to 0.
                hint = "`sum` is compiled for numbers: write a loop with `total = total + item`"
                error = replace(error, instead=hint, keeps_meaning=True)
            raise LoweringError(error)
        case _:
            pass
    total = ex.Sum(items, span=span)
    if len(starts) > 1:
        raise signature_error(node, scope, usage)
    # A `bool` is no start: CPython returns it unchanged if there are no items.
    return arith(total, "+", dispatch.lower_as(starts[0], scope, ty.INT)) if starts else total


def _count_true(conditions: Expr) -> Expr:
    if isinstance(conditions, ex.ListComprehension):
        type_ = replace(conditions.type, element=ty.IntType(0, 1))
        return replace(conditions, element=as_int(conditions.element), type=type_)
    condition, generator = bind("the item", conditions)
    return iterator(as_int(condition), [generator], conditions.span)


def _lower_len(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    (operand,), _ = match_arguments(node, scope, "len(x)", min_args=1)
    if (
        method_rewrites.has_special_methods(scope.context)
        and not isinstance(operand, ast.Tuple)
        and method_rewrites.defines(dispatch.lower_expr(operand, scope).type, "__len__")
    ):
        return dispatch.lower_length(operand, scope)
    return _count_items(operand, scope, scope.span(node))


def _count_items(operand: ast.expr, scope: Scope, span: Span) -> Expr:
    iterable = comprehensions.lower_iterable(operand, scope)
    if isinstance(iterable, ex.Conditional) and coercions.is_tuple_union(
        value := dispatch.lower_expr(operand, scope)
    ):
        return tuple_length(value)
    return strings.folded_length(iterable, span) or ex.Size(iterable, span=span)


def _all_any_lowering(quantifier: ex.Quantifier) -> CallLowering:
    def lower(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
        usage = f"{quantifier.value}(... for x in xs)"
        (operand,), _ = match_arguments(node, scope, usage, min_args=1)
        span, operand = scope.span(node), higher_order.as_generator_expression(operand, scope)
        if isinstance(operand, ast.GeneratorExp):
            generators, body = comprehensions.lower_generators(
                operand.generators, scope, lambda: dispatch.lower_condition(operand.elt, scope)
            )
            return ex.Quantified(quantifier, body, generators, span=span)
        iterable = comprehensions.lower_iterable(operand, scope)
        element, generator = bind("each", iterable)
        body = dispatch.truth_test(element)
        if body is None:
            raise LoweringError(NotACondition(format_type(element.type), "", span=iterable.span))
        return ex.Quantified(quantifier, body, (generator,), span=span)

    return lower


def _lower_bool(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    (operand,), _ = match_arguments(node, scope, "bool(x)", min_args=1)
    return dispatch.lower_condition(operand, scope)


def _min_max_lowering(extremum: ex.Extremum) -> CallLowering:
    def lower(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
        usage = f"{extremum.value}(xs, default=) or {extremum.value}(a, b)"
        operands, keywords = match_arguments(
            node, scope, usage, min_args=1, max_args=99, keywords=("default", "key")
        )
        if len(operands) > 1 and "default" in keywords:
            raise signature_error(node, scope, usage)
        if "key" in keywords:
            return iterator_builtins.lower_min_max_by_key(extremum, keywords, node, scope)
        span = scope.span(node)
        default: Expr | None = None
        if len(operands) == 1:
            iterable = comprehensions.lower_iterable(operands[0], scope)
            operand = key_functions.present_items(key_functions.tuples_as_records(iterable), scope)
            if keywords:
                default = dispatch.lower_expr(
                    keywords["default"], scope, element_type(operand.type)
                )
        else:
            hint = None if isinstance(expected, ty.UnionType) else expected  # a union is unordered
            items = tuple(dispatch.lower_expr(operand, scope, hint) for operand in operands)
            joined: Type = ty.NEVER
            for item in items:
                if not (is_assignable(item.type, joined) or is_assignable(joined, item.type)):
                    raise LoweringError(type_mismatch_error(joined, item.type, item.span))
                joined = assignable_join(joined, item.type)
            operand = ex.ListLiteral(items, ty.ListType(joined), span=span)
        element = element_type(operand.type)
        if unions.has_distinct_classes(element) and not may_choose(operand):
            return _min_max_of_one_class(extremum, operand, default, span)
        check_orderable(element, operand)
        type_ = type_with_default(element, default)
        return ex.MinMax(extremum, operand, default, type_, span=span)

    return lower


def _min_max_of_one_class(
    extremum: ex.Extremum, items: Expr, default: Expr | None, span: Span
) -> Expr:
    """Build `min` or `max` over a union such as `int | str`, which raises if the classes mix."""
    if default is not None and may_choose(default):
        check_orderable(element_type(items.type), items)
    item, generator = bind("the item", items)
    tests: list[Expr] = []
    results: list[Expr] = []
    for member in union_members(item.type):
        check_orderable(element_type(items.type) if member == ty.NONE else member, items)
        is_member = ex.IsInstance(item, (member,), span=span)
        tests.append(ex.Quantified(ex.Quantifier.ALL, is_member, (generator,), span=span))
        members = iterator(unions.narrow_checked(item, [member]), [generator], span)
        type_ = type_with_default(member, default)
        results.append(ex.MinMax(extremum, members, default, type_, span=span))
    return unions.first_case(tests[:-1], results)


def _copy(items: Expr, type_: ty.SetType | ty.ListType | ty.MapType, span: Span) -> Expr:
    """Build a call such as `list(items)`.

    A generated call, as for `[*items]`, stands in the place of its argument.  It does copy, but
    counts as implicit: that is safe, and decides which loops are fused, and so released digests.
    """
    return ex.Convert(
        items, type_, span=span, is_implicit=span == items.span, exhausts_operand=True
    )


def _set_constructor_lowering(*, frozen: bool) -> CallLowering:
    def lower(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
        usage = f"{'frozenset' if frozen else 'set'}(xs)"
        operands, _ = match_arguments(node, scope, usage, min_args=0, max_args=1)
        span = scope.span(node)
        if not operands:
            element = collection_literals.expected_element(expected, ty.SetType) or ty.NEVER
            return ex.SetLiteral((), ty.SetType(element, frozen=frozen), span=span)
        items = comprehensions.lower_iterable(operands[0], scope)
        collection_literals.check_hashable(element_type(items.type), "a member of a set", items)
        return _copy(items, ty.SetType(element_type(items.type), frozen=frozen), span)

    return lower


def _lower_list_call(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    operands, _ = match_arguments(node, scope, "list(xs)", min_args=0, max_args=1)
    span = scope.span(node)
    if not operands:
        element = collection_literals.expected_element(expected, ty.ListType) or ty.NEVER
        return ex.ListLiteral((), ty.ListType(element), span=span)
    items = comprehensions.lower_iterable(operands[0], scope)
    return _copy(items, ty.ListType(element_type(items.type)), span)


def _lower_tuple_call(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    operands, _ = match_arguments(node, scope, "tuple(xs)", min_args=0, max_args=1)
    if not operands:
        empty = located(ast.Tuple([], ast.Load()), node)
        return dispatch.lower_expr(empty, scope, expected)
    items = key_functions.tuples_as_records(comprehensions.lower_iterable(operands[0], scope))
    role = SAVED_BY_LOOP if is_generated(node.func) else "an item of a tuple"
    collection_literals.check_hashable(element_type(items.type), role, items)
    type_ = ty.ListType(element_type(items.type), kind=ty.ListKind.TUPLE)
    if isinstance(element_type(items.type), ty.TupleType):
        raise signature_error(node, scope, "tuple(xs), with immutable elements")
    return _copy(items, type_, scope.span(node))


def _lower_dict_call(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    span = scope.span(node)
    if node.keywords:
        entries = [f"**{ast.unparse(base)}" for base in node.args]
        entries += [f'"{keyword.arg}": ...' for keyword in node.keywords]
        name, literal = ast.unparse(node.func), "{" + ", ".join(entries) + "}"
        rewrite = literal if name == "dict" else f"{name}({literal})"
        raise LoweringError(DictKeywords(name, rewrite, span=span))
    operands, _ = match_arguments(node, scope, "dict(x)", min_args=0, max_args=1)
    hint = collection_literals.expected_map_type(expected)
    if not operands:
        type_ = ty.MapType(hint.key, hint.value) if hint else ty.MapType(ty.NEVER, ty.NEVER)
        return ex.MapLiteral((), type_, span=span)
    items = dispatch.lower_expr(operands[0], scope, hint)
    if isinstance(items.type, ty.MapType):
        return _copy(items, ty.MapType(items.type.key, items.type.value), span)
    types = item_types(element_type(items.type)) or ()
    if len(types) != 2 or isinstance(items.type, ty.BagType):  # noqa: PLR2004  # pairs
        if items.type == ty.NONE:  # A skipped statement may be the one that stores a dict.
            raise LoweringError(NotIterable("None", span=span))
        if has_mixed_dict(items.type):
            raise LoweringError(MixedDict("", "", "", span=span, keeps_meaning=True))
        raise signature_error(node, scope, "{k: v for k, v in x} or dict(x), with one type of pair")
    key = ex.Local("the key", types[0], span=span)
    value = ex.Local("the value", types[1], span=span)
    collection_literals.check_hashable(key.type, "a key", items)
    generator = ex.Generator((key.name, value.name), True, items, (), span=span)
    type_ = ty.MapType(key.type, value.type)
    return ex.MapComprehension(key, value, (generator,), type_, span=span)


def _lower_ordered_dict_call(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    table = _lower_dict_call(node, scope, expected)
    if not isinstance(table.type, ty.MapType):
        raise signature_error(node, scope, "OrderedDict(x), with a dict or pairs")
    scope.context.has_ordered_dicts = True
    type_ = ty.MapType(table.type.key, table.type.value, is_ordered=True)
    return ex.Convert(table, type_, span=table.span, is_implicit=True)


def _counts_as_elements(node: ast.Call) -> ast.Call:
    """Rewrite `Counter({"a": 2})` and `Counter(a=2)` to `Counter(["a", "a"])`, for literals."""
    pairs: list[tuple[ast.expr | None, ast.expr]]
    match node.args, node.keywords:
        case [ast.Dict(keys, values)], []:
            pairs = list(zip(keys, values, strict=True))
        case [], keywords:
            pairs = [(ast.Constant(k.arg) if k.arg else None, k.value) for k in keywords]
        case _:
            return node
    counts = {
        key.value: count.value
        for key, count in pairs
        if isinstance(key, ast.Constant) and isinstance(count, ast.Constant)
        if type(count.value) is int and 0 < count.value <= MAX_COUNT
    }
    if not pairs or len(counts) < len(pairs):
        return node
    items: list[ast.expr] = [
        ast.Constant(key) for key, count in counts.items() for _ in range(count)
    ]
    return located(ast.Call(node.func, [ast.List(items, ast.Load())], []), node)


def _lower_counter_call(node: ast.Call, scope: Scope, expected: Type | None) -> Expr:
    node = _counts_as_elements(node)
    operands, _ = match_arguments(node, scope, "Counter(xs)", min_args=0, max_args=1)
    span = scope.span(node)
    if not operands:
        element = expected.element if isinstance(expected, ty.BagType) else ty.NEVER
        empty = ex.SetLiteral((), ty.SetType(element), span=span)
        return ex.Convert(empty, ty.BagType(element), span=span)
    operand = dispatch.lower_expr(operands[0], scope)
    if isinstance(operand.type, ty.MapType):
        raise signature_error(node, scope, "Counter(xs), with an iterable of elements")
    if isinstance(operand.type, ty.BagType):
        return ex.Convert(operand, operand.type, span=span)
    items = comprehensions.lower_iterable(operands[0], scope)
    collection_literals.check_hashable(element_type(items.type), "an element of a Counter", items)
    return ex.Convert(items, ty.BagType(element_type(items.type)), span=span)


def _lower_sorted(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    usage = "sorted(xs, key=lambda x: ..., reverse=True)"
    (operand,), keywords = match_arguments(
        node, scope, usage, min_args=1, keywords=("key", "reverse")
    )
    descending = key_functions.is_descending(keywords, node, scope, usage)
    items = comprehensions.lower_iterable(operand, scope)
    if "key" in keywords:
        return key_functions.lower_sorted_by(
            items, keywords["key"], node, scope, descending=descending
        )
    if isinstance(items, ex.Items) and not may_choose(items):
        return _sorted_items(items, descending=descending)
    items = key_functions.present_items(items, scope)
    element = element_type(items.type)
    if unorderable_component(element) and (
        ranked := key_functions.sorted_by_enum_values(items, items.span, descending=descending)
    ):
        scope.context.releases.note_conversion()
        return ranked
    check_orderable(element, items)
    return ex.Sorted(items, descending, ty.ListType(element), span=scope.span(node))


def _sorted_items(view: ex.Items, *, descending: bool) -> Expr:
    """Sort the items of a dict.  Keys are distinct, so the values are never compared."""
    span, keys = view.span, comprehensions.as_iterable(view.operand)
    key_type, value_type = item_types(view.type.element) or ()  # pyright: ignore[reportAssignmentType]
    check_orderable(key_type, view)
    key, generator = bind("the key", ex.Sorted(keys, descending, ty.ListType(key_type), span=span))
    pair = make_tuple((key, ex.Lookup(view.operand, key, value_type, span=span)), span)
    if isinstance(pair.type, ty.TupleType):
        return iterator(pair, [generator], span, ex.OperandUse.AT_ONCE)
    return ex.ListComprehension(pair, (generator,), ty.ListType(pair.type), span=span)


def _lower_reversed(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    (operand,), _ = match_arguments(node, scope, "reversed(items)", min_args=1)
    items = coercions.as_variadic(dispatch.lower_expr(operand, scope))
    if not isinstance(items.type, ty.ListType) and not (
        isinstance(items.type, ty.IterableType) and has_iteration_order(items.type)
    ):
        raise signature_error(node, scope, "reversed(items), with a list")
    type_ = ty.IterableType(element_type(items.type), ordered=True)
    return ex.Reversed(items, type_, span=scope.span(node))


def _lower_range(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    operands, _ = match_arguments(node, scope, "range(start, stop, step)", min_args=1, max_args=3)
    span = scope.span(node)
    numbers = [dispatch.lower_int(operand, scope) for operand in operands]
    if len(numbers) == 1:
        numbers.insert(0, integer(0, span))
    start, stop, step, *_ = *numbers, integer(1, span)  # the step is 1 unless it is given
    return ex.Range(start, stop, step, ty.IterableType(ty.IntType(), ordered=True), span=span)


def _lower_isinstance(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    usage = "isinstance(x, Class) or isinstance(x, A | B)"
    (operand, classes), _ = match_arguments(node, scope, usage, min_args=2)
    value = dispatch.lower_expr(operand, scope)
    if name_resolution.lookup_qualified(classes, scope) is tuple and (
        tuples := tuple(filter(_is_tuple_type, union_members(value.type)))
    ):
        return ex.IsInstance(value, tuples, span=scope.span(node))
    # Only in the check of a process's `local`: elsewhere an `AbstractSet` has no known class.
    cls = name_resolution.lookup_qualified(classes, scope) if is_generated(node) else None
    if same := tuple(x for x in union_members(value.type) if cls and _container_class(x) is cls):
        return ex.IsInstance(value, same, span=scope.span(node))
    class_nodes = _flatten_classinfo(classes)
    members = union_members(value.type)
    tested_types = tuple(
        type_ for cls in class_nodes for type_ in _tested_types(cls, members, scope)
    )
    matching = tuple(
        member
        for member in members
        if any(coercions.is_subclass(member, tested) for tested in tested_types)
    )
    if not tested_types:  # a subclass that only another spec puts here
        false = ex.Literal(False, ty.BOOL, span=scope.span(node))
        return with_value(value, "the object", lambda _: false)
    if not matching:
        names = " | ".join(format_type(tested) for tested in tested_types)
        raise LoweringError(ImpossibleClassTest(names, format_type(value.type), span=value.span))
    return ex.IsInstance(value, matching, span=scope.span(node))


def _tested_types(node: ast.expr, members: Sequence[Type], scope: Scope) -> list[Type]:
    """Return the type that a class names, or the members that a bare `tuple` or `Map` tests for."""
    cls = name_resolution.lookup_qualified(node, scope)
    if (derived := instances_of(cls, make_union(members), scope.context)) is not None:
        return derived
    instances = [
        member
        for member in members
        if (cls is tuple and _is_tuple_type(member))
        or (cls is Map and isinstance(member, ty.MapType) and member.frozen)
    ]
    if instances:
        scope.context.releases.note_conversion()
        return instances
    if cls in (dict, frozenset, list, set, tuple, deque, Counter):
        hint = "test for the value's other types, as in `is not None`"
        raise LoweringError(UnsupportedType(ast.unparse(node), hint, span=scope.span(node)))
    return [name_resolution.resolve_class_type(node, scope)]


def _container_class(type_: Type) -> type | None:
    match type_:
        case ty.SetType(frozen=frozen):
            return frozenset if frozen else set
        case ty.ListType(kind=ty.ListKind.LIST):
            return list
        case ty.MapType(frozen=False):
            return dict
        case _:
            return None


def _is_tuple_type(type_: Type) -> bool:
    return coercions.is_variadic_tuple(type_) or (
        isinstance(type_, ty.RecordType) and not type_.by_class
    )


def _flatten_classinfo(node: ast.expr) -> list[ast.expr]:
    match node:
        case ast.Tuple(elts=elements):
            return [cls for element in elements for cls in _flatten_classinfo(element)]
        case ast.BinOp(left=left, op=ast.BitOr(), right=right):
            return [*_flatten_classinfo(left), *_flatten_classinfo(right)]
        case _:
            return [node]


def _lower_iteration_keys(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    members = union_members(dispatch.lower_expr(node.args[0], scope).type)
    if any(_container_class(x) is list or _is_tuple_type(x) for x in members):
        return ex.ListLiteral(
            (), ty.ListType(ty.BOOL, kind=ty.ListKind.TUPLE), span=scope.span(node)
        )
    if any(isinstance(member, ty.SetType) for member in members):
        return _set_constructor_lowering(frozen=True)(node, scope, None)
    keys = _lower_tuple_call(node, scope, None)
    if any(isinstance(x, ty.ListType) and x.kind is ty.ListKind.DEQUE for x in members):
        return keys
    if any(isinstance(x, ty.MapType) and not (x.is_ordered or x.frozen) for x in members):
        return keys
    return ex.MakeRecord((keys,), ty.tuple_type((keys.type,)), span=keys.span)


def _lower_iteration_length(node: ast.Call, scope: Scope, _expected: Type | None) -> Expr:
    """Lower `iteration_length(x)`; an iterable that compiles has no effect."""
    return _count_items(node.args[0], scope, scope.span(node))


BUILTINS: Final[tuple[tuple[object, CallLowering], ...]] = (
    (len, _lower_len),
    (iteration_keys, _lower_iteration_keys),
    (iteration_length, _lower_iteration_length),
    (all, _all_any_lowering(ex.Quantifier.ALL)),
    (any, _all_any_lowering(ex.Quantifier.ANY)),
    (sum, _lower_sum),
    (abs, _lower_abs),
    (divmod, _lower_divmod),
    (int, _lower_int_call),
    (pow, _lower_pow),
    (min, _min_max_lowering(ex.Extremum.MIN)),
    (max, _min_max_lowering(ex.Extremum.MAX)),
    (set, _set_constructor_lowering(frozen=False)),
    (frozenset, _set_constructor_lowering(frozen=True)),
    (list, _lower_list_call),
    (tuple, _lower_tuple_call),
    (deque, lower_deque_call),
    (dict, _lower_dict_call),
    (OrderedDict, _lower_ordered_dict_call),
    (defaultdict, lower_defaultdict_call),
    (Counter, _lower_counter_call),
    (sorted, _lower_sorted),
    (reversed, _lower_reversed),
    (range, _lower_range),
    (isinstance, _lower_isinstance),
    (bool, _lower_bool),
    (enumerate, iterator_builtins.lower_enumerate),
    (next, iterator_builtins.lower_next),
    (zip, iterator_builtins.lower_zip),
    (map, higher_order.lower_map_or_filter),
    (filter, higher_order.lower_map_or_filter),
    *ITERTOOLS,
)
"""The supported builtins and their lowerings."""
