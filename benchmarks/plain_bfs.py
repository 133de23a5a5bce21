"""A plain breadth-first search over a spec's class: the baseline of the Python tier.

This is the script that a user could write instead.  It unpickles a copy of the state for each run
of an action, and detects duplicates by a key of nested tuples.  It checks invariants and state
constraints, keeps no traces, and lets exceptions escape.  Arguments must be immutable, and states
that differ only in which objects are shared count as one.

The front end supplies what that user would write by hand: processes as actions, the domains of
parameters, the guards to test before copying, and which dicts have an order that matters.  The
spec's code is not instrumented.
"""

from __future__ import annotations

import argparse
import pickle
import sys
import time
from collections import Counter, OrderedDict, deque
from collections.abc import Callable, Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, fields, replace
from enum import Enum
from functools import cache, partial
from math import inf
from operator import attrgetter
from pathlib import Path
from types import FunctionType, NoneType, SimpleNamespace
from typing import Final, TypeAlias
from unittest.mock import patch

from modelcheck.compiler.argument_sources import action_guards
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.options import DEFAULT_OPTIONS
from modelcheck.compiler.python_tier.declare import _Declarer
from modelcheck.compiler.python_tier.observations import find_observations
from modelcheck.host.resources import tune_runtime
from modelcheck.ir.claims import ClaimKind
from modelcheck.lang import Disabled
from modelcheck.lang.defaults import assign_defaults
from modelcheck.lang.intrinsics import current_run
from modelcheck.lang.processes import processes_of
from modelcheck.lang.sorts import Sort
from modelcheck.loader.spec_file import find_spec_classes, load_spec_file
from modelcheck.loader.syntax.canonical_iteration import Instrumentation
from modelcheck.tier_runtime.caches import CacheMonitor
from modelcheck.tier_runtime.control import StepControl
from modelcheck.tier_runtime.description import MethodDescription, SpecDescription
from modelcheck.tier_runtime.structure import PyObject

Guards: TypeAlias = list[Callable[..., object]]
"""The leading guards of an action that have no side effects, and so need no copy."""

_SCALARS: Final = frozenset({int, str, bool, NoneType, float, bytes})


@dataclass
class Outcome:
    """The counts of a search, the claims that failed, and its processor time."""

    distinct: int = 0
    generated: int = 0
    violated: set[str] = field(default_factory=set)
    seconds: float = 0.0


@dataclass(frozen=True)
class Storage:
    """How to queue a state, get a new copy of a queued one, and recognise a duplicate."""

    save: Callable[[PyObject], PyObject]
    restore: Callable[[PyObject], PyObject]
    key: Callable[[PyObject], Hashable]


def key_function(spec: SpecDescription) -> Callable[[PyObject, int], Hashable]:
    """Return a function from an object and its order mask (see `Observations`) to its key."""
    order_mask = cache(spec.order_mask)

    def key(obj: PyObject, mask: int) -> Hashable:
        cls = type(obj)
        return obj if cls in _SCALARS else converter(cls)(obj, mask)

    def dict_key(obj: PyObject, mask: int) -> Hashable:
        items = [(key(name, 0), key(value, mask >> 1)) for name, value in obj.items()]
        return tuple(items) if mask & 1 or type(obj) is OrderedDict else frozenset(items)

    @cache
    def converter(cls: PyObject) -> Callable[[PyObject, int], Hashable]:
        if issubclass(cls, (Enum, Sort, type, FunctionType, range)):
            return lambda obj, _: obj
        if issubclass(cls, (list, tuple, deque)):
            return lambda obj, mask: (cls, *[key(item, mask >> 1) for item in obj])
        if issubclass(cls, (set, frozenset)):
            return lambda obj, _: frozenset([key(member, 0) for member in obj])
        if issubclass(cls, Mapping):
            return (lambda obj, mask: dict_key(+obj, mask)) if cls is Counter else dict_key

        @cache
        def layout(names: tuple[str, ...]) -> list[tuple[str, int]]:
            return [(name, order_mask(cls, name)) for name in sorted(names)]

        slots = None if cls.__dictoffset__ else tuple(slot.name for slot in fields(cls))

        def object_key(obj: PyObject, mask: int) -> Hashable:
            attributes = layout(tuple(vars(obj)) if slots is None else slots)
            return (cls, *[key(getattr(obj, name), mask >> 1 | own) for name, own in attributes])

        return object_key

    return key


def _owner(method: MethodDescription, state: PyObject) -> PyObject:
    return attrgetter(method.path)(state) if method.path else state


def bindings(method: MethodDescription, state: PyObject) -> list[tuple[PyObject, ...]]:
    """Return the arguments with which to call `method` in `state`."""
    rows: list[tuple[PyObject, ...]] = [()]
    for domain in method.domains:
        longer: list[tuple[PyObject, ...]] = []
        for row in rows:
            values = domain.values
            if callable(values):
                values = filter(domain.hint.matches_shape, values(_owner(method, state), *row))
            longer += [(*row, value) for value in dict.fromkeys(values)]
        rows = longer
    return rows


def holds(claim: MethodDescription, state: PyObject) -> bool:
    """Return whether `claim` is true for all the arguments that it does not exclude."""
    for arguments in bindings(claim, state):
        with suppress(Disabled):
            if not claim.function(_owner(claim, state), *arguments):
                return False
    return True


def _may_be_enabled(guards: Guards, state: PyObject, arguments: tuple[PyObject, ...]) -> bool:
    try:
        return all(guard(state, *arguments) for guard in guards)
    except Exception:  # noqa: BLE001  # It may rely on an earlier guard that is not listed.
        return True


