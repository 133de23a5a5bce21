"""A trace function that finds the uses of a statistic which call no method of its mask.

Each line of this table would take one branch with a `WriteOnly`, and another with some number:

    type(calls) is int and calls > 9          code that runs asks for an exact type
    try: timedelta(seconds=total) > LIMIT     a function in C raises `TypeError`, which is caught
    outer = total; total = 0.0                a timer has no mask until `outer` is put back

The tracer cannot see operands, so it takes any such test or error for a use of an eager statistic.
Plain counters are too common in libraries for that.  One counts as read only if the call or the
`is` *mentions* it, by containing one of these:

    type(calls), type(self.calls)             a variable or an attribute that has a mask
    type(STATS[name])                         one that has a dict, list or tuple with a mask
    type(total())                             a call that has returned a mask
"""

from __future__ import annotations

import dis
import gc
import sys
from bisect import bisect
from collections import ChainMap, defaultdict
from collections.abc import Callable, Iterator
from functools import partial
from inspect import getattr_static
from itertools import islice, pairwise
from operator import attrgetter
from types import CodeType, FrameType
from typing import Final, TypeAlias

from modelcheck.engines.python.tier.watching.eager_statistics import EagerStatistics
from modelcheck.engines.python.tier.watching.library_statistics import WriteOnly
from modelcheck.engines.python.tier.watching.module_kinds import ModuleKinds
from modelcheck.lang.order import is_a
from modelcheck.tier_runtime.structure import PyObject

_COMPARISONS: Final = frozenset({"__eq__", "__ne__", "__lt__", "__le__", "__gt__", "__ge__"})
"""Those of a number return `NotImplemented` for a mask."""
_TESTS: Final = frozenset({"CALL", "CALL_KW", "CALL_FUNCTION_EX", "IS_OP"})
_VARIABLE_LOADS: Final = ("LOAD_GLOBAL", "LOAD_DEREF", "LOAD_FAST", "STORE_FAST_LOAD_FAST")
"""The prefixes of the instructions that load a variable, or two."""

_Expression: TypeAlias = list[dis.Instruction]
"""The instructions of a call or an `is`, with those of its operands."""


class MaskTracer:
    """Sets `has_bypassed_mask` if the user's code or a library's may have made such a use.

    If the use mentions a statistic, it also counts as a read of a mask.
    """

    def __init__(self, statistics: EagerStatistics, modules: ModuleKinds) -> None:
        self._statistics, self._modules = statistics, modules
        self._tests: dict[CodeType, list[_Expression]] = {}
        """For each function that has run, the expressions that may tell a mask from a number."""
        self._mask_results = defaultdict[CodeType, set[object]](set)
        """For each function, the source positions of the calls that have returned a mask to it."""

    def trace(self, run: Callable[[], PyObject]) -> PyObject:
        """Return `run()`, which must start from a masked version."""
        previous = sys.gettrace()
        sys.settrace(self._on_call)
        try:
            return run()
        finally:
            sys.settrace(previous)

    def _on_call(self, frame: FrameType, _event: str, _argument: object) -> PyObject:
        if not self._modules.is_watched(frame.f_globals.get("__name__")):
            return None
        code = frame.f_code
        if code not in self._tests:
            self._tests[code] = [*map(partial(_enclosing_expression, code), _mask_tests(frame))]
            self._statistics.has_bypassed_mask |= _may_tell_mask_from_number(frame)
        frame.f_trace_lines = bool(self._tests[code]) or self._statistics.mask_usage.has_timers
        return self._on_event

    def _on_event(self, frame: PyObject, event: str, argument: PyObject) -> PyObject:
        is_type_error = event == "exception" and issubclass(argument[0], TypeError)
        self._statistics.has_bypassed_mask |= is_type_error or self._statistics.has_unmasked_timer
        if is_type_error and not self._is_from_traced_callee(argument[2]):
            self._count_read(frame, _enclosing_expression(frame.f_code, frame.f_lasti))
        self._check_line(frame)
        if type(argument) is WriteOnly:  # The function returns or yields it.
            caller = frame.f_back
            self._mask_results[caller.f_code].add(_position(caller))
            self._check_line(caller)
        return self._on_event

    def _is_from_traced_callee(self, traceback: PyObject) -> bool:
        """Return whether the function that has raised has already been examined for it."""
        inner = traceback.tb_next
        return inner is not None and inner.tb_frame.f_code in self._tests

    def _check_line(self, frame: FrameType) -> None:
        for test in self._tests.get(frame.f_code, ()):
            if frame.f_lineno in map(attrgetter("positions.lineno"), test):
                self._count_read(frame, test)

    def _count_read(self, frame: FrameType, expression: _Expression) -> None:
        """Count a read of a mask if an expression mentions one."""
        results = self._mask_results[frame.f_code]
        variables = ChainMap(frame.f_locals, frame.f_globals)
        mentioned: list[PyObject] = [None]  # The last is what a chain of attributes has reached.
        for previous, instruction in pairwise(expression[:1] + expression):
            if instruction.opname.startswith(_VARIABLE_LOADS):
                loaded = instruction.argval
                mentioned += map(variables.get, loaded if type(loaded) is tuple else (loaded,))
            elif instruction.opname == "LOAD_ATTR":
                mentioned.append(getattr_static(mentioned[-1], instruction.argval, None))
            elif _is_constant_subscript(previous, instruction) and type(mentioned[-2]) is dict:
                # `STATS["label"]` mentions one item, and not the counters beside it.
                mentioned[-2:] = [mentioned[-2].get(previous.argval)]
            else:
                mentioned.append(None)
        has_masked_call = any(instruction.positions in results for instruction in expression)
        if has_masked_call or any(map(_has_mask, mentioned)):
            self._statistics.mask_usage.reads += 1


