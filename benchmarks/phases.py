"""Run `mc` in this process under a sampling profiler, and write its CPU time by phase as JSON.

    python benchmarks/phases.py times.json check SPEC --workers 1

A sample of the main thread belongs to the first of `_PHASES` that has a frame on the stack.  With
one worker and few states, the other threads only run LLVM.  The time of each function includes its
callees.
"""

from __future__ import annotations

import json
import signal
import sys
import time
import traceback
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from types import CodeType, FrameType
from typing import Final

from modelcheck.cli.main import run

_INTERVAL_S: Final = 0.004
_PHASES: Final = {
    "imports": ("<frozen importlib",),
    "cross-check": ("/crosscheck/", "/cross_check"),
    "dead lines": ("/dead_code/",),
    "growth probe": ("/growth_probe.py",),
    "code generation": ("/codegen/", "/jit/"),
    "capacities": ("/capacities/",),
    "lowering": ("/compiler/",),
    "loading": ("/loader/",),
    "liveness": ("/liveness/",),
    "search": ("/drivers/",),
    "other": ("",),
}
"""The parts of file names that identify each phase."""


class _Profiler:
    """Charges the CPU time since the last sample to the current stack, without its own."""

    def __init__(self) -> None:
        self.stacks = defaultdict[frozenset[int], float](float)
        self.codes: dict[int, CodeType] = {}
        self._last_s, self._is_paused = time.thread_time(), False

    def sample(self, _signal: int, frame: FrameType | None) -> None:
        if self._is_paused:
            return
        self._is_paused = True
        elapsed_s = time.thread_time() - self._last_s
        codes = {id(caller.f_code): caller.f_code for caller, _ in traceback.walk_stack(frame)}
        self.codes |= codes
        self.stacks[frozenset(codes)] += elapsed_s
        self._last_s, self._is_paused = time.thread_time(), False


def _phase(stack: Sequence[CodeType]) -> str:
    files = " ".join(code.co_filename for code in stack)
    return next(name for name, parts in _PHASES.items() if any(part in files for part in parts))


def main(output: str, *arguments: str) -> int:
    """Run `mc` with `arguments`, write the times to the file `output`, and return its exit code."""
    profiler = _Profiler()
    signal.signal(signal.SIGPROF, profiler.sample)
    signal.setitimer(signal.ITIMER_PROF, _INTERVAL_S, _INTERVAL_S)
    exit_code = run(arguments)
    signal.setitimer(signal.ITIMER_PROF, 0)
    phases = dict.fromkeys(_PHASES, 0.0) | {"LLVM": time.process_time() - time.thread_time()}
    functions = defaultdict[str, float](float)
    for ids, time_s in profiler.stacks.items():
        stack = [profiler.codes[id_] for id_ in ids]
        phases[_phase(stack)] += time_s
        for name in {f"{Path(code.co_filename).stem}.{code.co_qualname}" for code in stack}:
            functions[name] += time_s
    Path(output).write_text(json.dumps({"phases": phases, "functions": functions}), "utf-8")
    return exit_code


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
