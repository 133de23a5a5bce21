"""Run the implementation, and track the states of the spec that agree with it at each step."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from modelcheck.ir import values as val
from modelcheck.ir.module import Module
from modelcheck.source.quoting import did_you_mean, escape_controls
from modelcheck.testing.driving import binding
from modelcheck.testing.driving.driver import Drives
from modelcheck.testing.driving.errors import DriverError
from modelcheck.testing.driving.graph import Belief, Call, Graph, Node, format_calls
from modelcheck.tier_runtime.structure import PyObject

Row = tuple[str, str]
"""A label and its text, in a report."""


class Divergence(Exception):
    """The implementation left the spec at the last of `calls`; `lines` shows the calls."""

    def __init__(self, run: DriverRun, rows: Sequence[Row], error: Exception | None = None) -> None:
        super().__init__()
        self.calls, self.lines = tuple(run.calls), tuple(run.lines)
        self.rows, self.error = rows, error


@dataclass
class Harness:
    """What all runs of one test share."""

    graph: Graph
    module: Module
    driver: type[Drives[Any]]
    new_driver: Callable[[], Drives[Any]]
    methods: Mapping[int, binding.Method]
    comparison: binding.Comparison
    translator: binding.Translator
    runs: int = 0
    steps: int = 0
    compared: set[str] = field(default_factory=set[str])
    taken: set[int] = field(default_factory=set[int])
    refused: set[int] = field(default_factory=set[int])
    """The actions that were called where they are disabled."""

    def __post_init__(self) -> None:
        fields = enumerate(self.module.fields)
        self.indexes = {declared.name: index for index, declared in fields if not declared.ghost}
        names = ("state", "stop", *(method.name for method in self.methods.values()))
        self.is_async = any(inspect.iscoroutinefunction(getattr(self.driver, n)) for n in names)

    @contextmanager
    def new_run(self) -> Generator[DriverRun]:
        """Yield a run whose first call must be a `start`, and stop the driver afterwards."""
        __tracebackhide__ = True
        self.runs += 1
        run = DriverRun(self)
        try:
            yield run
        except BaseException as error:
            if not isinstance(error, Divergence | DriverError):  # such as `pytest.fail`
                error.add_note(f"The steps so far:\n{format_calls(run.lines)}")
            with suppress(Divergence):
                run.stop()
            raise
        run.stop()


class DriverRun:
    """One driver, from `start` to `stop`, with its own event loop if it needs one."""

    def __init__(self, harness: Harness) -> None:
        self.belief: Belief = (harness.graph.root,)
        self.calls: list[Call] = []
        self.lines: list[str] = []
        self._harness = harness
        self._driver = harness.new_driver()
        self._runner: asyncio.Runner | None = None

    def take(self, call: Call, outcomes: Belief | None) -> None:
        """Make a call that `Graph.moves` offers, and compare the states.

        Raises: `Divergence`; `DriverError` if the result of `state()` is invalid.
        """
        __tracebackhide__ = True
        harness = self._harness
        method, translate = harness.methods[call.action], harness.translator.translate
        harness.steps += bool(self.calls)
        (harness.refused if outcomes is None else harness.taken).add(call.action)
        self.calls.append(call)
        self.lines.append(call.text if outcomes else f"{call.text}  (disabled in the spec)")
        keywords = (
            {binding.CHOICES: tuple(map(translate, call.choices))} if method.takes_choices else {}
        )
        arguments = map(translate, call.arguments)
        function = partial(getattr(self._driver, method.name), *arguments, **keywords)
        expected = (method.refusals or ()) if outcomes is None else ()
        try:
            self._invoke(function)
        except expected:
            pass
        except Exception as error:  # noqa: BLE001  # reported with the steps
            raise self._raised(error, method.name) from None
        else:
            if expected:
                names = " or ".join(cls.__name__ for cls in expected)
                rows = [("spec", f"refuses the call: {names}"), ("implementation", "accepts it")]
                raise Divergence(self, rows)
        self._compare(outcomes or self.belief)

    def stop(self) -> None:
        """Stop the driver, and cancel its remaining tasks.  Raises: `Divergence`."""
        try:
            if self.calls:
                self._invoke(self._driver.stop)
        except Exception as error:  # noqa: BLE001  # reported with the steps
            raise self._raised(error, "stop") from None
        finally:
            if self._runner is not None:
                self._runner.close()

    def _invoke(self, function: Callable[[], object]) -> object:
        """Return the result of a method.  Even the plain ones of an async driver see its loop."""
        __tracebackhide__ = True
        if not self._harness.is_async:
            result = function()
            if not inspect.isawaitable(result):
                return result
            function = lambda: result  # noqa: E731  # it only remains to await the result
        if self._runner is None:
            self._runner = asyncio.Runner(loop_factory=asyncio.new_event_loop)
        return self._runner.run(_await_result(function))

    def _raised(self, error: Exception, method: str) -> Divergence:
        text = escape_controls(f"{type(error).__name__}: {error}".removesuffix(": "))
        frame = error.__traceback__
        # Hide the frames of this module and of its event loop.  No code here may be callable by a
        # driver, whose own frames would then be hidden too.
        while frame is not None:
            if frame.tb_frame.f_globals is globals():
                error.__traceback__ = frame.tb_next
            frame = frame.tb_next
        return Divergence(self, [(f"{method}() raised", text)], error)

    def _compare(self, candidates: Belief) -> None:
        __tracebackhide__ = True
        observed = self._observe()
        differing = [self._differing_fields(candidate, observed) for candidate in candidates]
        self.belief = tuple(n for n, names in zip(candidates, differing, strict=True) if not names)
        if self.belief:
            return
        closest = min(differing, key=len)
        values = candidates[differing.index(closest)].values
        rows: list[Row] = []
        for name in closest:
            rows += [
                ("field", name),
                ("spec", val.format_value(values[self._harness.indexes[name]])),
                ("implementation", binding.format_object(observed[name])),
            ]
        if len(candidates) > 1:
            rows.append(("note", f"the spec allows {len(candidates)} states; this is the closest"))
        raise Divergence(self, rows)

    def _differing_fields(self, node: Node, observed: Mapping[str, object]) -> list[str]:
        indexes, matches = self._harness.indexes, self._harness.comparison.matches
        return [k for k, obj in observed.items() if not matches(node.values[indexes[k]], obj)]

    def _observe(self) -> dict[str, object]:
        __tracebackhide__ = True
        harness = self._harness
        try:
            state: PyObject = self._invoke(self._driver.state)
            items: list[tuple[str, PyObject]] = (
                [*state.items()] if isinstance(state, Mapping) else []
            )
            observed = {name: [*obj] if isinstance(obj, Iterator) else obj for name, obj in items}
        except Exception as error:  # noqa: BLE001  # reported with the steps
            raise self._raised(error, "state") from None
        if not observed or not observed.keys() <= harness.indexes.keys():
            raise _invalid_state(harness, state, observed)
        harness.compared.update(observed)
        return observed  # pyright: ignore[reportReturnType]


def _invalid_state(harness: Harness, state: object, observed: Mapping[str, object]) -> DriverError:
    fields, where = [*harness.indexes], harness.driver.state
    if not observed:
        cause = f"`state()` returned {binding.format_object(state)}, so nothing is compared"
        return binding.error_at(
            where, cause, f"return a dict with some of the keys {', '.join(fields)}"
        )
    name = next(key for key in observed if key not in fields)
    if any(declared.name == name for declared in harness.module.fields):
        cause = f"`state()` has the ghost field `{name}`, which is not compared"
        return binding.error_at(where, cause, "leave it out")
    shown = binding.format_object(name)
    cause = f"`state()` has {shown}, which is not a field of `{harness.module.name}`"
    fix = did_you_mean(f"{name}", fields) or f"use some of the keys {', '.join(fields)}"
    return binding.error_at(where, cause, fix)


async def _await_result(function: Callable[[], object]) -> object:
    __tracebackhide__ = True
    result = function()
    return await result if inspect.isawaitable(result) else result
