"""Track a proof's deadline, and whether a timeout or Ctrl-C stopped it."""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass

from modelcheck.semantics.results.verdict import Reason
from modelcheck.symbolic.smt.cancellation import CancelledError, translate_z3_errors
from modelcheck.symbolic.smt.solver import Deadline, Unknown


@dataclass(eq=False)
class TimeBudget:
    """The deadline for a spec's proofs; `stopped` is set once a limit or Ctrl-C ends them."""

    deadline: Deadline
    stopped: Reason | None = None

    @contextmanager
    def catch_cancellation(self) -> Generator[None]:
        """Suppress cancellation and Ctrl-C in the block, recording the reason."""
        try:
            with translate_z3_errors(self.deadline.is_out_of_memory):
                yield
        except CancelledError as error:
            self.stopped = error.reason
        except KeyboardInterrupt:
            self.stopped = Reason.INTERRUPTED

    @property
    def unfinished_result(self) -> Unknown:
        """The result for a claim that was not attempted before the work stopped."""
        return Unknown(self.stopped or Reason.INTERRUPTED, "")
