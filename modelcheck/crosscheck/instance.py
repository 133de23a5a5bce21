"""A live instance of a spec: created once, then changed only by calls of its own methods."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import nullcontext, suppress
from dataclasses import Field, dataclass, field
from enum import Enum
from functools import cached_property
from operator import attrgetter
from random import Random
from typing import Final, NamedTuple, NoReturn, TypeVar

from modelcheck.crosscheck import processes, rules, values
from modelcheck.crosscheck.bounds import DeclaredBounds
from modelcheck.crosscheck.unwinding import Unwinding
from modelcheck.crosscheck.values import Undecidable
from modelcheck.lang import Cancelled, Component, Disabled
from modelcheck.lang.components import default_components
from modelcheck.lang.defaults import MemberSharing, find_members, find_sentinels, parts_to_copy
from modelcheck.lang.history_arguments import HistoryArguments
from modelcheck.lang.import_scope import import_scope
from modelcheck.lang.intrinsics import LazySubsets, Run, current_run
from modelcheck.lang.lazy_choices import LAZY_GLOBALS
from modelcheck.lang.marks import MARK, Mark, Role
from modelcheck.lang.order import is_a, is_standard
from modelcheck.lang.processes import ProcessLayout, processes_of
from modelcheck.lang.sorts import Sort

_T = TypeVar("_T")

MAX_ATTEMPTS: Final = 300
"""The number of sequences of choices that are tried in order to follow one step."""
_MAX_CACHED_CHOICES: Final = 64


@dataclass(frozen=True)
class SpecFile:
    """The class `name` of the file that `execute` runs, and the dotted names of its fields.

    On the Python tier, an argument may be an object of the state, not only a value.
    """

    execute: rules.Executor
    name: str
    fields: tuple[str, ...]
    is_python_tier: bool = False
    layouts: tuple[ProcessLayout, ...] = ()
    has_graphs: bool = False
    """Whether states are object graphs."""
    has_impure_claims: bool = False
    """Whether a claim is known to change such a state, which the engine undoes."""
    find_library_counters: Callable[[Iterable[object]], set[int]] = lambda _: set()
    """Returns the `id`s of the `Counter`s within some fields that keep their zero counts."""
    member_sharing: MemberSharing | None = None
    history_arguments: tuple[HistoryArguments, ...] = ()


class Pick(NamedTuple):
    """A choice: the option with this value, skipping `rank` equal ones."""

    value: values.Plain
    rank: int = 0


class Move(NamedTuple):
    """A call of an action, or of `@init` if `action` is `None`."""

    action: str | None
    arguments: tuple[values.Plain, ...] = ()
    picks: tuple[Pick, ...] = ()

    @property
    def choices(self) -> list[values.Plain]:
        """The values that were picked, in order."""
        return [pick.value for pick in self.picks]

    def __str__(self) -> str:
        """Return the call as the user would write it."""
        call = f"{self.action}({', '.join(map(values.format_plain, self.arguments))})"
        chosen = ", ".join(values.format_plain(pick.value) for pick in self.picks)
        return ("start" if self.action is None else call) + (chosen and f" choosing {chosen}")


@dataclass
class Call:
    """What a move did.  `options` has the alternatives to each pick of `move`.

    `is_guess` means that an argument's value does not determine its object.  `uncaught` has the
    exceptions with which an engine may end the step, although CPython went on to their cleanup.
    """

    move: Move
    is_enabled: bool = True
    error: Exception | None = None
    is_guess: bool = False
    options: list[Collection[Pick]] = field(default_factory=list[Collection[Pick]])
    arguments: list[object] = field(default_factory=list[object])
    chosen: list[object] = field(default_factory=list[object])
    uncaught: list[BaseException] = field(default_factory=list[BaseException])

    def began_with(self, choices: Iterable[values.Plain]) -> bool:
        """Return whether it made these choices; cleanup after an `uncaught` may have made more."""
        wanted, made = [*choices], self.move.choices
        return wanted == (made[: len(wanted)] if self.uncaught else made)

    @property
    def has_completed(self) -> bool:
        """Whether it was enabled, and raised nothing."""
        return self.is_enabled and self.error is None

    @property
    def has_equal_options(self) -> bool:
        """Whether another option had the value of a pick."""
        offers = zip(self.move.choices, self.options, strict=True)
        return any(Pick(value, 1) in options for value, options in offers)

    @property
    def may_have_wrong_object(self) -> bool:
        """Whether it may be disabled, or have raised, only because of a wrong guess."""
        return self.is_guess and not self.has_completed


class LiveModule:
    """A fresh execution of the spec's file."""

    def __init__(self, spec: SpecFile) -> None:
        self.spec, self.hooks = spec, rules.Hooks(is_active=spec.is_python_tier)
        rewrite = processes.rewrite if spec.layouts else rules.rewrite
        hooks = {rules.Hooks.NAME: self.hooks, processes.Loop.NAME: processes.Loop, **LAZY_GLOBALS}
        self.unwinding = Unwinding()
        namespaces = spec.execute(rewrite, {**hooks, Unwinding.NAME: self.unwinding})
        self.hooks.is_active = True
        self.bounds = DeclaredBounds(namespaces)
        self.cls: type[values.PyObject] = namespaces[0][spec.name]
        self.import_scope = import_scope(self.cls) if spec.is_python_tier else nullcontext()
        self.is_expanded = bool(processes_of(self.cls))
        """Whether the processes are actions, since their file can be executed only once."""
        layouts = () if self.is_expanded else spec.layouts
        self.processes = processes.LiveProcesses(self.cls, layouts, self.unwinding)
        objects = [obj for space in namespaces for name, obj in space.items() if name[:2] != "__"]
        self.constants = [obj for obj in objects if not callable(obj)]
        copied = (*spec.fields, *default_components(self.cls))
        self.sentinels = {
            id(obj): obj for obj in self.constants if type(obj).__eq__ is object.__eq__
        }
        if spec.is_python_tier:
            with self.import_scope:
                shared = find_sentinels(self.cls, copied, spec.member_sharing)
                for members in find_members(self.cls, copied, shared, spec.member_sharing).values():
                    shared |= members
            for name in copied:
                for key in parts_to_copy(getattr(self.cls, name, None), shared):
                    self.sentinels.pop(key, None)
            self.sentinels |= shared
        classes = [obj for obj in objects if isinstance(obj, type)]
        nested = [obj for cls in classes for obj in vars(cls).values() if isinstance(obj, type)]
        self.classes = _by_unique_name({*classes, *nested})
        frames = (location.frame for layout in spec.layouts for location in layout.locations)
        self.classes |= {frame.__name__: frame for frame in frames} | self.processes.frames
        sorts = (cls for cls in self.classes.values() if issubclass(cls, Sort))
        self.elements = {values.Reader().read(obj): obj for sort in sorts for obj in sort}
        self._marks: dict[type, dict[str, Mark]] = {}
        self._picks: dict[object, dict[Pick, int]] = {}

    @cached_property
    def uncopyable_defaults(self) -> list[str]:
        """The fields whose defaults `deepcopy` would refuse, or leave tied to the original."""
        fields = self.spec.fields if self.spec.has_graphs else ()
        return [name for name in fields if not _is_copyable(getattr(self.cls, name, None))]

    @cached_property
    def constant_objects(self) -> dict[values.Plain, dict[int, values.PyObject]]:
        """The objects of `constant_parts`, by value and then by `id`."""
        objects: dict[values.Plain, dict[int, values.PyObject]] = {}
        for value, obj in self.constant_parts:
            objects.setdefault(value, {})[id(obj)] = obj
        return objects

    @cached_property
    def constant_parts(self) -> list[tuple[values.Plain, values.PyObject]]:
        """Every object within the modules' constants, with its value."""
        reader = values.Reader()
        for constant in self.constants:
            reader.read_field(constant)
        return reader.parts

    def marks(self, cls: type) -> dict[str, Mark]:
        """Return the decorated methods of a spec's or component's class."""
        if cls not in self._marks:
            found = ((name, getattr(getattr(cls, name, None), MARK, None)) for name in dir(cls))
            self._marks[cls] = {name: mark for name, mark in found if isinstance(mark, Mark)}
        return self._marks[cls]

    def picks(self, options: Sequence[object]) -> dict[Pick, int]:
        """Return the index of each option.  Those of recent ranges and subsets are cached."""
        if isinstance(options, LazySubsets):
            key = (*map(values.Reader().read_field, options.members),), options.sizes
        elif isinstance(options, range):
            key = options
        else:
            return _index_picks(options)
        if key not in self._picks:
            if len(self._picks) == _MAX_CACHED_CHOICES:
                self._picks.clear()
            self._picks[key] = _index_picks(options)
        return self._picks[key]

    def replay(self, moves: Sequence[Move], unread: int = 0) -> LiveInstance:
        """Return a new instance that has made these moves.  Raises: `Undecidable` if it cannot.

        The fields are not read after the first `unread` moves.
        """
        live = LiveInstance(self)
        for index, move in enumerate(moves):
            call = live.call(move, reads_fields=index >= unread)
            if not call.has_completed:
                raise Undecidable
        return live

    def attempts(self, moves: Sequence[Move], last: Move) -> Iterator[tuple[LiveInstance, Call]]:
        """Replay `moves`, then make `last` with its own choices; and again with all others.

        Raises: `Undecidable` after `MAX_ATTEMPTS`.
        """
        pending = [(last, 0)]
        for _ in range(MAX_ATTEMPTS):
            if not pending:
                return
            move, fixed = pending.pop()
            live = self.replay(moves)
            call = live.call(move)
            yield live, call
            picks = call.move.picks
            for position in range(fixed, len(picks)):
                pending += [
                    (last._replace(picks=(*picks[:position], other, *last.picks)), position + 1)
                    for other in call.options[position]
                    if other != picks[position]
                ]
        raise Undecidable


