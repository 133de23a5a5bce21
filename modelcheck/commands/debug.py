"""`mc debug`: prepare a step of a trace, or the step of the event that a log's search blames."""

from __future__ import annotations

from contextlib import suppress
from contextvars import copy_context
from functools import partial
from operator import attrgetter
from types import MethodType
from typing import TYPE_CHECKING

from modelcheck.crosscheck.instance import Call, LiveModule, Move, Pick, Undecidable
from modelcheck.crosscheck.values import OPAQUE, Reader
from modelcheck.engines.model import INIT_ACTION
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.value_conversion import to_value
from modelcheck.engines.replay import RejectedStep, replay_transitions
from modelcheck.lang.intrinsics import Disabled, current_run
from modelcheck.lang.processes import processes_of
from modelcheck.lang.sorts import Sort, element_at
from modelcheck.logs.events import ANY
from modelcheck.runner.cross_check.comparison import live_state, silenced, spec_file, to_move
from modelcheck.runner.cross_check.engine_views import to_plain
from modelcheck.runner.errors import NoSuchStep, NothingToDebug
from modelcheck.runner.spec_loading import path_model
from modelcheck.semantics.trace import Trace, binding_values
from modelcheck.source.diagnostic import ConfigError
from modelcheck.source.frozen import frozen
from modelcheck.traces.debugger_setup import DebugCall, prepare_claim, prepare_step
from modelcheck.traces.false_guards import LoggedChoices

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Sequence

    from modelcheck.commands.replay.command import LoadedTrace
    from modelcheck.conformance.blame.investigation import Investigation
    from modelcheck.conformance.request import ConformRequest
    from modelcheck.results.conformance import Divergence
    from modelcheck.runner.spec_loading import PreparedSpec
    from modelcheck.semantics.trace import State
    from modelcheck.tier_runtime.structure import PyObject


@frozen
class Breakpoint:
    """Where the debugger starts: in step `number`, or in the `claim` that raises after it."""

    number: int
    claim: str | None
    entry: DebugCall | RejectedStep


def prepare_breakpoint(loaded: LoadedTrace, number: int | None) -> Breakpoint:
    """Prepare step `number` of the trace, by default the last, for the debugger.

    If a claim raises in the last state, that claim is debugged instead of the last step.
    Raises: `ConfigError` (MC310) if there is no such step.
    """
    last = loaded.trace.depth
    chosen = last if number is None else number
    if not 0 <= chosen <= last:
        raise ConfigError(NoSuchStep(chosen, last))
    program = loaded.spec.program
    claim = loaded.raiser if chosen == last else None
    if loaded.spec.has_path_states:
        return Breakpoint(chosen, claim, _prepare_on_path(loaded, chosen, claim))
    if claim is None:
        entry = prepare_step(program, loaded.trace, chosen)
    else:
        entry = prepare_claim(program, loaded.trace, claim, loaded.binding)
    has_processes = processes_of(program.spec_class) and claim not in program.abstract
    if has_processes and not isinstance(entry, RejectedStep):
        with suppress(Undecidable), silenced():
            entry = _prepare_on_generators(loaded, chosen, claim)
    return Breakpoint(chosen, claim, entry)


def _prepare_on_path(
    loaded: LoadedTrace, number: int, claim: str | None
) -> DebugCall | RejectedStep:
    """Prepare a step, or a claim after it, on an instance that has taken the earlier steps."""
    from modelcheck.engines.python.paths.runs import Move as PathMove  # loads asyncio

    model = path_model(loaded.spec)
    transitions = replay_transitions(model, Trace(loaded.trace.steps[: number + 1]))
    if isinstance(transitions, RejectedStep):
        return transitions
    path = transitions[-1].target.path
    with model.activate():
        run = model.run(path if claim else path[:-1])
    if claim is None:
        method, arguments = run.begin(path[-1] if path else PathMove(INIT_ACTION))
    else:
        method, wanted = model.description.methods[claim], binding_values(loaded.binding)
        bindings = (objects or () for _, objects in model.bindings(run, method))
        show = run.display().value
        arguments = next((row for row in bindings if (*map(show, row),) == wanted), ())

    def state() -> State | None:
        shown = run.display().state()
        return shown if len(shown) == len(model.signature.fields) else None

    bound = MethodType(method.function, run.owner(method))
    return DebugCall(run.instance, bound, tuple(arguments), run.context, state)


