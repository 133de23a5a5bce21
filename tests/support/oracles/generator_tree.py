"""Compare the tree of an engine's steps with that of real generators, path by path.

The spec's text runs unchanged, against stand-ins for `process`, `require` and `oneof`. Only fields
and labels are observed and no states are merged, so nothing depends on which locals are live.
"""

from __future__ import annotations

import re
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from copy import deepcopy
from functools import cache, partial
from inspect import getsource
from operator import attrgetter
from pathlib import Path
from random import Random
from types import CodeType
from typing import Any, Final, NamedTuple, TypeAlias

from fuzz.unwinding import CATCH_ALL

from modelcheck import Cancelled, lang
from modelcheck.compiler.python_tier.declare import declare
from modelcheck.compiler.tiers import select_tier
from modelcheck.components import sync
from modelcheck.crosscheck.values import Reader
from modelcheck.engines.options import ALL_TRANSITIONS, Engine, EngineOptions, Options
from modelcheck.engines.python.spec_model import spec_model
from modelcheck.lang.processes import processes_of
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.runner.drivers.cross_check_views import to_plain
from modelcheck.runner.engine_selection import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.results.verdict import Limits

MAX_PATHS: Final = 40
"""The paths of one program after which all steps are compared."""
_OPTIONS: Final = Options(Limits(states=300), keep_going=True, picks_best_traces=False)
_FAULTS: Final = {"cancels": "cancel", "crashes": "crash", "restarts": "restart"}
_FAILS: Final = "fails"


class _Move(NamedTuple):
    action: str
    arguments: tuple[object, ...]
    choices: tuple[object, ...] = ()


_Path: TypeAlias = tuple[_Move, ...]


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
            vars(spec)[name] = [*handles.values()] if ids else handles[name, ()]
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

    def _observe(self, field: str) -> object:
        labels = [handle.label for (name, _), handle in self._handles.items() if name == field]
        return labels or Reader().read(attrgetter(field)(self._spec))

    def steps(self, path: _Path, fields: list[str]) -> Iterator[tuple[_Move, object]]:
        """Yield each enabled step after `path`, with the fields that it leaves, or `_FAILS`."""
        self._replay(path)
        pending = [*self._actions()]
        while pending:
            try:
                self._take(move := pending.pop())
                outcome = {field: self._observe(field) for field in fields}
            except (Exception, lang.Disabled):  # noqa: BLE001  # an evaluation error
                outcome = _FAILS
            chosen = tuple(self._chosen)
            positions = range(len(move.choices), len(chosen))
            pending += [move._replace(choices=(*chosen[:n], True)) for n in positions]
            if not self._is_disabled:
                yield move._replace(choices=chosen), outcome
            if pending:
                self._replay(path)

    def raised(self, path: _Path, move: _Move) -> set[str]:
        """Return the classes of the exceptions that occur in a step, even if it does not fail."""
        classes, previous = set[str](), sys.gettrace()

        def trace(_frame: object, event: str, argument: Any) -> Any:
            classes.update([argument[0].__name__] if event == "exception" else [])
            return trace

        self._replay(path)
        sys.settrace(trace)
        with suppress(Exception, lang.Disabled):
            self._take(move)
        sys.settrace(previous)
        return classes - {"Cancelled", "Disabled", "StopIteration"}


def _compare_trees(spec: PreparedSpec, real: _Generators, *, may_escape: bool) -> Counter[str]:
    model, fields = spec_model(spec.program), [field.name for field in spec.loaded.module.fields]
    classes = {name: cls for name, cls in real.namespace.items() if isinstance(cls, type)}
    layouts = processes_of(spec.loaded.spec_class)
    labels = {x.frame.__name__: x.label for layout in layouts for x in layout.locations}

    def observe(name: str, value: Any) -> object:
        if not isinstance(getattr(classes["Base"], name, None), _Process):
            return to_plain(value, classes)
        frames = dict(value.items).values() if hasattr(value, "items") else [value]
        return [labels[frame.type_name] for frame in frames]

    tally, random = Counter[str](), Random(0)  # noqa: S311  # to be repeatable
    with model.activate():
        pending: list[tuple[_Path, Any]] = [((), x.target) for x in model.initial_transitions()]
        while pending and tally["paths"] < MAX_PATHS:
            # Prefer the newest paths, so that some reach the end of a large tree.
            path, state = pending.pop(max(random.choices(range(len(pending)), k=3)))
            expected = dict(real.steps(path, fields))
            tally.update(paths=1, steps=len(expected))
            for transition in [*model.successors(state)]:
                step = model.to_step(transition)
                move = _Move(step.action, tuple(x for _, x in step.arguments), step.choices)
                outcome = expected.pop(move, None)
                context = f"but CPython has {outcome} after {[*map(tuple, (*path, move))]}"
                if step.error is None:
                    actual = dict(zip(fields, map(observe, fields, step.state), strict=True))
                    assert actual == outcome, f"wrong step: {actual}, {context}"
                    pending.append(((*path, move), transition.target))
                elif outcome != _FAILS:  # it may be reported before its cleanup
                    is_early = may_escape and step.error.split()[0].strip(":") in real.raised(
                        path, move
                    )
                    assert is_early, f"wrong error: {step.error}, {context}"
                    size = len(move.choices)
                    expected = {k: v for k, v in expected.items() if (*k[:2], k[2][:size]) != move}
            assert not expected, f"lost step: {expected} after {[*map(tuple, path)]}"
    return tally + Counter({"whole trees": not pending})


def compare_with_generator_tree(text: str, *, compiles: bool, is_checked: bool) -> Counter[str]:
    """Assert that a program of `fuzz.unwinding` has the steps of its generators; return a tally.

    It runs on the Python tier unless it `compiles`. If it `is_checked`, it is also searched,
    natively if possible, and cross-checked.
    Raises: `SpecError` if it is rejected.
    """
    file, real = load_spec_file(Path("generated.py"), {}, text=text), _Generators(text)
    loaded = select_tier(file, "Base") if compiles else declare(file, "Base")
    spec, is_compiled = PreparedSpec("generated.py", loaded, (), 0), loaded.module.has_bodies
    try:
        tally = _compare_trees(spec, real, may_escape=CATCH_ALL not in text)
    finally:
        real.close()
    if compiles:
        tally["compiled" if is_compiled else f"not compiled ({loaded.reasons[0].code})"] += 1
    if is_checked:
        engine = Engine.AUTO if is_compiled else Engine.PYTHON
        options = EngineOptions(engine, workers=1, cross_check=ALL_TRANSITIONS)
        result = search_and_cross_check(spec, _OPTIONS, options)
        if check := result.cross_check:
            assert (check.disagreement or check.refuted) is None, f"cross-check: {check}"
            assert check.tour is None or check.tour.is_complete, f"incomplete tour: {check}"
            tally[f"cross-checked on the {result.engine} engine"] += 1
    return tally + Counter(["programs agree"])
