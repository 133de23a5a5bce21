"""Bind a driver to its spec: compare their states, find its methods, translate their arguments."""

from __future__ import annotations

import inspect
import io
import os
import pickle
import sys
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from collections.abc import Set as AbstractSet
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum
from types import FunctionType
from typing import Final, TypeVar, assert_never, get_args, get_origin

from modelcheck.engines.model import INIT_ACTION, ActionInfo, Signature
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.value_conversion import Labelled
from modelcheck.ir import values as val
from modelcheck.ir.values import Value
from modelcheck.lang import Spec
from modelcheck.lang.lazy_annotations import signature_of
from modelcheck.lang.sorts import Sort
from modelcheck.source.quoting import did_you_mean, escape_controls
from modelcheck.testing.driving.driver import REFUSES, Drives
from modelcheck.testing.driving.errors import DriverError, driver_error
from modelcheck.testing.driving.graph import START
from modelcheck.tier_runtime.structure import PyObject, leaf_text

_Expected = TypeVar("_Expected")
CHOICES: Final = "choices"
_RESERVED: Final = frozenset({START, "state", "stop", "elements", "parameters"})


class Comparison:
    """Equality up to representation, as `Drives` documents it for each kind of value."""

    def __init__(self, classes: Mapping[str, type]) -> None:
        """Take the spec's classes by name."""
        self._classes = classes

    def matches(self, value: Value, obj: PyObject) -> bool:
        """Return whether `obj` represents `value`, whose kind directs the comparison."""
        match value:
            case None | bool() | int() | str():
                return bool(obj == value)
            case val.Atom():
                return self._matches_atom(value, obj)
            case val.Text():
                return bool(obj == "".join(value))
            case frozenset():
                return _is_collection(obj) and _pair_off(value, obj, self.matches)
            case tuple():
                return self._matches_in_order(
                    value, [*obj.items()] if isinstance(obj, Mapping) else obj
                )
            case val.Record():
                return self._matches_record(value, obj)
            case val.MapValue(items):
                return isinstance(obj, Mapping) and self._matches_items(
                    items, obj, isinstance(obj, Counter)
                )
            case val.BagValue(counts) if isinstance(obj, Mapping):
                return self._matches_items(counts, obj, ignores_zeros=True)
            case val.BagValue(counts):
                elements = [element for element, count in counts for _ in range(count)]
                is_bag = _is_collection(obj) and all(count > 0 for _, count in counts)
                return is_bag and _pair_off(elements, obj, self.matches)
            case _:
                assert_never(value)

    def _matches_atom(self, atom: val.Atom, obj: PyObject) -> bool:
        if isinstance(obj, Sort):
            return repr(obj) == atom.name
        cls = self._classes.get(atom.type_name)
        members: Mapping[str, PyObject] = (
            cls.__members__ if cls is not None and issubclass(cls, Enum) else {}
        )
        if isinstance(obj, Enum):
            kind = type(obj).__name__
            is_other_enum = kind != atom.type_name and kind in self._classes
            return not is_other_enum and (obj.name or repr(obj)) == atom.name
        if isinstance(obj, str) and (obj in members or obj == atom.name):
            return obj == atom.name
        if atom.name in members:
            return bool(members[atom.name].value == obj)
        return type(obj).__name__ == atom.type_name and leaf_text(obj) == atom.name

    def _matches_record(self, record: val.Record, obj: PyObject) -> bool:
        if val.is_tuple(record.type_name) or type(obj) in (tuple, list):
            return self._matches_in_order(record.values, obj)
        fields = zip(record.names, record.values, strict=True)
        if type(obj).__name__ == record.type_name:
            return all(
                hasattr(obj, name) and self.matches(value, getattr(obj, name))
                for name, value in fields
            )
        return isinstance(obj, Mapping) and self._matches_items([*fields], obj, ignores_zeros=False)

    def _matches_in_order(self, values: Sequence[Value], obj: PyObject) -> bool:
        is_sequence = _is_collection(obj) and not isinstance(obj, AbstractSet)
        return is_sequence and len(values) == len(obj) and all(map(self.matches, values, obj))

    def _matches_items(
        self, items: Sequence[tuple[Value, Value]], obj: PyObject, ignores_zeros: bool
    ) -> bool:
        def kept(pairs: Collection[tuple[PyObject, PyObject]]) -> list[tuple[PyObject, PyObject]]:
            return [pair for pair in pairs if not (ignores_zeros and pair[1] == 0)]

        return _pair_off(kept(items), kept(obj.items()), self._matches_in_order)