def _prepare_on_generators(loaded: LoadedTrace, number: int, claim: str | None) -> DebugCall:
    """Prepare a step or claim of the class as it is written.  Raises: `Undecidable`."""
    module = _live_module(loaded.spec)
    moves = [to_move(step, module.classes) for step in loaded.trace.steps[: number + 1]]
    if claim is None:
        live, call = module.replay(moves[:-1]), Call(moves[-1])
        live.begin(call, call.move)
        live.moves.append(call.move)  # so that `old(self)` is the state before this step
        method, arguments = live.method(call.move.action), call.arguments
        if loaded.trace.steps[number].state is None:
            method = partial(_fail_after_cleanup, call, method)
    else:
        binding = [to_plain(value, module.classes) for _, value in loaded.binding]
        with suppress(Exception):  # It must raise this, not give up at `happened` or `possible`.
            module.replay(moves).evaluate(claim, binding)
        live = module.replay(moves)
        method, arguments = live.method(claim), [*map(live.argument, binding)]
    context = copy_context()
    context.run(current_run.set, live)

    def state() -> State | None:
        with suppress(AttributeError):  # `@init` has not assigned a field
            shown = live_state(loaded.spec.program, live)
            # The trace also has what a generator does not show, such as its temporaries.
            stored = loaded.trace.steps[number].state or shown
            fields = (Reader().read_field(live.field(name)) for name in module.spec.fields)
            return tuple(
                value if to_plain(value, module.classes) == plain != OPAQUE else own
                for own, value, plain in zip(shown, stored, fields, strict=False)
            )

    return DebugCall(live.root, method, tuple(arguments), context, state)


def _fail_after_cleanup(call: Call, method: Callable[..., object], *arguments: object) -> None:
    """Take a step that fails, and raise its exception even if the cleanup yields or blocks."""
    with suppress(Disabled):
        method(*arguments)
    if call.uncaught:
        raise call.uncaught[-1]


def _live_module(spec: PreparedSpec) -> LiveModule:
    """Execute the file without expanding its processes; `p self` then shows the fields."""

    def format_instance(root: object) -> str:
        return f"{type(root).__name__}({', '.join(f'{k}={v!r}' for k, v in vars(root).items())})"

    module = LiveModule(spec_file(spec))
    cls: PyObject = module.cls
    if cls.__repr__ is object.__repr__:
        cls.__repr__ = format_instance
    return module


@frozen
class LogBreakpoint:
    """The step of a blamed event, ready to run.  `show` formats an object with the log's names."""

    divergence: Divergence
    entry: DebugCall
    show: Callable[[object], str]


