"""The public `load()` function, and the model that it returns."""

from __future__ import annotations

import os
import shutil
import tempfile
import weakref
from collections.abc import Mapping
from contextlib import chdir
from contextvars import ContextVar, copy_context
from functools import cached_property
from pathlib import Path
from typing import Final

from modelcheck.api.errors import has_type, serialize_parameters, validate_argument
from modelcheck.api.result import Run, Value
from modelcheck.api.result_conversion import to_public_binding
from modelcheck.api.spec_source import locate_source
from modelcheck.api.state import State, StepError, public_errors, select_step, take_step
from modelcheck.commands.replay.command import read_trace_file
from modelcheck.explorer.stepper import Followed, Stepper, load_stepper
from modelcheck.explorer.trace_files import load_trace
from modelcheck.ir.values import format_value
from modelcheck.lang import Map, Spec
from modelcheck.manifests.parameters import RawParameters

_is_loading: Final = ContextVar("is_loading", default=False)


def load(
    spec: type[Spec] | str | os.PathLike[str],
    *,
    parameters: Mapping[str, object] | None = None,
    model: str | None = None,
) -> Model:
    """Load a spec to step through it, as `mc explore` does, and return a `Model`.

    ```pycon
    >>> from modelcheck import load
    >>> model = load("specs/outbox.py", parameters={"Order": 1})
    >>> model.initial_state.enabled_steps
    (<save(Order1)>,)
    >>> state = model.initial_state.take("save", "Order1").take("forward")
    >>> state
    <Outbox: step 2, forward(Order1)
      orders = {Order1}
      outbox = {}
      broker = {Order1}
      remembered = {}
      charged = {Order1: 0}>
    >>> [(step.process, str(step)) for step in state.enabled_steps]
    [('the consumer', 'consume(Order1)'), ('the consumer', 'consume_and_stop(Order1)')]
    >>> state.disabled_actions[0].reasons
    ('require(o not in self.orders)', 'o not in self.orders is false: Order1 not in {Order1}')
    >>> done = state.take("consume")
    >>> done.charged["Order1"], done.is_final, done.undo() == state
    (1, True, True)
    ```

    Stepping uses no symmetry reduction, ignores constraints, and does not evaluate temporal or
    recoverable claims. The spec runs in the calling process, with no limit on time or memory.

    The arguments and exceptions are those of `check`.
    """
    __tracebackhide__ = True  # pytest shows only the error in the spec.
    is_valid = has_type(spec, type, str, os.PathLike)
    validate_argument("spec", spec, is_valid, "a spec class or a path")
    validate_argument("model", model, model is None or has_type(model, str), "a name")
    overrides = serialize_parameters(parameters)
    if _is_loading.get():
        message = 'a spec\'s file must call load() under `if __name__ == "__main__":`'
        raise ValueError(message)
    target, text = locate_source(spec) if isinstance(spec, type) else (os.fspath(spec), None)
    if text is None:
        return Model(_load(target, overrides, model))
    folder = tempfile.mkdtemp()
    try:
        with chdir(folder):
            Path(target.partition("::")[0]).write_text(text, encoding="utf-8")
            stepper = _load(target, overrides, model)
    except BaseException:
        shutil.rmtree(folder)
        raise
    weakref.finalize(stepper, shutil.rmtree, folder, ignore_errors=True)  # Guards are read from it.
    return Model(stepper)


def _load(target: str, overrides: RawParameters, model: str | None) -> Stepper:
    __tracebackhide__ = True
    context = copy_context()
    context.run(_is_loading.set, True)
    with public_errors():
        return context.run(load_stepper, target, overrides, model)


class Model:
    """A spec with values for its parameters.  Use a model and its states from one thread."""

    def __init__(self, stepper: Stepper) -> None:
        """Wrap a loaded spec; `load` is the public way to get one."""
        self._stepper = stepper

    @property
    def spec(self) -> str:
        """The file and the class, as `path.py::Class`."""
        return self._stepper.spec.spec

    @property
    def parameters(self) -> Map[str, Value]:
        """The values of the parameters."""
        return to_public_binding(self._stepper.module.parameters)

    @property
    def false_assumptions(self) -> tuple[str, ...]:
        """The `@assume` methods that are false for these parameters."""
        with public_errors():
            return self._stepper.false_assumptions

    @cached_property
    def initial_states(self) -> tuple[State, ...]:
        """The distinct initial states.  Raises: `StepError` if `@init` fails or gives none."""
        root = self._stepper.root
        with public_errors():
            return tuple(dict.fromkeys(take_step(root, step) for step in root.steps))

    @property
    def initial_state(self) -> State:
        """The only initial state.  Raises: `StepError` if there are several."""
        first, *others = self.initial_states
        if others:
            message = f"there are {len(others) + 1:,} initial states: pick one of `initial_states`"
            raise StepError(message, None)
        return first

    def replay(
        self,
        trace: State | Run | str | os.PathLike[str],
        *,
        name: str | None = None,
        partial: bool = False,
    ) -> State:
        """Return the state at the end of a trace.

        `trace` is a state of any model, a `run` from `check`, or the path of a saved trace or JSON
        report, in which `name` selects a claim or cover.  With `partial`, return the state after
        the longest possible prefix.
        Raises: `StepError` if a step is impossible or fails; `CheckError` for an invalid file.
        """
        __tracebackhide__ = True
        is_valid = has_type(trace, State, Run, str, os.PathLike)
        validate_argument("trace", trace, is_valid, "a state, a run or a path")
        try:
            with public_errors():
                if isinstance(trace, State | Run):
                    return self._replay_run(trace if isinstance(trace, Run) else trace.to_run())
                text = read_trace_file(Path(trace))
                return _end_state(load_trace(self._stepper, text, os.fspath(trace), name))
        except StepError as error:
            if partial and error.state is not None:
                return error.state
            raise

    def _replay_run(self, run: Run) -> State:
        position = self._stepper.root
        for taken in run.steps:
            arguments = tuple(taken.arguments.values())
            step = select_step(position, taken.action, arguments, taken.choices)
            if isinstance(step, str):
                return _end_state(Followed(position, reason=step))
            position = position.take(step)
            if step.step.error is not None:
                break
        return _end_state(Followed(position))

    def __repr__(self) -> str:
        """Name the spec and its parameters."""
        values = (f" {name}={format_value(v)}" for name, v in self._stepper.module.parameters)
        return f"<Model {self.spec}{''.join(values)}>"


def _end_state(followed: Followed) -> State:
    position = followed.position
    if position.parent is None or position.last is None:
        raise StepError(followed.reason or "the trace has no initial state", None)
    state = take_step(position.parent, position.last)
    if followed.reason is not None:
        raise StepError(followed.reason, state)
    return state