def _is_collection(obj: object) -> bool:
    return isinstance(obj, Collection) and not isinstance(obj, (str, bytes, Mapping))


def _pair_off(
    values: Collection[_Expected],
    objects: Collection[PyObject],
    matches: Callable[[_Expected, PyObject], bool],
) -> bool:
    """Return whether each object matches a different value, and no value is left."""
    if len(values) != len(objects):
        return False
    remaining = [*values]
    for obj in objects:
        index = next((n for n, value in enumerate(remaining) if matches(value, obj)), None)
        if index is None:
            return False
        del remaining[index]
    return True


def format_object(obj: PyObject) -> str:
    """Return the `repr` of an object on one line, with the members of sets in a fixed order."""
    cls: object = type(obj)
    if cls in (set, frozenset) and obj:
        return f"{{{', '.join(sorted(map(format_object, obj)))}}}"
    if cls is dict:
        items = (f"{format_object(key)}: {format_object(item)}" for key, item in obj.items())
        return f"{{{', '.join(items)}}}"
    return escape_controls(repr(obj))


@dataclass(frozen=True)
class Method:
    """A driver's method; `refusals` is `None` without `@refuses`."""

    name: str
    takes_choices: bool
    refusals: tuple[type[Exception], ...] | None


def spec_of(driver: type) -> type[Spec]:
    """Return the `S` of the nearest base `Drives[S]`.  Raises: `DriverError`."""
    for cls in driver.__mro__:
        for base in vars(cls).get("__orig_bases__", ()):
            origin: object = get_origin(base)
            if Drives in getattr(origin, "__mro__", ()):
                for arg in get_args(base):
                    if isinstance(arg, type) and issubclass(arg, Spec):
                        return arg
    fix = f"declare it as `class {driver.__name__}(Drives[YourSpec])`, with the spec's class"
    raise error_at(driver, f"`{driver.__name__}` names no spec", fix)


def find_methods(driver: type, signature: Signature, exclude: Collection[str]) -> dict[int, Method]:
    """Return the methods for `INIT_ACTION` and the actions not in `exclude`, by index.

    Raises: `DriverError` if one is missing or has other parameters.
    """
    names = [action.name for action in signature.actions]
    for name in exclude:
        if name not in names:
            fix = did_you_mean(name, names) or f"name one of {', '.join(names)}"
            raise error_at(driver, f"`exclude` has `{name}`, which is not an action", fix)
    wanted = {INIT_ACTION: (START, ActionInfo(START))} | {
        index: (_method_name(action.name), action)
        for index, action in enumerate(signature.actions)
        if action.name not in exclude
    }
    _check_none_missing(driver, [*wanted.values(), ("state", ActionInfo("state"))])
    return {index: _describe(driver, name, action) for index, (name, action) in wanted.items()}


def _method_name(action: str) -> str:
    return f"do_{action}" if action in _RESERVED else action.replace(".", "_")


def _declaration(name: str, action: ActionInfo) -> str:
    return f"`def {name}({', '.join(('self', *action.parameters))})`"


def _check_none_missing(driver: type, wanted: list[tuple[str, ActionInfo]]) -> None:
    abstract: Collection[str] = getattr(driver, "__abstractmethods__", ())
    missing = [
        (name, action)
        for name, action in wanted
        if name in abstract or not callable(getattr(driver, name, None))
    ]
    if not missing:
        return
    names = ", ".join(f"`{name}`" for name, _ in missing)
    fix = f"add {', '.join(_declaration(*method) for method in missing)}"
    if actions := [action.name for name, action in missing if name not in _RESERVED]:
        fix += f", or pass `exclude={actions}` to `drive`"
    raise error_at(driver, f"`{driver.__name__}` has no method {names}", fix)