class ListMaskTracer:
    """Finds the same tests and errors for the masks of `stored_orders.py`."""

    def __init__(self, modules: ModuleKinds, on_use: Callable[[str], object]) -> None:
        """`on_use` takes the name of a function that may have used a mask."""
        self._modules, self._on_use = modules, on_use
        self._examined: set[CodeType] = set()

    def trace(self, run: Callable[[], PyObject]) -> PyObject:
        previous = sys.gettrace()
        sys.settrace(self._on_event)
        try:
            return run()
        finally:
            sys.settrace(previous)

    def _on_event(self, frame: FrameType, event: str, argument: PyObject) -> PyObject:
        if not self._modules.is_watched(frame.f_globals.get("__name__")):
            return None
        frame.f_trace_lines = False
        is_use = event == "exception" and _may_be_about_a_type(frame, argument[0])
        if frame.f_code not in self._examined:
            self._examined.add(frame.f_code)
            is_use = _may_tell_mask_from_number(frame)
        if is_use:
            self._on_use(frame.f_code.co_qualname)
        return self._on_event


def _may_be_about_a_type(frame: FrameType, error: type) -> bool:
    """Return whether an error is a `TypeError`, or the `ValueError` that `marshal` has for one."""
    is_marshal = error is ValueError and not {"dump", "dumps"}.isdisjoint(frame.f_code.co_names)
    return is_marshal or issubclass(error, TypeError)


def _may_tell_mask_from_number(frame: FrameType) -> bool:
    """Return whether a function has `type(x)`, `x is 1`, `y.__lt__` or `hasattr(x, "append")`."""
    return any(_mask_tests(frame)) or any(value is type for value in frame.f_locals.values())


def _mask_tests(frame: FrameType) -> Iterator[int]:
    """Yield the offset, which is never zero, of the first instruction of each of those forms."""
    listing = [*dis.get_instructions(frame.f_code)]
    instructions = [(each.opname, each.argval) for each in listing]
    names = ChainMap(frame.f_locals, frame.f_globals, frame.f_builtins)
    for index, instruction in enumerate(listing):
        match instructions[index : index + 3]:
            case [("LOAD_GLOBAL", "type"), (_, "self"), ("CALL" | "PRECALL", _)]:
                pass
            case [("LOAD_GLOBAL" | "LOAD_FAST" | "LOAD_FAST_BORROW", name), *_] if (
                names.get(name) is type
            ):
                yield instruction.offset
            case [("LOAD_GLOBAL", "hasattr" | "getattr"), *_] if "append" in frame.f_code.co_consts:
                yield instruction.offset
            case [("LOAD_CONST" | "LOAD_SMALL_INT", value), ("IS_OP", _), *_] if type(value) is int:
                yield instruction.offset
            case [("LOAD_ATTR" | "LOAD_METHOD", name), *_] if name in _COMPARISONS:
                yield instruction.offset
            case _:
                pass


def _enclosing_expression(code: CodeType, offset: int) -> _Expression:
    """Return the innermost call or `is` around the instruction at an offset, or else nothing."""
    listing = [*dis.get_instructions(code)]
    index = bisect(listing, offset, key=attrgetter("offset")) - 1
    for outer in listing[index:]:
        if outer.opname in _TESTS and _is_within(outer, listing[index]):
            return [*filter(partial(_is_within, outer), listing)]
    return []


def _is_constant_subscript(key: dis.Instruction, operation: dis.Instruction) -> bool:
    is_subscript = operation.opname == "BINARY_SUBSCR" or operation.argrepr == "[]"  # since 3.14
    return is_subscript and key.opname in {"LOAD_CONST", "LOAD_SMALL_INT"}


def _position(frame: FrameType) -> object:
    """Return the source position of the instruction that a frame is executing."""
    return next(islice(frame.f_code.co_positions(), frame.f_lasti // 2, None))


def _is_within(outer: dis.Instruction, inner: dis.Instruction) -> bool:
    """Return whether the source text of one instruction contains that of another."""
    (start, end), (inner_start, inner_end) = _source_range(outer), _source_range(inner)
    return start <= inner_start <= inner_end <= end


def _source_range(instruction: PyObject) -> tuple[tuple[int, int], tuple[int, int]]:
    line, end_line, column, end_column = (number or 0 for number in instruction.positions)
    return (line, column), (end_line, end_column)


def _has_mask(value: PyObject) -> bool:
    """Return whether a value is a mask, or a container with one.  It runs no code of either."""
    parts = gc.get_referents(value) if is_a(value, (dict, list, tuple)) else [value]
    return id(WriteOnly) in map(id, map(type, parts))
