"""Bounded model checking of LTL claims by the lasso encoding (Biere et al. 1999).

A run repeats for ever what comes after one of its states, which is its last state again; or it ends
there.  What a formula says of the moments of such a run is a formula about its states.

Source: A. Biere, A. Cimatti, E. Clarke and Y. Zhu, "Symbolic model checking without BDDs",
TACAS 1999.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import TypeAlias, assert_never

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Module, Typed
from modelcheck.ir.values import Value
from modelcheck.passes.atomic_propositions import conditions, taken_predicates
from modelcheck.passes.normal_form import normalise
from modelcheck.semantics.interpreter.environment import Env
from modelcheck.semantics.interpreter.transition_system import DomainError, bindings
from modelcheck.semantics.ltl import formula as said
from modelcheck.semantics.ltl.bad_prefix import has_bad_prefix, refuted_positions
from modelcheck.semantics.ltl.grounding import ground
from modelcheck.semantics.trace import Binding, Trace
from modelcheck.symbolic.encoding.action_predicates import ActionPredicates
from modelcheck.symbolic.encoding.encoder import SpecialisedTransitions
from modelcheck.symbolic.encoding.transition_system import Instance
from modelcheck.symbolic.encoding.unrolling import Unrolling
from modelcheck.symbolic.smt.solver import Deadline, Sat, Solver, Unknown
from modelcheck.symbolic.smt.terms import (
    Formula,
    conj,
    conj_all,
    disj,
    disj_all,
    implies,
    is_true_in,
    neg,
)
from modelcheck.symbolic.values.types import lift

FairnessKey: TypeAlias = tuple[str, tuple[Value, ...]]
"""A set of steps that runs are fair to: that of an action or method, for these arguments."""


@dataclass(frozen=True, slots=True, eq=False)
class LtlQuery:
    """A claim for one binding: a formula of conditions.

    Each is there twice: as it is where no step led to a moment, and where one did.
    """

    name: str
    binding: Binding
    formula: said.Formula
    still: tuple[Instance, ...]
    moved: tuple[Instance, ...]


@dataclass(frozen=True, slots=True, eq=False)
class FairTerms:
    """A set of steps: that one from `now` to `then` is in it, and that one from `now` is."""

    kind: str
    taken: Formula
    possible: Formula


@dataclass(frozen=True, slots=True, eq=False)
class Candidate:
    """A run that breaks a claim: what comes after step `loop` repeats, or it ends with that."""

    name: str
    binding: Binding
    trace: Trace
    loop: int


class LassoSearch:
    """The runs of a system that repeat or end, the short ones first."""

    def __init__(
        self,
        steps: SpecialisedTransitions,
        module: Module,
        names: frozenset[str] | None,
        clock: Deadline,
        *,
        excludes_faults: bool = False,
    ) -> None:
        """Begin with those without a step; `names` are the claims that are asked for, or all.

        `steps` are those of `module`.  With `excludes_faults`, no `@fair` set has a fault step.
        Raises: `BeyondError` and `TooWideError` for what no formula is made of; what `clock` does.
        """
        bounds = module.of_kind(ClaimKind.CONSTRAINT)
        methods = taken_predicates(module, ())
        grounds = [
            (each.name, binding, ground(each, binding))
            for each in module.temporal
            if names is None or each.name in names
            for binding in bindings(each.parameters, Env({}, {}))
            if not isinstance(binding, DomainError)
        ]
        asked = [*dict.fromkeys(chain.from_iterable(each.conditions for *_, each in grounds))]
        still, moved = conditions(asked)
        claims = (*bounds, *methods, *still, *moved)
        bare = replace(module, claims=claims, temporal=(), fair=(), refinements=())
        self._system = system = steps.system(normalise(Typed(bare)))
        made = system.claims[len(bounds) :]
        self._kinds = module.fairness()
        self._methods = {
            (each.claim.name, tuple(value for _, value in one.binding)): one.holds
            for each in made[: len(methods)]
            for one in each.instances
        }
        judged = [each.instances[0] for each in made[len(methods) :]]
        places = {each: at for at, each in enumerate(asked)}
        self.questions = tuple(
            LtlQuery(
                name,
                binding,
                ground.formula,
                tuple(judged[places[each]] for each in ground.conditions),
                tuple(judged[places[each] + len(moved)] for each in ground.conditions),
            )
            for name, binding, ground in grounds
        )
        self._looks_back = bool(moved)
        self._steps = ActionPredicates(system.algebra, system.variables, system.transitions)
        self._solver = solver = Solver(clock, finite=True)
        self._unrolling = Unrolling(system)
        self._fair: dict[FairnessKey, FairTerms] = {}
        self._length = 0
        self.is_cut = conj(system.constraint, system.keeps_step) is not True
        """Whether runs leave a constraint, as far as anybody knows."""
        solver.add(self._unrolling.at(system.init, 0))
        self._may_be_fair: Formula = True
        if excludes_faults and methods:
            others = (each.name for each in module.actions if not each.fault)
            self._may_be_fair = disj_all(self._steps.happened(each, ()) for each in others)

    def add_fairness(self, sets: Iterable[FairnessKey]) -> None:
        """Look only for runs that are fair to these sets, too."""
        for each in sets:
            if each not in self._fair:
                self._fair[each] = self._terms_of(*each)

    def _terms_of(self, name: str, arguments: tuple[Value, ...]) -> FairTerms:
        taken = self._methods.get((name, arguments))
        if taken is not None:
            taken = conj(taken, self._may_be_fair)
            return FairTerms(self._kinds[name], taken, self._steps.is_enabled(taken))
        given = tuple(map(lift, arguments))
        return FairTerms(
            self._kinds[name],
            self._steps.happened(name, given),
            self._steps.possible(name, given, is_after=False),
        )

    def find(self, questions: Sequence[LtlQuery]) -> Candidate | Unknown | None:
        """Give a run of the length at hand that breaks one of these, if there is one.

        Requires: `stay_within` was called at this length.
        """
        ways = [
            (each, loop, conj(self._fairly(loop), self._broken(each, loop)))
            for loop in range(self._length + 1)
            for each in questions
        ]
        answer = self._solver.check(disj_all(way for _, _, way in ways))
        if isinstance(answer, Unknown):
            return answer
        if not isinstance(answer, Sat):
            return None
        question, loop, _ = next(each for each in ways if is_true_in(answer.model, each[2]))
        trace = self._unrolling.trace(answer.model, self._length)
        return Candidate(question.name, question.binding, trace, loop)

    def find_raising(self, questions: Sequence[LtlQuery]) -> Candidate | Unknown | None:
        """Give a run of the length at hand at whose end a condition raises, if there is one."""
        at, last = self._unrolling.at, self._length
        ways = [
            (
                each,
                disj(
                    disj_all(at(one.raises, last) for one in each.still),
                    disj_all(at(one.raises, last - self._looks_back) for one in each.moved)
                    if last
                    else False,
                ),
            )
            for each in questions
        ]
        return self._find_finite(ways)

    def find_bad_prefix(self, questions: Sequence[LtlQuery]) -> Candidate | Unknown | None:
        """Return a trace of the current length of which every continuation violates a claim."""
        refutable = (each for each in questions if has_bad_prefix(each.formula))
        return self._find_finite([(each, self._refuted(each)) for each in refutable])

    def _find_finite(self, ways: Sequence[tuple[LtlQuery, Formula]]) -> Candidate | Unknown | None:
        answer = self._solver.check(disj_all(way for _, way in ways))
        if isinstance(answer, Unknown):
            return answer
        if not isinstance(answer, Sat):
            return None
        question, _ = next(each for each in ways if is_true_in(answer.model, each[1]))
        trace = self._unrolling.trace(answer.model, self._length)
        return Candidate(question.name, question.binding, trace, self._length)

    def extend(self) -> None:
        """Add a step that changes the state.  Until `stay_within`, it may leave the constraints."""
        system = self._system
        self._solver.add(self._unrolling.at(conj(system.step, system.changes), self._length))
        self._length += 1

    def stay_within(self) -> Unknown | bool:
        """Keep the last step and state within the constraints; return whether a trace is left."""
        system, at, last = self._system, self._unrolling.at, self._length
        self._solver.add(at(system.constraint, last))
        if last:
            self._solver.add(at(system.keeps_step, last - 1))
        answer = self._solver.check()
        return answer if isinstance(answer, Unknown) else isinstance(answer, Sat)

    def _closed(self, loop: int) -> Formula:
        """Give that the last state is state number `loop`."""
        called, last = self._unrolling.variable_at, self._length
        if loop == last:
            return True
        return conj_all(
            called(each.now, loop) == called(each.now, last) for each in self._system.variables
        )

    def _broken(self, question: LtlQuery, loop: int) -> Formula:
        """Give that the run is false to a claim, and that nothing of it raises."""
        truths, raises = self._labels(question, has_ended=loop == self._length)
        many = self._length + 1 + (loop == self._length)
        is_true = encode_ltl(question.formula, truths, many, loop + 1)[0]
        return conj(self._closed(loop), neg(is_true), neg(raises))

    def _refuted(self, question: LtlQuery) -> Formula:
        """Encode that the trace is a bad prefix on which no condition raises."""
        truths, raises = self._labels(question, has_ended=False)

        def literal(number: int, at: int, value: bool) -> Formula:
            return truths[number][at] if value else neg(truths[number][at])

        refuted = refuted_positions(question.formula, self._length + 1, literal, conj_all, disj_all)
        return conj(refuted[0], neg(raises))

    def _labels(
        self, question: LtlQuery, *, has_ended: bool
    ) -> tuple[list[list[Formula]], Formula]:
        """Encode each condition at each position, and that one of them raises."""
        truths: list[list[Formula]] = []
        raises: list[Formula] = []
        first = 0 if self._looks_back else 1  # these speak of the step from a state, or of one
        for still, moved in zip(question.still, question.moved, strict=True):
            at_steps = [(moved, first + place) for place in range(self._length)]
            ended = [(still, self._length)] if has_ended else []
            moments = [(still, 0), *at_steps, *ended]
            truths.append([self._unrolling.at(each.holds, place) for each, place in moments])
            raises += [self._unrolling.at(each.raises, place) for each, place in moments]
        return truths, disj_all(raises)

    def _fairly(self, loop: int) -> Formula:
        """Give that the run is fair to all sets that are heeded."""
        at, last = self._unrolling.at, self._length
        states = range(min(loop + 1, last), last + 1)

        def is_fair(each: FairTerms) -> Formula:
            taken = disj_all(at(each.taken, place) for place in range(loop, last))
            possible = [at(each.possible, place) for place in states]
            waits = conj_all(possible) if each.kind == "weak" else disj_all(possible)
            return disj(taken, neg(waits))

        return conj_all(map(is_fair, self._fair.values()))


def encode_ltl(
    formula: said.Formula, truths: Sequence[Sequence[Formula]], many: int, loop: int
) -> list[Formula]:
    """Say of each of so many moments when a formula is true at it, as `semantics.lasso` does.

    `truths` has for each condition when it is true, moment by moment; those from `loop` on repeat.
    """

    def inner(of: said.Formula) -> list[Formula]:
        return encode_ltl(of, truths, many, loop)

    def from_then_on(
        of: said.Formula, join: Callable[[Iterable[Formula]], Formula]
    ) -> list[Formula]:
        each = inner(of)
        return [join(each[min(at, loop) :]) for at in range(many)]

    match formula:
        case said.Proposition(number=number):
            return [*truths[number]]
        case said.Always(of=of):
            return from_then_on(of, conj_all)
        case said.Eventually(of=of):
            return from_then_on(of, disj_all)
        case said.Implies(first=first, then=then):
            return [implies(*pair) for pair in zip(inner(first), inner(then), strict=True)]
        case said.Conjunction(of=parts):
            each = [inner(part) for part in parts]
            return [conj_all(part[at] for part in each) for at in range(many)]
        case said.Disjunction(of=parts):
            each = [inner(part) for part in parts]
            return [disj_all(part[at] for part in each) for at in range(many)]
        case _:
            assert_never(formula)
