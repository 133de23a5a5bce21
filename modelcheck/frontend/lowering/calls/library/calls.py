"""Lower the library functions that change nothing."""

from __future__ import annotations

import ast
from typing import cast

from modelcheck.frontend.lowering.calls.function_arguments import lower_reduce
from modelcheck.frontend.lowering.calls.library.copies import lower_copy
from modelcheck.frontend.lowering.calls.library.inlining import call_definition
from modelcheck.frontend.lowering.calls.library.ordered_lists import lower_bisect
from modelcheck.frontend.lowering.core import dispatch
from modelcheck.frontend.lowering.core.arguments import (
    match_arguments,
    require_deterministic,
    signature_error,
)
from modelcheck.frontend.lowering.core.builders import as_list, compare, integer, sublist
from modelcheck.frontend.lowering.core.library_methods import library_name
from modelcheck.frontend.lowering.core.scope import Scope
from modelcheck.frontend.lowering.expressions.comprehensions import lower_iterable
from modelcheck.frontend.lowering.primitives.builtin_functions import BUILTINS
from modelcheck.frontend.lowering.primitives.higher_order import as_operation, located
from modelcheck.ir.expr import Conditional, Constant, Expr, Literal, Sorted
from modelcheck.ir.types import INT, ListType
from modelcheck.passes.expr_properties import is_total


def lower_library_call(callee: object, node: ast.Call, scope: Scope) -> Expr | None:
    """Lower a call of a supported library function; return `None` for any other callee."""
    match name := library_name(callee):
        case "bisect.bisect_left" | "bisect.bisect_right":
            return lower_bisect(node, scope, is_left=name == "bisect.bisect_left")
        case "heapq.nsmallest" | "heapq.nlargest":
            return _lower_extremes(node, scope, is_largest=name == "heapq.nlargest")
        case "copy.copy" | "copy.deepcopy":
            return lower_copy(node, scope, is_deep=name == "copy.deepcopy")
        case "_functools.reduce":
            return lower_reduce(node, scope)
        case _ if name.startswith("_operator.") and (operation := as_operation(node, scope)):
            return dispatch.lower_expr(operation, scope)
        case "math.gcd":
            operands, _ = match_arguments(node, scope, "gcd(a, b)", min_args=2)
            numbers = [(dispatch.lower_int(each, scope), INT) for each in operands]
            return call_definition("gcd", numbers, INT, node, scope)
        case "math.prod":
            (operand,), _ = match_arguments(node, scope, "prod(numbers)", min_args=1)
            type_, span = ListType(INT), scope.span(node)
            factors = Sorted(lower_iterable(operand, scope), False, type_, span=span)
            dispatch.check_type(sublist(as_list(factors.operand), None, None), type_)
            return call_definition("prod", [(factors, type_)], INT, node, scope)
        case _:
            return None


def _lower_extremes(node: ast.Call, scope: Scope, *, is_largest: bool) -> Expr:
    """Lower `nsmallest(n, xs, key=f)` to `sorted(xs, key=f)[:max(n, 0)]`."""
    usage = f"{ast.unparse(node.func)}(n, xs, key=lambda x: ...)"
    (limit, items), _ = match_arguments(node, scope, usage, min_args=2, keywords=("key",))
    count = require_deterministic(dispatch.lower_int(limit, scope), node, scope)
    keywords = [*node.keywords, ast.keyword("reverse", ast.Constant(is_largest))]
    ranking = dict(BUILTINS)[sorted](
        located(ast.Call(node.func, [items], keywords), node), scope, None
    )
    if not isinstance(ranking.type, ListType):
        raise signature_error(node, scope, usage)
    is_positive = isinstance(count, Literal | Constant) and cast("int", count.value) > 0
    is_lazy = node.keywords or isinstance(items, ast.GeneratorExp)
    if is_lazy and not (is_positive or is_total(ranking)):  # CPython skips them if `n <= 0`
        raise signature_error(node, scope, f"{usage}, with a positive constant `n`")
    zero = integer(0, count.span)
    stop = Conditional(compare(count, ">", 0), count, zero, INT, span=count.span)
    return sublist(ranking, None, stop)