def _is_copyable(default: object) -> bool:
    """Return whether a default is plain data, without closures, locks or its own way of copying."""
    if is_a(default, Field) or hasattr(type(default), "__get__"):
        return True  # It is not the field's value.
    reader = values.Reader()
    return reader.read_field(default) is not values.OPAQUE and all(
        not is_standard(type(obj)) and not hasattr(type(obj), "__setstate__")
        for value, obj in reader.parts
        if is_a(value, values.Record)
    )


def _index_picks(options: Iterable[object]) -> dict[Pick, int]:
    picks: dict[Pick, int] = {}
    ranks: dict[values.Plain, int] = {}
    for index, value in enumerate(map(values.Reader().read_field, options)):
        ranks[value] = ranks.get(value, -1) + 1
        picks[Pick(value, ranks[value])] = index
    return picks


def _by_unique_name(classes: set[type]) -> dict[str, type]:
    """Index classes by name, except ambiguous ones.  The user's classes hide the bundled ones."""
    own = {cls for cls in classes if not cls.__module__.startswith("modelcheck.")}
    counts = Counter(cls.__name__ for cls in own)
    bundled = {cls.__name__: cls for cls in classes - own if cls.__name__ not in counts}
    return bundled | {cls.__name__: cls for cls in own if counts[cls.__name__] == 1}


