"""Hermetic modules: those whose definitions depend only on their source text."""

from __future__ import annotations

from pathlib import Path

import annotated_types
import pytest

from modelcheck.gate.cache import is_hermetic
from modelcheck.loader.execution import UserModule
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.source.span import SourceFile

ROOT = Path(__file__).parents[3]
assert annotated_types.__all__, "the analysis needs the packages that a spec uses to be loaded"
SPEC = """\
from __future__ import annotations

import sizes
from collections.abc import Callable
from enum import Enum
from typing import Annotated, Final, NamedTuple, TypeVar

from annotated_types import Interval
from modelcheck.lang import Component, Spec, Symmetric, action, init, one
from sizes import LARGEST


class Process(Symmetric, size=2): ...


N: Final[int] = 1


def local(n: int) -> int:
    return n


class Counter(Spec):
    n: Annotated[int, Interval(ge=0, le=LARGEST)]

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def count(self) -> None:
        self.n = 1 - self.n


"""


def is_hermetic_with(more: str, sizes: str = "LARGEST = 1\n") -> bool:
    texts = {"specs/counter.py": SPEC + more, "specs/sizes.py": sizes}
    modules = [
        UserModule(Path(path).stem, SourceFile(path, text), {"__file__": path})
        for path, text in texts.items()
    ]
    return is_hermetic(modules)


@pytest.mark.parametrize(
    "more",
    [
        "",
        "QUORUM: Final = len(Process) // 2 + 1 if N else -N",
        "ONES: Final = tuple(1 for _ in range(N))",
        "SIZE: Final = sizes.LARGEST",
        "FIRST: Final = one(Process)",
        "class Phase(Enum):\n    IDLE = 0\n    BUSY = N + 1",
        (
            "class Pair(NamedTuple):\n    left: Process\n    right: Phase | None = None\n\n"
            "class Phase(Enum):\n    IDLE = 'idle'"
        ),
        (
            "P = TypeVar('P', bound=Process)\n\ndef twice(f: Callable[[P], bool], p: P) -> bool:\n"
            "    return f(p) and f(p)"
        ),
        (
            "class Clock(Component):\n    now: int\n    def __init__(self) -> None:\n"
            "        self.now = 0"
        ),
    ],
)
def test_a_module_of_pure_definitions_is_hermetic(more: str) -> None:
    assert is_hermetic_with(more)


@pytest.mark.parametrize(
    "more",
    [
        "M: Final = len(os.environ)",
        "M: Final = int(open(__file__).read()[:0] or 1)",
        "M: Final = len(__file__)",
        "M: Final = local(1)",
        "M: Final = max([1], key=local)",
        "M: Final = (lambda: 1)()",
        "M: Final = hash('text')",
        "M: Final = [*{'north', 'south'}]",
        "M: Final = [*set(['north', 'south'])]",
        "M: Final = len.__name__",
        "M: Final = len(f'{Process}')",
        "if N:\n    M = 2",
        "for M in range(2): ...",
        "try:\n    M = 1\nfinally:\n    pass",
        "from typing import sys",
        "from time import time",
        "def __getattr__(name: str) -> int:\n    return 1",
        "def f(x: Annotated[int, Interval(ge=0, le=id(N))]) -> None: ...",
        "def f() -> 'open(1)': ...",
        "def f() -> None:\n    x: Annotated[int, id(1)] = 0",
        "def f(x: int = id(1)) -> None: ...",
        "@cache\ndef f() -> None: ...",
        "@local\ndef f() -> None: ...",
        "@dataclass\nclass Pair:\n    left: int",
        "class Phase(Enum):\n    IDLE = 0\n    def __init__(self, n: int) -> None: ...",
        "class Base:\n    def __init_subclass__(cls) -> None: ...",
        "class Phase(type): ...",
        "class R(NamedTuple):\n    @property\n    def n(self) -> int: ...\nM = R().n",
        "class R(NamedTuple): ...\ndef R() -> int: ...\nM = R()",
        "class R(NamedTuple): ...\nR = LARGEST\nM = R()",
        "M = input()\nclass input(NamedTuple): ...",
        "len = local",
        "def max(n: int) -> int:\n    return n\n\nM: Final = max(1)",
        "from sizes import LARGEST as max\nM: Final = max(1)",
        "import sizes as max\nM: Final = max(1)",
    ],
)
def test_a_module_that_runs_other_code_is_not_hermetic(more: str) -> None:
    assert not is_hermetic_with(more)


def test_an_imported_module_must_be_hermetic_too() -> None:
    assert not is_hermetic_with("", "import os\nLARGEST = len(os.sep)\n")


def test_a_rebound_builtin_is_not_trusted() -> None:
    assert not is_hermetic_with("M: Final = max(2, 1)", "LARGEST = 1\nmax = min\nN = max(1, 2)\n")


@pytest.mark.thorough
@pytest.mark.parametrize(
    "name",
    ["isis", "paxos", "two_phase_commit", "eager_reliable_broadcast", "leases", "tendermint"],
)
def test_the_shipped_specs_are_hermetic(name: str) -> None:
    loaded = load_spec_file(ROOT / f"specs/{name}.py", {})
    assert is_hermetic(loaded.local_modules())


@pytest.mark.parametrize(
    "more",
    [
        "class S:\n    @staticmethod\n    def values(): return [*open('n')]\nM = S.values()",
        "class E(Enum):\n    A = 0\n    @property\n    def n(self): return open('n')\nM = E.A.n",
        "def f(): return open('n').read()",
        "def f(): return lambda: [*map(open, ['n'])]",
        "def f(open): ...\ndef g(): return open('n')",
        "class Door:\n    open = open",
        "class Door:\n    open: bool\n    n: Annotated[int, max(['n'], key=open)]",
        "def f(): return input()",
        "def f(): return __loader__.get_data('n')",
        "def f(): return globals()['__builtins__']",
        "def f(): return len.__self__.open('n')",
        "def f(name): return getattr(len, name)",
        "def f(steps): return steps.gi_frame.f_builtins['open']('n')",
        "def f():\n    import os",
        "from sizes import __loader__ as loader",
        "from typing import get_type_hints",
    ],
)
def test_a_module_that_may_read_a_file_is_not_hermetic(more: str) -> None:
    assert not is_hermetic_with(more)


def test_a_field_or_local_may_have_the_name_of_an_impure_builtin() -> None:
    door = "class Door:\n    open: bool = False\n    def f(self, id): return lambda: self.open + id"
    assert is_hermetic_with(door)
