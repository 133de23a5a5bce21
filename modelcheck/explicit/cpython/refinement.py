"""Check step simulation under a refinement mapping, in CPython.

A state is mapped by running the author's method on it.  Abstract states are few, mostly, and
what leads from one is computed once.
"""

from __future__ import annotations

from collections.abc import Container, Iterator
from dataclasses import dataclass
from typing import Final, TypeAlias

from modelcheck.explicit.cpython.error_messages import describe_exception
from modelcheck.explicit.cpython.execution import (
    InstanceFactory,
    InternedState,
    OutOfBounds,
    use_context,
)
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.cpython.transition_system import Transition, TransitionSystem
from modelcheck.explicit.cpython.value_conversion import PyObject
from modelcheck.explicit.hits import Hit
from modelcheck.explicit.model import INIT_ACTION, StepError
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Refinement
from modelcheck.semantics.results.verdict import AbstractActionCoverage, RefinementViolation

_IMAGE_CACHE_SIZE: Final = 1 << 17
"""Of how many states it is kept what they are mapped to: mostly they are met again soon."""


@dataclass(frozen=True, slots=True)
class MappingError:
    """A state to which the mapping gives no abstract state, since it raises."""

    message: str


_AbstractSuccessors: TypeAlias = dict[InternedState, list[int]]
"""The abstract states after, and the places of the actions that lead to each; `INIT` of starts."""


class RefinementChecker:
    """The mapping of a program, and what of the abstract spec was seen through it.

    The abstract spec's constraints, claims and fairness are not looked at, and a step of it that
    is an evaluation error is none.
    """

    def __init__(
        self, refinement: Refinement, program: Program, instances: InstanceFactory
    ) -> None:
        """Prepare to map the states of `instances`, which are those of `program`.

        Requires: the `refinement` is one of `program`.
        """
        abstract = program.abstract[refinement.name]
        self.name = refinement.name
        self._method: PyObject = program.method(refinement.name)
        self._over = instances.over
        self.abstract = TransitionSystem(abstract)
        self._images: dict[InternedState, InternedState | MappingError] = {}
        self._ways: dict[InternedState | None, _AbstractSuccessors] = {}
        self._taken: set[int] = set()

    def of_start(self, after: InternedState) -> list[Hit]:
        """Give what there is to say of an initial state."""
        return self._of_image(None, after)

    def of_step(self, before: InternedState, after: InternedState) -> list[Hit]:
        """Give what there is to say of a step.

        Of a state that is not mapped to one, it was said when that was reached.
        """
        image = self.image(before)
        return [] if isinstance(image, MappingError) else self._of_image(image, after)

    def _of_image(self, image: InternedState | None, after: InternedState) -> list[Hit]:
        to = self.image(after)
        if isinstance(to, MappingError):
            return [Hit("evaluation", ClaimKind.EVALUATION, (), to.message, self.name)]
        if self.allows(image, to):
            return []
        return [Hit(self.name, ClaimKind.REFINEMENT, unmatched=self.unmatched(image, to))]

    def image(self, packed: InternedState) -> InternedState | MappingError:
        """Give the abstract state that a state is mapped to."""
        found = self._images.get(packed)
        if found is None:
            if len(self._images) == _IMAGE_CACHE_SIZE:
                self._images.clear()
            found = self._images[packed] = self._mapped(packed)
        return found

    def _mapped(self, packed: InternedState) -> InternedState | MappingError:
        instances = self.abstract.instances
        blank = instances.blank()
        try:
            self._method(self._over(packed), blank)
            return instances.begun(blank)
        except MemoryError:
            raise
        except OutOfBounds as error:
            return MappingError(f"{self.name} gives no abstract state: {error}")
        except Exception as error:  # noqa: BLE001  # whatever a mapping raises is a finding
            return MappingError(f"{self.name} raises {describe_exception(error, self._method)}")

    def allows(self, before: InternedState | None, after: InternedState) -> bool:
        """Tell whether an abstract state may follow `before`, or where that is `None` begin a run.

        Notes which actions lead there.
        """
        if before == after:
            return True
        actions = self._from(before).get(after)
        if actions is None:
            return False
        self._taken.update(actions)
        return True

    def _from(self, before: InternedState | None) -> _AbstractSuccessors:
        known = self._ways.get(before)
        if known is not None:
            return known
        ways: _AbstractSuccessors = {}
        with use_context(self.abstract.run):
            for place, _, _, after in self._taken_from(before):
                if not isinstance(after, StepError):
                    actions = ways.setdefault(after, [])
                    if place not in actions:
                        actions.append(place)
        self._ways[before] = ways  # complete: Ctrl-C may have come before
        return ways

    def _taken_from(self, before: InternedState | None) -> Iterator[Transition]:
        return self.abstract.initial() if before is None else self.abstract.steps(before)

    def unmatched(self, before: InternedState | None, after: InternedState) -> RefinementViolation:
        """Tell what the abstract spec does instead of leading from `before` to `after`."""
        state = self.abstract.instances.state
        module = self.abstract.program.module
        names = {INIT_ACTION: module.init.name} if before is None else dict(self._names())
        ways = self._from(before)
        return RefinementViolation(
            None if before is None else state(before),
            state(after),
            tuple(
                (name, tuple(state(each) for each, actions in ways.items() if place in actions))
                for place, name in names.items()
            ),
        )

    def _names(self) -> Iterator[tuple[int, str]]:
        for place, action in enumerate(self.abstract.program.module.actions):
            yield place, action.name

    def matched(self, seen: Container[tuple[str, str]] = ()) -> AbstractActionCoverage:
        """Tell which actions of the abstract spec were seen, in the order of its source.

        Others have `seen` some, each with the name of the mapping.
        """
        taken, missed = list[str](), list[str]()
        for place, name in self._names():
            is_taken = place in self._taken or (self.name, name) in seen
            (taken if is_taken else missed).append(name)
        return AbstractActionCoverage(
            self.name, self.abstract.program.module.name, tuple(taken), tuple(missed)
        )
