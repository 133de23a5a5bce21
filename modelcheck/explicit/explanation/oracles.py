"""Delta-debugging oracles: whether a subtrace still violates the claim or reaches the cover."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Protocol

from modelcheck.explicit.explanation.liveness_viability import LivenessViability
from modelcheck.explicit.explanation.safety_viability import SafetyViability
from modelcheck.explicit.liveness.lasso_evaluation import LassoEvaluator
from modelcheck.explicit.model import StepError
from modelcheck.explicit.traces.monitor import SafetyMonitor
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Refinement
from modelcheck.semantics.results.trace_analysis import StarvedAction
from modelcheck.semantics.results.verdict import PropertyResult, Violated
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.domains import Arguments
    from modelcheck.explicit.cpython.transition_system import TransitionSystem
    from modelcheck.explicit.explanation.delta_debugging import Subtrace
    from modelcheck.explicit.explanation.point_of_no_return import Viability
    from modelcheck.explicit.hits import Hit
    from modelcheck.ir.temporal import Temporal
    from modelcheck.semantics.trace import Binding, Trace


class Oracle(Protocol):
    """A claim or cover, asked of parts of a run."""

    @property
    def prospects(self) -> Viability | None:
        """What tells since when all is lost; `None` where nothing can be."""
        ...

    def shown(self, part: Subtrace, /) -> Subtrace | None:
        """Give the part up to where it shows it, `None` if it does not."""
        ...

    def found(self, part: Subtrace, trace: Trace, /) -> PropertyResult:
        """Give what a part shows, whose steps are those of the trace."""
        ...

    def idle(self, part: Subtrace, /) -> tuple[StarvedAction, ...]:
        """Give what is possible where a run repeats, or has ended, and is never done there."""
        ...


class SafetyOracle:
    """Asks what a state or step shows."""

    def __init__(self, machine: TransitionSystem, name: str, most: int) -> None:
        """Prepare to ask, and to look at up to so many states."""
        self._breaking = SafetyMonitor(machine, name)
        covers = machine.program.module.of_kind(ClaimKind.COVER)
        is_cover = any(each.name == name for each in covers)
        self.prospects = None if is_cover else SafetyViability(machine, self._breaking, most)

    def shown(self, part: Subtrace) -> Subtrace | None:
        """Give the part up to where it shows it: see `Oracle`, here and below."""
        hits = (place for place in range(len(part.taken)) if self._hit(part, place) is not None)
        place = next(hits, None)
        return None if place is None else part.until(place)

    def _hit(self, part: Subtrace, place: int) -> Hit | None:
        before = part.taken[place - 1][3] if place else None
        return (
            None
            if isinstance(before, StepError)
            else self._breaking.after(before, part.taken[place][3])
        )

    def found(self, part: Subtrace, trace: Trace) -> PropertyResult:
        """Give what the part shows."""
        hit = self._hit(part, len(part.numbers))
        if hit is None:
            message = "a run does not show any more what it has shown"
            raise InternalError(message)
        verdict = Violated(trace, hit.binding, hit.message, hit.raiser, hit.unmatched)
        return PropertyResult(hit.name, hit.kind, verdict)

    def idle(self, part: Subtrace) -> tuple[StarvedAction, ...]:
        """Give nothing: the run goes no further."""
        return ()


class OfPrefixes:
    """Checks whether a finite trace has a bad prefix of a temporal claim."""

    prospects: Viability | None = None
    """There are none: a point of no return would depend on the behaviours beyond the cut."""

    def __init__(self, machine: TransitionSystem, claim: Temporal, binding: Binding) -> None:
        """Prepare to check the claim for one binding."""
        self._repeating = LassoEvaluator(machine, claim, binding)
        self._name, self._binding = claim.name, binding

    def shown(self, part: Subtrace) -> Subtrace | None:
        """Return the shortest bad prefix of the part, if it has one."""
        states = [each[3] for each in part.taken if not isinstance(each[3], StepError)]
        length = self._repeating.bad_prefix_length(states) if states else None
        return None if length is None else part.until(length)

    def found(self, part: Subtrace, trace: Trace) -> PropertyResult:
        """Return the violation that the part shows."""
        return PropertyResult(self._name, ClaimKind.TEMPORAL, Violated(trace, self._binding))

    def idle(self, part: Subtrace) -> tuple[StarvedAction, ...]:
        """Return nothing: a prefix has no cycle."""
        return ()


class LivenessOracle:
    """Asks whether a run breaks a claim that goes on for ever, or has ended."""

    def __init__(
        self, machine: TransitionSystem, claim: Temporal | Refinement, binding: Binding, most: int
    ) -> None:
        """Prepare to ask for one binding, and to look at up to so many states."""
        self._machine = machine
        self._repeating = LassoEvaluator(machine, claim, binding)
        self._name = claim.name
        self.prospects: Viability | None = None
        self._kind = ClaimKind.REFINEMENT
        if not isinstance(claim, Refinement):
            self._kind = ClaimKind.TEMPORAL
            self.prospects = LivenessViability(machine, claim, binding, most)

    def shown(self, part: Subtrace) -> Subtrace | None:
        """Give the part up to where it shows it: see `Oracle`, here and below."""
        return None if self._broken(part) is None else part

    def _broken(self, part: Subtrace) -> Violated | None:
        states = [each[3] for each in part.taken if not isinstance(each[3], StepError)]
        if len(states) < len(part.taken) or states[part.stem] != states[-1]:
            return None
        has_ended = part.stem == len(part.numbers)
        return self._repeating.broken(states if has_ended else states[:-1], part.stem)

    def found(self, part: Subtrace, trace: Trace) -> PropertyResult:
        """Give what the part shows."""
        broken = self._broken(part)
        if broken is None:
            message = "a run does not break any more what it has broken"
            raise InternalError(message)
        return PropertyResult(self._name, self._kind, replace(broken, trace=trace))

    def idle(self, part: Subtrace) -> tuple[StarvedAction, ...]:
        """Give what is possible there, and never done."""
        numbers, machine = (0, *part.numbers), self._machine
        done = {each[:2] for each in part.taken[part.stem + 1 :]}
        places = range(part.stem, max(part.stem + 1, len(part.numbers)))
        possible: dict[tuple[int, Arguments], set[int]] = {}
        for place in places:
            state = part.taken[place][3]
            for taken in [] if isinstance(state, StepError) else list(machine.steps(state)):
                is_done = taken[:2] in done or taken[3] == state
                if not is_done and not machine.is_fault(taken):
                    possible.setdefault(taken[:2], set()).add(numbers[place])
        actions = machine.program.module.actions
        return tuple(
            StarvedAction(
                actions[at].name,
                machine.binding(actions[at].function.parameters, arguments),
                min(where),
                next((numbers[each] for each in places if numbers[each] not in where), None),
            )
            for (at, arguments), where in possible.items()
        )
