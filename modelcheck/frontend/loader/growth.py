"""Load a spec file at the sizes of a log, which are far beyond what can be model checked."""

from __future__ import annotations

import ast
import operator
from bisect import bisect_left
from collections.abc import Callable, Generator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from modelcheck.frontend.errors.growth import SizeNotAdjustable
from modelcheck.frontend.errors.loading import EachLengthMismatch
from modelcheck.frontend.loader.definition_graph import DefinitionGraph
from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.frontend.syntax.parameters import Declarations, find_parameters
from modelcheck.lang import Ordered
from modelcheck.lang.sorts import Sort, size_limit
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from pathlib import Path

    from modelcheck.frontend.loader.execution import UserModule
    from modelcheck.frontend.loader.loader import LoadedFile
    from modelcheck.source.span import Span

MAX_GROWN_SIZE: Final = 1 << 24

_OPERATORS: Final[Mapping[type[ast.operator], Callable[[int, int], int]]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.FloorDiv: operator.floordiv,
}


@contextmanager
def large_sorts() -> Generator[None]:
    """Allow sorts of up to `MAX_GROWN_SIZE` elements."""
    token = size_limit.set(MAX_GROWN_SIZE)
    try:
        yield
    finally:
        size_limit.reset(token)


def load_grown_file(path: Path, given: Mapping[str, str], sizes: Mapping[str, str]) -> LoadedFile:
    """Load a file with the user's parameters and the log's, inside `large_sorts()`.

    Raises: what `load_spec_file` raises.
    """
    try:
        return replace(load_spec_file(path, {**given, **sizes}), is_grown=True)
    except ConfigError as error:
        # The values of an `each` must also fit the sizes at which the spec is loaded first.
        flags = "".join(f" -p {name}={text}" for name, text in sizes.items())
        diagnostics = (
            replace(each, example=each.example + flags)
            if isinstance(each, EachLengthMismatch)
            else each
            for each in error.diagnostics
        )
        raise ConfigError(*diagnostics) from None


def size_parameters(
    file: LoadedFile, classes: Mapping[str, type], sizes: Mapping[str, int]
) -> dict[str, int]:
    """Return the parameter values that give each sort in `sizes` at least that many elements.

    A size such as `N - F` is set through its first parameter that enlarges it, unless `file`
    was loaded with a value for that one.
    Raises: `ConfigError` (MC881) if a sort is too small and cannot be enlarged.
    """
    solver = _SizeSolver(file)
    values: dict[str, int] = {}
    for name, size in sizes.items():
        sort = classes[name]
        if size > 0 and issubclass(sort, Sort) and (solution := solver.solve(sort, size)):
            parameter, value = solution
            values[parameter] = max(value, values.get(parameter, value))
    return {name: value for name, value in values.items() if value != solver.current[name]}


class SortShape(NamedTuple):
    """A sort as it is loaded.  It `is_resizable` through a parameter that the user has not set."""

    size: int
    is_ordered: bool
    is_resizable: bool


def sort_shape(file: LoadedFile, sort: type) -> SortShape:
    """Return the shape of a sort of `file`."""
    size = len(sort) if issubclass(sort, Sort) else 0
    try:
        is_resizable = bool(size_parameters(file, {sort.__name__: sort}, {sort.__name__: size + 1}))
    except ConfigError:
        is_resizable = False
    return SortShape(size, issubclass(sort, Ordered), is_resizable)


def check_sizes(file: LoadedFile, classes: Mapping[str, type], sizes: Mapping[str, int]) -> None:
    """Raise `ConfigError` (MC881) if a sort is smaller than in `sizes`."""
    for name, size in sizes.items():
        sort = classes[name]
        if issubclass(sort, Sort) and len(sort) < size:
            raise _size_error(file, sort, size)


def _size_error(file: LoadedFile, sort: type[Sort], size: int) -> ConfigError:
    """Return the error for a sort that cannot be given `size` elements."""
    hint = f"declare it with a parameter as its size: `size={len(sort)}`"
    span = _SizeSolver(file).declaration(sort)[1]
    return ConfigError(SizeNotAdjustable(sort.__name__, len(sort), size, hint, span=span))


class _Size(NamedTuple):
    """An integer expression as a function of the values of its `parameters`."""

    parameters: tuple[str, ...]
    evaluate: Callable[[Mapping[str, int]], int]


