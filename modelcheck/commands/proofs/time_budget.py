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
    """The work on the claims of a spec; `stopped` once time or a person has ended it."""

    clock: Deadline
    stopped: Reason | None = None

    @contextmanager
    def ending(self) -> Generator[None]:
        """Do work that time or a person may end; note which."""
        try:
            with translate_z3_errors(self.clock.is_full):
                yield
        except CancelledError as error:
            self.stopped = error.reason
        except KeyboardInterrupt:
            self.stopped = Reason.INTERRUPTED

    @property
    def untold(self) -> Unknown:
        """What is known of a claim that the work did not come to."""
        return Unknown(self.stopped or Reason.INTERRUPTED, "")
