"""Diagnostics for what the Python tier finds while it runs a spec, or freezes its state.

`runs.py` and `claims.py` raise most of them, in a `SpecError`, which rejects the spec.  That is
not an evaluation error, such as a `KeyError` in an action, which is reported with a trace.

A value that cannot be stored is reported in stages, as each layer knows only part of the message.
For `self.x = iter([])`, the heap raises `UnsupportedObject` with the iterator.  `instances.py` then
freezes the fields one by one with `freeze_or_refuse`, which names the place and a fix in an
`Unfreezable`.  `runs.py` adds the step and the line, and reports an `UnsupportedValue`.
"""

from __future__ import annotations

import gc
import sys
from collections.abc import Iterator, MappingView
from contextvars import Context
from dataclasses import field, replace
from typing import Final

from modelcheck.engines.python.tier.state.frames import CapturedLocal
from modelcheck.engines.python.tier.state.heap import Heap, Node
from modelcheck.lang import Component, Spec
from modelcheck.lang.order import class_of, is_a
from modelcheck.source.diagnostic import Diagnostic, SpecError
from modelcheck.source.span import Span
from modelcheck.tier_runtime import structure
from modelcheck.tier_runtime.structure import PyObject

RECURSION_LIMIT: Final = "Python's recursion limit"
PATHS_HINT: Final = (
    "this command copies states; `mc check` (without `--hunt` or `--graph`) runs their steps again"
    " instead, as do `mc debug` and `mc replay` for a trace of the same class"
)


_PATHS_ADVICE: Final = (
    "or have `mc check` search by paths, which can find a violation but",
    "never says `holds`: add the unused field",
    "`loop: EventLoop = EventLoop()` and",
    "`from modelcheck.components import EventLoop`, and reset in `@init`",
    "any global that the steps change and read",
)


class _CopyRefusal(Diagnostic):
    """An error that a search by paths may not have, since it neither copies nor watches."""

    suggests_paths: bool = field(default=False, kw_only=True)

    @property
    def help_lines(self) -> tuple[str, ...]:
        return _PATHS_ADVICE if self.suggests_paths else ()


class SharedMutation(Diagnostic):
    """A step mutates an object that is reachable from two places."""

    code = "MC401"
    message_template = "`{step}` mutates an object shared by `{first}` and `{second}`"
    help_template = (
        "if both should see the change, keep the object in one place and its key in the other;"
        " if not, store a copy, such as `copy.deepcopy(x)` (`import copy`)"
    )

    step: str
    first: str
    second: str


class GlobalMutation(_CopyRefusal):
    """Spec code changes a global, a class attribute or a default argument."""

    code = "MC402"
    message_template = "`{step}` modifies {what}, which is not part of the state"
    help_template = "{instead}"

    step: str
    what: str
    sharing_fields: frozenset[str] = frozenset()
    """The fields whose defaults have the changed object, and may get copies of it instead."""
    instead: str = "keep the value in a field of the spec, or modify a copy"
    is_library_global: bool = False


class ClaimMutation(Diagnostic):
    """A claim changes the state that it is evaluated in."""

    code = "MC403"
    message_template = "the claim `{claim}` modifies the field `{field}`"
    help_template = "modify a copy, such as `copy.deepcopy(x)` (`import copy`)"

    claim: str
    field: str
    has_imported_objects: bool = False
    """Whether the change may be a library's, which the user cannot remove."""


class Nondeterminism(Diagnostic):
    """Two runs of a method from one state have different results."""

    code = "MC404"
    message_template = "`{step}` gives different results from the same state{cause}"
    help_template = "{instead}"

    step: str
    cause: str = ""
    instead: str = "read only fields and constants, and use `oneof(...)` for a choice"


def redefined_class(step: str, cls: type, place: str, span: Span) -> Nondeterminism:
    """Return the error for a step that defines `cls`, and leaves it or an instance in `place`."""
    cause = f": each run defines a new class `{cls.__name__}`, kept in `{place}`"
    instead = (
        "make such a class `C` once, at the top level; then `patch` the function that makes it"
        " with `return_value=C`, or set `obj.__class__ = C` on each instance"
    )
    return Nondeterminism(step, cause, instead, span=span)


