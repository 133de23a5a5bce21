"""A shallow snapshot of every mutable object that the spec's modules can reach.

A state has only fields.  If a step changed a global, later steps would depend on the order of the
search.  So such objects are *watched*: they are copied into a *group* (`shallow_copies.py`), which
`globals_monitor.py` compares with them after each *run*, one execution of an action or a claim.

The snapshot is taken once, by two breadth-first searches.  The first starts from the globals of the
user's specs and single-file modules, and stops at the objects of libraries.  The second starts from
the spec's class and follows the names that its functions mention, now into those objects too.  So a
file or a generator that cannot be watched rejects the spec only if its code may use it.

The second search also enters *libraries*: the modules, in any folder, that declare no spec and are
not Python's own.  What they hold is a group of its own (`library_versions.py`), which may change as
long as it behaves as a cache (`cache_audit.py`).  A package that no code names costs nothing.

For example, take `LIMITS = {"a": [1]}` and `RANDOM = Random()` in the spec's file.  The first
search copies the module's namespace, the dict and the list, and stops at `RANDOM`.  If an action
names `RANDOM`, the second search reaches it and watches its pickled state.  After a run of
`LIMITS["a"].append(2)`, `strict.changed()` returns `LIMITS['a']`.

The invariant is that a mutable object that outlives a run, and that the user's code may name, is
watched or else rejects the spec.  Within installed packages, an object that cannot be watched is
skipped.

`GlobalsSnapshot` searches, and asks `object_watcher.py` how to watch an object.  `_ConstantPinner`
and `_UseGuard` only read the graph that it finds.  In `tests/verdicts/test_library_state.py`,
`test_a_global_that_is_no_cache_is_rejected` checks the invariant; add new cases to it.
"""

from __future__ import annotations

import dis
import os
import sys
import types
from collections import defaultdict, deque
from collections.abc import Callable, Container, Generator, Iterable, Mapping
from contextlib import contextmanager, suppress
from functools import partial
from itertools import filterfalse
from types import CodeType, FunctionType
from typing import NamedTuple, TypeAlias

from modelcheck.engines.python.tier.state.errors import Unfreezable, UnsupportedValue
from modelcheck.engines.python.tier.watching.late_imports import ImportHook, RegisteringModules
from modelcheck.engines.python.tier.watching.library_versions import VersionedCopies
from modelcheck.engines.python.tier.watching.mask_tracer import ListMaskTracer, MaskTracer
from modelcheck.engines.python.tier.watching.module_kinds import ModuleKinds
from modelcheck.engines.python.tier.watching.object_watcher import (
    InstalledCaches,
    Named,
    ObjectWatcher,
    last_attribute,
    variables,
)
from modelcheck.engines.python.tier.watching.shallow_copies import ShallowCopies, is_special
from modelcheck.engines.python.tier.watching.shared_members import SharedMembers
from modelcheck.lang.defaults import named_globals, parts_of
from modelcheck.lang.order import class_of, is_a
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import Span
from modelcheck.tier_runtime.description import SpecDescription
from modelcheck.tier_runtime.profilers import profiling
from modelcheck.tier_runtime.structure import (
    PyObject,
    attributes_of,
    is_immutable,
    leaf_key,
)

_Graph: TypeAlias = Mapping[int, list[Named]]
"""What each watched object refers to, by its `id`."""


class _GlobalUse(NamedTuple):
    """The mention of a global through which the search has reached an object."""

    code: CodeType
    name: str


class _Reached(NamedTuple):
    """An object in the queue of the second search."""

    obj: PyObject
    name: str
    copies: ShallowCopies
    """The group that watches it."""
    use: _GlobalUse | None = None
    """Where to report it, if it cannot be watched."""
    is_required: bool = False
    """Whether the spec is rejected if the object cannot be watched."""


