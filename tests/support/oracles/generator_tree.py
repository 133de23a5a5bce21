"""Compare the tree of an expansion's steps with that of real generators, path by path.

The spec's text runs unchanged, against stand-ins for `process`, `require` and `oneof`. Only fields
and labels are observed and no states are merged, so nothing depends on which locals are live.
"""

from __future__ import annotations

import ast
import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing, suppress
from contextvars import Context
from copy import deepcopy
from functools import cache, partial
from inspect import getsource
from operator import attrgetter
from pathlib import Path
from random import Random
from types import CodeType, ModuleType, SimpleNamespace
from typing import Any, Final, NamedTuple, TypeAlias

from fuzz.unwinding import CATCH_ALL

from modelcheck import Cancelled, lang
from modelcheck.compiler.tiers import select_tier
from modelcheck.components import sync
from modelcheck.crosscheck.values import Reader
from modelcheck.engines.options import ALL_TRANSITIONS, Engine, EngineOptions, Options, OptLevel
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.lang.intrinsics import current_run
from modelcheck.lang.marks import MARK, Role
from modelcheck.lang.processes import processes_of
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.loader.syntax.exception_handlers import protect_guards
from modelcheck.loader.syntax.parsed_module import with_processes_expanded
from modelcheck.results.verdict import Limits
from modelcheck.runner.cross_check.engine_views import to_plain
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.source.span import SourceFile

MAX_PATHS: Final = 40
"""The paths of one program after which all steps are compared."""
_OPTIONS: Final = Options(Limits(states=300), keep_going=True, picks_best_traces=False)
_FAULTS: Final = {"cancels": "cancel", "crashes": "crash", "restarts": "restart"}
_PROCESSES: Final = ("work", "timer")
_FAILS: Final = "fails"


class _Move(NamedTuple):
    action: str
    arguments: tuple[object, ...]
    choices: tuple[object, ...] = ()


_Path: TypeAlias = tuple[_Move, ...]


def _alternatives(move: _Move, chosen: tuple[object, ...]) -> list[_Move]:
    """Return the moves that differ in a choice which `move` has left at its default, `False`."""
    positions = range(len(move.choices), len(chosen))
    return [move._replace(choices=(*chosen[:n], True)) for n in positions]


def _fields(spec: object, label: Callable[[Any], str]) -> dict[str, object]:
    """Return the plain values of the fields, with the labels of the processes."""
    fields: dict[str, object] = {}
    for name, obj in vars(spec).items():
        if name in _PROCESSES:
            fields[name] = [*map(label, obj.values() if isinstance(obj, dict) else [obj])]
        elif name == "queue":
            fields["queue.items"] = tuple(obj.items)
        else:
            fields[name] = Reader().read(obj)
    return fields


class _Process(NamedTuple):
    ids: Any
    budgets: dict[str, int]
    function: Any


def _process(ids: Any = None, **budgets: int) -> object:
    return _Process(None, {}, ids) if callable(ids) else partial(_Process, ids, budgets)


class _Handle:
    def __init__(self, create: Callable[[], Any]) -> None:
        self._create, self.generators = create, list[Any]()  # kept, so that no cleanup runs
        self.restart()

    def at(self, *labels: str) -> bool:
        return self.label in labels

    def restart(self) -> None:
        self.generators.append(self._create())
        self.label = "start"

    def crash(self) -> None:
        self.label = "stopped"

    def cancel(self) -> None:
        self.throw(Cancelled)

    def throw(self, error: object) -> None:
        if not self.at("done", "stopped"):
            self.step(error)

    def step(self, error: object = None) -> None:
        try:
            label = self.generators[-1].throw(error) if error else next(self.generators[-1])
            self.label = re.sub(r" \d$", " {x}", label)
        except StopIteration:
            self.label = "done"
        except Cancelled:
            self.label = "stopped"


@cache
def _library() -> CodeType:
    return _compile(getsource(sync))


def _compile(text: str) -> CodeType:
    return compile(re.sub(r"(?m)^from modelcheck.*", "", text), "<spec>", "exec", dont_inherit=True)


