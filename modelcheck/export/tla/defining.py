r"""Names for values: `LET`, in which a loop is an operator that calls itself.

fold log_2 = log, status = running        LET RECURSIVE Loop(_, _)
over _ in range(TOTAL)                        Loop(n, log_2) ==
until status != running                           IF n = 0 \/ ready = {} THEN log_2
with (log_2, left) if not ready                   ELSE Loop(n - 1, Append(log_2, first))
     else (log_2 + [first], running)      IN  Loop(TOTAL, log)

TLC looks at a name only where it is used, so that no name needs the condition for its value.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, Final

from modelcheck.export.tla.gathering import gathered
from modelcheck.export.tla.identifiers import identifier, unique
from modelcheck.export.tla.layout import Text, beside, hung, listed, stacked
from modelcheck.export.tla.library import KEYWORDS
from modelcheck.export.tla.ordering import is_numeric
from modelcheck.export.tla.pieces import (
    Level,
    Piece,
    applied,
    braces,
    choice,
    indexed,
    infix,
    junction,
    where,
)
from modelcheck.export.tla.rounds import (
    as_sequence,
    bind_targets,
    elements,
    is_distinct,
    unnarrowed,
)
from modelcheck.export.tla.whole import carried_levels
from modelcheck.export.tla.world import sequence, unsayable
from modelcheck.ir.expr import (
    Arith,
    ArithOp,
    Compare,
    Component,
    Conditional,
    Domain,
    Expr,
    Extreme,
    Fold,
    Generator,
    Let,
    ListOf,
    Literal,
    Local,
    Membership,
    Narrow,
    OneOf,
    Range,
    Relation,
    SetOf,
    The,
    TupleOf,
)
from modelcheck.ir.type_relations.order import iterates_in_order
from modelcheck.ir.walk import walk
from modelcheck.passes.facts import uses
from modelcheck.source.diagnostic import SpecError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from modelcheck.export.tla.scope import Scope
    from modelcheck.ir.walk import Node

_LOOP: Final = "Loop"


def let(expr: Let, scope: Scope) -> Piece:
    """Give names and what is said with them; several in a row stand in one `LET`."""
    definitions: list[Text] = []
    body: Expr = expr
    scope = scope.holding(None)
    while isinstance(body, Let):
        if not uses(body.body, body.name):
            body = body.body
            continue
        if isinstance(body.body, Local) and body.body.name == body.name:
            body = body.value
            break
        found, scope = define(body.name, body.value, [body.body], scope)
        definitions += found
        body = body.body
    return where(definitions, scope(body))


def define(name: str, value: Expr, rest: Sequence[Node], scope: Scope) -> tuple[list[Text], Scope]:
    """Give the definition of a name that stands in `rest`, and the place where it is known.

    That of a loop stands before it.
    """
    value = _where_used(name, value, rest)
    plain = scope.holding(None)
    written, inside = plain.defining(name, value)
    inside = inside.given(*origin(Local(name, value.type), value))
    if not isinstance(value, Fold):
        return [hung(f"{written} ==", plain(value).text)], inside
    used = _used(name, rest)
    piece = loop_operator(value, plain, used)
    _, inside = inside.free(_LOOP)
    for index in used or ():
        part = f"{written}.{_field(value, index)}" if len(used or ()) > 1 else written
        inside = inside.where(f"{name}[{index}]", Piece(part))
    return [*piece.definitions, hung(f"{written} ==", (piece.body or piece).text)], inside


def origin(name: Local, value: Expr) -> Iterator[Expr]:
    """Give what is known of a name from how its value was found: of what it is an element."""
    match value:
        case OneOf(options) | The(options, None) | Extreme(_, options, None):
            yield Membership(name, options)
            if isinstance(options, ListOf | SetOf):
                yield from _picked(name, options)
        case SetOf(Local(element), (Generator((target,), _, iterable),)) if element == target:
            yield Compare(Relation.LE, name, iterable)
        case _:
            pass


def _picked(name: Local, options: ListOf | SetOf) -> Iterator[Expr]:
    match options.element, options.generators:
        case Local(element), (Generator((target,), _, iterable),) if element == target:
            yield Membership(name, iterable)
        case _:
            pass


def _where_used(name: str, value: Expr, rest: Iterable[Node]) -> Expr:
    """Give a value without the condition under which it is asked for, and the `None` beside it."""
    match value:
        case Conditional(_, then, Literal(None)):
            nodes = [node for each in rest for node in walk(each)]
            uses = sum(1 for node in nodes if _is(node, name))
            narrowed = sum(
                1 for node in nodes if isinstance(node, Narrow) and _is(node.operand, name)
            )
            return then if uses == narrowed else value
        case _:
            return value


def _is(node: Node, name: str) -> bool:
    return isinstance(node, Local) and node.name == name


def _used(name: str, rest: Sequence[Node]) -> list[int] | None:
    """Give the places of a loop's results that are asked for; `None` if the whole tuple is."""
    nodes = [node for each in rest for node in walk(each)]
    found = [n.index for n in nodes if isinstance(n, Component) and _is(_bare(n.operand), name)]
    return sorted(set(found)) if 0 < len(found) == sum(_is(n, name) for n in nodes) else None


