"""The farthest trace of a failed search, on a model of its own, with the blame for its end."""

from __future__ import annotations

import inspect
from functools import cached_property
from operator import attrgetter
from typing import TYPE_CHECKING

from modelcheck.explicit.conformance.blame.call_results import possible_results
from modelcheck.explicit.conformance.blame.diagnosis import assign_blame
from modelcheck.explicit.conformance.blame.formatter import ObjectFormatter
from modelcheck.explicit.conformance.blame.prober import Prober
from modelcheck.explicit.conformance.witness import replay_witness
from modelcheck.explicit.cpython.argument_binding import ArgumentBinder
from modelcheck.explicit.cpython.loaded_spec import Program
from modelcheck.explicit.cpython.spec_model import SpecModel, spec_model
from modelcheck.source.diagnostic import InternalError

if TYPE_CHECKING:
    from collections.abc import Mapping

    from modelcheck.explicit.conformance.blame.call_results import CallResults
    from modelcheck.explicit.conformance.blame.diagnosis import Blame
    from modelcheck.explicit.conformance.blame.prober import Arguments
    from modelcheck.explicit.conformance.problem import Problem, SearchResult
    from modelcheck.explicit.model import Model, ModelState


class Investigation:
    """Everything that the reports and the debugger need to know about one failed search."""

    def __init__(
        self,
        subject: Program | Model,
        problem: Problem,
        result: SearchResult,
        names: Mapping[object, str],
    ) -> None:
        """`names` has the log's names for sort elements.

        Requires: `result` has moves and blocked events.
        """
        self.problem, self.result, self.show = problem, result, ObjectFormatter(names)
        if isinstance(subject, Program):
            self._program, self.module = subject, subject.module
            self.prober = Prober(spec_model(subject), ArgumentBinder(subject))
        else:
            self._program, self.module = None, None
            self.prober = Prober(subject, None)

    @cached_property
    def blame(self) -> Blame:
        """The event at fault.  Cost: linear in the log."""
        state = self.state_after(len(self.result.moves))
        with self.prober.model.activate():
            return assign_blame(self.prober, self.problem, self.result, state, self.show)

    def state_after(self, count: int) -> ModelState:
        """Return the state after the first `count` moves, of which the first is `@init`."""
        moves, model = self.result.moves[:count], self.prober.model
        if self._program is None or not isinstance(model, SpecModel):
            with model.activate():
                return self.prober.replay(moves)
        # The model would copy a field at every step.
        witness = replay_witness(self._program, self.problem, moves, is_complete=False)
        if witness.failure is not None:
            raise InternalError(witness.failure)
        return model.system.instances.state_after_init(witness.instance)

    def call_results(self) -> CallResults | None:
        """Return the results that the blamed call could have had."""
        with self.prober.model.activate():
            return possible_results(self.prober, self.problem, self.blame.blamed)

    def step_text(self, action: int | None, arguments: Arguments) -> str:
        """Return a step as a call; an observation has no text."""
        actions = self.prober.model.signature.actions
        return "" if action is None else self.show.call(actions[action].name, arguments)

    def action_place(self, action: int) -> tuple[str, int]:
        """Return the file and line of an action's method."""
        if self.module is not None:
            span = self.module.actions[action].function.span
            return span.path, span.line
        model = self.prober.model
        method = attrgetter(model.signature.actions[action].name)(
            model.view(self.blame.blamed.state)
        )
        code = inspect.unwrap(method.__func__).__code__
        return code.co_filename, code.co_firstlineno

    def ample(self, value: int) -> int:
        """Return a value above `value` that no count of the log's events reaches."""
        return max(value, 0) + sum(map(len, self.problem.chains))
