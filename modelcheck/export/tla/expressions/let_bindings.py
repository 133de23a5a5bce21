r"""Translate local variables to `LET` and loops to `RECURSIVE` operators.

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

from modelcheck.export.tla.expressions.comprehensions import (
    as_sequence,
    bind_targets,
    elements,
    is_distinct,
    unnarrowed,
)
from modelcheck.export.tla.expressions.loop_rewrite import loop_as_function
from modelcheck.export.tla.expressions.ordering import is_numeric
from modelcheck.export.tla.syntax.identifiers import identifier, unique
from modelcheck.export.tla.syntax.prelude import KEYWORDS
from modelcheck.export.tla.syntax.pretty_printer import Doc, concat, group, hung, listed
from modelcheck.export.tla.syntax.terms import (
    Precedence,
    Term,
    applied,
    braces,
    if_then_else,
    indexed,
    infix,
    junction,
    let_in,
)
from modelcheck.export.tla.total_maps import carried_levels
from modelcheck.export.tla.value_encoding import sequence, unsupported_error
from modelcheck.ir.expr import (
    Arith,
    ArithOp,
    Compare,
    Conditional,
    Domain,
    Expr,
    Fold,
    Generator,
    Let,
    ListComprehension,
    Literal,
    Local,
    MakeTuple,
    Membership,
    MinMax,
    Narrow,
    OneOf,
    Range,
    Relation,
    SetComprehension,
    TupleItem,
    UniqueElement,
)
from modelcheck.ir.traversal import walk
from modelcheck.ir.type_relations.ordering import has_iteration_order
from modelcheck.passes.expr_properties import use_count
from modelcheck.source.diagnostic import SpecError

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence

    from modelcheck.export.tla.scope import Scope
    from modelcheck.ir.traversal import Node

_LOOP: Final = "Loop"


def let(expr: Let, scope: Scope) -> Term:
    """Give names and what is said with them; several in a row stand in one `LET`."""
    definitions: list[Doc] = []
    body: Expr = expr
    scope = scope.holding(None)
    while isinstance(body, Let):
        if not use_count(body.body, body.name):
            body = body.body
            continue
        if isinstance(body.body, Local) and body.body.name == body.name:
            body = body.value
            break
        found, scope = define(body.name, body.value, [body.body], scope)
        definitions += found
        body = body.body
    return let_in(definitions, scope(body))


def define(name: str, value: Expr, rest: Sequence[Node], scope: Scope) -> tuple[list[Doc], Scope]:
    """Give the definition of a name that stands in `rest`, and the place where it is known.

    That of a loop stands before it.
    """
    value = _where_used(name, value, rest)
    plain = scope.holding(None)
    written, inside = plain.defining(name, value)
    inside = inside.given(*membership_facts(Local(name, value.type), value))
    if not isinstance(value, Fold):
        return [hung(f"{written} ==", plain(value).text)], inside
    used = _used_results(name, rest)
    piece = loop_operator(value, plain, used)
    _, inside = inside.free(_LOOP)
    for index in used or ():
        part = f"{written}.{_field(value, index)}" if len(used or ()) > 1 else written
        inside = inside.where(f"{name}[{index}]", Term(part))
    return [*piece.definitions, hung(f"{written} ==", (piece.body or piece).text)], inside


def membership_facts(name: Local, value: Expr) -> Iterator[Expr]:
    """Give what is known of a name from how its value was found: of what it is an element."""
    match value:
        case OneOf(options) | UniqueElement(options, None) | MinMax(_, options, None):
            yield Membership(name, options)
            if isinstance(options, ListComprehension | SetComprehension):
                yield from _picked(name, options)
        case SetComprehension(Local(element), (Generator((target,), _, iterable),)) if (
            element == target
        ):
            yield Compare(Relation.LE, name, iterable)
        case _:
            pass


def _picked(name: Local, options: ListComprehension | SetComprehension) -> Iterator[Expr]:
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


def _used_results(name: str, rest: Sequence[Node]) -> list[int] | None:
    """Give the places of a loop's results that are asked for; `None` if the whole tuple is."""
    nodes = [node for each in rest for node in walk(each)]
    found = [n.index for n in nodes if isinstance(n, TupleItem) and _is(_bare(n.operand), name)]
    return sorted(set(found)) if 0 < len(found) == sum(_is(n, name) for n in nodes) else None


def _bare(expr: Expr) -> Expr:
    while isinstance(expr, Narrow):
        expr = expr.operand
    return expr


