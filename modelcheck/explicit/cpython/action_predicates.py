"""Evaluate `happened` and `possible` (TLA+ `ENABLED`) from memoised successors."""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.explicit.cpython.execution import InstanceFactory, InternedState, use_context
from modelcheck.explicit.cpython.state_proxies import PATH, STATE_ATTRIBUTE
from modelcheck.explicit.cpython.value_conversion import PyObject
from modelcheck.lang.running import OutsideRunError

if TYPE_CHECKING:
    from modelcheck.explicit.cpython.domains import Arguments
    from modelcheck.explicit.cpython.program import Program
    from modelcheck.explicit.cpython.transition_system import TransitionSystem

_CACHE_SIZE: int = 4096
"""Of how many states the steps are remembered: claims ask again and again about the same."""


class ActionPredicates:
    """The steps from states of a program, by the names of their actions.

    They are taken by a machine of their own: the one that a claim is asked by may be in the
    middle of its steps.
    """

    def __init__(self, program: Program, instances: InstanceFactory) -> None:
        """Prepare to take steps from states of `instances`; there is no machine before one is."""
        self._program = program
        self._instances = instances
        self._machine: TransitionSystem | None = None
        self._known: dict[InternedState, dict[str, list[tuple[Arguments, InternedState]]]] = {}

    def happened(self, before: PyObject, action: PyObject, first: Arguments) -> bool:
        """Tell whether `action`, a method of the state after, leads there from `before`."""
        after = _state(action, "happened")
        return any(end == after for end in self._ends(_held(before), action, first))

    def possible(self, action: PyObject, first: Arguments) -> bool:
        """Tell whether `action` leads from the state whose method it is to another one."""
        here = _state(action, "possible")
        return any(end != here for end in self._ends(here, action, first))

    def _ends(
        self, packed: InternedState, action: PyObject, first: Arguments
    ) -> list[InternedState]:
        part: object = action.__self__
        path: str = getattr(type(part), PATH)
        name = f"{path}.{action.__name__}" if path else action.__name__
        found = self.of(packed).get(name, [])
        return [end for arguments, end in found if arguments[: len(first)] == first]

    def of(self, packed: InternedState) -> dict[str, list[tuple[Arguments, InternedState]]]:
        """Give the steps from a state, the arguments and the state after of each, by action.

        What does not complete is not a step.
        """
        known = self._known.get(packed)
        if known is not None:
            return known
        from modelcheck.explicit.cpython.transition_system import TransitionSystem
        from modelcheck.explicit.model import StepError

        if self._machine is None:
            self._machine = TransitionSystem(self._program, self._instances)
        machine, actions = self._machine, self._program.module.actions
        found: dict[str, list[tuple[Arguments, InternedState]]] = {}
        with use_context(machine.run):
            for at, arguments, _, after in machine.steps(packed):
                if not isinstance(after, StepError):
                    found.setdefault(actions[at].name, []).append((arguments, after))
        if len(self._known) >= _CACHE_SIZE:
            self._known.clear()
        self._known[packed] = found
        return found


def _state(action: PyObject, word: str) -> InternedState:
    owner = getattr(action, "__self__", None)
    if owner is None or not hasattr(owner, STATE_ATTRIBUTE):
        message = f"{word}(...) takes an action of the state that is looked at"
        raise OutsideRunError(message)
    return _held(owner)


def _held(instance: PyObject) -> InternedState:
    return getattr(instance, STATE_ATTRIBUTE)
