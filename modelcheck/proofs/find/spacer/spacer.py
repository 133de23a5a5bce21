"""Reduce a counter system to Horn clauses, and solve them with a portfolio of Spacer runs.

The clauses are `init(x) => R(x)`, `R(x) and step(x, x') => R(x')` and `R(x) and not goal(x) =>
false`.  Spacer's run time is very sensitive to its options, so several configurations race, each
with its own thread and z3 context.  The first answer cancels the others.

NOTE(spacer-is-not-trusted): Spacer's invariant is only a candidate.  Callers recheck its
inductiveness in a fresh solver, and report a violation only after replaying the trace in CPython.

Source: A. Komuravelli, A. Gurfinkel and S. Chaki, "SMT-based model checking for recursive
programs", CAV 2014.
"""

from __future__ import annotations

from collections.abc import Mapping
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from contextlib import suppress
from typing import Final, TypeAlias

from modelcheck.limits import Deadline
from modelcheck.proofs.find.spacer.preprocessing import Rule, RuleSystem
from modelcheck.proofs.one_size.induction.k_induction import Goal
from modelcheck.proofs.smt import terms as smt
from modelcheck.proofs.smt.solver import Unknown, answer_after_error
from modelcheck.proofs.smt.terms import Formula, Term, as_term, conj, z3
from modelcheck.results.verdict import Reason
from modelcheck.source.frozen import frozen

_PORTFOLIO: Final = (dict[str, bool](), {"spacer.ground_pobs": False}, {"spacer.global": True})
"""The options of the Spacer runs that race."""

_POLL_INTERVAL_S: Final = 0.5
_INTERRUPT_RETRY_S: Final = 0.05
"""How long to wait for z3 to react to an interrupt before repeating it."""


@frozen(slots=True, eq=False)
class Safe:
    """An invariant over the state and symbolic parameters."""

    invariant: Formula


@frozen(slots=True)
class Unsafe:
    """Spacer reports that a state violating the goal is reachable."""


ChcResult: TypeAlias = Safe | Unsafe | Unknown


@frozen(slots=True, eq=False)
class ChcQuery:
    """A CHC problem: whether the rules can reach a bad state."""

    reachable: Term
    """The unknown relation."""
    arguments: tuple[Term, ...]
    """The z3 constants that stand for the relation's arguments."""
    variables: tuple[Term, ...]
    """The constants over which the rules are universally quantified."""
    rules: tuple[tuple[Term, Term], ...]
    """Pairs of head and body."""
    bad: Term


def build_chc_query(rules: RuleSystem, goal: Goal) -> ChcQuery:
    """Build the Horn clauses for the reachability of a violation of `goal`."""
    context = rules.context
    system, unknowns = context.system, tuple(context.system.parameters.values())
    arguments = (*unknowns, *rules.variables)
    reachable = z3.Function(
        "reachable", *(argument.sort() for argument in arguments), z3.BoolSort()
    )
    # Repeating the known invariants in every body speeds up some queries greatly.
    premise = conj(reachable(*arguments), context.assumptions, rules.known_invariant)

    def head(rule: Rule) -> Term:
        return reachable(*unknowns, *(term for _, term in rule.after))

    init = as_term(conj(context.assumptions, rules.start.enabled))
    steps = [(head(step), as_term(conj(premise, step.enabled))) for step in rules.steps]
    bad = conj(system.step, smt.neg(goal.formula)) if goal.over_steps else smt.neg(goal.formula)
    inputs = [
        input_.term
        for step in (system.init_transition, *system.transitions)
        for input_ in step.inputs
    ]
    free = (*arguments, *system.primed, *inputs, system.selector)
    return ChcQuery(
        reachable=reachable,
        arguments=arguments,
        variables=tuple({term.get_id(): term for term in free}.values()),
        rules=((head(rules.start), init), *steps),
        bad=as_term(conj(premise, rules.simplify(bad))),
    )