def _describe(driver: type, name: str, action: ActionInfo) -> Method:
    function = getattr(driver, name)
    signature = signature_of(function)
    takes_choices = CHOICES in signature.parameters and CHOICES not in action.parameters
    is_unbound = inspect.isfunction(inspect.getattr_static(driver, name))
    arguments = ("self", *action.parameters) if is_unbound else action.parameters
    try:
        bound = signature.bind(*arguments, **({CHOICES: ()} if takes_choices else {}))
    except TypeError:
        is_valid = False
    else:  # Other names are fine, but the action's names in another order are a mistake.
        pairs = (pair for pair in bound.arguments.items() if isinstance(pair[1], str))
        is_valid = all(own == given for own, given in pairs if own in action.parameters)
    if not is_valid:
        cause = f"`{driver.__name__}.{name}` has the wrong parameters"
        raise error_at(function, cause, f"write {_declaration(name, action)}")
    return Method(name, takes_choices, getattr(function, REFUSES, None))


def error_at(definition: object, cause: str, fix: str) -> DriverError:
    """Return an error that starts with the file and line of a class or function, if known."""
    if inspect.isclass(definition) or inspect.isfunction(definition):
        with suppress(OSError, TypeError, ValueError):
            path, line = inspect.getfile(definition), inspect.getsourcelines(definition)[1]
            cause = f"{os.path.relpath(path)}:{line}: {cause}"
    return driver_error(cause, fix)


# --- Translate the engine's objects into instances of the classes that the test has imported.
#
# The engine executes the spec's file itself, with the model's parameters, so its sorts, enums and
# records are other classes than the test's.  Pickling with persistent ids swaps them in a deep
# copy.


class Translator:
    """Copies arguments for a driver of the imported class `spec`."""

    def __init__(self, program: Program, spec: type) -> None:
        self._program = program
        self._spec = spec
        self._elements: dict[tuple[type, int], Sort] = {}

    def translate(self, obj: PyObject) -> PyObject:
        """Return a deep copy of an argument or choice of a transition."""
        if isinstance(obj, Labelled):
            runtime: PyObject = self._program.runtime
            obj = runtime.runner.instances.heap.thawers[getattr(obj, "node")]()  # noqa: B009  # of a subclass
        if obj is None or type(obj) in (bool, int, str):
            return obj
        if isinstance(obj, Sort):
            return self._element(self._imported(type(obj)), obj.index)
        replacements: list[object] = []
        counterpart = self._counterpart

        class Pickler(pickle.Pickler):
            def persistent_id(self, obj: object) -> int | None:
                if not isinstance(obj, type | FunctionType | Sort):
                    return None
                replacements.append(counterpart(obj))
                return len(replacements) - 1

        class Unpickler(pickle.Unpickler):
            def persistent_load(self, pid: int) -> object:
                return replacements[pid]

        buffer = io.BytesIO()
        Pickler(buffer).dump(obj)
        return Unpickler(io.BytesIO(buffer.getvalue())).load()

    def elements(self, sort: PyObject) -> list[Sort]:
        """Return the model's elements of an imported sort."""
        loaded: PyObject = self._program.classes.get(sort.__name__, sort)
        return [self._element(sort, index) for index in range(len(loaded))]

    def _counterpart(self, obj: object) -> object:
        if isinstance(obj, Sort):
            return self.translate(obj)
        return self._imported(obj) if isinstance(obj, type) else obj

    def _imported(self, cls: type) -> type:
        """Return the test's version of a class, or `cls` if there is none."""
        is_own = cls.__module__ == self._program.spec_class.__module__
        namespace = _globals_of(self._spec) if is_own else _module_globals(cls.__module__)
        first, *rest = cls.__qualname__.split(".")
        found = namespace.get(first)
        for name in rest:
            found = getattr(found, name, None)
        return found if isinstance(found, type) else cls

    def _element(self, sort: PyObject, index: int) -> Sort:
        """Return an element of an imported sort, which may be smaller than in the model."""
        if (sort, index) not in self._elements:
            if index < len(sort):
                element = [*sort][index]
            else:
                element = object.__new__(sort)
                object.__setattr__(element, "index", index)
            self._elements[sort, index] = element
        return self._elements[sort, index]


def _globals_of(cls: type) -> Mapping[str, object]:
    """Return the globals of a class's module, even if that is not in `sys.modules`."""
    methods = (value for value in vars(cls).values() if isinstance(value, FunctionType))
    namespaces = (method.__globals__ for method in methods)
    own = (namespace for namespace in namespaces if namespace.get(cls.__name__) is cls)
    return next(own, None) or _module_globals(cls.__module__)


def _module_globals(name: str) -> Mapping[str, object]:
    return vars(sys.modules[name]) if name in sys.modules else {}
