"""A fingerprint of a live object graph, by a breadth-first numbering that enters suspended frames.

Nothing is copied, so an object need only be readable.  The key is unsound, since it omits:

- globals and class attributes, of which it has only the identity;
- the order of most sets, addresses, tracebacks, loggers and a class's `_IGNORED_BY_KEYS`;
- whatever `gc.get_referents` does not show of a frame.  On Python 3.15, that includes the position
  of a `for` loop in a list, a tuple or a string.

A graph gets no key if it has an object with C fields that `_READERS` does not list.
"""

from __future__ import annotations

import _random
import array
import asyncio
import collections
import contextvars
import datetime as dt
import decimal
import functools
import gc
import hashlib
import inspect
import io
import itertools
import logging
import marshal
import operator
import re
import struct
import threading
import traceback
import types
import weakref
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import MISSING
from typing import Final, TypeAlias

from modelcheck.engines.python.paths.identity_hashes import has_constant_hash
from modelcheck.lang.intrinsics import current_run
from modelcheck.tier_runtime.structure import PyObject

_Reader: TypeAlias = Callable[[PyObject], Sequence[PyObject]]
"""Lists the parts of an object that code could observe."""

_SCALARS: Final = frozenset({type(None), bool, int, str, bytes, float, complex})
_WORD_BYTES: Final = struct.calcsize("P")
_MARSHAL_VERSION: Final = 2
"""Later versions record which equal values are one object."""
_ADDRESS: Final = re.compile(rb"Cancelled via cancel scope [0-9a-f]+")
"""anyio puts an address in the message of each cancellation."""
_MAX_SET_NESTING: Final = 2
"""Sets that lie deeper within the members of sets are left unsorted, which only costs merges."""


class _UnreadableError(Exception):
    """An object may have contents that no reader sees."""


class _SetMembers(list[PyObject]):
    """The members of a set.  They are numbered last, when most of them already have a number."""


def _frame(owner: PyObject, frame: types.FrameType | None) -> Sequence[PyObject]:
    """List the locals and the value stack.  The collector skips unbound locals, so add names."""
    if frame is None:
        return ()
    held = [part for part in gc.get_referents(owner) if type(part) is not types.FrameType]
    while held[-1] is None:  # "No exception is being handled" is either NULL or `None`.
        held.pop()
    return frame.f_lasti, *held, *frame.f_locals


def _future(future: PyObject) -> Sequence[PyObject]:
    flags = future._state, future._exception is None, future._asyncio_future_blocking  # noqa: SLF001
    is_unretrieved = future._log_traceback and not getattr(future, "is_specs_own", False)  # noqa: SLF001
    # The collector lists a subclass's attributes either as a dict or one by one, until `vars`.
    getattr(future, "__dict__", None)
    return *flags, is_unretrieved, *gc.get_referents(future)


def _task(task: PyObject) -> Sequence[PyObject]:
    name = task.get_name()
    has_counter = name.startswith("Task-")  # The default name has a number from a global counter.
    parts = (part for part in _future(task) if not (has_counter and part is name))
    return task._must_cancel, task.cancelling(), *parts  # noqa: SLF001


def _context(context: contextvars.Context) -> Sequence[PyObject]:
    items = (item for item in context.items() if item[0] is not current_run)
    return sorted(items, key=lambda item: item[0].name)


def _entries(mapping: PyObject) -> Sequence[PyObject]:
    return *dict.keys(mapping), *dict.values(mapping)


def _nothing(_: PyObject) -> Sequence[PyObject]:
    return ()


def _reduced(obj: PyObject) -> Sequence[PyObject]:
    try:
        return obj.__reduce__()[1:]
    except RuntimeError as error:  # Its dict or set has changed, so it will raise this too.
        return error.args


def _attributes(*names: str) -> _Reader:
    return lambda obj: [getattr(obj, name) for name in names]


