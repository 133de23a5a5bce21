"""Decide by a bounded search whether a spec needs the `open_group` that is inferred for it.

A `submit` that never runs does no harm to a closed group.  Opening it would add a field, which
changes the digest of the IR, and can spoil an induction.  So a compiled spec keeps its groups
closed unless one of its first steps then fails.  A later `submit` fails as it does on CPython.

The Python tier has no stores or proofs, and a log may go beyond the first steps, so there a group
is opened for every `submit`.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from typing import Final

from modelcheck.compiler.options import CompileOptions
from modelcheck.compiler.tiers import select_tier
from modelcheck.ir.module import Module
from modelcheck.loader.spec_file import LoadedFile
from modelcheck.semantics.interpreter.environment import Misspeculation
from modelcheck.semantics.interpreter.transition_system import initial_states, successors
from modelcheck.semantics.trace import State, Step
from modelcheck.source.diagnostic import SpecError

_MAX_STEPS: Final = 5000


def needs_open_groups(file: LoadedFile, name: str, options: CompileOptions) -> bool:
    """Return false only if the spec compiles with closed groups, and its first steps succeed."""
    if options.is_grown or options.has_logged_arguments:
        return True
    with suppress(SpecError, Misspeculation):
        module = select_tier(file, name, replace(options, opens_groups=False)).module
        steps = islice(_breadth_first_steps(module), _MAX_STEPS)
        return not module.has_bodies or any(step.error is not None for step in steps)
    return True


def _breadth_first_steps(module: Module) -> Iterator[Step]:
    seen: set[State] = set()
    expansions = [initial_states(module)]
    for steps in expansions:  # grows during iteration
        for step in steps:
            yield step
            if step.state is not None and step.state not in seen:
                seen.add(step.state)
                expansions.append(successors(module, step.state))