class _ConstantPinner:
    """Pins the constants that `==` compares by identity, so that states never copy them.

    With `DONE = Marker()`, `self.x == DONE` would be false for a copy.  What only the default of a
    field holds belongs to the state and is not pinned, unless it is a bare `object`.  See
    `test_a_sentinel_keeps_its_identity` and `test_a_default_copies_the_data_of_a_library`.
    """

    def __init__(
        self,
        description: SpecDescription,
        graph: _Graph,
        constants: Mapping[int, Named],
        pin: Callable[[PyObject, str], int],
    ) -> None:
        self._description, self._pin = description, pin
        self._graph, self._constants = graph, constants
        self.held: dict[int, PyObject] = {}
        """What the roots lead to, by `id`, other than through the default of a field."""
        self._roots: list[PyObject] = []
        self._cached: set[int] = set()

    def add_roots(self, *roots: PyObject) -> None:
        """Queue globals, classes or functions for the next `pin_new`."""
        self._roots += roots

    def exclude_cached(self, ids: Iterable[int]) -> None:
        """Do not pin these parts of cached values, since another run may compute other objects."""
        self._cached.update(ids)

    def pin_new(self) -> None:
        """Pin what the roots lead to.  Call it after the search that has added them."""
        # First extend `held` by all that the new roots hold.
        while self._roots:
            if id(obj := self._roots.pop()) not in self.held:
                self.held[id(obj)] = obj
                self._roots += self._parts(obj)
        for key, (obj, name) in self._constants.items():
            cls = class_of(obj)
            is_unique = cls.__eq__ is object.__eq__ and leaf_key(obj) is None
            is_shared = key in self.held or cls is object
            if is_unique and is_shared and key not in self._cached:
                self._pin(obj, name)

    def _parts(self, obj: PyObject) -> list[PyObject]:
        """Return what a watched object holds, except the defaults of fields."""
        owners = [self._description.root] if is_a(obj, type) else []
        defaults: set[str] = set()
        for owner in owners:
            owners += owner.components.values()
            if obj in owner.cls.__mro__:
                defaults.update(owner.fields, owner.components)
        children = self._graph.get(id(obj), ())
        return [child for child, name in children if last_attribute(name) not in defaults]


class _UseGuard:
    """Rejects the spec if a run enters a function that names an object that cannot be watched.

    A user's library may hold such an object for code that the spec never calls, which is harmless.
    See `test_a_global_that_cannot_be_watched_is_refused_when_used`.
    """

    def __init__(self, description: SpecDescription, user_modules: Container[object]) -> None:
        self._description, self._user_modules = description, user_modules
        self.unwatchable: dict[int, Unfreezable] = {}
        """The input of `forbid_holders`: the error for each such object, by its `id`."""
        self.forbidden: dict[str | CodeType, Unfreezable] = {}
        """Its output: the names and the functions that lead to those objects."""

    def forbid_holders(self, graph: _Graph, reached: Mapping[int, PyObject]) -> None:
        """Find the globals, class attributes and functions that hold an unwatchable object."""
        # Reverse the edges: for each object, the `id` of each holder and its attribute there.
        holders = defaultdict[int, list[tuple[int, str]]](list)
        for parent, children in graph.items():
            for child, name in children:
                holders[id(child)].append((parent, last_attribute(name)))
        # Walk up from each unwatchable object, as far as a class or a function.
        pending = [*self.unwatchable.items()]
        for key, error in pending:
            for parent, name in holders.pop(key, ()):
                holder = reached.get(parent)
                if is_a(holder, type):
                    self.forbidden[name] = error
                elif type(holder) is FunctionType:
                    self.forbidden[holder.__code__] = error
                else:
                    pending.append((parent, error))
        tainted = dict(pending)
        for namespace in self._description.namespaces:
            for name, obj in namespace.items():
                if id(obj) in tainted:
                    self.forbidden[name] = tainted[id(obj)]

    def trace(self, run: Callable[[], PyObject]) -> PyObject:
        """Return `run()`.  Raises: `SpecError` if code runs that names an unwatchable object."""
        called: dict[CodeType, None] = {}

        # It is no trace function, since coverage tools and debuggers replace those in mid-run.
        def note_call(frame: types.FrameType, event: str, _: object) -> None:
            if event == "call" and frame.f_globals.get("__name__") in self._user_modules:
                called[frame.f_code] = None

        try:
            with profiling(note_call):
                return run()
        finally:  # The use explains any other error, so it takes precedence.
            for code in called:
                for word in (code, *code.co_names, *code.co_consts):
                    if error := self.forbidden.get(word):
                        _, span = _locate(self._description, _GlobalUse(code, str(word)))
                        refusal = UnsupportedValue(
                            code.co_name, *error.args, is_library_global=True, span=span
                        )
                        raise SpecError(refusal)


