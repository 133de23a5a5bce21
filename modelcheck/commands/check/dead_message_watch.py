"""Name `--drop-dead-messages` once a search is long, if the option would gain."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Final

from modelcheck.limits import Progress, ProgressObserver

if TYPE_CHECKING:
    from modelcheck.engines.python.loaded_spec import Program

LONG_STATES: Final = 2_000_000
"""The option has one worker and tables of its own, so a smaller search hardly gains."""
_MIN_IGNORED_SHARE: Final = 0.15
"""In `benchmarks/specs/quorum`, the register has 0.10 and hardly gains, but Paxos has 0.19."""
_MAX_GROUP_ORDER: Final = 6
"""The option gives up symmetry, which with a larger group may save more."""


def advising_to_drop(program: Program, observer: ProgressObserver) -> ProgressObserver:
    """Return an observer that passes on all progress, and at most once adds the advice."""
    is_pending = program.module.has_bodies

    def observe(progress: Progress) -> None:
        nonlocal is_pending
        observer(progress)
        if is_pending and progress.distinct >= LONG_STATES:
            is_pending = False
            if (note := _advice(program)) is not None:
                observer(replace(progress, note=note, violations=()))

    return observe


def _advice(program: Program) -> str | None:
    # Only a long search needs these.
    from modelcheck.engines.symmetry_group import symmetry_group
    from modelcheck.runner.dead_messages.networks import Unfit
    from modelcheck.runner.dead_messages.sampling import choose_networks

    try:
        networks = choose_networks(program)
    except Unfit:
        return None
    module = program.module
    if (
        networks.ignored_share < _MIN_IGNORED_SHARE
        or symmetry_group(module).order > _MAX_GROUP_ORDER
    ):
        return None
    fields = " and ".join(f"`{name}`" for name in networks.fields)
    return (
        f"{module.name}: many messages in {fields} are ignored when they arrive, so"
        " `--drop-dead-messages` may decide invariants and deadlock in far fewer states"
    )