class SetOrderDependence(Diagnostic):
    """A result changes when sets are iterated in reverse order."""

    code = "MC405"
    message_template = "the result of `{step}` depends on the order of {collection}"
    help_template = (
        "use `oneof(s)` to try every element, or `sorted(s)` if the elements are ordered"
    )

    step: str
    collection: str = "a set"


class EndlessStep(Diagnostic):
    """A method exceeds the limit on iterations, recursion or choices."""

    code = "MC406"
    message_template = "`{step}` does not end within {limit}"
    help_template = "bound the repetition, or make each round an action of its own"

    step: str
    limit: str


class UnsupportedValue(_CopyRefusal):
    """The state holds something that cannot be copied and compared."""

    code = "MC407"
    message_template = "in `{step}`, {problem}"
    help_template = "{instead}"

    step: str
    problem: str
    instead: str
    has_suspended_code: bool = False
    """Whether the state holds a coroutine, a generator, a task or the like."""
    is_library_global: bool = False
    """Whether the value is not in the state, but in a library's global that cannot be watched."""
    is_in_graph: bool = False
    """Whether a step has left the value in the state, and not even an object graph can hold it."""


class StateDependentFormula(Diagnostic):
    """A temporal claim reads the state outside the conditions of its formula."""

    code = "MC408"
    message_template = "`{claim}` reads the state while it builds its formula"
    help_template = "read fields only inside a condition: `lambda: self.x > 0`"

    claim: str


class DictOrderDependence(Diagnostic):
    """A search of a dict or set raises or not, depending on the order of the elements."""

    code = "MC409"
    message_template = "depending on the order of {collection}, `{step}` raises {error}"
    help_template = (
        "handle every element, or define the order with `sorted(...)` or an `OrderedDict`"
    )

    collection: str
    step: str
    error: str


class DroppedDictOrder(Diagnostic):
    """A result changes when the dicts whose order is not stored are reversed."""

    code = "MC410"
    message_template = "the result of `{step}` depends on the order of a dict"
    help_template = "iterate over `list(...)` of the dict, to make its order part of the state"

    step: str


class SharedObject(Diagnostic):
    """Two places of the state hold one mutable object, which is checked as CPython runs it."""

    code = "MC411"
    severity = "warning"
    message_template = "`{first}` and `{second}` are one object, so a change shows in both"
    help_template = "if that is not intended, store a copy: `copy.deepcopy(x)`"

    first: str
    second: str


class UndoneClaimMutation(Diagnostic):
    """A claim changes an object graph, and the change is discarded."""

    code = "MC412"
    severity = "warning"
    message_template = "the claim `{claim}` modifies `{field}`; the change is undone"
    help_template = "if later steps should see the change, make the call in an action"

    claim: str
    field: str


class CopiedMembers(Diagnostic):
    """A step changes a member of a field's default, so the field has copies of the members."""

    code = "MC413"
    severity = "warning"
    message_template = (
        "the members of the default of `{field}` are changed, so the field has copies of them"
    )
    help_template = (
        "if no code needs them to be the originals, wrap the default in `copy.deepcopy`;"
        " otherwise create the objects in `@init`, and reach them only through fields"
    )

    field: str


class ThreadDependence(Diagnostic):
    """A step waits for another thread, or leaves work to one."""

    code = "MC414"
    message_template = "`{step}` {problem}"
    help_template = "{instead}"

    step: str
    problem: str
    instead: str


def graph_may_help(rejection: Diagnostic) -> bool:
    """Return whether a spec that is rejected with trees for states is to be tried with graphs.

    Where a graph cannot hold a value either, it gives the path of the attribute.
    """
    if isinstance(rejection, EndlessStep):  # Sorting a set of cyclic objects does not end.
        return rejection.limit == RECURSION_LIMIT
    if isinstance(rejection, ClaimMutation):
        return rejection.has_imported_objects
    return isinstance(rejection, SharedMutation | UnsupportedValue)


class EventLoopRejection(SpecError):
    """A step of a spec that has its own event loop is rejected."""


def with_paths_advice(error: SpecError) -> SpecError:
    """Return the rejection of a step, with advice if an event loop would get it searched."""
    match error.diagnostics:
        case [
            GlobalMutation(is_library_global=True)
            | UnsupportedValue(is_library_global=True)
            | UnsupportedValue(is_in_graph=True, has_suspended_code=False) as cause
        ]:
            return SpecError(replace(cause, suggests_paths=True))
        case _:
            return error


