"""The slow path: the reference engine handles states on which native code bails out."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TypeVar

from modelcheck.explicit.abi.claim_bits import SHARED_BIT, CheckedItem, ClaimBits
from modelcheck.explicit.abi.layout import Layout
from modelcheck.explicit.abi.packing import pack, rank, unpack_state
from modelcheck.explicit.abi.search_context import DEADLOCK, RAISED
from modelcheck.explicit.cpython.claim_evaluator import ClaimEvaluator
from modelcheck.explicit.cpython.claims import BoundClaim
from modelcheck.explicit.cpython.clause_coverage import ClauseCoverage
from modelcheck.explicit.cpython.execution import InternedState
from modelcheck.explicit.cpython.transition_system import TransitionSystem
from modelcheck.explicit.hits import Hit
from modelcheck.explicit.model import StepError
from modelcheck.explicit.search.interface import Successors
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim, Typed
from modelcheck.ir.types import Type
from modelcheck.ir.values import Value
from modelcheck.passes.coverage_instrumentation import instrument_claims
from modelcheck.semantics.trace import State


class SymmetryUnsound(Exception):  # a fact about a spec, no error of it
    """A state is left to the class, where what raises first may depend on names."""


_T = TypeVar("_T")


def _identity(state: _T) -> _T:
    return state


class ReferenceFallback:
    """The reference engine, asked of packed states.

    Requires: the machine's run is the current one while it is asked.  One that `is_symmetric`
    is not to be asked: it raises `SymmetryUnsound`.
    """

    def __init__(
        self,
        machine: TransitionSystem,
        layout: Layout,
        bits: ClaimBits,
        names: frozenset[str] | None,
        *,
        is_symmetric: bool = False,
        canonical: Callable[[int], int] = _identity,
        compiled: Typed | None = None,
    ) -> None:
        """Prepare to answer for the claims in `names`, all if it is `None`.

        A state is stored as `canonical` gives it.  What was `compiled` may be
        another form of the spec.
        """
        self.compiled = compiled or machine.program.module
        self._canonical = canonical
        self.is_symmetric = is_symmetric
        self.machine = machine
        self.layout = layout
        self.bits = bits
        self._packed: dict[tuple[int, int], int] = {}
        """The bits of each value that a field had, by its number: many states share them."""
        self._numbers: dict[tuple[int, Value], int] = {}
        """The numbers of members and keys, by the identities of their types: many values do."""
        self.judge_of = ClaimEvaluator(machine, names)
        module = machine.program.module
        self.asking: ClauseCoverage[State] = ClauseCoverage(
            module, instrument_claims(module), names, _identity
        )
        """The clauses that no state which was left to this engine has asked."""
        self.raisers: set[str] = set()
        """The claims that raised somewhere."""
        self._raised_last: set[str] = set()
        states = self._all_asked(bits.states, bits.more_states, names)
        self._states = [(at, each) for at, each in states if not each.claim.over_steps]
        self._left_out = sum(1 << at for at, each in states if each.claim.over_steps)
        """What `judge` says of a state that a left out step leads to."""
        self._steps = self._all_asked(bits.steps, bits.more_steps, names)
        numbers = {each.name: number for number, each in enumerate(bits.steps)}
        self._refined = [
            (numbers.get(each.name, SHARED_BIT), each) for each in self.judge_of.refined
        ]

    def _all_asked(
        self,
        claims: Sequence[CheckedItem],
        more: Sequence[CheckedItem],
        names: frozenset[str] | None,
    ) -> list[tuple[int, BoundClaim]]:
        """Give those that are asked, with their bits."""
        numbered = (*enumerate(claims), *((SHARED_BIT, each) for each in more))
        return [
            (number, BoundClaim(each, self.machine.program))
            for number, each in numbered
            if isinstance(each, Claim) and _is_wanted(each, names)
        ]

    def known(self, state: int) -> InternedState:
        """Give a state of the layout as one of the machine."""
        return self.machine.instances.packed(unpack_state(state, self.layout))

    def packed(self, state: InternedState) -> int:
        """Give a state of the machine as one of the layout."""
        whole = 0
        for at, number in enumerate(state):
            bits = self._packed.get((at, number))
            if bits is None:
                slot, value = self.layout.slots[at], self.machine.instances.value(at, number)
                packed = pack(value, slot.field.type, self._number_of)
                bits = self._packed[at, number] = packed << slot.offset
            whole |= bits
        return whole

    def _number_of(self, value: Value, type_: Type) -> int:
        key = id(type_), value  # the layout keeps its types
        number = self._numbers.get(key)
        if number is None:
            number = self._numbers[key] = rank(value, type_)
        return number

    def after(self, before: InternedState, state: InternedState) -> int:
        """Give the state that a step leads to, marked if the step is left out."""
        is_cut = self.layout.is_marked and self.judge_of.cuts(before, state)
        return self.packed(state) | (self.layout.mark if is_cut else 0)

    def expand(self, state: int) -> Successors:
        """Give the steps from a state, in order."""
        self._refuse_symmetry()
        steps: list[tuple[int, int]] = []
        raised: int | None = None
        before = self.known(state)
        for action, _, _, after in self.machine.steps(before):
            if isinstance(after, StepError):
                raised = len(steps) if raised is None else raised
            else:
                steps.append((action, self.after(before, after)))
        return Successors(steps, raised)

    def judge(self, state: int, seen: int) -> int:
        """Give the bits of `judge`; a cover that was `seen` is not asked any more."""
        self._refuse_symmetry()
        self.machine.run.previous = None
        if self.asking.looks_at_states:
            self.asking.look(unpack_state(state, self.layout))
        self._raised_last.clear()
        said = self._bits(self._states, self.known(state), seen, self._raised_last)
        return said | (self._left_out if state & self.layout.mark else 0)

    def keep(self) -> None:
        """Take note of what raised in the state judged last."""
        self.raisers |= self._raised_last

    def judge_step(self, before: int, after: int, seen: int) -> int:
        """Give the bits of `judge_step`; a cover that was `seen` is not asked any more."""
        self._refuse_symmetry()
        if self.asking.looks_at_steps:
            old = unpack_state(before, self.layout)
            self.asking.look(unpack_state(after, self.layout), old)
        run = self.machine.run
        run.previous = self.machine.instances.over(self.known(before))
        said = self._bits(self._steps, self.known(after), seen, self.raisers)
        run.previous = None
        return said | self._mapped(self.known(before), self.known(after))

    def judge_mapped(self, before: int, after: int) -> int:
        """Give the bits of the refinements that a step breaks; `after` is what is stored of it."""
        known, said = self.known(before), 0
        for _, _, _, state in self.machine.steps(known):
            if (
                not isinstance(state, StepError)
                and self._canonical(self.after(known, state)) == after
            ):
                said |= self._mapped(known, state)
        return said

    def _mapped(self, before: InternedState, after: InternedState) -> int:
        said = 0
        for number, each in self._refined:
            for hit in each.of_step(before, after):
                if hit.kind is ClaimKind.EVALUATION:
                    self._refuse_symmetry()
                    self.raisers.add(each.name)
                said |= 1 << (RAISED if hit.kind is ClaimKind.EVALUATION else number)
        return said

    def _refuse_symmetry(self) -> None:
        if self.is_symmetric:
            raise SymmetryUnsound

    def _bits(
        self,
        claims: list[tuple[int, BoundClaim]],
        state: InternedState,
        seen: int,
        raisers: set[str],
    ) -> int:
        """Give a bit for each claim that speaks, and add those that raise to `raisers`."""
        view = self.machine.instances.over(state)
        said = 0
        for number, asked in claims:
            if asked.claim.kind is ClaimKind.COVER and seen >> number & 1:
                continue
            truth = asked.claim.kind.is_reachability_goal
            for answer in asked.answers(view, truth=truth):
                if answer.raised is None or asked.claim.kind is ClaimKind.CONSTRAINT:
                    said |= 1 << number  # a state in which a constraint raises is outside of it
                if answer.raised is not None and asked.claim.kind is not ClaimKind.FINAL:
                    said |= 1 << RAISED
                    raisers.add(asked.name)
        return said

    def stuck(self, state: int) -> int:
        """Give what is to be said of a state without a step."""
        hits = self.judge_of.of_stuck(self.known(state))
        self.raisers.update(hit.raiser for hit in hits if hit.raiser is not None)
        return sum({_bit_of(hit) for hit in hits})


def _bit_of(hit: Hit) -> int:
    return 1 << (DEADLOCK if hit.kind is ClaimKind.DEADLOCK else RAISED)


def _is_wanted(claim: Claim, names: frozenset[str] | None) -> bool:
    implied = claim.kind in {ClaimKind.FINAL, ClaimKind.CONSTRAINT}
    return names is None or claim.name in names or implied
