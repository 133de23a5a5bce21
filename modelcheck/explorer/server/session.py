"""Answer the page's calls for one load of a spec.  This runs in a worker process."""

from __future__ import annotations

import traceback
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from random import Random
from typing import Final, assert_never

from modelcheck.commands.replay.command import decode_saved_trace, load_trace_and_spec
from modelcheck.explorer.goals import find_path
from modelcheck.explorer.marks import Mark, mark_steps
from modelcheck.explorer.page_view import PageRenderer
from modelcheck.explorer.position import Position
from modelcheck.explorer.server import protocol
from modelcheck.explorer.stepper import Followed, Stepper, load_stepper, make_stepper
from modelcheck.explorer.trace_files import (
    TemporalViolation,
    confirm_violation,
    follow_saved_trace,
    parse_violation,
    read_trace,
    save_trace,
)
from modelcheck.host.resources import tune_runtime
from modelcheck.loader.import_hooks import observe_imports
from modelcheck.report.errors import NoResult
from modelcheck.report.json_report import binding_json
from modelcheck.report.saved_traces import changed_parameters
from modelcheck.runner.spec_loading import read_diagnostic_sources, sharing_fields
from modelcheck.source.diagnostic import ConfigError, ModelcheckError, SpecError
from modelcheck.source.quoting import escape_controls_multiline
from modelcheck.source.render import render_diagnostics
from modelcheck.source.span import SourceFile

_UPLOAD_NAME: Final = "the file"
"""What diagnostics call an uploaded report."""


class Session:
    """A loaded spec.  Its state is only a cache: every call carries its own trace."""

    def __init__(self, request: protocol.ExploreRequest) -> None:
        """Load the spec.  Raises: `SpecError` and `ConfigError`."""
        self._trace_file = request.trace
        self.stepper = _load_stepper(request)
        self._trace_marks: tuple[list[str], tuple[Mark, ...]] = [], ()

    def answer(self, call: protocol.WorkerCall) -> protocol.Answer:
        """Return the answer to a call.  Raises: `BadRequest`, `ConfigError` and `SpecError`."""
        if (
            isinstance(call, protocol.View | protocol.RandomWalk | protocol.Save)
            and {*call.skip} != self.stepper.skipped  # pyright: ignore[reportUnnecessaryComparison]
        ):
            self.stepper = Stepper(self.stepper.spec, frozenset(call.skip))
        try:
            return self._dispatch(call)
        except SpecError as error:  # A search may reach sharing that no shown step has.
            self.stepper.switch_to_graphs(error)
        return self._dispatch(call)

    def _dispatch(self, call: protocol.WorkerCall) -> protocol.Answer:
        match call:
            case protocol.View():
                return self._view(call)
            case protocol.RandomWalk():
                return self._random_walk(call)
            case protocol.Search():
                return self._search(call)
            case protocol.Marks():
                return self._marks(call)
            case protocol.Load():
                return self._load(call)
            case protocol.Start():
                return self._start()
            case protocol.Save():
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
            raise protocol.BadRequest(message)
        return followed.position

    def _view(self, call: protocol.View) -> protocol.Answer:
        followed = self._follow(call.trace)
        position = followed.position
        violation = None if followed.dropped else parse_violation(position, call.violation)
        fragments = self._renderer.render(
            position,
            call.at,
            call.query,
            call.page,
            with_trace=call.with_trace,
            violation=violation,
        )
        return {**_followed_answer(followed, violation), "fragments": fragments}

    def _random_walk(self, call: protocol.RandomWalk) -> protocol.Answer:
        position, rng = self._position(call.trace), Random(call.seed)  # noqa: S311  # not a secret
        known = _violated(position)
        for number in range(call.count):
            step = position.random_step(rng)
            if step is None or (number and step.is_stuttering):  # Then all steps stutter.
                break
            position = position.take(step)
            if _violated(position) - known:
                break
        return {"trace": position.keys}

    def _search(self, call: protocol.Search) -> protocol.Answer:
        position = self._position(call.trace)  # This may switch the spec to graphs.
        found = find_path(self.stepper.spec, position.trace, call.target or None)
        if found.trace is None:
            return {"message": found.message}
        followed = self.stepper.follow_trace(found.trace)
        if followed.dropped:
            message = f"The search found a trace that cannot be followed: {followed.reason}."
            raise protocol.BadRequest(message)
        binding = binding_json(found.binding)
        violation = confirm_violation(followed.position, call.target, binding, found.loop)
        return {"message": found.message, **_followed_answer(followed, violation)}

    def _marks(self, call: protocol.Marks) -> protocol.Answer:
        last = self._position(call.trace)
        selected = last if call.at is None else self._position(call.trace[: max(0, call.at) + 1])
        steps = [step for step in map(selected.find, call.steps) if step is not None]
        spec = self.stepper.spec
        marks = mark_steps(spec, selected.trace, [step.step for step in steps])
        if selected.depth == last.depth:
            self._trace_marks = call.trace, marks.trace
        elif self._trace_marks[0] != call.trace:
            self._trace_marks = call.trace, mark_steps(spec, last.trace, []).trace
        pairs = zip(steps, marks.steps, strict=True)
        return {
            "steps": {step.key: _mark_answer(mark) for step, mark in pairs},
            "trace": [_mark_answer(mark) for mark in self._trace_marks[1]],
        }

    def _load(self, call: protocol.Load) -> protocol.Answer:
        module, text = self.stepper.module, call.text.removeprefix("\ufeff")
        saved = read_trace(self.stepper, text, _UPLOAD_NAME, None)
        note = ""
        if (changes := changed_parameters(saved, module)) is not None:
            note = f"To explore with {changes[0]}, as it was saved, run mc explore SPEC TRACE."
        traces: list[protocol.Answer] = []
        errors: list[ConfigError] = []
        for name in saved.all_names:
            try:
                answer = self._follow_file(text, _UPLOAD_NAME, name)
            except ConfigError as error:
                errors.append(error)
                continue
            dropped = f"The rest is not possible: {answer['dropped']}" if answer["dropped"] else ""
            traces.append(answer | {"name": name, "dropped": f"{dropped} {note}".strip()})
        if not traces:
            raise errors[0]
        return {"traces": traces}

    def _start(self) -> protocol.Answer:
        if (file := self._trace_file) is None:
            return {"trace": ()}
        return self._follow_file(file.text, str(file.path), file.name)

    def _follow_file(self, text: str, path: str, name: str | None) -> protocol.Answer:
        saved = read_trace(self.stepper, text, path, name)
        followed = follow_saved_trace(self.stepper, saved)
        if followed.dropped:
            return _followed_answer(followed, None)
        violation = confirm_violation(followed.position, saved.name, saved.binding, saved.loop)
        return _followed_answer(followed, violation)

    def _save(self, call: protocol.Save) -> protocol.Answer:
        position = self._position(call.trace)
        if position is self.stepper.root:
            message = "There is nothing to save: choose an initial state first."
            raise protocol.BadRequest(message)
        text = save_trace(position, parse_violation(position, call.violation))
        return {"name": f"{self.stepper.module.name}.trace.json", "text": text}


