"""The table of clocks and sources of randomness, and searches for their uses in a spec's modules.

Whatever library a step calls, the real time and random numbers come from a few functions that are
written in C.  Each is a *source*.  For example, `uuid.uuid4()` ends in the source `os.urandom`.
`input_guard.py` watches for calls of sources while a step runs, and refuses the spec.

Watching slows a step down, so only a spec for which `may_reach_source` is true is watched.
Invariant: it is true of any spec that the guard would refuse.  Otherwise `holds` may be false.

To add a source, add a row to `SOURCES`.  If one of `_QUIET_MODULES` leads to it, also add the name
by which a spec would get there to `_SUSPECT_NAMES`.

Tests: `tests/verdicts/test_folders.py`.
"""

from __future__ import annotations

import ast
import itertools
import random
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import date
from functools import partial
from types import BuiltinFunctionType, ModuleType
from typing import Final, NamedTuple

from modelcheck.compiler.python_tier.effects import last_name
from modelcheck.compiler.python_tier.installed_sources import imported_packages
from modelcheck.compiler.python_tier.observations import PLAIN_MODULES, unknown_imports
from modelcheck.lang.order import is_a
from modelcheck.loader.execution import UserModule
from modelcheck.loader.lints.effects import CLOCK_FUNCTIONS, IS_CLOCK, IS_RANDOM
from modelcheck.loader.syntax.traversal import of_type, walk
from modelcheck.tier_runtime.structure import PyObject

SHARED_GENERATOR: Final = vars(random)["_inst"]
"""The generator behind `random.random()`.  Any other is refused only if it has no seed."""


def _is_anything(_: object) -> bool:
    return True


def _is_module(owner: object) -> bool:
    return isinstance(owner, ModuleType)


def _is_time_module(owner: object) -> bool:
    return owner is time


def _is_date_class(owner: object) -> bool:
    return isinstance(owner, type) and issubclass(owner, date)


def _is_shared_generator(owner: object) -> bool:
    return owner is SHARED_GENERATOR


class Source(NamedTuple):
    """A kind of source, and how its calls are judged."""

    cause: str
    """The phrase for the message, such as "is random"."""
    is_owner: Callable[[object], bool] = _is_anything
    """Tests the function's `__self__`, since other functions may have the same name."""
    is_wall_clock: bool = False
    """Whether `time_machine` replaces its result while that package is travelling."""
    time_argument: int | None = None
    """The index of an argument that it uses instead of the clock, as in `time.gmtime(0)`."""
    has_effect: bool = False
    """Whether a call matters even if its result is only logged."""
    hint: str | None = None
    """The help, if the usual advice to patch the function does not fit."""


FILE: Final = Source(
    "keeps state in a file",
    has_effect=True,
    hint="use `unittest.mock.patch` to keep the file's contents in a field",
)
"""A file that steps both read and write.  It is not in `SOURCES`, as no single call shows that."""
DRAW: Final = Source(IS_RANDOM, _is_shared_generator)
"""The two methods on which all draws of `random` are built.  A seed makes them repeatable."""
SEED: Final = DRAW._replace(
    has_effect=True, hint="give it a seed, or replace it by an object whose methods use `oneof`"
)
"""The seeding of a generator by the system, as in `random.Random()`."""
DATE_METHODS: Final = ("now", "utcnow", "today")
_CLOCK: Final = Source(IS_CLOCK, _is_time_module)
_WALL_CLOCK: Final = _CLOCK._replace(is_wall_clock=True)
_SYSTEM_RANDOM: Final = Source(IS_RANDOM, _is_module)

SOURCES: Final[Mapping[str, Source]] = {
    # `time` and `datetime`.  A later row replaces an earlier one.
    **{name + unit: _CLOCK for name in CLOCK_FUNCTIONS for unit in ("", "_ns")},
    "time": _WALL_CLOCK,
    "time_ns": _WALL_CLOCK,
    "gmtime": _WALL_CLOCK._replace(time_argument=0),
    "localtime": _WALL_CLOCK._replace(time_argument=0),
    "ctime": _WALL_CLOCK._replace(time_argument=0),
    "asctime": _WALL_CLOCK._replace(time_argument=0),
    "strftime": _WALL_CLOCK._replace(time_argument=1),
    **dict.fromkeys(DATE_METHODS, Source(IS_CLOCK, _is_date_class, is_wall_clock=True)),
    # `random`
    "random": DRAW,
    "getrandbits": DRAW,
    "seed": SEED,
    # `os` and `_uuid`
    "times": Source(IS_CLOCK, _is_module),
    "urandom": _SYSTEM_RANDOM,
    "getrandom": _SYSTEM_RANDOM,
    "generate_time_safe": _SYSTEM_RANDOM,
    "UuidCreate": _SYSTEM_RANDOM,
    # `time_machine` reads the real clock to advance its own.
    "original_time_ns": Source(IS_CLOCK, hint="pass `tick=False` to `time_machine.travel`"),
}
"""The sources by their `__name__`."""

