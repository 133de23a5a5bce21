"""The slow path: the Python engine handles states on which native code bails out."""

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


class SymmetryUnsound(Exception):
    """The slow path is needed under symmetry reduction.

    Which error is raised first may then depend on the identities of symmetric elements.
    """


_T = TypeVar("_T")


def _identity(state: _T) -> _T:
    return state


class ReferenceFallback:
    """The `Fallback` that unpacks states and runs the spec's class on them.

    Requires: the system's context is active.  With `is_symmetric`, expanding a state or evaluating
    its claims raises `SymmetryUnsound`.
    """

    def __init__(
        self,
        system: TransitionSystem,
        layout: Layout,
        bits: ClaimBits,
        names: frozenset[str] | None,
        *,
        is_symmetric: bool = False,
        canonical: Callable[[int], int] = _identity,
        compiled: Typed | None = None,
    ) -> None:
        """Select the claims in `names`, or all.

        `canonical` maps a state to the one that is stored.  `compiled` is the module that was
        compiled, if that differs from the program's.
        """
        self.compiled = compiled or system.program.module
        self._canonical = canonical
        self.is_symmetric = is_symmetric
        self.machine = system
        self.layout = layout
        self.bits = bits
        self._packed_values: dict[tuple[int, int], int] = {}
        """The shifted bits of each (field, interned value), which many states share."""
        self._ranks: dict[tuple[int, Value], int] = {}
        """The ranks of set members and map keys, by the identity of their type."""
        self.judge_of = ClaimEvaluator(system, names)
        module = system.program.module
        self.asking: ClauseCoverage[State] = ClauseCoverage(
            module, instrument_claims(module), names, _identity
        )
        """The clause coverage of the states that took the slow path."""
        self.raisers: set[str] = set()
        """The claims that raised in some state."""
        self._raised_last: set[str] = set()
        states = self._all_asked(bits.states, bits.more_states, names)
        self._states = [(bit, each) for bit, each in states if not each.claim.over_steps]
        self._excluded_step_mask = sum(1 << bit for bit, each in states if each.claim.over_steps)
        """The claim bits of a state that an excluded step leads to."""
        self._steps = self._all_asked(bits.steps, bits.more_steps, names)
        numbers = {each.name: number for number, each in enumerate(bits.steps)}
        self._refined = [
            (numbers.get(each.name, SHARED_BIT), each) for each in self.judge_of.refined
        ]

    def _all_asked(
        self,
        claims: Sequence[CheckedItem],
        shared: Sequence[CheckedItem],
        names: frozenset[str] | None,
    ) -> list[tuple[int, BoundClaim]]:
        """Return the selected claims, each with its bit."""
        numbered = (*enumerate(claims), *((SHARED_BIT, each) for each in shared))
        return [
            (number, BoundClaim(each, self.machine.program))
            for number, each in numbered
            if isinstance(each, Claim) and _is_wanted(each, names)
        ]

    def known(self, state: int) -> InternedState:
        return self.machine.instances.packed(unpack_state(state, self.layout))

    def packed(self, state: InternedState) -> int:
        result = 0
        for field, value_id in enumerate(state):
            bits = self._packed_values.get((field, value_id))
            if bits is None:
                slot, value = (
                    self.layout.slots[field],
                    self.machine.instances.value(field, value_id),
                )
                packed = pack(value, slot.field.type, self._number_of)
                bits = self._packed_values[field, value_id] = packed << slot.offset
            result |= bits
        return result

    def _number_of(self, value: Value, type_: Type) -> int:
        key = id(type_), value  # # the layout keeps its types alive
        cached = self._ranks.get(key)
        if cached is None:
            cached = self._ranks[key] = rank(value, type_)
        return cached

    def after(self, before: InternedState, state: InternedState) -> int:
        """Pack the target of a step, with the excluded bit if a constraint excludes the step."""
        is_excluded = self.layout.is_marked and self.judge_of.cuts(before, state)
        return self.packed(state) | (self.layout.mark if is_excluded else 0)

    def expand(self, state: int) -> Successors:
        """Return the successors of a state, in order."""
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
        """Return the claim bits of a state, skipping the covers in `seen`."""
        self._refuse_symmetry()
        self.machine.run.previous = None
        if self.asking.looks_at_states:
            self.asking.look(unpack_state(state, self.layout))
        self._raised_last.clear()
        mask = self._bits(self._states, self.known(state), seen, self._raised_last)
        return mask | (self._excluded_step_mask if state & self.layout.mark else 0)

    def keep(self) -> None:
        """Record the claims that raised in the state that was checked last."""
        self.raisers |= self._raised_last

    def judge_step(self, before: int, after: int, seen: int) -> int:
        """Return the claim bits of a step, skipping the covers in `seen`."""
        self._refuse_symmetry()
        if self.asking.looks_at_steps:
            old = unpack_state(before, self.layout)
            self.asking.look(unpack_state(after, self.layout), old)
        run = self.machine.run
        run.previous = self.machine.instances.over(self.known(before))
        mask = self._bits(self._steps, self.known(after), seen, self.raisers)
        run.previous = None
        return mask | self._mapped(self.known(before), self.known(after))

    def judge_mapped(self, before: int, after: int) -> int:
        """Return the bits of the refinements violated by a step into the orbit of `after`."""
        source, mask = self.known(before), 0
        for _, _, _, state in self.machine.steps(source):
            if (
                not isinstance(state, StepError)
                and self._canonical(self.after(source, state)) == after
            ):
                mask |= self._mapped(source, state)
        return mask

    def _mapped(self, before: InternedState, after: InternedState) -> int:
        mask = 0
        for number, each in self._refined:
            for hit in each.of_step(before, after):
                if hit.kind is ClaimKind.EVALUATION:
                    self._refuse_symmetry()
                    self.raisers.add(each.name)
                mask |= 1 << (RAISED if hit.kind is ClaimKind.EVALUATION else number)
        return mask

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
        """Return a bit for each claim with a hit, and add those that raise to `raisers`."""
        view = self.machine.instances.over(state)
        mask = 0
        for number, bound in claims:
            if bound.claim.kind is ClaimKind.COVER and seen >> number & 1:
                continue
            truth = bound.claim.kind.is_reachability_goal
            for outcome in bound.answers(view, truth=truth):
                if outcome.raised is None or bound.claim.kind is ClaimKind.CONSTRAINT:
                    mask |= 1 << number  # # a constraint that raises excludes the state
                if outcome.raised is not None and bound.claim.kind is not ClaimKind.FINAL:
                    mask |= 1 << RAISED
                    raisers.add(bound.name)
        return mask

    def stuck(self, state: int) -> int:
        """Return the `DEADLOCK` and `RAISED` bits of a state without successors."""
        hits = self.judge_of.of_stuck(self.known(state))
        self.raisers.update(hit.raiser for hit in hits if hit.raiser is not None)
        return sum({_bit_of(hit) for hit in hits})


def _bit_of(hit: Hit) -> int:
    return 1 << (DEADLOCK if hit.kind is ClaimKind.DEADLOCK else RAISED)


def _is_wanted(claim: Claim, names: frozenset[str] | None) -> bool:
    is_always_needed = claim.kind in {ClaimKind.FINAL, ClaimKind.CONSTRAINT}
    return names is None or claim.name in names or is_always_needed
