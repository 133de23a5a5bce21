r"""Translate action and `Init` bodies to conjunctions of guards and primed assignments.

when  ready[p]                                  /\ ready[p]
let   chosen = oneof(free)                      /\ \E chosen \in free :
then  owner'[p] = chosen                             owner' = [owner EXCEPT ![p] = chosen]
                                                /\ UNCHANGED <<free, ready>>
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from modelcheck.export.tla.expressions.choices import contains_choice, possible_values
from modelcheck.export.tla.expressions.let_bindings import define
from modelcheck.export.tla.syntax.identifiers import string
from modelcheck.export.tla.syntax.pretty_printer import Doc, concat, filled, hung
from modelcheck.export.tla.syntax.terms import (
    Precedence,
    Term,
    applied,
    binder,
    if_then_else,
    infix,
    junction,
    let_in,
)
from modelcheck.ir.expr import (
    And,
    Conditional,
    Expr,
    FieldRead,
    Fold,
    ListComprehension,
    Local,
    MapComprehension,
    Narrow,
    Quantified,
    SetComprehension,
    Store,
)
from modelcheck.ir.module import Bind, Clause, FailIf, Guard
from modelcheck.ir.traversal import rewrite, walk
from modelcheck.passes.expr_properties import use_count
from modelcheck.passes.simplify import FALSE, TRUE, negation, simplify, substitute

if TYPE_CHECKING:
    from collections.abc import Sequence

    from modelcheck.export.tla.scope import Scope
    from modelcheck.ir.module import GuardedCommand

Updates = tuple[tuple[str, Expr], ...]


@dataclass(frozen=True, slots=True)
class _Step:
    """What a step is written for: the fields that it may change, and their mark."""

    fields: tuple[str, ...]
    mark: str
    """A prime, but for initial states."""


def action(
    step: GuardedCommand, fields: Sequence[str], scope: Scope, first: Sequence[Term] = ()
) -> Term:
    """Give the body of an action, which has the conditions `first` before its own."""
    return _body(step, _Step(tuple(fields), "'"), scope, first)


def init_body(step: GuardedCommand, scope: Scope) -> Term:
    """Give the condition of initial states."""
    return _body(step, _Step((), ""), scope, ())


def _body(step: GuardedCommand, kind: _Step, scope: Scope, first: Sequence[Term]) -> Term:
    changed = {name for name, _ in step.updates}
    rows = [*first, *_conjuncts(list(step.clauses), step.updates, kind, scope)]
    still = [name for name in kind.fields if name not in changed]
    if still:
        rows.append(_unchanged(still, scope))
    return junction("/\\", rows, always=True) if len(rows) > 1 else rows[0]


def _unchanged(names: list[str], scope: Scope) -> Term:
    written = [scope.world.names[name] for name in names]
    if len(written) == 1:
        return Term(f"UNCHANGED {written[0]}", Precedence.APPLIED)
    return Term(concat("UNCHANGED ", _filled("<<", written, ">>")), Precedence.APPLIED)


def _filled(left: str, names: list[str], right: str) -> Doc:
    """Give names in lines that are as full as can be."""
    return concat(left, filled([*(f"{each}," for each in names[:-1]), names[-1]]), right)


def _conjuncts(clauses: list[Clause], updates: Updates, kind: _Step, scope: Scope) -> list[Term]:
    """Give the conjuncts of a step; what is named is defined where it is first needed."""
    rows: list[Term] = []
    waiting: list[Bind] = []
    for number, clause in enumerate(clauses):
        if isinstance(clause, Bind) and not contains_choice(clause.value):
            waiting.append(clause)
            continue
        rest = clauses[number + 1 :]
        needed = _needed(waiting, [clause])
        if needed:
            waiting = [each for each in waiting if each not in needed]
            after = [*waiting, clause, *rest]
            definitions, inside = _defined(needed, [*after, *_values(updates)], scope)
            inner = _conjuncts(after, updates, kind, inside)
            return [*rows, let_in(definitions, _joined(inner))]
        match clause:
            case Guard(test):
                for each in test.operands if isinstance(test, And) else (test,):
                    rows.append(scope(each))
                    scope = scope.given(each)
            case FailIf(test, why):
                holds = applied("Assert", scope(negation(test)), Term(string(why)))
                rows.append(holds)
                scope = scope.given(negation(test))
            case Bind():
                return [*rows, *_chosen(clause, [*waiting, *rest], updates, kind, scope)]
    return [*rows, *_changes(waiting, updates, kind, scope)]


def _chosen(
    bind: Bind, rest: list[Clause], updates: Updates, kind: _Step, scope: Scope
) -> list[Term]:
    r"""Give `\E`, or `x' \in S` where the choice is nothing but what a variable becomes."""
    options = possible_values(bind.value, scope)
    direct = next((name for name, value in updates if _is(value, bind.name)), None)
    if direct is not None:
        variable = Term(scope.world.names[direct] + kind.mark)
        others = tuple(each for each in updates if each[0] != direct)
        inside = scope.where(bind.name, variable)
        chosen = infix(variable, r"\in", options, Precedence.COMPARE)
        return [chosen, *_conjuncts(rest, others, kind, inside)]
    name, inside = scope.binding(bind.name)
    body = _joined(_conjuncts(rest, updates, kind, inside))
    return [binder(concat(rf"\E {name} \in ", options.at(Precedence.MERGE), " :"), body)]


def _is(node: object, name: str) -> bool:
    return isinstance(node, Local) and node.name == name


def _values(updates: Updates) -> list[Expr]:
    return [value for _, value in updates]


def _joined(rows: list[Term]) -> Term:
    return junction("/\\", rows, always=len(rows) > 1) if rows else Term("TRUE")


def _needed(waiting: list[Bind], nodes: Sequence[Clause | Expr]) -> list[Bind]:
    """Give the names that stand in `nodes`, and those that these need, in their order."""
    names = {node.name for each in nodes for node in walk(each) if isinstance(node, Local)}
    found: list[Bind] = []
    for each in reversed(waiting):
        if each.name in names:
            found.insert(0, each)
            names |= {node.name for node in walk(each) if isinstance(node, Local)}
    return found


def _defined(
    binds: Sequence[Bind], rest: Sequence[Clause | Expr], scope: Scope
) -> tuple[list[Doc], Scope]:
    definitions: list[Doc] = []
    for number, each in enumerate(binds):
        found, scope = define(each.name, each.value, [*binds[number + 1 :], *rest], scope)
        definitions += found
    return definitions, scope


def _changes(waiting: list[Bind], updates: Updates, kind: _Step, scope: Scope) -> list[Term]:
    """Give what the variables become; where one test decides on several, under that test."""
    waiting, updates = _inlined(_needed(waiting, _values(updates)), updates)
    test = _common_test(updates)
    if test is None:
        definitions, inside = _defined(waiting, _values(updates), scope)
        rows = [_change(name, value, kind, inside) for name, value in updates]
        return [let_in(definitions, _joined(rows))] if definitions else rows
    under = tuple(each for each in updates if _depends(each[1], test))
    others = tuple(each for each in updates if each not in under)
    shared = [each for each in waiting if each in _needed(waiting, [test, *_values(others)])]
    asked = _resolved(test, shared, others)
    first = _needed(waiting, [asked, *_values(others)])
    later = [each for each in waiting if each not in first]
    definitions, inside = _defined(first, [asked, *later, *_values(updates)], scope)
    parts: list[Term] = []
    for holds in (True, False):
        taken = tuple((name, _simplify_under(value, test, holds=holds)) for name, value in under)
        changed = tuple((name, value) for name, value in taken if not _is_same(name, value))
        still = [name for name, value in taken if _is_same(name, value)]
        binds = [_decided(each, test, holds=holds) for each in later]
        place = inside.given(asked if holds else negation(asked))
        rows = _changes(binds, changed, kind, place) if changed else []
        parts.append(_joined([*rows, *([_unchanged(still, scope)] if still else [])]))
    rows = [_change(name, value, kind, inside) for name, value in others]
    rows.append(if_then_else(inside(asked), *parts))
    return [let_in(definitions, _joined(rows))] if definitions else rows


def _inlined(waiting: list[Bind], updates: Updates) -> tuple[list[Bind], Updates]:
    """Put names back into place that no author gave, and that stand in one place only."""
    kept: list[Bind] = []
    for bind in reversed(waiting):
        places = [*_values(updates), *(each.value for each in kept)]
        most = 2 if isinstance(bind.value, Store) else 1
        if not (
            0 < sum(_count_uses(each, bind.name) for each in places) <= most
            and _is_compiler_generated(bind)
        ):
            kept.insert(0, bind)
            continue
        value = {bind.name: bind.value}
        kept = [replace(each, value=substitute(each.value, value)) for each in kept]
        updates = tuple((name, substitute(each, value)) for name, each in updates)
    return kept, updates


def _count_uses(expr: Expr, name: str) -> int:
    """Count where a name stands; in a loop it is evaluated more often."""
    count = use_count(expr, name)
    loops = (
        each
        for each in walk(expr)
        if isinstance(
            each, Fold | SetComprehension | ListComprehension | MapComprehension | Quantified
        )
    )
    return count + (1 if count and any(use_count(each, name) for each in loops) else 0)


def _is_compiler_generated(bind: Bind) -> bool:
    """Tell whether a pass gave the name: that of a place, with a number or a key."""
    return "." in bind.name or bind.name.startswith("new_") or bind.name[-2:-1] == "_"


def _change(name: str, value: Expr, kind: _Step, scope: Scope) -> Term:
    head = f"{scope.world.names[name]}{kind.mark} ="
    written = scope(value)
    text = written.text if written.level is Precedence.OPEN else written.at(Precedence.COMPARE)
    return Term(hung(head, text), Precedence.COMPARE)


def _is_same(name: str, value: Expr) -> bool:
    return isinstance(value, FieldRead) and value.name == name


def _common_test(updates: Updates) -> Expr | None:
    """Give the first test on which several of the updates depend, if there is one."""
    tests = [each for _, value in updates for each in _tests(value)[:1]]
    return next((each for each in tests if tests.count(each) > 1), None)


def _tests(value: Expr) -> tuple[Expr, ...]:
    """Give what decides on a value: all of these must be true for it to change."""
    match value:
        case Conditional(And(operands)):
            return operands
        case Conditional(test):
            return (test,)
        case _:
            return ()


def _depends(value: Expr, test: Expr) -> bool:
    return test in _tests(value)[:1]


def _resolved(test: Expr, waiting: list[Bind], others: Updates) -> Expr:
    """Give what a test says that has a name only to be asked again and again."""
    name = test.operand if isinstance(test, Narrow) else test
    for each in waiting:
        is_free = not any(use_count(value, each.name) for value in _values(others))
        if _is(name, each.name) and each.name.startswith("test") and is_free:
            return each.value
    return test


def _simplify_under(value: Expr, test: Expr, *, holds: bool) -> Expr:
    """Give what the value is where `test` is decided."""
    opposite = negation(test)

    def rule(expr: Expr) -> Expr:
        if expr == test:
            return TRUE if holds else FALSE
        return (FALSE if holds else TRUE) if expr == opposite else expr

    return simplify(rewrite(value, rule))


def _decided(bind: Bind, test: Expr, *, holds: bool) -> Bind:
    return replace(bind, value=_simplify_under(bind.value, test, holds=holds))