def _constant(value: int) -> _Size:
    def evaluate(_: Mapping[str, int]) -> int:
        return value

    return _Size((), evaluate)


def _combined(apply: Callable[[int, int], int], first: _Size, second: _Size) -> _Size:
    def evaluate(values: Mapping[str, int]) -> int:
        return apply(first.evaluate(values), second.evaluate(values))

    return _Size((*first.parameters, *second.parameters), evaluate)


class _SizeSolver:
    """Inverts the expressions that give the sizes of sorts.  Parameters have their `-p` names."""

    def __init__(self, file: LoadedFile) -> None:
        self._file = file
        self._graph = DefinitionGraph(file.user_module)
        self._declarations: dict[str, Declarations] = {}
        self.current: dict[str, int] = {}
        """The values of the parameters that were met."""

    def solve(self, sort: type[Sort], wanted: int) -> tuple[str, int] | None:
        """Return a parameter and its least value that gives `wanted` elements, if one is free."""
        size, span = self.declaration(sort)
        fixed = [each for each in size.parameters if each in self._file.resolved_names.values()]
        for name in size.parameters if wanted <= MAX_GROWN_SIZE else ():
            value = self._least_value(size, name, wanted)
            if value is not None and name not in fixed:
                return name, value
            if value is not None and len(sort) < wanted:
                hint = f"remove `-p {name}=...`, or write `-p {name}={value}`"
                raise ConfigError(
                    SizeNotAdjustable(sort.__name__, len(sort), wanted, hint, span=span)
                )
            if value is not None:
                return None
        if len(sort) < wanted:
            raise _size_error(self._file, sort, wanted)
        return None

    def declaration(self, sort: type[Sort]) -> tuple[_Size, Span]:
        """Return the size of a sort, and where it is written."""
        module, name = self._file.user_module(sort.__module__), sort.__qualname__
        constant = _constant(len(sort))
        if module is None:
            return constant, self._file.specs[0].span
        declared = self._declared(module)
        place = declared.parameters.get(name) or declared.computed.get(name)
        span = self._file.specs[0].span if place is None else place.span
        return self._named(module, name) or constant, span

    def _least_value(self, size: _Size, name: str, wanted: int) -> int | None:
        """Bisect; return `None` if the size does not increase with the parameter."""

        def size_at(value: int) -> int:
            return size.evaluate({**self.current, name: value})

        try:
            if size_at(4 * MAX_GROWN_SIZE) <= max(size_at(self.current[name]), wanted - 1):
                return None
            return bisect_left(range(4 * MAX_GROWN_SIZE), wanted, key=size_at)
        except ZeroDivisionError:
            return None

    def _declared(self, module: UserModule) -> Declarations:
        if module.name not in self._declarations:
            self._declarations[module.name] = find_parameters(module.tree, module.source)
        return self._declarations[module.name]

    def _named(self, user: UserModule, name: str) -> _Size | None:
        """Return the value of an integer constant, or the size of a sort."""
        home, name = self._graph.find_definition((user.name, name))
        module = self._file.user_module(home)
        if module is None:
            return None
        declared, value = self._declared(module), module.namespace.get(name)
        if isinstance(value, type) and issubclass(value, Sort):
            value = len(value)
        if type(value) is not int:
            return None
        if name in declared.parameters:
            qualified = name if home == self._file.name else f"{home}.{name}"
            self.current[qualified] = value
            return _Size((qualified,), operator.itemgetter(qualified))
        computed = declared.computed.get(name)
        size = None if computed is None else self._expression(module, computed.expression)
        return size or _constant(value)

    def _expression(self, module: UserModule, node: ast.expr) -> _Size | None:
        match node:
            case ast.Constant(value=int(value)):
                return _constant(value)
            case ast.Name(id=name) | ast.Call(ast.Name(id="len"), [ast.Name(id=name)]):
                return self._named(module, name)
            case ast.Attribute(ast.Name(id=owner), name):
                imported = self._file.user_module(
                    getattr(module.namespace.get(owner), "__name__", "")
                )
                return None if imported is None else self._named(imported, name)
            case ast.BinOp(left, op, right) if type(op) in _OPERATORS:
                first, second = self._expression(module, left), self._expression(module, right)
                if first is None or second is None:
                    return None
                return _combined(_OPERATORS[type(op)], first, second)
            case _:
                return None