def solve_chc(query: ChcQuery, deadline: Deadline) -> ChcResult:
    """Solve the Horn clauses before the deadline.

    Which configuration answers first depends on timing, so the invariant is not deterministic.
    """
    copies = [_copy_to_context(query, z3.Context()) for _ in _PORTFOLIO]
    with ThreadPoolExecutor(len(copies)) as pool:
        pairs = zip(copies, _PORTFOLIO, strict=True)
        running = {pool.submit(_run_spacer, copy, options): copy for copy, options in pairs}
        try:
            answer = _await_first_answer(running, deadline)
        finally:
            interrupt_workers(running)
    # Not earlier: a garbage collection in a worker may free terms of the query's context.
    if isinstance(answer, Safe):
        return Safe(answer.invariant.translate(query.reachable.ctx))
    return answer


def _copy_to_context(query: ChcQuery, context: Term) -> ChcQuery:
    return ChcQuery(
        reachable=query.reachable.translate(context),
        arguments=tuple(argument.translate(context) for argument in query.arguments),
        variables=tuple(variable.translate(context) for variable in query.variables),
        rules=tuple(
            (head.translate(context), body.translate(context)) for head, body in query.rules
        ),
        bad=query.bad.translate(context),
    )


def _run_spacer(query: ChcQuery, options: Mapping[str, bool]) -> ChcResult:
    """Run Spacer on a worker thread.  An invariant is still in the z3 context of `query`."""
    engine = z3.Fixedpoint(ctx=query.reachable.ctx)
    # The main thread handles Ctrl-C; z3 would otherwise swallow it.
    engine.set(engine="spacer", ctrl_c=False, **options)
    engine.register_relation(query.reachable)
    engine.declare_var(*query.variables)
    for head, body in query.rules:
        engine.rule(head, [body])
    result = engine.query(query.bad)
    if result == z3.unsat:
        invariant = _extract_invariant(engine.get_answer(), query)
        return Unknown(Reason.UNKNOWN, "") if invariant is None else Safe(invariant)
    return Unsafe() if result == z3.sat else Unknown(Reason.UNKNOWN, engine.reason_unknown())


def _extract_invariant(answer: Term, query: ChcQuery) -> Term | None:
    """Extract the relation's definition over `query.arguments`; `None` if it is missing."""
    stack = [answer]
    while stack:
        term = stack.pop()
        if z3.is_quantifier(term):
            stack.append(term.body())
        elif z3.is_eq(term) and term.arg(0).decl().eq(query.reachable):
            indexes = [z3.get_var_index(child) for child in term.arg(0).children()]
            values = dict(zip(indexes, query.arguments, strict=True))
            return z3.substitute_vars(term.arg(1), *(values[index] for index in range(len(values))))
        else:
            stack.extend(term.children())
    return None


def _await_first_answer(
    running: Mapping[Future[ChcResult], ChcQuery], deadline: Deadline
) -> ChcResult:
    """Return the first conclusive answer, or why there is none."""
    pending = set(running)
    answer: ChcResult = Unknown(Reason.UNKNOWN, "")
    while pending:
        if deadline.is_out_of_memory():  # the watchdog interrupts only z3's default context
            return Unknown(Reason.MEMORY, "")
        if deadline.has_expired:
            return Unknown(Reason.TIME, "")
        seconds = min(deadline.remaining_s, _POLL_INTERVAL_S)
        done, pending = wait(pending, seconds, FIRST_COMPLETED)
        for future in done:
            try:
                answer = future.result()
            except smt.Z3Error as error:
                answer = answer_after_error(error, deadline)
            if isinstance(answer, Safe | Unsafe):
                return answer
    return answer


def interrupt_workers(running: Mapping[Future[ChcResult], ChcQuery]) -> None:
    """Interrupt the remaining workers until they have all finished."""
    pending = set(running)
    while pending:
        for future in pending:
            with suppress(smt.Z3Error):  # the interrupted context's last error
                running[future].reachable.ctx.interrupt()
        _, pending = wait(pending, _INTERRUPT_RETRY_S)