class Stepper:
    """Runs a method once for each sequence of results of `oneof`."""

    def __init__(self, guards: Mapping[str, Guards], storage: Storage) -> None:
        self._guards, self.storage = guards, storage
        self._pending: list[list[int]] = []
        self._script: list[int] = []
        self._position = 0

    def choose(self, options: Sequence[object]) -> object:
        """Follow the script; beyond its end, take the first option and schedule the others."""
        if self._position == len(self._script):
            self._pending += [[*self._script, index] for index in range(len(options) - 1, 0, -1)]
            self._script.append(0)
        self._position += 1
        return options[self._script[self._position - 1]]

    def successors(
        self, saved: PyObject, methods: Sequence[MethodDescription]
    ) -> Iterator[PyObject]:
        """Yield the state after each enabled run of `methods`."""
        restore = self.storage.restore
        state = restore(saved) if isinstance(saved, bytes) else saved  # It is only read.
        for method in methods:
            guards = self._guards.get(method.name, [])
            for arguments in bindings(method, state):
                if not _may_be_enabled(guards, state, arguments):
                    continue
                self._pending = [[]]
                while self._pending:
                    self._script, self._position = self._pending.pop(), 0
                    successor = restore(saved)
                    try:
                        method.function(_owner(method, successor), *arguments)
                    except Disabled:
                        continue
                    yield successor


@dataclass(frozen=True)
class Model:
    """A loaded spec, with the claims that the search checks."""

    spec: SpecDescription
    guards: Mapping[str, Guards]
    invariants: list[MethodDescription]
    constraints: list[MethodDescription]


def _search(model: Model, stepper: Stepper, max_states: float, timeout_s: float) -> Outcome:
    spec, outcome, deadline = model.spec, Outcome(), time.monotonic() + timeout_s
    save, key_of = stepper.storage.save, stepper.storage.key
    blank = object.__new__(spec.root.cls)
    assign_defaults(blank, (*spec.root.fields, *spec.root.components))
    queue = deque([save(blank)])
    seen: set[Hashable] = set()
    methods: Sequence[MethodDescription] = [spec.init]
    while queue and time.monotonic() < deadline:
        for state in stepper.successors(queue.popleft(), methods):
            outcome.generated += 1
            key = key_of(state)
            if key in seen:
                continue
            seen.add(key)
            if all(holds(constraint, state) for constraint in model.constraints):
                if outcome.distinct == max_states:
                    return outcome
                outcome.distinct += 1
                queue.append(save(state))
            for invariant in model.invariants:
                if not holds(invariant, state):
                    outcome.violated.add(invariant.name)
        methods = spec.actions
    return outcome


def _is_at(process: str, frames: set[type], state: PyObject, *identifier: object) -> bool:
    frame = getattr(state, process)
    return type(frame[identifier[0]] if identifier else frame) in frames


def _guards(loaded: LoadedSpec, action: str) -> Guards:
    guards: Guards = []
    for process in processes_of(loaded.spec_class):
        if frames := {place.frame for place in process.locations if place.action == action}:
            guards.append(partial(_is_at, process.name, frames))
    return [*guards, *action_guards(loaded, action).tests]


def load(target: str) -> Model:
    """Load `path.py::Class` as the Python tier does, but without its instrumentation."""
    path, _, name = target.rpartition("::")
    file = load_spec_file(Path(path), {})
    executed = file.executed.run_instrumented(Instrumentation(lambda tree: tree, {}))
    plain = replace(
        file,
        namespace=executed.namespace,
        specs=find_spec_classes(file.tree, file.source, executed.namespace, file.name),
        imported=executed.imported,
        executed=executed,
    )
    observe = partial(find_observations, installed=[], reads_late_imports=True)
    declarer = _Declarer(plain, name, DEFAULT_OPTIONS, CacheMonitor(StepControl()), observe, ())
    loaded = declarer.declare(file)
    spec: PyObject = loaded.description

    def claims(kind: ClaimKind) -> list[MethodDescription]:
        return [spec.methods[claim.name] for claim in loaded.module.claims if claim.kind is kind]

    guards = {action.name: _guards(loaded, action.name) for action in spec.actions}
    return Model(spec, guards, claims(ClaimKind.INVARIANT), claims(ClaimKind.CONSTRAINT))


def search(
    target: str, max_states: float = inf, timeout_s: float = inf, storage: Storage | None = None
) -> Outcome:
    """Search `path.py::Class`, going on after violations.  Loading is not timed.

    With a `storage`, which replaces pickling, no guard is tested before a state is copied.
    """
    model = load(target)
    # `pickle` finds classes in `sys.modules`, where the loader leaves nothing.
    modules = {names["__name__"]: SimpleNamespace(**names) for names in model.spec.namespaces}
    pickling = Storage(pickle.dumps, pickle.loads, partial(key_function(model.spec), mask=0))
    stepper: PyObject = Stepper({}, storage) if storage else Stepper(model.guards, pickling)
    token = current_run.set(stepper)
    try:
        with patch.dict(sys.modules, modules):
            start = time.process_time()
            outcome = _search(model, stepper, max_states, timeout_s)
            return replace(outcome, seconds=time.process_time() - start)
    finally:
        current_run.reset(token)


def main() -> None:
    """Print the outcome of one search."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("spec", metavar="FILE::CLASS")
    parser.add_argument("--states", type=int, default=inf, help="the limit of the search")
    arguments = parser.parse_args()
    tune_runtime()
    print(search(arguments.spec, arguments.states))


if __name__ == "__main__":
    main()