class GlobalsSnapshot:
    """Finds and copies globals, class attributes, default arguments and what they contain.

    The constructor takes the snapshot; `pin` is `Heap.pin`.  Each run must be within `guarded`, and
    be followed by `update_libraries` if `may_have_libraries`, all within the spec's import scope.
    The other public methods may be called in any order.  An object that is watched stays so, in the
    same group.

    The standard library's modules, classes and functions are taken to be constant.
    Raises: `SpecError` if the code may name an object whose changes cannot be detected.
    """

    def __init__(self, description: SpecDescription, pin: Callable[[PyObject, str], int]) -> None:
        self._description = description
        self._modules = ModuleKinds(description)
        self._children: dict[int, list[Named]] = {}
        """What each watched object refers to, by its `id`.  An entry prevents a second watch."""

        # The groups of copies
        self.strict = ShallowCopies()
        """What the modules that declare specs hold.  It must never change."""
        self.library = VersionedCopies(
            self.holders, RegisteringModules(description.import_scope, self._modules.is_watched)
        )
        """What libraries hold.  It may change, if it is only a cache."""

        self._module_count = 0
        """The number of modules when last checked, by which an import in a run is noticed."""
        self._module_names: set[str] = set()
        self._import_hook = ImportHook(self._around_import)

        # The state of the two searches
        self._entered_modules: set[str] = set()
        """The modules, other than those watched whole, whose code may run."""
        self._caches = InstalledCaches()
        self._watcher = ObjectWatcher(description, self._modules, self._caches)
        self.constants = self._watcher.constants
        """The watched containers, functions and instances with their names, by `id`.

        Only the watcher adds to it.  Other modules keep this dict, to see what it gains.
        """
        self._reached: dict[int, PyObject] = {}
        """The objects that the second search has met, by `id`, which this keeps unique."""

        # What is derived from the searches
        self.sentinels = dict(description.sentinels)
        """The objects that keep their identity even within the default of a field."""
        self.members: dict[str, SharedMembers] = {}
        """For each field, those of them that it shares only until a run changes one."""
        for field, objects in description.shared_members.items():
            self.members[field] = SharedMembers(objects.values())
            self.sentinels |= objects
            description.caches.presumed_constants.update(map(id, parts_of(objects.values())))
        self._pinner = _ConstantPinner(description, self._children, self.constants, pin)
        self._pinner.add_roots(*self.sentinels.values())
        self.held = self._pinner.held
        """What modules, classes and caches hold, by `id`, apart from the defaults of fields."""
        self._tracer = MaskTracer(self.library.statistics, self._modules)
        self._list_tracer: ListMaskTracer | None = None
        self._guard = _UseGuard(description, self._modules.user)
        with description.import_scope:
            self._note_new_modules()
            self._take_snapshot()

    def _take_snapshot(self) -> None:
        """Run both searches, and pin what they have found."""
        root = self._description.root
        # An object stays in the first group that finds it, so the strict group goes first.
        self._search_from_globals(self.strict)
        self._search_from_globals(self.library)
        self._search_through_code(
            [_Reached(root.cls, root.cls.__name__, self.strict, is_required=True)]
        )
        self._pinner.pin_new()
        if self._guard.unwatchable:
            self._guard.forbid_holders(self._children, self._reached)

    @property
    def has_unanalysed_code(self) -> bool:
        """Whether code may run that iterates over sets in CPython's order.

        It can become true during the search, when `watch_class` or a late import enters a module.
        """
        modules, sources = self._modules.user | self._entered_modules, self._description.sources
        # Only the modules with a source have been instrumented.
        return len(modules) > len(sources)

    @property
    def may_hide_reads(self) -> bool:
        """Whether code could depend on an eager statistic in a way that no masked run would show.

        The audit cannot empty a `functools` cache, so no result of its function shows a mask.  And
        `is` calls no method of one.
        """
        return self._watcher.has_met_cache or self._description.observations.compares_identities

    def new_cache_misses(self, known: dict[object, int]) -> list[Callable[[], object]]:
        """Return a call for each value that a `functools` cache has gained, to compute it again.

        `known` records how far the earlier calls have got.  Pass an empty dict to start again.
        """
        calls = self._caches.new_misses(known)
        for owner in self._description.caches, self.strict, self.library:
            calls += owner.misses[known.get(owner, 0) :]
            known[owner] = len(owner.misses)
        return calls

    def trace_list_masks(self, on_use: Callable[[str], object]) -> None:
        """Have `guarded` report each function that may use a masked list without its methods."""
        self._list_tracer = self._list_tracer or ListMaskTracer(self._modules, on_use)

    def _group_of_module(self, module: object) -> ShallowCopies:
        return self.strict if self._modules.is_strict(module) else self.library

    def _group(self, obj: PyObject, inherited: ShallowCopies) -> ShallowCopies:
        """Return the group of a definition's module, and for other objects that of their holder."""
        if _is_definition(obj):
            return self._group_of_module(obj.__module__)
        return inherited

    # The searches

    def _search_from_globals(self, group: ShallowCopies) -> None:
        """Run the first search, from the globals of a group's modules that are watched whole."""
        pending: list[tuple[PyObject, str, ShallowCopies]] = []
        for module, namespace in self._modules.watched_whole.items():
            if self._group_of_module(module) is group:
                self._pinner.add_roots(*namespace.values())
                group.watch(namespace, "", namespace)
                pending += [(*entry, group) for entry in variables(namespace, "")]
        for obj, name, inherited in pending:
            if id(obj) not in self._children and not self._watcher.is_watched_only_if_named(obj):
                copies = self._group(obj, inherited)
                with suppress(Unfreezable):  # That matters only if the spec may use the object.
                    self._children[id(obj)] = self._watcher.watch(obj, name, copies)
                    pending += [(*child, copies) for child in self._children[id(obj)]]

    def _search_through_code(self, roots: Iterable[_Reached]) -> list[_Reached]:
        """Run the second search: watch what the roots hold or name, and return what is new.

        What the user's code names comes first, since the strictest rules apply to it.
        """
        reached: list[_Reached] = []
        required, optional = deque(roots), deque[_Reached]()
        while required or optional:
            item = (required or optional).popleft()
            if id(item.obj) not in self._reached:
                self._reached[id(item.obj)] = item.obj
                item = item._replace(copies=self._group(item.obj, item.copies))
                reached.append(item)
                for child in self._enter(item):
                    (required if child.is_required else optional).append(child)
        return reached

    def _enter(self, item: _Reached) -> list[_Reached]:
        """Watch an object, and return those that it holds or names.  Raises: `SpecError`."""
        obj, copies, is_required = item.obj, item.copies, item.is_required
        if _is_definition(obj):
            self._pinner.add_roots(obj)  # not a closure, which may belong to a default
            # From an installed class or function onwards, an unwatchable object is skipped.
            is_required &= obj.__module__ in self._modules.user
        if id(obj) not in self._children:
            try:
                self._children[id(obj)] = self._watcher.watch(obj, item.name, copies)
            except Unfreezable as error:
                if is_required:
                    self._refuse(item, error)
            except Exception:  # A library's lazy proxy may raise anything when it is inspected.
                if is_required:
                    raise
        successors: list[_Reached] = []
        for child, path in self._children.get(id(obj), ()):
            successors.append(_Reached(child, path, copies, item.use, is_required))
            if type(child) is types.ModuleType and self._modules.is_watched(child.__name__):
                successors += self._enter_module(child)
        if is_a(obj, FunctionType):
            successors += self._enter_globals(obj, is_required=is_required)
        return successors

    def _refuse(self, item: _Reached, error: Unfreezable) -> None:
        """Reject the spec for an unwatchable object: at once, or for a library's on its use."""
        if item.copies is self.library:
            self._guard.unwatchable[id(item.obj)] = error
        else:
            step, span = _locate(self._description, item.use)
            raise SpecError(UnsupportedValue(step, *error.args, span=span)) from None

    def _enter_module(self, module: types.ModuleType) -> list[_Reached]:
        """Watch the variables of a module, make them roots for pinning, and return them."""
        prefix, group = self._watch_module(vars(module)), self._group_of_module(module.__name__)
        reached: list[_Reached] = []
        for obj, name in variables(vars(module), prefix):
            self._pinner.add_roots(obj)
            reached.append(_Reached(obj, name, group))
        return reached

    def _enter_globals(self, function: FunctionType, *, is_required: bool) -> list[_Reached]:
        """Like `_enter_module`, for the globals of any module that a function may name."""
        home = function.__globals__.get("__name__")
        others: list[Mapping[str, object]] = []
        if not self._modules.is_watched(home):
            return []
        if home in self._modules.watched_whole:
            # Any name or string may denote a global of any module, as in `getattr(m, "x")`.  The
            # made-up namespace has `os.environ` watched, although `os` is taken to be constant.
            others = [*self._description.namespaces, {"environ": os.environ, "__name__": home}]
        reached: list[_Reached] = []
        for namespace, names in named_globals(function, others, includes_computed=not others):
            module = namespace.get("__name__")
            if not self._modules.is_watched(module):
                continue
            prefix, group = self._watch_module(namespace), self._group_of_module(module)
            is_strict = is_required and module in self._modules.user
            for word in filterfalse(is_special, names):
                obj = namespace[word]
                self._pinner.add_roots(obj)
                use = _GlobalUse(names[word], word)
                reached.append(_Reached(obj, prefix + word, group, use, is_strict))
        return reached

    def _watch_module(self, namespace: Mapping[str, object]) -> str:
        """Watch the variables of a library; return their prefix, or else nothing."""
        module = str(namespace.get("__name__"))
        if module in self._modules.watched_whole:
            return ""
        if module not in self._entered_modules:
            self._entered_modules.add(module)
            self.library.watch(namespace, f"{module}.", namespace)
        return f"{module}."

    # Imports during a run

    def guarded(self, run: Callable[[], PyObject]) -> PyObject:
        """Return `run()`, and watch each library from its import onwards.  Raises: `SpecError`."""
        control = self._description.control
        outer, control.accept_timer = control.accept_timer, self.library.statistics.accept_timer
        if self.library.has_masks:
            run = partial(self._tracer.trace, run)
        if self._list_tracer is not None:  # An audit, which displaces it, only repeats runs.
            run = partial(self._list_tracer.trace, run)
        sys.meta_path.insert(0, self._import_hook)
        try:
            return self._guard.trace(run) if self._guard.forbidden else run()
        finally:
            sys.meta_path.remove(self._import_hook)
            control.accept_timer = outer

    @contextmanager
    def _around_import(self, module: str) -> Generator[None]:
        """Watch what the block imports, before the rest of the run can change it."""
        try:
            with self.library.initialising(module, self._watch_new_global):
                yield
        finally:  # A module that fails leaves behind those that it has imported.
            self._watch_late_imports()

    def _watch_new_global(self, obj: PyObject, name: str) -> None:
        self._pinner.add_roots(obj)
        self._search_through_code([_Reached(obj, name, self.library)])

    def _note_new_modules(self) -> set[str]:
        """Return the names that `sys.modules` has gained since the last call."""
        new = sys.modules.keys() - self._module_names
        self._module_names |= new
        self._module_count = len(sys.modules)
        return new

    def _watch_late_imports(self) -> None:
        """Follow the `import` statements within functions again, now that more have run."""
        if any(map(self._modules.is_watched, self._note_new_modules())):
            for obj in [*self._reached.values()]:
                if is_a(obj, FunctionType):
                    self._search_through_code(self._enter_globals(obj, is_required=False))
            self._pinner.pin_new()

    # Objects that are first met during or after a run

    def watch_class(self, cls: type) -> None:
        """Pin and watch what a class and its bases hold, and the globals that their code names.

        Call it before the parts of an instance are stored.  It is cheap for a known class.
        """
        is_new = id(cls) not in self._reached and cls.__module__ not in self._modules.watched_whole
        if is_new and self._modules.is_watched(cls.__module__):
            with self._description.import_scope:
                self._search_through_code([_Reached(cls, cls.__name__, self.library)])
                self._pinner.pin_new()

    def keep_watching(self, constant: PyObject, name: str) -> None:
        """Watch a constant in every run, even a cached value, since a graph refers to it."""
        pending = [(constant, name)]
        for obj, place in pending:
            if id(obj) not in self._children:
                self._children[id(obj)] = self._watcher.watch(obj, place, self.strict)
                self._reached[id(obj)] = obj
                pending += self._children[id(obj)]

    def watch_proxy(self, cls: type) -> None:
        """Also watch the attributes of a proxy class, which the spec sees as `type(self)`."""
        self.strict.watch(cls, f"{cls.__name__}.", attributes_of(cls))

    def watch_cached_value(
        self, value: PyObject, name: str, copies: ShallowCopies
    ) -> list[PyObject]:
        """Add to `copies` the parts of a value that no other group here has, and return them."""
        seen: dict[int, PyObject] = {}
        pending: list[Named] = [(value, name)]
        for obj, place in pending:
            if id(obj) not in seen and id(obj) not in self._children:
                seen[id(obj)] = obj
                pending += self._watcher.watch(obj, place, copies)
        self._pinner.exclude_cached(seen)
        return [*seen.values()]

    @property
    def may_have_libraries(self) -> bool:
        """Whether a library is watched, or a run may just have imported the first."""
        return not self.library.is_empty or len(sys.modules) != self._module_count

    def update_libraries(self) -> str | None:
        """Accept what a run has changed in libraries, and watch what it has added or imported.

        Return the name of a change that must be examined.  A new object, or a module that the
        import hook has missed, is copied as the run has left it, which hides that run's changes.
        """
        if len(sys.modules) != self._module_count:
            self._watch_late_imports()
        if self._caches.may_be_cleared:
            # No version can put a dropped value back into its cache, so the audit would not see
            # the effect of a change to it.  Allow none.
            self._watch_cached(self._caches.take_refilled_values(), self.strict)
        added, name = self._caches.take_new_values(), None
        if change := self.library.accept_changes():
            name = change.name
            added += change.new_items
        if added:
            self._watch_cached(added, self.library)
        return name

    def _watch_cached(self, values: list[Named], group: ShallowCopies) -> None:
        roots = (
            _Reached(obj, path, group)
            for obj, path in values
            if id(obj) not in self._reached and not is_immutable(obj)
        )
        self._pinner.exclude_cached(id(item.obj) for item in self._search_through_code(roots))

    def library_modules(self) -> list[str]:
        """Return the libraries whose variables or definitions are watched.  Requires: the scope."""
        names = {obj.__module__ for obj in filter(_is_definition, self._reached.values())}
        names.update(self._entered_modules, self._modules.watched_whole)
        libraries = filterfalse(self._modules.is_strict, names & sys.modules.keys())
        return sorted(map(str, filter(self._modules.is_watched, libraries)))

    def holders(self, obj: PyObject) -> set[int]:
        """Return the `id`s of the watched objects that refer to an object."""
        parts = self._children.items()
        return {key for key, children in parts for child, _ in children if child is obj}


def _locate(description: SpecDescription, use: _GlobalUse | None) -> tuple[str, Span]:
    """Return the function and the line in which a global is named."""
    if use is None or use.code.co_filename not in description.sources:
        return description.root.cls.__name__, description.init.span
    named = (
        instruction.positions
        for instruction in dis.get_instructions(use.code)
        if instruction.argval == use.name
    )
    line = getattr(next(named, None), "lineno", None) or use.code.co_firstlineno
    return use.code.co_name, description.sources[use.code.co_filename].line_span(line)


def _is_definition(obj: PyObject) -> bool:
    """Return whether an object is a class, or a function that is neither nested nor a lambda."""
    return is_a(obj, (type, FunctionType)) and leaf_key(obj) is not None
