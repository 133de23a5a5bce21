"""Contain the internal errors of explanations, so that none loses a verdict.

An explanation is whatever is added to a settled verdict: the guards that block a deadlock, a
simpler trace, a diagram.  Its caller has something plainer to fall back on:

    with optional_explanation("the table of steps"):
        return step_table(module, trace, options)
    return plain_steps(module, trace)

Never wrap a check that can change a verdict or an exit code: to skip it could turn a crash into
`holds`.

Tests: `tests/verdicts/test_explanation_faults.py`.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Generator
from contextlib import contextmanager
from typing import Final

from modelcheck.source.diagnostic import ModelcheckError
from modelcheck.source.quoting import escape_controls

STRICT_ENV: Final = "MODELCHECK_STRICT"
"""If this variable is set, every error propagates.  The tests set it, also for their children."""


@contextmanager
def optional_explanation(
    subject: str, faults: tuple[type[Exception], ...] = (Exception,)
) -> Generator[None]:
    """Turn one of `faults` in the block into a note on standard error, and go on after the block.

    Raises: a `ModelcheckError`, which is a diagnostic for the user.
    """
    try:
        yield
    except faults as error:
        if isinstance(error, ModelcheckError) or os.environ.get(STRICT_ENV):
            raise
        cause = escape_controls(f"{type(error).__name__}: {error}")
        sys.stderr.write(
            f"note: an internal error ({cause}) left out {subject}.  The verdict stands.\n"
            f"      Please report it; {STRICT_ENV}=1 gives a traceback.\n"
        )
