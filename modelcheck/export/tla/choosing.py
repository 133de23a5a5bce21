r"""What a value with choices in it may be, as a set.

oneof(Order)                                    Order
{p: oneof(Ballot) for p in Process}             [Process -> Ballot]
sent - oneof(subsets(sent))                     {sent \ chosen : chosen \in SUBSET sent}
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, TypeAlias

from modelcheck.export.tla.defining import Loop, define, loop_operator
from modelcheck.export.tla.identifiers import unique
from modelcheck.export.tla.layout import beside
from modelcheck.export.tla.pieces import (
    Level,
    Piece,
    applied,
    bound,
    braces,
    choice,
    indexed,
    infix,
    prefixed,
    where,
)
from modelcheck.export.tla.rounds import elements, function, image, round_of, subset
from modelcheck.ir.expr import (
    And,
    Component,
    Concat,
    Conditional,
    Convert,
    Expr,
    Fold,
    Generator,
    Let,
    ListDisplay,
    ListOf,
    Literal,
    Local,
    MapDisplay,
    MapOf,
    Merge,
    Narrow,
    OneOf,
    Or,
    Quantified,
    Quantifier,
    SetBinary,
    SetDisplay,
    SetOf,
    SetOp,
    Subsets,
    TupleOf,
)
from modelcheck.ir.types import BOOL, ListType, SetType, TupleType
from modelcheck.ir.walk import is_expr, replace_children, walk
from modelcheck.passes.facts import locals_in
from modelcheck.passes.simplify import FALSE, TRUE, conjunction, disjunction

if TYPE_CHECKING:
    from modelcheck.export.tla.rounds import Round
    from modelcheck.export.tla.scope import Scope
    from modelcheck.ir.types import Type
    from modelcheck.ir.walk import Node

_Outcomes: TypeAlias = "Callable[[Expr, Scope], Piece]"


def chooses(expr: Expr) -> bool:
    """Tell whether there is a choice in `expr`."""
    return any(isinstance(node, OneOf) for node in walk(expr))


def outcomes(expr: Expr, scope: Scope) -> Piece:
    """Give the set of the values that `expr` may have."""
    match expr:
        case OneOf(options) if not chooses(options):
            return elements(options, scope)
        case Narrow(operand) | Convert(operand, SetType()) if isinstance(operand.type, SetType):
            return outcomes(operand, scope)
        case MapOf(Local() as key, value, (generator,)) if (
            key.name,
        ) == generator.targets and not _chooses_who(generator):
            return _functions(key, value, generator, scope)
        case SetBinary() if (of := _any_part_of(expr)) is not None:
            return prefixed("SUBSET ", elements(of, scope), Level.APPLIED)
        case _ if not chooses(expr):
            return braces(scope(expr).text)
        case SetOf() | ListOf() | MapOf() | Quantified():
            return outcomes(_as_loop(expr, scope), scope)
        case Fold() if not any(map(chooses, (*expr.initial, expr.iterable))):
            return loop_operator(expr, scope, None, _round_outcomes)
        case _:
            return _branches(expr, scope, outcomes) or _image(expr, scope, outcomes)


def _branches(expr: Expr, scope: Scope, write: _Outcomes) -> Piece | None:
    """Return the outcomes of an expression that evaluates only some operands, or `None`.

    A choice in an operand that is skipped must not be made: it could disable the step.
    """
    match expr:
        case Conditional(test, then, otherwise) if not chooses(test):
            return choice(scope(test), write(then, scope.given(test)), write(otherwise, scope))
        case Let(name, value, body) if not chooses(value):
            found, inside = define(name, value, [body], scope)
            return where(found, write(body, inside))
        case Let(name, value, body):
            written, inside = scope.binding(name)
            head = beside(rf"{written} \in ", outcomes(value, scope).at(Level.MERGE))
            return prefixed("UNION ", image(write(body, inside), head), Level.APPLIED)
        case And((first, *rest)):
            return write(Conditional(first, conjunction(tuple(rest)), FALSE, BOOL), scope)
        case Or((first, *rest)):
            return write(Conditional(first, TRUE, disjunction(tuple(rest)), BOOL), scope)
        case _:
            return None


def _round_outcomes(loop: Loop, step: Expr, scope: Scope) -> Piece:
    """Return the set of results that the loop may have from this round on."""
    if not chooses(step):
        return loop.step(step, scope)
    write = partial(_round_outcomes, loop)
    return _branches(step, scope, write) or _image(step, scope, write)


def _as_loop(expr: SetOf | ListOf | MapOf | Quantified, scope: Scope) -> Expr:
    """Return a comprehension as a loop over its first generator, which accumulates the result."""
    first, *rest = expr.generators
    inner = replace(expr, generators=tuple(rest)) if rest else None
    so_far = Local(unique("so.far", scope.names), expr.type)
    start: Expr
    added: Expr
    match expr:
        case SetOf(element, _, type_):
            start = SetDisplay((), type_)
            added = SetBinary(SetOp.UNION, so_far, inner or SetDisplay((element,), type_), type_)
        case ListOf(element):
            list_type = ListType(element.type)
            start = ListDisplay((), list_type)
            added = Concat(so_far, inner or ListDisplay((element,), list_type), list_type)
        case MapOf(key, value, _, type_):
            start = MapDisplay((), type_)
            added = Merge(so_far, inner or MapDisplay(((key, value),), type_), type_)
        case Quantified(quantifier, body):
            is_all = quantifier is Quantifier.ALL
            start = TRUE if is_all else FALSE
            added = (And if is_all else Or)((so_far, inner or body))
    if first.conditions:
        added = Conditional(conjunction(first.conditions), added, so_far, expr.type)
    held = TupleType((expr.type,))
    step = TupleOf((added,), held)
    fold = Fold(
        (so_far.name,),
        (start,),
        first.targets,
        first.iterable,
        step,
        None,
        held,
        unpack=first.unpack,
        span=expr.span,
    )
    return Component(fold, 0, expr.type)


def _chooses_who(generator: Generator) -> bool:
    return any(map(chooses, (generator.iterable, *generator.conditions)))


def _functions(key: Local, value: Expr, generator: Generator, scope: Scope) -> Piece:
    """Give the functions whose values are each chosen on their own."""
    one = round_of(generator, scope)
    inside = one.scope.given(*one.conditions)
    of = _any_part_of(value)
    if of is not None:
        return _parts(one, of, value.type, scope)
    options = outcomes(value, inside)
    if any(isinstance(node, Local) and node.name == key.name for node in walk(value)):
        return applied("Product", function(one.head, options))
    return Piece(beside("[", one.within.text, " -> ", options.text, "]"))


def _any_part_of(value: Expr) -> Expr | None:
    """Give the set of which a value may be any subset, if that is what it may be."""
    match value:
        case SetBinary(SetOp.DIFFERENCE, of, OneOf(Subsets(taken, Literal(0), None))):
            return of if taken == of else None
        case Narrow(operand) | Convert(operand, SetType()) if isinstance(operand.type, SetType):
            return _any_part_of(operand)
        case OneOf(Subsets(of, Literal(0), None)):
            return of
        case _:
            return None


def _parts(one: Round, of: Expr, type_: Type, scope: Scope) -> Piece:
    r"""Give `{f \in [S -> SUBSET T] : \A x \in S : f[x] \subseteq of}`."""
    name, _ = one.scope.free("f")
    every = beside("[", one.within.text, " -> ", scope.world.set_of(type_).text, "]")
    part = indexed(Piece(name), Piece(one.name))
    within = infix(part, r"\subseteq", elements(of, one.scope), Level.COMPARE)
    head = beside(rf"\A {one.name} \in ", one.within.at(Level.MERGE), " :")
    return subset(name, Piece(every), bound(head, within))


def _image(expr: Expr, scope: Scope, write: _Outcomes) -> Piece:
    """Give what `expr` is for each outcome of the first of its parts that has a choice."""
    found: list[Expr] = []
    name = unique("chosen", scope.names, scope.aliases, set(locals_in(expr)))

    def put(node: Node) -> Node:
        if not found and is_expr(node) and chooses(node):
            found.append(node)
            return Local(name, node.type, span=node.span)
        return node

    rest = replace_children(expr, put)
    written, inside = scope.binding(name)
    heads = beside(rf"{written} \in ", outcomes(found[0], scope).at(Level.MERGE))
    if chooses(rest) or write is not outcomes:
        return prefixed("UNION ", image(write(rest, inside), heads), Level.APPLIED)
    return image(inside(rest), heads)
