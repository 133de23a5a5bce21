"""Bound the work of a live instance in a model that is too large to search.

Work is counted, not timed, so that a walk is the same on every machine.
"""

from __future__ import annotations

import ast
from collections.abc import Callable, Iterable, Sequence, Sized
from dataclasses import replace
from math import inf
from random import Random
from typing import Final

from modelcheck.crosscheck.instance import SpecFile, Undecidable
from modelcheck.crosscheck.rules import Namespace
from modelcheck.crosscheck.values import PyObject
from modelcheck.lang import Disabled, subsets

NO_VALUE: Final = (Undecidable, Disabled)
"""What a claim raises if it has neither a value nor an error."""

_MAX_LISTED_ELEMENTS: Final = 6
"""The subsets of a larger set are sampled."""
_MAX_LISTED_NUMBERS: Final = 64
SAMPLE_SIZE: Final = 8
_MAX_CALL_WORK: Final = 200_000
"""The loop iterations after which a call is abandoned."""


class WorkMeter:
    """Counts calls and loop iterations; a call that takes too many raises `Undecidable`."""

    def __init__(self) -> None:
        self.work, self._max_work = 0, inf  # the module itself may take any time
        self.allowance = _MAX_CALL_WORK
        """The work that each later call may take."""

    def start_call(self) -> None:
        """Give the next call its allowance."""
        self.work += 10
        self._max_work = self.work + self.allowance

    def instrument(self, file: SpecFile) -> SpecFile:
        """Return the file, with its loops counted by this meter."""

        def execute(
            rewrite: Callable[[ast.Module], ast.Module], hooks: Namespace
        ) -> Sequence[Namespace]:
            own = {
                "__count__": self._count,
                "__subsets__": _limit_subsets,
                "__options__": _limit_range,
            }
            return file.execute(lambda tree: rewrite(_limit_work(tree)), {**hooks, **own})

        return replace(file, execute=execute)

    def charge(self, work: int) -> None:
        """Count work of the current call.  Raises: `Undecidable` beyond its allowance."""
        self.work += work
        if self.work > self._max_work:
            raise Undecidable

    def _count(self, iterable: Iterable[object]) -> Iterable[object]:
        self.charge(len(iterable) if isinstance(iterable, Sized) else 4)
        return iterable


def _limit_work(tree: ast.Module) -> ast.Module:
    """Count the iterations of loops, and keep choices from listing very many options."""
    chosen: set[ast.expr] = set()
    for node in [*ast.walk(tree)]:  # parents come first
        match node:
            case ast.For() | ast.comprehension():
                node.iter = _call("__count__", node.iter)
            case ast.Call(func=ast.Name(id="oneof") | ast.Attribute(attr="oneof"), args=[options]):
                chosen.add(options)
                node.args = [_call("__options__", options)]
            case ast.Call(func=ast.Name(id="subsets") | ast.Attribute(attr="subsets")):
                node.func = _call("__subsets__", node.func, ast.Constant(node in chosen))
            case _:
                pass
    return ast.fix_missing_locations(tree)


def _call(name: str, *arguments: ast.expr) -> ast.expr:
    return ast.copy_location(ast.Call(ast.Name(name, ast.Load()), [*arguments], []), arguments[0])


def _limit_range(options: PyObject) -> PyObject:
    """Return the options of a choice; of a long range, only its ends and a sample."""
    if not isinstance(options, range) or not options[_MAX_LISTED_NUMBERS:]:
        return options
    random = Random(0)  # noqa: S311  # a replay must be offered the same options
    bounds = options.start, options.stop, options.step
    return [options[0], options[-1], *(random.randrange(*bounds) for _ in range(SAMPLE_SIZE - 2))]


def _limit_subsets(function: PyObject, is_chosen: bool) -> PyObject:
    """Return `subsets`; for a choice from a large set, with only a few of each size."""

    def sample(elements: Iterable[object], **bounds: int) -> list[frozenset[object]]:
        members = [member for (member,) in subsets(elements, size=1)]
        if len(members) <= (_MAX_LISTED_ELEMENTS if is_chosen else 2 * _MAX_LISTED_ELEMENTS):
            return subsets(members, **bounds)
        if not is_chosen:
            raise Undecidable
        random = Random(0)  # noqa: S311  # a replay must be offered the same options
        size, most = bounds.get("size"), bounds.get("max")
        low, high = (bounds.get("min", 0), most) if size is None else (size, size)
        sizes = [n for n in range(len(members) + 1) if low <= n and (high is None or n <= high)]
        return [frozenset(random.sample(members, n)) for n in sizes * 3]

    return sample if function is subsets else function