def _bare(expr: Expr) -> Expr:
    while isinstance(expr, Narrow):
        expr = expr.operand
    return expr


def component(expr: Component, scope: Scope) -> Piece:
    """Give one of the results of a loop."""
    operand = _bare(expr.operand)
    match operand:
        case Fold():
            simple = gathered(operand, scope)
            return scope(simple) if simple else loop_operator(operand, scope, [expr.index])
        case Local(name) if f"{name}[{expr.index}]" in scope.names:
            return scope.names[f"{name}[{expr.index}]"]
        case _:
            return indexed(scope(operand), Piece(str(expr.index + 1)))


def _field(fold: Fold, index: int) -> str:
    """Return the record field for one of a loop's results."""
    fields: list[str] = []
    for each in fold.names[: index + 1]:
        fields.append(unique(identifier(each), KEYWORDS, fields))
    return fields[-1]


@dataclass(frozen=True, slots=True)
class Loop:
    """A loop on its way to become an operator: its name, what goes on, and what it gives."""

    fold: Fold
    name: str
    carried: tuple[int, ...]
    """The places of what is passed on; a status is not."""
    used: Sequence[int] | None
    """The places of the results, or `None` for a tuple of all."""
    is_set: bool
    """Whether the operator returns the set of possible results."""
    onwards: Piece
    """What is left to go through after a round."""

    def step(self, step: Expr, scope: Scope) -> Piece:
        """Give what a round without choices comes to: the next one, or the end."""
        match step:
            case Conditional(test, then, otherwise):
                yes = self.step(then, scope.given(test))
                return choice(scope(test), yes, self.step(otherwise, scope))
            case Let(name, value, body):
                found, inside = define(name, value, [body], scope)
                return where(found, self.step(body, inside))
            case TupleOf(items):
                if self._goes_on(items):
                    return applied(
                        self.name, self.onwards, *(scope(items[n]) for n in self.carried)
                    )
                return self.result(items, scope)
            case _:
                raise SpecError(unsayable("a loop like this one", self.fold.span))

    def result(self, values: Sequence[Expr], scope: Scope) -> Piece:
        """Give what the loop gives: what is used of it."""
        if self.used is None:
            found = sequence([scope(each) for each in values])
        elif len(self.used) == 1:
            found = scope(values[self.used[0]])
        else:
            parts = [
                beside(f"{_field(self.fold, n)} |-> ", scope(values[n]).text) for n in self.used
            ]
            found = Piece(listed("[", parts, "]"))
        return braces(found.text) if self.is_set else found

    def ends_with(self, step: Expr, values: Sequence[Expr]) -> bool:
        """Check whether `step` leaves the loop with these `values` as its used results."""
        if not isinstance(step, TupleOf) or self.used is None or self._goes_on(step.items):
            return False
        return all(step.items[n] == values[n] for n in self.used)

    def _goes_on(self, items: tuple[Expr, ...]) -> bool:
        status = next((n for n in range(len(items)) if n not in self.carried), None)
        if status is not None and not isinstance(items[status], Literal):
            raise SpecError(unsayable("a loop that ends like this one", self.fold.span))
        return status is None or items[status] == self.fold.initial[status]