class _Generators:
    """One run at a time of the class `Base`."""

    def __init__(self, text: str) -> None:
        self.namespace: dict[str, Any] = {k: v for k, v in vars(lang).items() if k[0] != "_"}
        self.namespace |= {"process": _process, "require": self._require, "oneof": self._oneof}
        for code in (_library(), _compile(text)):
            exec(code, self.namespace)  # noqa: S102
        self._class = self.namespace["Base"]
        self._processes = {k: v for k, v in vars(self._class).items() if isinstance(v, _Process)}
        self._handles: dict[tuple[str, tuple[object, ...]], _Handle] = {}

    def _require(self, condition: object) -> None:
        if not condition:
            self._is_disabled = True  # whatever catches the exception
            raise lang.Disabled

    def _oneof(self, _options: object) -> object:
        if self._is_disabled:
            raise lang.Disabled
        self._chosen.append(next(self._forced, False))
        return self._chosen[-1]

    def close(self) -> None:
        """End every generator, although its cleanup may yield or raise."""
        for generator in (each for handle in self._handles.values() for each in handle.generators):
            while generator.gi_frame is not None:
                with suppress(Exception, Cancelled):
                    generator.throw(Cancelled)

    def _replay(self, path: _Path) -> None:
        self.close()
        spec = self._spec = object.__new__(self._class)
        vars(spec).update({x: deepcopy(getattr(spec, x)) for x in self._class.__annotations__})
        for name, (ids, budgets, function) in self._processes.items():
            keys = [(each,) for each in ids] if ids else [()]
            handles = {(name, key): _Handle(partial(function, spec, *key)) for key in keys}
            self._handles |= handles
            vars(spec)[name] = dict(enumerate(handles.values())) if ids else handles[name, ()]
            vars(spec).update({f"{name}_{option}": 0 for option in budgets})
        for move in path:
            self._take(move)

    def _actions(self) -> dict[_Move, Callable[[], None]]:
        spec = self._spec
        actions = {_Move("interrupt", ()): spec.interrupt} if hasattr(spec, "interrupt") else {}

        def fault(counter: str, effect: Callable[[], None]) -> None:
            vars(spec)[counter] += 1
            effect()

        for (name, key), handle in self._handles.items():
            if not handle.at("done", "stopped"):
                actions[_Move(re.sub(r"\W", "_", f"{name}_{handle.label}"), key)] = handle.step
                for option, budget in self._processes[name].budgets.items():
                    if vars(spec)[counter := f"{name}_{option}"] < budget:
                        effect = partial(fault, counter, getattr(handle, _FAULTS[option]))
                        actions[_Move(f"{name}_{_FAULTS[option]}", key)] = effect
        return actions

    def _take(self, move: _Move) -> None:
        self._forced, self._chosen, self._is_disabled = iter(move.choices), list[object](), False
        self._actions()[_Move(*move[:2])]()

    def steps(self, path: _Path) -> Iterator[tuple[_Move, object]]:
        """Yield each enabled step after `path`, with the fields that it leaves, or `_FAILS`."""
        self._replay(path)
        pending = [*self._actions()]
        while pending:
            try:
                self._take(move := pending.pop())
                outcome = _fields(self._spec, attrgetter("label"))
            except (Exception, lang.Disabled):  # noqa: BLE001  # an evaluation error
                outcome = _FAILS
            chosen = tuple(self._chosen)
            pending += _alternatives(move, chosen)
            if not self._is_disabled:
                yield move._replace(choices=chosen), outcome
            if pending:
                self._replay(path)

    def raised(self, path: _Path, move: _Move) -> set[str]:
        """Return the classes and bases of the exceptions in a step, even if it does not fail."""
        classes, previous = set[str](), sys.gettrace()

        def trace(_frame: object, event: str, argument: Any) -> Any:
            raised = (argument if event == "exception" else sys.exc_info())[0]  # a bare `raise`
            if raised not in (None, Cancelled, lang.Disabled, StopIteration):
                classes.update(cls.__name__ for cls in raised.__mro__)
            return trace

        self._replay(path)
        sys.settrace(trace)
        with suppress(Exception, lang.Disabled):
            self._take(move)
        sys.settrace(previous)
        return classes


_Steps: TypeAlias = Iterator[tuple[_Move, dict[str, object] | str, Any]]
"""Each move, with its fields or its error, and its target."""


def _compare_trees(text: str, initial: object, steps: Callable[[Any], _Steps]) -> Counter[str]:
    tally, random = Counter(["programs agree"]), Random(0)  # noqa: S311  # to be repeatable
    pending: list[tuple[_Path, Any]] = [((), initial)]
    with closing(_Generators(text)) as real:
        while pending and tally["paths"] < MAX_PATHS:
            # Prefer the newest paths, so that some reach the end of a large tree.
            path, state = pending.pop(max(random.choices(range(len(pending)), k=3)))
            expected = dict(real.steps(path))
            tally.update(paths=1, steps=len(expected))
            for move, actual, target in steps(state):
                outcome = expected.pop(move, None)
                context = (
                    f"{actual}, but CPython has {outcome} after {[*map(tuple, (*path, move))]}"
                )
                if not isinstance(actual, str):
                    assert actual == outcome, f"wrong step: {context}"
                    pending.append(((*path, move), target))
                elif outcome != _FAILS:  # it may be reported before its cleanup
                    early = () if CATCH_ALL in text else real.raised(path, move)
                    assert re.split(r"\W", actual)[0] in early, f"wrong error: {context}"
                    size = len(move.choices)
                    expected = {k: v for k, v in expected.items() if (*k[:2], k[2][:size]) != move}
            assert not expected, f"lost step: {expected} after {[*map(tuple, path)]}"
    return tally + Counter({"whole trees": not pending})