def loop_result(expr: TupleItem, scope: Scope) -> Term:
    """Give one of the results of a loop."""
    operand = _bare(expr.operand)
    match operand:
        case Fold():
            simple = loop_as_function(operand, scope)
            return scope(simple) if simple else loop_operator(operand, scope, [expr.index])
        case Local(name) if f"{name}[{expr.index}]" in scope.names:
            return scope.names[f"{name}[{expr.index}]"]
        case _:
            return indexed(scope(operand), Term(str(expr.index + 1)))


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
    onwards: Term
    """What is left to go through after a round."""

    def step(self, step: Expr, scope: Scope) -> Term:
        """Give what a round without choices comes to: the next one, or the end."""
        match step:
            case Conditional(test, then, otherwise):
                yes = self.step(then, scope.given(test))
                return if_then_else(scope(test), yes, self.step(otherwise, scope))
            case Let(name, value, body):
                found, inside = define(name, value, [body], scope)
                return let_in(found, self.step(body, inside))
            case MakeTuple(items):
                if self._goes_on(items):
                    return applied(
                        self.name, self.onwards, *(scope(items[n]) for n in self.carried)
                    )
                return self.result(items, scope)
            case _:
                raise SpecError(unsupported_error("a loop like this one", self.fold.span))

    def result(self, values: Sequence[Expr], scope: Scope) -> Term:
        """Give what the loop gives: what is used of it."""
        if self.used is None:
            found = sequence([scope(each) for each in values])
        elif len(self.used) == 1:
            found = scope(values[self.used[0]])
        else:
            parts = [
                concat(f"{_field(self.fold, n)} |-> ", scope(values[n]).text) for n in self.used
            ]
            found = Term(listed("[", parts, "]"))
        return braces(found.text) if self.is_set else found

    def ends_with(self, step: Expr, values: Sequence[Expr]) -> bool:
        """Check whether `step` leaves the loop with these `values` as its used results."""
        if not isinstance(step, MakeTuple) or self.used is None or self._goes_on(step.items):
            return False
        return all(step.items[n] == values[n] for n in self.used)

    def _goes_on(self, items: tuple[Expr, ...]) -> bool:
        status = next((n for n in range(len(items)) if n not in self.carried), None)
        if status is not None and not isinstance(items[status], Literal):
            raise SpecError(unsupported_error("a loop that ends like this one", self.fold.span))
        return status is None or items[status] == self.fold.initial[status]


def loop_operator(
    fold: Fold,
    scope: Scope,
    used: Sequence[int] | None = None,
    choosing: Callable[[Loop, Expr, Scope], Term] | None = None,
) -> Term:
    """Return a loop as a recursive operator, applied to the initial values.

    Its value has the results at the places `used`, or is the tuple of all. For a loop with choices,
    `choosing` writes a round, and the value is the set of possible results.
    """
    is_status = [fold.until is not None and use_count(fold.until, each) > 0 for each in fold.names]
    carried = tuple(n for n, each in enumerate(is_status) if not each)
    name, scope = scope.holding(None).free(_LOOP)
    inside, parameters, known = scope, list[str](), dict(scope.levels)
    for n in carried:
        written, inside = inside.free(fold.names[n])
        inside = inside.where(fold.names[n], Term(written))
        parameters.append(written)
    known |= zip(fold.names, carried_levels(fold, scope.levels), strict=True)
    rest, end, head, next_, start, inside = _iteration(fold, scope, replace(inside, levels=known))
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
    body = if_then_else(end, loop.result(final, inside), let_in(head, round_))
    operator = f"{name}({', '.join([rest, *parameters])})"
    blanks = ", ".join("_" * (1 + len(parameters)))
    declared = group(
        f"RECURSIVE {name}({blanks})", group(f"{operator} ==", body.text, by=4), always=True
    )
    initial = [scope(fold.initial[n]) for n in carried]
    return let_in([declared], applied(name, start, *initial))


def _iteration(
    fold: Fold, scope: Scope, inside: Scope
) -> tuple[str, Term, list[Doc], Term, Term, Scope]:
    """Give how a loop goes through its elements.

    These are the parameter for what is left, whether that is nothing, the definition of the
    element, what is left after it, what there is to begin with, and the place inside of a round.
    """
    iterable = unnarrowed(fold.iterable)
    generator = Generator(fold.targets, fold.unpack, iterable, ())
    if isinstance(iterable, Range) and iterable.step == Literal(1, iterable.step.type):
        (target,) = fold.targets
        if not use_count(fold.step, target):
            name, inside = inside.free("n")
            number = Arith(ArithOp.SUB, iterable.stop, iterable.start)
            count = iterable.stop if iterable.start == Literal(0, iterable.start.type) else number
            end = infix(
                Term(name), "=" if scope.is_from(0, count) else "<=", Term("0"), Precedence.COMPARE
            )
            return name, end, [], Term(f"{name} - 1", Precedence.SUM), scope(count), inside
        name, inside = inside.free(target)
        stop = replace(scope, taken=inside.taken)(iterable.stop)
        end, inside = (
            infix(Term(name), ">=", stop, Precedence.COMPARE),
            inside.where(target, Term(name)),
        )
        return name, end, [], Term(f"{name} + 1", Precedence.SUM), scope(iterable.start), inside
    rest, inside = inside.free("rest")
    name, inside = inside.free("_".join(fold.targets))
    inside = bind_targets(generator, lambda _: Term(name), inside)
    left = Term(rest)
    if isinstance(iterable, Domain) and is_numeric(iterable.of, scope):
        first = applied("Min", left).text
    elif is_distinct(iterable) and not has_iteration_order(iterable.type):
        first = rf"CHOOSE {inside.free(f'{name}_')[0]} \in {rest} : TRUE"
    else:
        end = infix(left, "=", Term("<<>>"), Precedence.COMPARE)
        head = [concat(f"{name} == ", applied("Head", left).text)]
        return rest, end, head, applied("Tail", left), as_sequence(iterable, scope), inside
    end = infix(left, "=", Term("{}"), Precedence.COMPARE)
    onwards = Term(rf"{rest} \ {{{name}}}", Precedence.SET)
    return rest, end, [concat(f"{name} == ", first)], onwards, elements(iterable, scope), inside