_VIEWS: Final = ({0: 0}.keys(), {0: 0}.values(), {0: 0}.items())
_ITERABLES: Final[Sequence[PyObject]] = (
    *([], (), range(1), "", b"", set(), collections.deque()),
    *_VIEWS,
)
_EXCEPTIONS: Final = (BaseException, BaseExceptionGroup, AttributeError)
_READERS: Final[Mapping[type, _Reader]] = {
    # Collections, and subclasses of scalars
    list: list.copy,
    tuple: lambda items: [*tuple.__iter__(items)],
    dict: _entries,
    **dict.fromkeys((set, frozenset), lambda members: [_SetMembers(members)]),
    collections.OrderedDict: lambda mapping: [*collections.OrderedDict.items(mapping)],
    collections.defaultdict: lambda mapping: (mapping.default_factory, *_entries(mapping)),
    collections.deque: lambda items: (items.maxlen, *collections.deque.__iter__(items)),
    **dict.fromkeys((range, slice), _attributes("start", "stop", "step")),
    **{type(view): gc.get_referents for view in _VIEWS},
    bytearray: lambda data: [bytes(data)],
    array.array: lambda items: (items.typecode, items.tobytes()),
    int: lambda number: [int.__repr__(number)],
    float: lambda number: [float.hex(number)],
    str: lambda text: [str.__str__(text)],
    bytes: lambda data: [bytes.hex(data)],
    # Suspended code
    types.GeneratorType: lambda owner: _frame(owner, owner.gi_frame),
    types.CoroutineType: lambda owner: _frame(owner, owner.cr_frame),
    types.AsyncGeneratorType: lambda owner: (owner.ag_running, *_frame(owner, owner.ag_frame)),
    asyncio.Future: _future,
    asyncio.Task: _task,
    contextvars.Context: _context,
    contextvars.ContextVar: _attributes("name"),
    contextvars.Token: lambda token: (token.var, token.old_value, " used " in repr(token)),
    **dict.fromkeys((enumerate, zip, map, filter, reversed), _reduced),
    **{type(iter(iterable)): _reduced for iterable in _ITERABLES},
    # Code
    type: _attributes("__module__", "__qualname__"),
    types.ModuleType: _attributes("__name__"),
    types.CodeType: _attributes("co_filename", "co_qualname", "co_firstlineno", "co_code"),
    types.FunctionType: _attributes("__code__", "__closure__", "__defaults__", "__kwdefaults__"),
    types.MethodType: _attributes("__func__", "__self__"),
    types.BuiltinFunctionType: _attributes("__name__", "__self__"),
    types.MethodWrapperType: _attributes("__name__", "__self__"),
    functools.partial: _attributes("func", "args", "keywords"),
    **dict.fromkeys((operator.attrgetter, operator.itemgetter), _reduced),
    **dict.fromkeys((types.CellType, types.MappingProxyType, types.GenericAlias), gc.get_referents),
    # Others
    **dict.fromkeys((object, types.SimpleNamespace, types.TracebackType), _nothing),
    traceback.StackSummary: _nothing,
    **dict.fromkeys(_EXCEPTIONS, _attributes("args", "__cause__", "__context__")),
    OSError: _attributes("args", "__cause__", "__context__", "filename"),
    StopIteration: _attributes("value"),
    weakref.ref: lambda reference: (weakref.ref.__call__(reference), reference.__callback__),
    type(threading.Lock()): lambda lock: [lock.locked()],
    type(threading.RLock()): lambda lock: [repr(lock).partition(" at ")[0]],
    threading.local: _nothing,
    _random.Random: lambda generator: [hash(_random.Random.getstate(generator))],
    re.Pattern: _attributes("pattern", "flags"),
    struct.Struct: _attributes("format"),
    logging.Logger: _attributes("name"),
    **dict.fromkeys((io.BytesIO, io.StringIO), lambda file: (file.getvalue(), file.tell())),
    **dict.fromkeys(
        (
            itertools.count,
            decimal.Decimal,
            decimal.Context,
            dt.date,
            dt.datetime,
            dt.timedelta,
            dt.timezone,
        ),
        lambda obj: [repr(obj)],
    ),
}
_WRAPPERS: Final = frozenset(
    {"TaskStepMethWrapper", "FutureIter", "coroutine_wrapper"}
    | {"async_generator_asend", "async_generator_athrow"}
)
"""The names of the classes that no module exports, and of which the collector shows enough."""
_WITHOUT_DICT: Final = (type, types.ModuleType, logging.Logger, types.GenericAlias)


def slots_of(classes: Iterable[type]) -> list[types.MemberDescriptorType]:
    """Return the descriptors of the `__slots__` that these classes declare."""
    members = (
        member for cls in classes if "__slots__" in vars(cls) for member in vars(cls).values()
    )
    return [member for member in members if type(member) is types.MemberDescriptorType]


def read_slot(slot: types.MemberDescriptorType, obj: object) -> PyObject:
    """Return the value in a slot of `obj`, or `MISSING`."""
    try:
        return slot.__get__(obj)
    except AttributeError:
        return MISSING


