"""Answer the page's calls for one load of a spec.  This runs in a worker process."""

from __future__ import annotations

from functools import cached_property
from random import Random
from typing import TYPE_CHECKING, Final, assert_never

from modelcheck.cli.explorer.protocol import (
    Answer,
    BadRequest,
    ExploreRequest,
    Load,
    Marks,
    RandomWalk,
    Save,
    Search,
    Start,
    View,
    WorkerCall,
)
from modelcheck.commands.exploration.goals import find_path
from modelcheck.commands.exploration.marks import Mark, mark_steps
from modelcheck.commands.exploration.page_view import PageRenderer
from modelcheck.commands.exploration.stepper import Followed, Stepper, load_stepper, make_stepper
from modelcheck.commands.exploration.trace_files import load_trace, save_trace
from modelcheck.report.saved_traces.reader import changed_parameters, read_saved_trace
from modelcheck.source.diagnostic import ConfigError

if TYPE_CHECKING:
    from modelcheck.commands.exploration.position import Position

_UPLOAD_NAME: Final = "the file"
"""What diagnostics call an uploaded report."""


class Session:
    """A loaded spec.  Its state is only a cache: every call carries its own trace."""

    def __init__(self, request: ExploreRequest) -> None:
        """Load the spec.  Raises: `SpecError` and `ConfigError`."""
        self._trace_file = request.trace
        self.stepper = _load_stepper(request)
        self._trace_marks: tuple[list[str], tuple[Mark, ...]] = [], ()

    def answer(self, call: WorkerCall) -> Answer:
        """Return the answer to a call.  Raises: `BadRequest`, `ConfigError` and `SpecError`."""
        match call:
            case View():
                return self._view(call)
            case RandomWalk():
                return self._random_walk(call)
            case Search():
                return self._search(call)
            case Marks():
                return self._marks(call)
            case Load():
                return self._load(call)
            case Start():
                return self._start()
            case Save():
                return self._save(call)
            case _:
                assert_never(call)

    @cached_property
    def _renderer(self) -> PageRenderer:
        return PageRenderer(self.stepper)

    def _follow(self, keys: list[str]) -> Followed:
        """Follow the longest possible prefix; if that is empty, go to the start."""
        followed = self.stepper.follow(keys)
        if followed.position is self.stepper.root:
            return Followed(self.stepper.start, followed.dropped, followed.reason)
        return followed

    def _position(self, keys: list[str]) -> Position:
        followed = self._follow(keys)
        if followed.dropped:
            message = f"The trace is not possible: {followed.reason}."
            raise BadRequest(message)
        return followed.position

    def _view(self, call: View) -> Answer:
        followed = self._follow(call.trace)
        fragments = self._renderer.render(
            followed.position, call.at, call.query, call.page, call.with_trace
        )
        return {**_followed_answer(followed), "fragments": fragments}

    def _random_walk(self, call: RandomWalk) -> Answer:
        position, rng = self._position(call.trace), Random(call.seed)  # noqa: S311  # not a secret
        for _ in range(call.count):
            if (step := position.random_step(rng)) is None:
                break
            position = position.take(step)
        return {"trace": position.keys}

    def _search(self, call: Search) -> Answer:
        found = find_path(self.stepper.spec, self._position(call.trace).trace, call.target or None)
        if found.trace is None:
            return {"message": found.message}
        followed = self.stepper.follow_trace(found.trace)
        if followed.dropped:
            message = f"The search found a trace that cannot be followed: {followed.reason}."
            raise BadRequest(message)
        return {"message": found.message, "trace": followed.position.keys}

    def _marks(self, call: Marks) -> Answer:
        spec, last = self.stepper.spec, self._position(call.trace)
        selected = last if call.at is None else self._position(call.trace[: max(0, call.at) + 1])
        steps = [each for each in map(selected.find, call.steps) if each is not None]
        marks = mark_steps(spec, selected.trace, [each.step for each in steps])
        if selected.depth == last.depth:
            self._trace_marks = call.trace, marks.trace
        elif self._trace_marks[0] != call.trace:
            self._trace_marks = call.trace, mark_steps(spec, last.trace, []).trace
        pairs = zip(steps, marks.steps, strict=True)
        return {
            "steps": {step.key: _mark_answer(mark) for step, mark in pairs},
            "trace": [_mark_answer(each) for each in self._trace_marks[1]],
        }

    def _load(self, call: Load) -> Answer:
        module, text = self.stepper.module, call.text.removeprefix("\ufeff")
        saved = read_saved_trace(text, _UPLOAD_NAME, module.name, None, allow_other_specs=True)
        note = ""
        if (changes := changed_parameters(saved, module)) is not None:
            note = f"To explore with {changes[0]}, as it was saved, run mc explore SPEC TRACE."
        traces: list[Answer] = []
        errors: list[ConfigError] = []
        for name in saved.all_names:
            try:
                followed = load_trace(self.stepper, text, _UPLOAD_NAME, name)
            except ConfigError as error:
                errors.append(error)
                continue
            dropped = f"The rest is not possible: {followed.reason}." if followed.dropped else ""
            keys = followed.position.keys
            traces.append({"name": name, "trace": keys, "dropped": f"{dropped} {note}".strip()})
        if not traces:
            raise errors[0]
        return {"traces": traces}

    def _start(self) -> Answer:
        if (file := self._trace_file) is None:
            return {"trace": ()}
        return _followed_answer(load_trace(self.stepper, file.text, str(file.path), file.name))

    def _save(self, call: Save) -> Answer:
        position = self._position(call.trace)
        if position is self.stepper.root:
            message = "There is nothing to save: choose an initial state first."
            raise BadRequest(message)
        return {"name": f"{self.stepper.module.name}.trace.json", "text": save_trace(position)}


def _load_stepper(request: ExploreRequest) -> Stepper:
    """Load the spec with the parameters of the trace, unless a model is named."""
    file = request.trace
    if file is None or request.model is not None:
        return load_stepper(request.spec, request.parameters, request.model)
    from modelcheck.commands.replay import load_trace_and_spec

    saved, prepared, _ = load_trace_and_spec(
        request.spec, request.parameters, file.path, file.name, of_others=True, text=file.text
    )
    return make_stepper(prepared, saved.name)


def _followed_answer(followed: Followed) -> Answer:
    reason = f"{followed.reason}." if followed.dropped else ""
    return {"trace": followed.position.keys, "dropped": reason}


def _mark_answer(mark: Mark) -> Answer:
    return {"outlook": mark.outlook.value, "text": mark.text}