_QUIET_MODULES: Final = {*PLAIN_MODULES} - {"time", "datetime", "random", "secrets", "uuid"}
"""The standard modules that reach a source only through one of `_SUSPECT_NAMES`, or `os.times`.

`PLAIN_MODULES` lists common ones, such as `json` and `os`.  Any other import may reach a source.
"""
_SUSPECT_NAMES: Final = frozenset(
    {"urandom", "getrandom", "CookieJar", "NormalDist", "kde_random", "__import__", "eval", "exec"}
    | {"open", "write_text", "write_bytes"}
)
_CALLERS_IN_C: Final = frozenset({"partial", "defaultdict", "map", "starmap", "iter"})
"""They make objects that call their first argument from C code."""


def source_of(function: PyObject) -> Source | None:
    """Return the row of a function, if it is a source that `time_machine` has not replaced."""
    if not is_a(function, BuiltinFunctionType):
        return None
    source = SOURCES.get(function.__name__)
    if source is None or not source.is_owner(function.__self__):
        return None
    hatch = getattr(sys.modules.get("time_machine"), "escape_hatch", None)
    return None if source.is_wall_clock and hatch and hatch.is_travelling() else source


def source_behind(holder: PyObject) -> Source | None:
    """Like `source_of`, but also look into a `partial` or a `defaultdict`."""
    if is_a(holder, partial):
        return source_of(holder.func)
    return source_of(holder.default_factory if is_a(holder, defaultdict) else holder)


def may_reach_source(modules: Sequence[UserModule]) -> bool:
    """Return whether `modules`, or code that they import, may call a clock or randomness."""
    nodes = walk(*(module.tree for module in modules))
    names = {*map(_name_of, nodes)}
    # An import at the top level has run, so it is harmless if it is of one of `modules`, which are
    # searched here.  An import in a function may load a further part of their packages.
    in_functions = walk(*of_type(nodes, ast.FunctionDef, ast.AsyncFunctionDef))
    has_relative_import = any(getattr(node, "level", 0) for node in in_functions)
    return bool(
        has_relative_import
        or unknown_imports(in_functions, (), _QUIET_MODULES)
        or unknown_imports(nodes, modules, _QUIET_MODULES)
        or names & _SUSPECT_NAMES
        or {"os", "times"} <= names.union(imported_packages(nodes).values())
    )


def mentions(module: UserModule, name: str) -> bool:
    """Return whether a module uses, imports or defines a name."""
    return name in map(_name_of, walk(module.tree))


def _name_of(node: ast.AST) -> str:
    return getattr(node, "name", last_name(node))


def indirect_uses(modules: Iterable[UserModule]) -> dict[str, list[ast.expr]]:
    """Return, by file, the expressions through which C code may call a source.

    No profile function sees such a call, as of `now = partial(time.time)`.  So a function counts as
    making it if it builds such an object, or names a variable that holds one.
    """
    files = {str(module.namespace.get("__file__")): walk(module.tree) for module in modules}
    wrapped: set[ast.AST] = set()  # `time.time` in the example
    holders: set[str] = set()  # `now`
    for node in itertools.chain.from_iterable(map(reversed, files.values())):  # children first
        match node:
            case ast.Call(args=[first, *_]) if last_name(node) in _CALLERS_IN_C:
                source = SOURCES.get(last_name(first))
                if source and source.time_argument is None:  # `map(time.ctime, stamps)` is fine.
                    wrapped.add(first)
            case ast.Assign([target]) | ast.AnnAssign(target) if wrapped:
                if not wrapped.isdisjoint(walk(node)):
                    holders.add(last_name(target))
            case _:
                pass
    uses: dict[str, list[ast.expr]] = {}
    for path, nodes in files.items():
        for node in of_type(nodes, ast.Name, ast.Attribute):
            if node in wrapped or last_name(node) in holders:
                uses.setdefault(path, []).append(node)
    return uses