def needs_paths(error: SpecError) -> bool:
    """Return whether a spec with an event loop would get the same rejection with graphs."""
    cause = error.diagnostics[0]
    if not (isinstance(error, EventLoopRejection) and isinstance(cause, UnsupportedValue)):
        return False
    return cause.has_suspended_code or cause.is_library_global


def paths_may_help(error: SpecError) -> bool:
    """Return whether a spec that is rejected with stored states is to be tried with paths.

    A spec with an event loop may be rejected before its first task exists, for something that
    matters only to a search that copies states, or that could say `holds`.
    """
    cause = error.diagnostics[0]
    if isinstance(error, EventLoopRejection):
        return isinstance(cause, UnsupportedValue | GlobalMutation)
    return is_about_suspended_code(cause)


def is_about_suspended_code(rejection: Diagnostic) -> bool:
    """Return whether a state was rejected that holds a coroutine, a task or the like."""
    return isinstance(rejection, UnsupportedValue) and rejection.has_suspended_code


class Unfreezable(BaseException):
    """The state cannot be stored.  `args` are those of `UnsupportedValue`, after the step.

    It may pass through spec code, whose `except Exception` must not catch it.
    """


class UnsavableLocal(Unfreezable):
    """The cause is a local of a process."""


def freeze_or_refuse(
    heap: Heap, obj: PyObject, mask: int, place: str, *, is_local: bool = False
) -> Node:
    """Return the node of the object at `place`.  Raises: `Unfreezable`."""
    try:
        return heap.freeze(obj, mask)
    except structure.UnsupportedObject as error:
        refused = refusal(error, place, is_local=is_local)
        if isinstance(refused, UnsavableLocal):
            raise refused from None
        problem, hint = refused.args
        if _holds_task(error.args[0]):
            raise Unfreezable(problem, PATHS_HINT, True) from None
    except RecursionError:
        problem = f"{place} holds a cyclic structure, or is nested too deeply"
        hint = "refer to objects by a key or an index instead"
    # Every other command starts again with graphs, and does not show this.
    raise Unfreezable(problem, f"{hint} (`mc conform` and `drive` take no object graphs)")


def _holds_task(obj: PyObject) -> bool:
    """Return whether an object is a task, or refers to one, as the callback of its step does.

    A `Context` counts too: it is beside that callback, is met first on 3.14, and fits in no graph.
    """
    task_class = getattr(sys.modules.get("asyncio"), "Task", ())
    return any(is_a(part, (task_class, Context)) for part in (obj, *gc.get_referents(obj)))


def refusal(
    error: structure.UnsupportedObject, place: str, *, is_local: bool = False
) -> Unfreezable:
    """Return the problem and the fix for an object within `place`."""
    if isinstance(error, structure.MutatedKey):
        problem = f"{place} holds a key whose hash has changed, so lookups no longer find it"
        hint = "remove the key before changing it, or use a key that does not change, such as an id"
        return Unfreezable(problem, hint)
    if isinstance(error, CapturedLocal):
        line = error.args[0].__code__.co_firstlineno
        problem = f"{place} keeps the lambda of line {line}, which reads a local, beyond its step"
        hint = "write the lambda in the step that calls it, or pass the local in each call"
        return UnsavableLocal(problem, hint)
    (part,) = error.args
    if is_local and is_a(part, MappingView):
        problem = f"{place} holds a view of a dict across a `yield`"
        hint = "keep the dict itself, and take the view after the `yield`"
        return UnsavableLocal(problem, hint)
    if is_local and is_a(part, Iterator):
        problem = f"{place} holds an iterator across a `yield`"
        hint = "keep the collection and an index; `tuple(...)` would read all the items at once"
        return UnsavableLocal(problem, hint)
    problem = f"{place} holds a `{class_of(part).__name__}`, which cannot be part of a state"
    hint = "store plain data instead: numbers, strings, collections and instances of classes"
    if is_a(part, (Spec, Component)):
        hint = "make each component a field of its own"
    elif hasattr(part, "__iter__"):
        hint = "store its elements instead: `list(...)`"
    return Unfreezable(problem, hint)