def loop_operator(
    fold: Fold,
    scope: Scope,
    used: Sequence[int] | None = None,
    choosing: Callable[[Loop, Expr, Scope], Piece] | None = None,
) -> Piece:
    """Return a loop as a recursive operator, applied to the initial values.

    Its value has the results at the places `used`, or is the tuple of all. For a loop with choices,
    `choosing` writes a round, and the value is the set of possible results.
    """
    is_status = [fold.until is not None and uses(fold.until, each) > 0 for each in fold.names]
    carried = tuple(n for n, each in enumerate(is_status) if not each)
    name, scope = scope.holding(None).free(_LOOP)
    inside, parameters, known = scope, list[str](), dict(scope.levels)
    for n in carried:
        written, inside = inside.free(fold.names[n])
        inside = inside.where(fold.names[n], Piece(written))
        parameters.append(written)
    known |= zip(fold.names, carried_levels(fold, scope.levels), strict=True)
    rest, end, head, next_, start, inside = _going(fold, scope, replace(inside, levels=known))
    loop = Loop(fold, name, carried, used, choosing is not None, next_)
    final = [
        Local(each, type_) if n in carried else fold.initial[n]
        for n, (each, type_) in enumerate(zip(fold.names, fold.type.items, strict=True))
    ]
    step = fold.step
    while (
        not (head or choosing)
        and isinstance(step, Conditional)
        and loop.ends_with(step.then, final)
    ):
        end, step = junction("\\/", [end, inside(step.test)]), step.otherwise
    round_ = (choosing or Loop.step)(loop, step, inside)
    body = choice(end, loop.result(final, inside), where(head, round_))
    operator = f"{name}({', '.join([rest, *parameters])})"
    blanks = ", ".join("_" * (1 + len(parameters)))
    declared = stacked(
        f"RECURSIVE {name}({blanks})", stacked(f"{operator} ==", body.text, by=4), always=True
    )
    initial = [scope(fold.initial[n]) for n in carried]
    return where([declared], applied(name, start, *initial))


def _going(
    fold: Fold, scope: Scope, inside: Scope
) -> tuple[str, Piece, list[Text], Piece, Piece, Scope]:
    """Give how a loop goes through its elements.

    These are the parameter for what is left, whether that is nothing, the definition of the
    element, what is left after it, what there is to begin with, and the place inside of a round.
    """
    iterable = unnarrowed(fold.iterable)
    generator = Generator(fold.targets, fold.unpack, iterable, ())
    if isinstance(iterable, Range) and iterable.step == Literal(1, iterable.step.type):
        (target,) = fold.targets
        if not uses(fold.step, target):
            name, inside = inside.free("n")
            number = Arith(ArithOp.SUB, iterable.stop, iterable.start)
            count = iterable.stop if iterable.start == Literal(0, iterable.start.type) else number
            end = infix(
                Piece(name), "=" if scope.is_from(0, count) else "<=", Piece("0"), Level.COMPARE
            )
            return name, end, [], Piece(f"{name} - 1", Level.SUM), scope(count), inside
        name, inside = inside.free(target)
        stop = replace(scope, taken=inside.taken)(iterable.stop)
        end, inside = (
            infix(Piece(name), ">=", stop, Level.COMPARE),
            inside.where(target, Piece(name)),
        )
        return name, end, [], Piece(f"{name} + 1", Level.SUM), scope(iterable.start), inside
    rest, inside = inside.free("rest")
    name, inside = inside.free("_".join(fold.targets))
    inside = bind_targets(generator, lambda _: Piece(name), inside)
    left = Piece(rest)
    if isinstance(iterable, Domain) and is_numeric(iterable.of, scope):
        first = applied("Min", left).text
    elif is_distinct(iterable) and not iterates_in_order(iterable.type):
        first = rf"CHOOSE {inside.free(f'{name}_')[0]} \in {rest} : TRUE"
    else:
        end = infix(left, "=", Piece("<<>>"), Level.COMPARE)
        head = [beside(f"{name} == ", applied("Head", left).text)]
        return rest, end, head, applied("Tail", left), as_sequence(iterable, scope), inside
    end = infix(left, "=", Piece("{}"), Level.COMPARE)
    onwards = Piece(rf"{rest} \ {{{name}}}", Level.SET)
    return rest, end, [beside(f"{name} == ", first)], onwards, elements(iterable, scope), inside
