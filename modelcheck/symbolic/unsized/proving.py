"""Proofs by induction over one step, of a spec whose sorts may have any size.

All invariants are assumed of the state before a step, and each is to hold after it.  One that does
not is left out, and what was proved with its help is looked at again, until the rest is inductive.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import field
from typing import Final, TypeAlias

from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import NormalClaim
from modelcheck.semantics.verdict import Reason
from modelcheck.source.quick import dataclass
from modelcheck.symbolic.algebra import BeyondError
from modelcheck.symbolic.induction import EVALUATION
from modelcheck.symbolic.solving import Clock, Satisfied, Unknown, Unsatisfiable
from modelcheck.symbolic.terms import Formula, conj, neg
from modelcheck.symbolic.unsized.alternatives import alternatives
from modelcheck.symbolic.unsized.grounding import Search, search
from modelcheck.symbolic.unsized.parts import Part, Reader
from modelcheck.symbolic.unsized.scope import Counted
from modelcheck.symbolic.unsized.system import Taken, Unsized

_DOMAIN: Final = "the types of the fields"
START: Final = "@init"
"""Stands for the start of a run where a step is named."""


@dataclass(frozen=True, slots=True)
class ProvedOfAll:
    """It holds at every size; `lemmas` and `assumptions` are what that rests on."""

    lemmas: frozenset[str]
    assumptions: frozenset[str]


@dataclass(frozen=True, slots=True)
class Open:
    """A step may break it, at these sizes of sorts; no run need reach that."""

    sizes: Mapping[str, int]


_ROUNDS: Final = (30, 30, 40, 50, 60, 60, 90, 90, 200)
"""How long each search may take: one that goes astray is begun anew, another way."""
_SHORT: Final = (45, 45, 45, 45)
"""How long it may take to look at all ways in which a claim may be broken."""

_LOOKED_AT: Final = frozenset(
    (
        ClaimKind.INVARIANT,
        ClaimKind.STEP_INVARIANT,
        ClaimKind.CONSTRAINT,
        ClaimKind.COVER,
        ClaimKind.FINAL,
    )
)
"""What is asked along a run: a claim that raises there is an evaluation error."""

Outcome: TypeAlias = ProvedOfAll | Open | Unknown


@dataclass(eq=False)
class Induction:
    """The proofs of one spec."""

    spec: Unsized
    clock: Clock
    reader: Reader = field(default_factory=Reader)
    counted: dict[str, Counted] = field(default_factory=dict[str, Counted])
    known: dict[str, Part] = field(default_factory=dict[str, Part])
    rests: dict[str, dict[str, frozenset[str]]] = field(
        default_factory=dict[str, "dict[str, frozenset[str]]"]
    )
    """For each claim and each step, what the proof made use of."""
    way: int = 0
    """How the last search went about it: the next one begins the same way."""
    open: dict[str, Open | Unknown] = field(default_factory=dict[str, "Open | Unknown"])

    def outcomes(self) -> Mapping[str, Outcome]:
        """Tell of every invariant, of claims about steps, and of `evaluation`.

        Raises: `BeyondError` for what no formula is made of; `StoppedError`; `KeyboardInterrupt`.
        """
        spec = self.spec
        invariants = spec.of_kind(ClaimKind.INVARIANT)
        steps = spec.of_kind(ClaimKind.STEP_INVARIANT)
        self._know()
        self._prove_together(invariants)
        for each in steps:
            all(self._prove(each, taken) for taken in spec.steps)
        self._evaluate()
        names = [*(each.name for each in (*invariants, *steps)), EVALUATION]
        return {name: self.open.get(name) or self._proved(name) for name in names}

    def has_sizes(self) -> bool:
        """Tell whether sizes are found of which all assumptions are true."""
        self._know()
        facts = tuple(self.spec.world.facts())
        found = search(facts, self._assumed, self.counted, self.reader, self.clock, 0)
        return isinstance(found.answer(_ROUNDS[0]), Satisfied)

    def _know(self) -> None:
        """Note what is assumed, and what is to be known of every state."""
        spec = self.spec
        self._note(_DOMAIN, spec.domain(), {})
        for each in (*spec.of_kind(ClaimKind.ASSUME), *spec.of_kind(ClaimKind.INVARIANT)):
            said = spec.claimed(each, spec.now)
            self._note(each.name, conj(said.holds, said.defined), said.counted)

    def _note(self, name: str, formula: Formula, counted: Mapping[str, Counted]) -> None:
        self.known[name] = self.reader.read(formula)
        self.counted |= counted

    def _prove_together(self, claims: Sequence[NormalClaim]) -> None:
        """Prove all invariants that are inductive together."""
        named = {each.name: each for each in claims}
        open_ = [(each, taken) for each in claims for taken in (self.spec.start, *self.spec.steps)]
        while open_:
            claim, taken = open_.pop(0)
            if claim.name in self.open or self._prove(claim, taken):
                continue
            self.known.pop(claim.name)
            steps = {_name(each): each for each in (self.spec.start, *self.spec.steps)}
            for name, rests in self.rests.items():
                again = [step for step, used in rests.items() if claim.name in used]
                open_ += [(named[name], steps[step]) for step in again]
                for step in again:
                    del rests[step]

    def _prove(self, claim: NormalClaim, taken: Taken) -> bool:
        """Tell whether a claim holds after a step; note on what that rests, or what breaks it."""
        said = self.spec.claimed(claim, taken.after)
        counted = {**taken.counted, **said.counted}
        given = (taken.enabled, said.defined)
        broken = neg(said.holds)
        # All ways to break it are looked at together first, and each by itself if that takes long.
        failure = self._attempt(claim.name, taken, (*given, broken), counted, _SHORT)
        if not isinstance(failure, Unknown):
            return self._record(claim.name, failure)
        return all(
            self._ask(claim.name, taken, (*given, each), counted, _ROUNDS)
            for each in alternatives(broken)
        )

    def _ask(
        self,
        name: str,
        taken: Taken,
        formulas: Sequence[Formula],
        counted: Mapping[str, Counted],
        rounds: Sequence[int],
    ) -> bool:
        """Tell whether formulas cannot be true together; note what that rests on, or a world."""
        return self._record(name, self._attempt(name, taken, formulas, counted, rounds))

    def _record(self, name: str, failure: Open | Unknown | None) -> bool:
        """Return whether there is no failure.  The first failure of a claim is final."""
        if failure is not None:
            self.open.setdefault(name, failure)
        return failure is None

    def _attempt(
        self,
        name: str,
        taken: Taken,
        formulas: Sequence[Formula],
        counted: Mapping[str, Counted],
        rounds: Sequence[int],
    ) -> Open | Unknown | None:
        """Return `None` if the formulas are unsatisfiable, and record the unsat core."""
        said = (*self.spec.world.facts(), *formulas)
        known = self.known if taken.action else self._assumed
        sets = {**self.counted, **counted}
        found = search(said, known, sets, self.reader, self.clock, self.way)
        answer = found.answer(rounds[0])
        for most in rounds[1:]:
            if not isinstance(answer, Unknown) or answer.reason is not Reason.UNKNOWN:
                break
            self.way += 1
            found = search(said, known, sets, self.reader, self.clock, self.way)
            answer = found.answer(most)
        if isinstance(answer, Unsatisfiable):
            rests = self.rests.setdefault(name, {})
            rests[_name(taken)] = rests.get(_name(taken), frozenset()) | found.rests - {_DOMAIN}
            return None
        return answer if isinstance(answer, Unknown) else Open(_sizes(found, answer))

    @property
    def _assumed(self) -> Mapping[str, Part]:
        """What is known of the sizes alone."""
        names = [each.name for each in self.spec.of_kind(ClaimKind.ASSUME)]
        return {name: self.known[name] for name in names}

    def _evaluate(self) -> None:
        """Prove that no step or claim raises, no bound is left, and that there is a start."""
        for taken in (self.spec.start, *self.spec.steps):
            if not self._ask(EVALUATION, taken, (taken.raises,), taken.counted, _ROUNDS):
                return
        claims = (each for each in self.spec.normal.claims if each.kind in _LOOKED_AT)
        if not all(map(self._never_raises, claims)):
            return
        start = self.spec.start
        if start.possible is False:
            self.open[EVALUATION] = Unknown(
                Reason.UNKNOWN, "whether there is an initial state of every size"
            )
        else:
            self._ask(EVALUATION, start, (neg(start.possible),), start.counted, _ROUNDS)

    def _never_raises(self, claim: NormalClaim) -> bool:
        """Prove that a claim raises nowhere; note what that rests on, or where it may raise."""
        spec = self.spec
        proves = claim.kind.is_broken_by_runs
        steps = spec.steps if spec.claim(claim.name).over_steps else (spec.start, *spec.steps)
        try:
            asked = [
                (each, spec.claimed(claim, each.after, only_raises=not proves)) for each in steps
            ]
        except BeyondError:
            # What is not proved may say more than formulas do: then this alone stays open.
            why = f"whether `{claim.name}` raises"
            self.open[EVALUATION] = Unknown(Reason.UNKNOWN, why)
            return False
        asked = [(taken, said) for taken, said in asked if said.raises is not False]
        if asked and proves and claim.name not in self.open:
            # It is proved: so it does not raise.
            self.rests.setdefault(EVALUATION, {})[claim.name] = frozenset({claim.name})
            return True
        return all(
            self._ask(
                EVALUATION,
                taken,
                (taken.enabled, said.defined, said.raises),
                {**taken.counted, **said.counted},
                _ROUNDS,
            )
            for taken, said in asked
        )

    def _proved(self, name: str) -> ProvedOfAll:
        """Gather all that a proof rests on."""
        every: set[str] = set()
        open_ = [name]
        while open_:
            for used in self.rests.get(open_.pop(), {}).values():
                open_ += used - every
                every |= used
        assumed = {each.name for each in self.spec.of_kind(ClaimKind.ASSUME)}
        return ProvedOfAll(frozenset(every - assumed - {name}), frozenset(every & assumed))


def _name(taken: Taken) -> str:
    return taken.action or START


def _sizes(found: Search, answer: Satisfied) -> Mapping[str, int]:
    """Give the sizes that sorts have in a world."""
    return {name: found.size(name, answer.model) for name in found.elements}
