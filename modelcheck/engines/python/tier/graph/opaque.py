"""The closed list of opaque objects, which all states share without storing their contents.

An object is *opaque* if it never changes, like a code object, or only receives output, like a
logger.  After `self.log = logging.getLogger("db")`, every copy of the state refers to that same
logger, and a trace shows it as `<logger db>`.

`codec.py` calls `opaque_key` before it tries to split an object into children.  Nothing within an
opaque object is part of the state, so a wrong case here can merge different states, and give a
false `holds`.  A class whose contents can affect a later step belongs in `natives.py` instead.

The tests are in `tests/verdicts/test_object_graphs.py`.
"""

from __future__ import annotations

import logging
import sys
import types
from array import array
from collections.abc import Hashable
from datetime import timezone
from io import StringIO
from struct import Struct
from typing import Final
from zlib import crc32

from modelcheck.lang.order import class_of, is_a, is_standard
from modelcheck.tier_runtime.structure import PyObject

_IMMUTABLE_CLASSES: Final = (
    *(types.CodeType, types.EllipsisType, types.NotImplementedType, types.GenericAlias),
    *(types.UnionType, types.WrapperDescriptorType, types.MemberDescriptorType),
    *(types.GetSetDescriptorType, timezone),
)
"""The immutable classes whose instances all states can share."""


class _TwisterState(bytes):
    """The 625 words of a `Random`.  Its own class lets `opaque_key` show only a checksum.

    `Heap.pin` puts the name of this class into sort keys and the values of traces.
    """


def opaque_random_state(words: array[int]) -> bytes:
    """Return the state of a `Random` as one opaque object."""
    return _TwisterState(words)


def opaque_key(obj: PyObject) -> tuple[str, Hashable] | None:
    """Return a key for an object that never changes or only receives output, and otherwise `None`.

    The key starts with the text that traces show.  Of the objects with equal keys, all states use
    the first that was met.
    """
    cls = class_of(obj)
    if cls in (logging.Logger, logging.RootLogger, logging.getLoggerClass()):
        return f"<logger {obj.name}>", cls
    if cls is _TwisterState:
        return f"<state {crc32(obj):08x}>", obj
    if _is_standard_stream(obj) or (cls is logging.StreamHandler and _only_prints(obj)):
        return "<output>", cls
    if cls is Struct:
        return f"Struct({obj.format!r})", cls
    if cls in _IMMUTABLE_CLASSES or cls.__module__ in {"typing", "zoneinfo"}:
        return (f"<code {obj.co_name}>" if cls is types.CodeType else repr(obj)), obj
    return None


def _is_standard_stream(obj: object) -> bool:
    return id(obj) in (id(sys.stdout), id(sys.stderr))


def _only_prints(handler: PyObject) -> bool:
    """Return whether a `StreamHandler` sends its records out of the process, and can be shared.

    Any other is copied, so that `StreamHandler(self.sink)` writes to the sink of its own state.
    """
    stream = handler.stream
    has_plain_format = class_of(handler.formatter) in (types.NoneType, logging.Formatter)
    if handler.filters or not has_plain_format or is_a(stream, StringIO):
        return False
    if _is_standard_stream(stream):
        return True
    # A file cannot be copied.  The `fileno` of a user's class does not show that it keeps nothing.
    if not is_standard(class_of(stream)):
        return False
    try:
        stream.fileno()
    except (AttributeError, OSError):  # It is in memory.
        return False
    except ValueError:  # It is closed, and receives nothing.
        pass
    return True