def prepare_log_breakpoint(request: ConformRequest) -> LogBreakpoint:
    """Return the blamed step of the first log that is not explained.

    From then on, the spec's elements print as the log names them.
    Raises: what `conform` raises; `ConfigError` (MC309) if no event is to blame.
    """
    # The step of a trace needs none of the conformance search, which is slow to load.
    from modelcheck.commands.conform import faulty_observation, search_until_stalled
    from modelcheck.conformance.blame.investigation import Investigation
    from modelcheck.conformance.explanation import explain
    from modelcheck.conformance.log_loader import LogLoader
    from modelcheck.conformance.search.matching import ObservationError
    from modelcheck.conformance.search.problem import SearchStatus
    from modelcheck.conformance.verdicts import decisive_failure, retry_larger

    loader = LogLoader(request.spec, request.parameters, request.options)
    search = partial(search_until_stalled, limits=request.limits)
    why = "every event is explained"
    for log in loader.read(request.logs):
        loaded = loader.load(log)
        try:
            searches, _ = search(loaded)
            index = decisive_failure(searches)
            if index is not None and searches[index].status is SearchStatus.EXHAUSTED:
                retry = retry_larger(loaded, partial(loader.load, log), search)
                index = None if retry is not None and retry.is_accepted else index
        except ObservationError as error:
            raise ConfigError(faulty_observation(error, request.options.mapping)) from None
        if index is None:
            continue
        if not (searches[index].moves and searches[index].blocked):
            why = "the search ended before the first event"
            continue
        _, problem = loaded.mapped.problems[index]
        case = Investigation(loaded.subject, problem, searches[index], loaded.mapped.names)
        entry, spec = _prepare_blamed_step(case), loaded.prepared
        if spec is not None and processes_of(spec.loaded.spec_class):
            with suppress(Undecidable), silenced():
                entry = _prepare_blamed_generator(case, spec) or entry
        stop = LogBreakpoint(explain(case), entry, case.show)
        if isinstance(loaded.subject, Program):
            _use_log_names(loaded.subject.classes.values(), case.show)
        return stop
    fix = "pass a log and options for which `mc conform` names a line"
    raise ConfigError(NothingToDebug(loader.spec, "an unexplained event", why, fix))


def _prepare_blamed_step(case: Investigation) -> DebugCall:
    """Return the blamed step in the state before it; for an observation, its location."""
    blamed, model = case.blame.blamed, case.prober.model
    pattern, instance = blamed.pattern, model.view(blamed.state)
    choices = blamed.attempts[0].choices if blamed.attempts else pattern.choices or ()
    context = copy_context()
    context.run(current_run.set, LoggedChoices(choices, is_silent=False))
    if pattern.action is None:
        differing = (found.observation for tried in blamed.attempts for found in tried.differences)
        observation = next(differing, None) or pattern.observations[0]
        return DebugCall(instance, observation.location, (instance,), context, lambda: None)
    method = attrgetter(model.signature.actions[pattern.action].name)(instance)
    return DebugCall(instance, method, blamed.arguments, context, lambda: None)


def _prepare_blamed_generator(case: Investigation, spec: PreparedSpec) -> DebugCall | None:
    """Return the blamed step, if any, on the class as it is written.  Raises: `Undecidable`."""
    blamed, module = case.blame.blamed, _live_module(spec)

    def plain(obj: PyObject) -> PyObject:
        try:
            return to_plain(to_value(obj), module.classes)
        except TypeError:
            raise Undecidable from None

    def move(action: int, arguments: Sequence[object], choices: Sequence[object]) -> Move:
        name = None if action == INIT_ACTION else spec.loaded.module.actions[action].name
        return Move(name, tuple(map(plain, arguments)), tuple(Pick(plain(c)) for c in choices))

    if blamed.pattern.action is None:
        return None
    steps = [(step.action, step.arguments, step.choices) for step in case.result.moves]
    steps += [(step.pattern.action, step.arguments, step.choices) for step in blamed.hidden]
    live = module.replay([move(action, *rest) for action, *rest in steps if action is not None])
    last = move(blamed.pattern.action, blamed.arguments, ())
    logged = blamed.attempts[0].choices if blamed.attempts else blamed.pattern.choices or ()
    choices = [choice if choice is ANY else live.build(plain(choice)) for choice in logged]
    arguments, context = tuple(map(live.build, last.arguments)), copy_context()
    context.run(current_run.set, LoggedChoices(choices, is_silent=False))
    searched = spec.program.classes

    def show(element: Sort) -> str:
        sort: type[Sort] = searched[type(element).__name__]
        return case.show(element_at(sort, element.index))

    _use_log_names((cls for name, cls in module.classes.items() if name in searched), show)
    return DebugCall(live.root, live.method(last.action), arguments, context, lambda: None)


def _use_log_names(classes: Iterable[PyObject], show: Callable[[Sort], str]) -> None:
    """Make the elements of the sorts among `classes` print as the log names them."""

    def log_name(element: Sort) -> str:
        return show(element)

    for cls in classes:
        if Sort in cls.__mro__:
            cls.__repr__ = log_name
