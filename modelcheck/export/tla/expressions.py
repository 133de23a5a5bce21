"""Expressions as TLA+: which of its operators each has."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final, assert_never

from modelcheck.export.tla.collected import at, converted, count, end, in_order, of_sets, part, size
from modelcheck.export.tla.comparing import compared, instance, member
from modelcheck.export.tla.conditions import conjunction, disjunction
from modelcheck.export.tla.defining import component, let, loop_operator
from modelcheck.export.tla.formulas import for_each
from modelcheck.export.tla.layout import beside, listed
from modelcheck.export.tla.pieces import (
    NOTHING,
    Level,
    Piece,
    applied,
    braces,
    choice,
    indexed,
    infix,
    junction,
    prefixed,
)
from modelcheck.export.tla.rounds import (
    as_sequence,
    comprehension,
    elements,
    image,
    place,
    quantified,
    summed,
)
from modelcheck.export.tla.updating import is_there, merged, removed, updated
from modelcheck.export.tla.world import pairs_of, sequence, unsayable
from modelcheck.ir.expr import (
    And,
    Arith,
    ArithOp,
    At,
    Attribute,
    BagBinary,
    BagOp,
    Call,
    Compare,
    Component,
    Concat,
    Conditional,
    Constant,
    Construct,
    Convert,
    CountOf,
    Domain,
    Expr,
    Extreme,
    Fold,
    GetOr,
    Happened,
    IsInstance,
    Items,
    Keys,
    Let,
    ListDisplay,
    ListOf,
    Literal,
    Local,
    Lookup,
    MapDisplay,
    MapOf,
    MapValues,
    Marked,
    Membership,
    Merge,
    Narrow,
    Negate,
    Not,
    OneOf,
    Or,
    PositionOf,
    Possible,
    Quantified,
    Quantifier,
    Range,
    Read,
    Removed,
    Reversed,
    SetBinary,
    SetDisplay,
    SetOf,
    Size,
    Slice,
    Sorted,
    Subsets,
    Sum,
    The,
    Total,
    TupleOf,
    Updated,
)
from modelcheck.ir.free import free_locals
from modelcheck.ir.type_relations.joins import hull
from modelcheck.ir.types import RecordType, SetType
from modelcheck.ir.walk import walk
from modelcheck.passes.kept import nodes_of
from modelcheck.passes.ranges import bounds_of
from modelcheck.passes.simplify import negation
from modelcheck.source.diagnostic import SpecError

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.export.tla.layout import Text
    from modelcheck.export.tla.scope import Scope
    from modelcheck.ir.types import Type

_BAGS: Final = {BagOp.SUM: "(+)", BagOp.UPDATE: "(+)", BagOp.DIFFERENCE: "(-)"}


def write(expr: Expr, scope: Scope) -> Piece:  # noqa: PLR0915  # a case per node
    """Give an expression.

    Raises: `SpecError` (MC610) where TLA+ has no words for it.
    """
    if scope.held is not None and expr == scope.held:
        return Piece("@")
    match expr:
        # Names and parts
        case Literal(value):
            if value == () and isinstance(expr.type, SetType):
                return NOTHING
            return scope.world.literal(value, expr.span)
        case Constant(name):
            return scope.world.reference(name)
        case Read(name, old):
            prime = "'" if scope.primed and not old else ""
            return Piece(scope.world.names[name] + prime)
        case Local(name):
            return scope.lookup(name)
        case Construct(values, RecordType(name, fields)):
            names = [each for each, _ in fields]
            return scope.world.record(name, names, [scope(each) for each in values])
        case Attribute(operand, name):
            return scope.world.attribute(scope(operand), name)
        case Narrow(operand) | Marked(operand):
            return scope(operand)
        case TupleOf(items):
            return sequence([scope(each) for each in items])
        case Component():
            return component(expr, scope)
        case Let():
            return let(expr, scope)
        case Fold():
            return loop_operator(expr, scope)
        # Conditions
        case Not(Membership() as inner):
            return member(inner, scope, holds=False)
        case Not(Quantified(Quantifier.ANY, body, generators)):
            return quantified(Quantifier.ALL, negation(body), generators, scope)
        case Not(operand):
            return prefixed("~", scope(operand), Level.APPLIED)
        case And(operands):
            return conjunction(operands, scope)
        case Or(operands):
            return disjunction(operands, scope)
        case Conditional(test, then, otherwise):
            return choice(
                scope(test), scope.given(test)(then), scope.given(negation(test))(otherwise)
            )
        case Compare():
            return compared(expr, scope)
        case Membership():
            return member(expr, scope)
        case IsInstance():
            return instance(expr, scope)
        case Quantified() | SetOf() | ListOf() | MapOf():
            return comprehension(expr, scope)
        # Numbers
        case Arith():
            return _arith(expr, scope)
        case Negate(operand):
            return prefixed("-", scope(operand), Level.SUM)
        case Size(operand):
            return size(operand, scope)
        case Total(operand):
            return applied("BagCardinality", scope(operand))
        case Sum(operand):
            return summed(operand, scope)
        case CountOf(operand, element):
            return count(operand, element, scope)
        case PositionOf():
            return infix(place(expr.operand, expr, scope), "-", Piece("1"), Level.SUM)
        case Extreme():
            return end(expr, scope)
        case The(operand, default):
            found = elements(operand, scope)
            if default is None:
                return applied("The", found)
            return applied("TheOr", found, scope(default))
        # Parts of collections
        case Lookup(operand, key):
            return indexed(scope(operand), scope(key))
        case GetOr(operand, key) if is_there(key, operand, scope):
            return indexed(scope(operand), scope(key))
        case GetOr(operand, key, default):
            return applied("Given", scope(operand), scope(key), scope(default))
        case At(operand, index):
            return at(operand, index, scope)
        case Slice():
            return part(expr, scope)
        # Collections
        case SetBinary(op, left, right):
            return of_sets(op, left, right, scope)
        case BagBinary(op, left, right):
            if op not in _BAGS:
                name = "BagMax" if op is BagOp.MAXIMUM else "BagMin"
                return applied(name, scope(left), scope(right))
            return infix(scope(left), _BAGS[op], scope(right), Level.SET, chains=True)
        case Merge():
            return merged(expr, scope)
        case Concat(left, ListDisplay((item,))):
            return applied("Append", scope(left), scope(item))
        case Concat(left, right):
            return infix(scope(left), r"\o", scope(right), Level.PRODUCT, chains=True)
        case SetDisplay(items):
            parts = [scope(each).text for each in items]
            return Piece(listed("{", parts, "}")) if parts else NOTHING
        case ListDisplay(items):
            return sequence([scope(each) for each in items])
        case MapDisplay(items):
            # Of equal keys, Python keeps the last and `@@` the first.
            literals = {key.value for key, _ in items if isinstance(key, Literal)}
            pairs = items if len(literals) == len(items) else items[::-1]
            return pairs_of([(scope(key), scope(value)) for key, value in pairs])
        case Updated():
            return updated(expr, scope)
        case Removed():
            return removed(expr, scope)
        case Domain() | Keys() | MapValues() | Items() | Range() | Subsets() | Reversed():
            return as_sequence(expr, scope)
        case Convert(operand, type_):
            return converted(operand, type_, scope)
        case Sorted():
            return in_order(expr, scope)
        # Helpers and choices
        case Call():
            return _call(expr, scope)
        case OneOf():
            raise SpecError(unsayable("a choice in this place", expr.span, "give it a name first"))
        case Happened():
            return _happened(expr, scope)
        case Possible():
            return _possible(expr, scope)
        case _:
            assert_never(expr)


def _happened(expr: Happened, scope: Scope) -> Piece:
    if expr.action is None:
        return applied("Next")
    return _some_step(expr.action, expr.arguments, scope, lambda step: step)


def _possible(expr: Possible, scope: Scope) -> Piece:
    def enabled(step: Piece) -> Piece:
        return Piece(beside("ENABLED <<", step.text, ">>_vars"), Level.NOT)

    def write_(arguments: tuple[Expr, ...], at: Scope) -> Piece:
        return _some_step(expr.action, arguments, at, enabled)

    if not scope.primed:
        return write_(expr.arguments, scope)
    return _in_one_state(write_, expr.arguments, scope, is_next=not expr.old)


def _some_step(
    action: str, arguments: tuple[Expr, ...], scope: Scope, wrap: Callable[[Piece], Piece]
) -> Piece:
    """Return `wrap` of the action on `arguments`, for some values of its other parameters."""
    parameters = scope.actions[action]
    rest = parameters[len(arguments) :]
    # The action's parameter names may hide names that the arguments read.
    inside = scope.with_parameters(rest)
    outer = replace(scope, taken=inside.taken)
    given = [outer(each) for each in arguments]
    step = applied(scope.world.names[action], *given, *(inside.names[each.name] for each in rest))
    in_range = [
        infix(scope(argument), r"\in", scope.world.set_of(each.type, argument.span), Level.COMPARE)
        for each, argument in zip(parameters, arguments, strict=False)
        if not _is_within(argument, each.type, scope)
    ]
    return junction("/\\", [*in_range, for_each(r"\E", rest, inside, wrap(step))])


def _is_within(argument: Expr, type_: Type, scope: Scope) -> bool:
    """Check whether every value of `argument` is evidently of `type_`."""
    return hull(type_, bounds_of(argument, scope.bounds)) == type_


def _in_one_state(
    write_: Callable[[tuple[Expr, ...], Scope], Piece],
    arguments: tuple[Expr, ...],
    scope: Scope,
    *,
    is_next: bool,
) -> Piece:
    """Return a state function inside an action, in the next state if `is_next`.

    TLA+ substitutes arguments, so a prime would apply to them too. One that does not belong to
    the same state is bound to its value first.
    """
    heads: list[Text] = []
    given: list[Expr] = []
    inside = scope
    for number, each in enumerate(arguments):
        if _is_of_state(each, scope, is_next=is_next):
            given.append(each)
            continue
        local = Local(f"argument.{number + 1}", each.type)
        value = braces(inside(each).text)
        name, inside = inside.binding(local.name)
        heads.append(beside(rf"{name} \in ", value.text))
        given.append(local)
    piece = write_(tuple(given), replace(inside, primed=False, held=None))
    if is_next:
        piece = Piece(beside(piece.at(Level.APPLIED), "'"))
    return applied("The", image(piece, *heads)) if heads else piece


def _is_of_state(expr: Expr, scope: Scope, *, is_next: bool) -> bool:
    """Check whether `expr` reads nothing but rigid names and the next (or the current) state."""
    return all(each.name in scope.rigid for each in free_locals(expr)) and not any(
        isinstance(node, Happened)
        or (isinstance(node, Read | Call | Possible) and node.old == is_next)
        for node in walk(expr)
    )


def _arith(expr: Arith, scope: Scope) -> Piece:
    left, right = scope(expr.left), scope(expr.right)
    match expr.op:
        case ArithOp.ADD:
            return infix(left, "+", right, Level.SUM, chains=True)
        case ArithOp.SUB:
            return infix(left, "-", right, Level.SUM, chains=True)
        case ArithOp.MUL:
            return infix(left, "*", right, Level.PRODUCT, chains=True)
        case ArithOp.FLOORDIV:
            if scope.is_from(1, expr.right):
                return infix(left, r"\div", right, Level.PRODUCT)
            return applied("Quotient", left, right)
        case ArithOp.MOD:
            if scope.is_from(1, expr.right):
                return infix(left, "%", right, Level.SUM)  # no tighter than `+`
            return applied("Remainder", left, right)
        case _:
            assert_never(expr.op)


def _call(expr: Call, scope: Scope) -> Piece:
    """Give a helper on its arguments; of the state after a step it has a prime."""
    name = scope.helper(expr.function)
    if scope.primed and not expr.old and _reads(expr):
        return _in_one_state(
            lambda arguments, at: applied(name, *map(at, arguments)),
            expr.arguments,
            scope,
            is_next=True,
        )
    return applied(name, *map(scope, expr.arguments))


def _reads(call: Call) -> bool:
    """Tell whether a helper asks the state, or its arguments do."""
    return any(isinstance(node, Read) for node in nodes_of(call.function))
