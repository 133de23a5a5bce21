"""Run spec text on the Python tier, whether or not it could be compiled."""

from __future__ import annotations

from pathlib import Path
from textwrap import dedent
from typing import Final

import pytest

from modelcheck.compiler.python_tier.declare import declare
from modelcheck.engines.options import Options
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.verdict import Limits, Result, Violated
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import Diagnostic, SpecError

PRELUDE: Final = """\
import bisect, copy, functools, heapq, itertools, types
from collections import Counter, OrderedDict, defaultdict, deque, namedtuple
from dataclasses import dataclass, field
from typing import Annotated, Literal, NamedTuple
from annotated_types import Interval, MaxLen
from modelcheck.lang import *
class P(Symmetric, size=2): ...
"""


def declared_program(text: str, name: str = "S") -> Program:
    file = load_spec_file(Path("spec.py"), {}, text=PRELUDE + dedent(text))
    return build_program(declare(file, name))


def check(text: str, name: str = "S") -> Result:
    return explore(declared_program(text, name), Options(Limits(states=5000), keep_going=True))


def violations(result: Result) -> dict[str, Violated]:
    return {e.name: e.verdict for e in result.properties if isinstance(e.verdict, Violated)}


def depths(result: Result) -> dict[str, int]:
    """Return the length of each counterexample."""
    return {name: each.trace.depth for name, each in violations(result).items()}


def rejection(text: str) -> Diagnostic:
    """Return the one error of a spec, which must be on the line marked `# here`."""
    with pytest.raises(SpecError) as raised:
        check(text)
    (diagnostic,) = raised.value.diagnostics
    lines = (PRELUDE + dedent(text)).splitlines()
    assert lines[diagnostic.span.line - 1].endswith("# here"), diagnostic
    return diagnostic


def spec_with(init: str, step: str, extra: str = "", top: str = "") -> str:
    """Return a spec with one action; `step` and `init` are lines separated by `;;`."""

    def block(lines: str, indent: int) -> str:
        return "".join(f"{' ' * indent}{each.removeprefix(' ')}\n" for each in lines.split(";;"))

    return (
        f"{block(top, 0)}class S(Spec):\n    @init\n    def start(self):\n{block(init, 8)}"
        f"    @action\n    def step(self):\n{block(step, 8)}{block(extra, 4)}"
    )
