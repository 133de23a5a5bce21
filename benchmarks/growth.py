"""Measure how the time of `mc why` and `mc prove` grows with the input.

    python benchmarks/growth.py [--steps N] [--actions N] [--factor N] [--only PATTERN]

Each row runs one command on a small input and on one that is `--factor` times as large.  The ratio
of the CPU times, start-up included, is at most that factor if the command is linear.
"""

from __future__ import annotations

import argparse
import re
import resource
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import Final

_IMPORTS: Final = """\
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import *

"""

_RELAY: Final = """
class Relay(Spec):
    sent: Annotated[int, Interval(ge=0, le={rounds})]
    is_waiting: bool

    @init
    def start(self) -> None:
        self.sent = 0
        self.is_waiting = False

    @action(fair="weak")
    def send(self) -> None:
        require(not self.is_waiting and self.sent < {rounds})
        self.sent += 1
        self.is_waiting = True

    @action(fair="weak")
    def acknowledge(self) -> None:
        require(self.is_waiting)
        self.is_waiting = False

    @final
    def done(self) -> bool:
        return self.sent == {rounds}
"""

_INVARIANT: Final = """
    @invariant
    def small(self) -> bool:
        return self.sent < {rounds}
"""

_TEMPORAL: Final = """
    @temporal
    def stays_small(self) -> Formula:
        return eventually(always(lambda: self.sent < {rounds}))
"""

_PAIR: Final = """
    @action
    def send_{i}(self) -> None:
        require(self.sent_{i} < 7 and self.sent_{i} <= self.acked_{previous})
        self.sent_{i} += 1

    @action
    def acknowledge_{i}(self) -> None:
        require(self.acked_{i} < self.sent_{i})
        self.acked_{i} += 1

    @invariant
    def ordered_{i}(self) -> bool:
        return self.acked_{i} <= self.sent_{i}

    @invariant
    def in_window_{i}(self) -> bool:
        return self.sent_{i} <= self.acked_{previous} + 1
"""

INDEPENDENT: Final = """
    @invariant
    def behind_{i}(self) -> bool:
        return self.acked_{i} <= self.acked_{previous} + 1
"""
"""A claim that follows from the two before it."""

STEP_CLAIMS: Final = """
    @step_invariant
    def monotonic_{i}(self) -> bool:
        return self.acked_{i} >= old(self).acked_{i}
"""

MUTUAL: Final = """
    @invariant
    def quiet_{i}(self) -> bool:
        return not self.alarm_{i}
"""
"""Claims that are inductive only together, because an alarm spreads round the ring."""


def relay_spec(claim: str, steps: int) -> str:
    """Return a spec whose shortest counterexample to `claim` has about `steps` steps."""
    return _IMPORTS + (_RELAY + claim).format(rounds=steps // 2)


def ring_spec(third_claim: str, actions: int) -> str:
    """Return a ring of senders with so many actions, and three true claims for every two."""
    nodes = range(actions // 2)
    lines = ["class Ring(Spec):"]
    for i in nodes:
        lines += [f"    {name}_{i}: Annotated[int, Interval(ge=0, le=7)]" for name in _COUNTERS]
        lines.append(f"    alarm_{i}: bool")
    lines += ["", "    @init", "    def start(self) -> None:"]
    for i in nodes:
        lines += [f"        self.{name}_{i} = 0" for name in _COUNTERS]
        lines.append(f"        self.alarm_{i} = False")
    spread = "        self.alarm_{i} = self.alarm_{previous}\n        self.acked_{i} += 1\n"
    node = _PAIR.replace("        self.acked_{i} += 1\n", spread) + third_claim
    methods = (node.format(i=i, previous=(i - 1) % len(nodes)) for i in nodes)
    return _IMPORTS + "\n".join([*lines, ""]) + "".join(methods)


_COUNTERS: Final = ("sent", "acked")


def time_mc(folder: Path, *arguments: str, exit_codes: Sequence[int] = (0,)) -> float:
    """Run `mc` in `folder` and return its CPU time in seconds."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    command = (sys.executable, "-m", "modelcheck", *arguments)
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, check=False)  # noqa: S603  # trusted commands
    if done.returncode not in exit_codes:
        sys.exit(f"mc {' '.join(arguments)}: exit code {done.returncode}\n{done.stderr}")
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def time_why(claim: str, folder: Path, steps: int) -> float:
    """Return the CPU time of `mc why` on a saved counterexample."""
    (folder / "spec.py").write_text(relay_spec(claim, steps), encoding="utf-8")
    violated = (0, 12, 13, 20)  # 20: the point of no return is beyond the state limit
    time_mc(folder, "check", "spec.py", "--report", "json", "-o", "run.json", exit_codes=violated)
    return time_mc(folder, "why", "run.json", exit_codes=violated)


def time_prove(third_claim: str, folder: Path, actions: int) -> float:
    """Return the CPU time of `mc prove`, which must prove every claim."""
    (folder / "spec.py").write_text(ring_spec(third_claim, actions), encoding="utf-8")
    return time_mc(folder, "prove", "spec.py")


def main(arguments: Sequence[str]) -> int:
    """Measure each command at two sizes and print a table."""
    parser = argparse.ArgumentParser(description=__doc__.partition("\n")[0] if __doc__ else None)
    parser.add_argument("--steps", type=int, default=400, help="length of the short trace")
    parser.add_argument("--actions", type=int, default=20, help="actions of the small spec")
    parser.add_argument("--factor", type=int, default=10, help="size of the large input")
    parser.add_argument("--only", default="", help="a regular expression for the rows to run")
    options = parser.parse_args(arguments)
    rows: list[tuple[str, Callable[[Path, int], float], int, str]] = [
        ("`mc why`, invariant", partial(time_why, _INVARIANT), options.steps, "steps"),
        ("`mc why`, lasso", partial(time_why, _TEMPORAL), options.steps, "steps"),
        ("`mc prove`, invariants", partial(time_prove, INDEPENDENT), options.actions, "actions"),
        ("`mc prove`, step claims", partial(time_prove, STEP_CLAIMS), options.actions, "actions"),
        ("`mc prove`, mutual induction", partial(time_prove, MUTUAL), options.actions, "actions"),
    ]
    print(f"| | small input | CPU time | {options.factor} times as large | ratio |")
    print("|---|---|---|---|---|")
    with tempfile.TemporaryDirectory() as folder:
        for name, measure, size, unit in rows:
            if re.search(options.only, name):
                small, large = (measure(Path(folder), n) for n in (size, size * options.factor))
                times = f"{small:.2f} s | {large:.2f} s | {large / small:.1f}"
                print(f"| {name} | {size} {unit} | {times} |", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