def _reader(cls: type) -> _Reader:
    """Return the reader of a class.

    Raises: `_UnreadableError` unless a known base and slots explain the size of its instances.
    """
    if cls.__name__ in _WRAPPERS:
        return gc.get_referents
    base = next(base for base in cls.__mro__ if base in _READERS)
    slots = slots_of(added for added in cls.__mro__ if added not in base.__mro__)
    adds_weak_references = cls.__weakrefoffset__ > 0 >= base.__weakrefoffset__
    adds_dict = cls.__dictoffset__ != 0 and base.__dictoffset__ == 0
    added_words = len(slots) + int(adds_weak_references) + int(adds_dict)
    if cls.__basicsize__ - base.__basicsize__ > _WORD_BYTES * added_words:
        raise _UnreadableError(cls.__name__)
    read_base = _READERS[base]
    has_dict = base not in _WITHOUT_DICT and any("__dict__" in vars(each) for each in cls.__mro__)
    if not (slots or has_dict):
        return read_base
    ignored = inspect.getattr_static(cls, "_IGNORED_BY_KEYS", ())

    def read(obj: PyObject) -> Sequence[PyObject]:
        attributes = object.__getattribute__(obj, "__dict__") if has_dict else {}
        if ignored:
            attributes = {name: part for name, part in attributes.items() if name not in ignored}
        in_slots = [read_slot(slot, obj) for slot in slots]
        return *attributes, *attributes.values(), *in_slots, *read_base(obj)

    return read


class Fingerprinter:
    """Computes keys.  The globals of `namespaces`, and their classes' attributes, are *pinned*.

    A pinned object counts by its identity, so that two sentinels differ.
    """

    def __init__(self, namespaces: Iterable[Mapping[str, object]]) -> None:
        pinned = {id(obj): obj for namespace in namespaces for obj in namespace.values()}
        classes = [obj for obj in pinned.values() if issubclass(type(obj), type)]
        self._pinned = pinned | {id(obj): obj for cls in classes for obj in vars(cls).values()}
        self._reader = functools.lru_cache(4096)(_reader)
        self.unreadable: set[str] = set()
        """The names of the classes that have left a graph without a key."""
        self.ordered_by_address: set[str] = set()
        """The names of the classes that have given a set an order that no run repeats."""

    def key(self, *roots: object) -> bytes | None:
        """Return the key of all that `roots` reach, or `None` if a part cannot be read.

        Reading the locals of a frame changes its next key, so use each graph only once.
        """
        try:
            tokens = self._tokens(roots, {}, 0)
        except _UnreadableError as error:
            self.unreadable.add(*error.args)
            return None
        except RecursionError:
            return None
        data = _ADDRESS.sub(b"", marshal.dumps(tokens, _MARSHAL_VERSION))
        return hashlib.blake2b(data, digest_size=16).digest()

    def _tokens(self, roots: Sequence[object], numbers: dict[int, int], depth: int) -> list[object]:
        """Describe each object once, and refer to it by its entry in `numbers`, which grows."""
        tokens: list[object] = []
        pending, sets = collections.deque[PyObject](), collections.deque[_SetMembers]()
        kept_alive: list[object] = []  # A reader's temporary objects must not share an `id`.
        emit, pinned = tokens.append, self._pinned

        def add(parts: Sequence[PyObject]) -> None:
            kept_alive.append(parts)
            emit(len(parts))
            for part in parts:
                cls = type(part)
                if cls in _SCALARS:
                    emit(part)
                elif cls is tuple:
                    emit(...)
                    add(part)
                elif (address := id(part)) in pinned:
                    emit([address])
                elif address in numbers:
                    emit((numbers[address],))
                elif cls is _SetMembers:
                    emit(())
                    sets.append(part)
                else:
                    emit((numbers.setdefault(address, len(numbers)),))
                    pending.append(part)

        def rank(member: object) -> str:
            return repr(self._tokens([member], numbers.copy(), depth + 1))

        add(roots)
        while pending or sets:
            if pending:
                obj = pending.popleft()
                add((type(obj), *self._reader(type(obj))(obj)))
            else:
                members = sets.popleft()
                is_sorted = depth < _MAX_SET_NESTING and self._ignores_order(members)
                add(sorted(members, key=rank) if is_sorted else members)
        return tokens

    def _ignores_order(self, members: _SetMembers) -> bool:
        """Return whether to sort a set.  If all hashes are 0, it has the order of its history."""
        if len(members) <= 1:
            return False
        new = {type(each) for each in members if id(each) not in self._pinned} - _SCALARS
        self.ordered_by_address.update(cls.__name__ for cls in new if _hashes_address(cls))
        return not all(map(has_constant_hash, members))


def _hashes_address(cls: type) -> bool:
    return cls.__hash__ is object.__hash__ or cls in {types.MethodType, types.BuiltinMethodType}
