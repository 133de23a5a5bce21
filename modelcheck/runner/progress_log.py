"""Report progress: the start of a search on the Python tier, violations, and a sharded search."""

from __future__ import annotations

import io
from typing import TYPE_CHECKING

from modelcheck.limits import Progress
from modelcheck.report.notes import PythonTierNote, resume_note
from modelcheck.report.progress import ProgressLine
from modelcheck.source.frozen import frozen

if TYPE_CHECKING:
    from collections.abc import Callable

    from modelcheck.limits import ProgressObserver
    from modelcheck.results.verdict import Sharding
    from modelcheck.runner.spec_loading import PreparedSpec
    from modelcheck.source.diagnostic import Diagnostic


@frozen(kw_only=True)
class PythonTierStart(Progress):
    """The report that precedes the search of a spec that is not compiled."""

    spec: str
    tier_note: PythonTierNote


@frozen(kw_only=True)
class ViolationsFound(Progress):
    """The report that the traces to these `claims` have replayed; advice has yet to follow."""

    spec: str
    claims: tuple[str, ...]


def announce_python_tier(
    spec: PreparedSpec,
    observer: ProgressObserver | None,
    obstacles: tuple[Diagnostic, ...] = (),
    *,
    is_exhaustive: bool,
) -> None:
    """Report to `observer` why `spec` is not compiled, if it is not."""
    module, reasons = spec.loaded.module, (*obstacles, *spec.loaded.reasons)
    if reasons and observer is not None:
        searched = module if is_exhaustive else None
        note = PythonTierNote.from_reasons(reasons, searched, spec.loaded.libraries)
        observer(PythonTierStart(0, 0, 0, 0, 0.0, spec=module.name, tier_note=note))


def show_sharded_progress(line: ProgressLine, progress: Progress, sharding: Sharding) -> None:
    """Update `line`.  The rate leaves out the states of earlier runs."""
    earlier = 0 if sharding.resumed is None else sharding.resumed.generated
    line.show_sharded_search(
        distinct=progress.distinct,
        generated=max(0, progress.generated - earlier),
        depth=progress.depth,
        seconds=progress.seconds,
        memory_bytes=progress.memory_bytes,
        disk_bytes=None if sharding.store is None else sharding.disk_bytes,
        checkpoint_age_s=progress.checkpoint_age_s,
    )


class ProgressLog:
    """An observer that writes each note of a sharded search once, and a line every 30 s."""

    def __init__(self, write: Callable[[str], object]) -> None:
        self._write = write
        self._buffer = io.StringIO()
        self._line = ProgressLine(self._buffer)
        self._notes: set[str] = set()

    def __call__(self, progress: Progress) -> None:
        if (sharding := progress.sharding) is None:
            return
        for note in (progress.note, resume_note(sharding)):
            if note is not None and note not in self._notes:
                self._notes.add(note)
                self._write(f"note: {note}\n")
        show_sharded_progress(self._line, progress, sharding)
        if text := self._buffer.getvalue():
            self._buffer.seek(0)
            self._buffer.truncate()
            self._write(text)


def announce_one_worker(requested: int | None, observer: ProgressObserver | None) -> None:
    """Report to `observer` that the Python engine ignores `--workers`, if that asks for several."""
    if observer is not None and requested is not None and requested > 1:
        note = (
            f"using 1 of {requested} workers, because a search that is not compiled uses one core"
        )
        observer(Progress(0, 0, 0, 0, 0.0, note))