def _ends_the_walk(error: BaseException) -> bool:
    """Return whether an exception is a signal of the checker, and not an error of the spec."""
    is_own = type(error).__module__.startswith("modelcheck.")
    is_signal = is_own and not isinstance(error, Exception | Cancelled)
    return is_signal or isinstance(error, MemoryError | KeyboardInterrupt)


class LiveInstance:
    """One instance, and the moves that it has made.  It is also the language's `Run`.

    A disabled or failed call is not rolled back, so it may leave the instance changed.  If it has
    touched a generator, which an exception ends, it is undone by replaying the moves.
    """

    def __init__(self, module: LiveModule, *, is_first: bool = False) -> None:
        # A default that cannot be copied is used up, so later instances execute the file again.
        used_up = module.uncopyable_defaults
        self.module = module = LiveModule(module.spec) if used_up and not is_first else module
        self.root = object.__new__(module.cls)
        for name in used_up:
            object.__setattr__(self.root, name, getattr(module.cls, name))
        own = (name for name in module.spec.fields if "." not in name and name not in used_up)
        with module.import_scope:
            rules.assign_defaults(
                self.root, (*own, *default_components(module.cls)), module.sentinels
            )
        self.moves: list[Move] = []
        self.fields: tuple[values.Plain, ...] = ()
        self._parts: list[tuple[values.Plain, values.PyObject]] | None = []
        """The cache of `parts`."""
        self._depends_on_reading = module.spec.is_python_tier
        """Whether reading the fields may affect a later move, by its arguments or zero counts."""
        self._has_finalisers = False
        self._behind: LiveInstance | None = None
        self._call: Call | None = None
        self._wanted: list[Pick] = []
        self._random: Random | None = None
        self.run(module.processes.start, [self.root])

    @property
    def parts(self) -> list[tuple[values.Plain, values.PyObject]]:
        """Every object within the fields, with its value.  A call may empty the list."""
        if self._parts is None:
            reader = values.Reader()
            for name in self.module.spec.fields if self.moves else ():
                with suppress(AttributeError):  # A call that has failed may have deleted it.
                    reader.read_field(self.field(name))
            self._parts = reader.parts
        return self._parts

    @property
    def _observes_deaths(self) -> bool:
        """Whether the state may have a weak reference or a `__del__`."""
        return self.module.spec.has_graphs or self._has_finalisers

    def _release_parts(self) -> None:
        """Let an object die with the spec's last reference to it, if the spec could notice."""
        if self._observes_deaths:
            (self._parts or []).clear()  # in place, since callers may still have the list
            self._parts = None

    def field(self, name: str) -> object:
        """Return the object in the field with this dotted name."""
        return self.module.processes.describe(name, attrgetter(name)(self.root))

    def owners(self) -> dict[str, object]:
        """Return the spec and its components, by the prefix of their members' names."""
        found = [("", self.root)]
        for prefix, owner in found:
            for name, obj in getattr(owner, "__dict__", {}).items():
                if isinstance(obj, Component) and all(obj is not other for _, other in found):
                    found.append((f"{prefix}{name}.", obj))
        return dict(found)

    def attribute_out_of_bounds(self) -> str | None:
        """Return a field, or an attribute of a record in one, that is outside its bounds."""
        bounds, fields = self.module.bounds, self.module.spec.fields
        records = ((None, obj) for _, obj in self.parts if hasattr(type(obj), "__match_args__"))
        for prefix, owner in (*self.owners().items(), *records):
            for name, hint in bounds.annotations(type(owner)).items():
                is_state = (prefix is None or prefix + name in fields) and hasattr(owner, name)
                if is_state and not bounds.admits(hint, getattr(owner, name)):
                    return f"{type(owner).__name__}.{name}"
        return None

    def marks(self) -> dict[str, Mark]:
        """Return the decorated methods of the spec and its components, by dotted name."""
        return {
            prefix + name: mark
            for prefix, owner in self.owners().items()
            for name, mark in self.module.marks(type(owner)).items()
        }

    def method(self, name: str | None) -> Callable[..., object]:
        """Return the bound method with this dotted name; for `None`, `@init` or `__init__`."""
        marks = self.module.marks(self.module.cls) if name is None else {}
        inits = (init for init, mark in marks.items() if mark.role is Role.INIT)
        return attrgetter(name or next(inits, "__init__"))(self.root)

    def call(self, move: Move, random: Random | None = None, *, reads_fields: bool = True) -> Call:
        """Make a move.  A choice that it does not determine is random, or else the first option."""
        call, changes = Call(move._replace(picks=())), self.module.processes.changes(self.root)
        try:
            self.begin(call, move, random)
            self._run_action(call)
            if reads_fields:
                self._read_fields()
        except Disabled:
            call.is_enabled = False
        except BaseException as error:  # user code may raise anything
            if _ends_the_walk(error):
                raise
            call.error = error if isinstance(error, Exception) else RuntimeError(repr(error))
        else:
            self.moves.append(call.move)
            return call
        finally:
            self._call = None
        if self.module.processes.changes(self.root) != changes:
            unread = 0 if self._depends_on_reading else len(self.moves) - 1
            earlier = self.module.replay(self.moves, unread)
            self.module, self.root, self._parts = earlier.module, earlier.root, earlier.parts
        return call

    def _run_action(self, call: Call) -> None:
        """Call the method.  As for any caller, its arguments live until it returns."""
        arguments = call.arguments
        call.arguments = [*map(self._to_record, arguments, call.move.arguments)]
        self._release_parts()
        self.run(self.method(call.move.action), arguments)
        if call.move.action is None:
            for inferred in self.module.spec.history_arguments:
                inferred.supply(self.root)

    def _to_record(self, obj: object, value: values.Plain) -> object:
        """Return what a `Call` keeps of an object: a stand-in, if its death may be noticed."""
        if not self._observes_deaths or is_a(obj, (Sort, Enum)):
            return obj
        try:
            return value if self._has_finalisers else self.build(value)
        except (Undecidable, Exception):  # noqa: BLE001  # Building may call the user's `__hash__`.
            return value

    def _library_counters(self) -> set[int]:
        spec = self.module.spec
        return spec.find_library_counters(map(self.field, spec.fields))

    def _read_fields(self) -> None:
        reader, fields = values.Reader(), list[values.Plain]()
        for name in self.module.spec.fields:
            start = len(reader.parts)
            fields.append(reader.read_field(self.field(name)))
            counters = [obj for _, obj in reader.parts[start:] if is_a(obj, Counter)]
            if counters and all(name != layout.name for layout in self.module.spec.layouts):
                self._depends_on_reading = True
                rules.drop_zero_counts(counters, self._library_counters)
        self.fields, self._parts = tuple(fields), reader.parts
        if self.module.spec.is_python_tier:
            classes = {type(obj) for _, obj in reader.parts}
            self._has_finalisers |= any(hasattr(cls, "__del__") for cls in classes)

    def begin(self, call: Call, move: Move, random: Random | None = None) -> None:
        """Give `call` the arguments of a move, and record its choices from now on."""
        self._call, self._wanted, self._random = call, [*move.picks], random
        self.module.unwinding.uncaught = call.uncaught
        call.arguments = [*map(self.argument, move.arguments)]
        call.chosen.clear()

    def evaluate(self, claim: str, arguments: Sequence[values.Plain]) -> bool:
        """Return the value of a claim.  Raises: what the claim raises; `Undecidable`."""
        live = self.module.replay(self.moves) if self.module.spec.has_impure_claims else self
        objects = [*map(live.argument, arguments)]
        if live is not self:
            live._release_parts()  # noqa: SLF001  # the same class
        return bool(live.run(live.method(claim), objects))

    def run(
        self, method: Callable[..., _T], arguments: Sequence[object], run: Run | None = None
    ) -> _T:
        """Call the spec's code; its intrinsics ask `run`, or else this instance."""
        self.module.hooks.iterations_left = rules.MAX_ITERATIONS
        if self.module.spec.is_python_tier:
            self.module.hooks.fields = vars(self.root)
        token = current_run.set(run or self)
        try:
            with self.module.import_scope:
                return method(*arguments)
        finally:
            current_run.reset(token)

    def build(self, value: values.Plain) -> object:
        """Return a new object with this value.  Raises: `Undecidable`."""
        try:
            return self.module.elements.get(value) or values.build(value, self.module.classes)
        except (LookupError, TypeError, ValueError):
            raise Undecidable from None

    def argument(self, value: values.Plain) -> object:
        """Return the object to pass for a value.  Raises: `Undecidable`."""
        is_scalar = isinstance(value, values.Element) or not is_a(value, (tuple, frozenset))
        if is_scalar or not self.module.spec.is_python_tier:
            return self.build(value)
        if self._call is None:
            raise Undecidable
        objects = {id(obj): obj for part, obj in self.parts if part == value}
        objects |= self.module.constant_objects.get(value, {})
        self._call.is_guess = True
        return self.choose([*objects.values(), self.build(value)])

    # The intrinsics

    def choose(self, options: Sequence[object]) -> object:
        """Implement `oneof`: take the first wanted pick that is on offer."""
        if self._call is None:
            raise Undecidable
        picks = self.module.picks(options)
        pick = next((wanted for wanted in self._wanted if wanted in picks), None)
        if pick is None:
            pick = self._random.choice([*picks]) if self._random else next(iter(picks))
        else:
            self._wanted.remove(pick)
        call = self._call
        call.move = call.move._replace(picks=(*call.move.picks, pick))
        call.options.append(picks)
        chosen = options[picks[pick]]
        call.chosen.append(self._to_record(chosen, pick.value))
        return chosen

    def before(self, state: object) -> object:
        """Implement `old`: a second instance follows this one, one step behind."""
        if len(self.moves) < 2:  # noqa: PLR2004  # `@init` and one step
            raise Undecidable
        behind = self._behind = self._behind or LiveInstance(self.module)
        for move in self.moves[len(behind.moves) : -1]:
            behind.call(move)
        if len(behind.moves) != len(self.moves) - 1:
            raise Undecidable
        paths = (prefix for prefix, owner in self.owners().items() if owner is state)
        return behind.owners().get(next(paths, "?"), state)

    def happened(self, action: object, first: tuple[object, ...]) -> NoReturn:
        """Give up: this asks about every step of a state, and the instance takes only one."""
        raise Undecidable

    possible = happened