def _load_stepper(request: protocol.ExploreRequest) -> Stepper:
    """Load the spec with the parameters of the trace, unless a model is named."""
    file = request.trace
    if file is None or request.model is not None:
        return load_stepper(request.spec, request.parameters, request.model)
    saved, prepared, _ = load_trace_and_spec(
        request.spec, request.parameters, file.path, file.name, of_others=True, text=file.text
    )
    if sharing_fields(prepared):  # The trace may have copies of a default's members instead.
        with suppress(ConfigError):
            prepared = decode_saved_trace(saved, prepared, request.parameters).spec
    return make_stepper(prepared, saved.name)


def _violated(position: Position) -> set[str]:
    return {claim.name for claim in position.claims if claim.is_violated}


def _followed_answer(followed: Followed, violation: TemporalViolation | None) -> protocol.Answer:
    reason = f"{followed.reason}." if followed.dropped else ""
    answer: protocol.Answer = {"trace": followed.position.keys, "dropped": reason}
    return answer if violation is None else answer | {"violation": violation.text}


def _mark_answer(mark: Mark) -> protocol.Answer:
    return {"outlook": mark.outlook.value, "text": mark.text}


def serve_calls(
    request: protocol.ExploreRequest, calls: Iterable[protocol.WorkerCall]
) -> Iterator[protocol.Loaded | protocol.Answer]:
    """Yield `Loaded`, and if that has no error, the answer to each call."""
    imports: list[Path] = []
    try:
        with observe_imports(imports.append):
            session = Session(request)
    except BaseException as error:  # noqa: BLE001  # A spec may raise anything.
        yield protocol.Loaded(
            tuple(imports), (), _error_text(error, ()), isinstance(error, ConfigError)
        )
        return
    sources = tuple(session.stepper.spec.loaded.sources.values())
    tune_runtime()  # A collection that scanned the loaded spec would delay a step.
    actions = tuple(session.stepper.action_indexes)
    yield protocol.Loaded(tuple(imports), sources, actions=actions)
    for call in calls:
        try:
            answer = session.answer(call)
        except BaseException as error:  # noqa: BLE001  # A spec may raise anything.
            kind = "request" if isinstance(error, protocol.BadRequest | ConfigError) else "step"
            answer = protocol.error_answer(kind, _error_text(error, sources))
            stack = traceback.extract_tb((error.__context__ or error).__traceback__)
            frames = [(frame.filename, frame.name) for frame in stack]
            answer["actions"] = protocol.running_actions(frames, sources, actions)
        yield answer


def _error_text(error: BaseException, sources: Sequence[SourceFile]) -> str:
    stack = reversed(traceback.extract_tb(error.__traceback__))
    frames = [(frame.filename, frame.lineno) for frame in stack if frame.lineno]
    match error:
        case protocol.BadRequest():
            return str(error)
        case ModelcheckError(diagnostics=diagnostics):
            files = read_diagnostic_sources(diagnostics)
            return render_diagnostics(diagnostics, files, protocol.TEXT_WIDTH)
        case MemoryError():
            return protocol.located_text(protocol.StepOutOfMemory(), frames, sources)
        case Exception():
            why = f"internal error, {type(error).__name__}"
            advice = "report it, with the spec and these lines"
            text = protocol.located_text(NoResult(why, advice), (), ())
            lines = traceback.format_exception(error)
            return escape_controls_multiline(f"{text}\n\n{''.join(lines)}")
        case _:
            why = f"the spec's code raised {type(error).__name__}"
            advice = "make sure that the spec does not end the process"
            return protocol.located_text(NoResult(why, advice), frames, sources)