def _labels(cls: type) -> dict[str, str]:
    return {x.frame.__name__: x.label for layout in processes_of(cls) for x in layout.locations}


def compare_expansion(text: str) -> Counter[str]:
    """Assert that a program of `fuzz.unwinding` has the steps of its generators; return a tally.

    Its generated actions are called directly, which is several times faster than loading it.
    Raises: `SpecError` if it is rejected.
    """
    tree = with_processes_expanded(ast.parse(text), SourceFile("generated.py", text))
    code = compile(protect_guards(tree), "generated.py", "exec", dont_inherit=True)
    module = sys.modules["generated"] = ModuleType("generated")  # for `dataclass`
    module.__file__ = "generated.py"
    try:
        exec(code, vars(module))  # noqa: S102
    finally:
        del sys.modules["generated"]
    cls, labels = module.Base, _labels(module.Base)
    moves = [
        _Move(name, arguments)
        for name, method in vars(cls).items()
        if getattr(getattr(method, MARK, None), "role", None) is Role.ACTION
        for arguments in ([()] if method.__code__.co_argcount == 1 else [(0,), (1,)])
    ]
    actions = {x.frame: x.action for layout in processes_of(cls) for x in layout.locations}

    def steps(state: dict[str, Any]) -> _Steps:
        def choose(_options: object) -> object:
            chosen.append(next(iter(move.choices[len(chosen) :]), False))
            return chosen[-1]

        groups = (x.values() if isinstance(x, dict) else [x] for x in map(state.get, _PROCESSES))
        idle = {*actions.values()} - {actions.get(type(x)) for group in groups for x in group}
        pending, context = [move for move in moves if move.action not in idle], Context()
        context.run(current_run.set, SimpleNamespace(choose=choose))
        while pending:
            move, chosen, spec = pending.pop(), list[object](), object.__new__(cls)
            vars(spec).update(deepcopy(state))
            try:
                context.run(getattr(spec, move.action), *move.arguments)
                outcome = _fields(spec, lambda frame: labels[type(frame).__name__])
            except lang.Disabled:
                outcome = None
            except (Exception, Cancelled) as error:  # noqa: BLE001  # an evaluation error
                outcome = repr(error)
            pending += _alternatives(move, tuple(chosen))
            if outcome is not None:
                yield move._replace(choices=tuple(chosen)), outcome, vars(spec)

    return _compare_trees(text, {name: getattr(cls, name) for name in cls.__annotations__}, steps)


def compare_engine(text: str, *, is_checked: bool) -> Counter[str]:
    """Like `compare_expansion`, for the Python engine on the tier that `mc check` would select.

    If the program `is_checked`, it is also searched, natively if possible, and cross-checked.
    """
    loaded = select_tier(load_spec_file(Path("generated.py"), {}, text=text), "Base")
    spec, is_compiled = PreparedSpec("generated.py", loaded, (), 0), loaded.module.has_bodies
    model, labels = spec_model(spec.program), _labels(loaded.spec_class)
    fields = [field.name for field in loaded.module.fields]

    def observe(name: str, value: Any) -> object:
        if name not in _PROCESSES:
            return to_plain(value, loaded.file.executed.namespace)
        frames = dict(value.items).values() if hasattr(value, "items") else [value]
        return [labels[frame.type_name] for frame in frames]

    def steps(state: Any) -> _Steps:
        for transition in [*model.successors(state)]:
            step = model.to_step(transition)
            move = _Move(step.action, tuple(x for _, x in step.arguments), step.choices)
            outcome = step.error or dict(zip(fields, map(observe, fields, step.state), strict=True))
            yield move, outcome, transition.target

    with model.activate():
        (initial,) = model.initial_transitions()
        tally = _compare_trees(text, initial.target, steps)
    tally["compiled" if is_compiled else f"not compiled ({loaded.reasons[0].code})"] += 1
    if is_checked:
        engine = Engine.AUTO if is_compiled else Engine.PYTHON
        options = EngineOptions(
            engine, workers=1, cross_check=ALL_TRANSITIONS, opt_level=OptLevel.NONE
        )
        result = search_and_cross_check(spec, _OPTIONS, options)
        if check := result.cross_check:
            assert (check.disagreement or check.refuted) is None, f"cross-check: {check}"
            assert check.tour is None or check.tour.is_complete, f"incomplete tour: {check}"
            tally[f"cross-checked on the {result.engine} engine"] += 1
    return tally
