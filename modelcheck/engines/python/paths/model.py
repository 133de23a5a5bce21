"""The `Model` whose states are paths: stateless search, with pruning by keys.

A transition costs one run of its whole path on a new instance, so a search of depth `d` makes about
`d` calls for each.  Two things save runs.  The claims of a new state are evaluated on the instance
that has just reached it, and the leading guards of an action rule out most of its disabled moves.

An abandoned coroutine runs its `finally` when it is collected.  That must not happen within another
path, so the collector is off while the model is active, and runs only between two paths.
"""

from __future__ import annotations

import gc
import sys
import warnings
from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import cache, cached_property, partial
from typing import Final, TypeAlias, TypeVar, cast

from modelcheck.engines.claim_hits import Hit, is_selected
from modelcheck.engines.model import INIT_ACTION, Claims, Model, Signature, StepError, Transition
from modelcheck.engines.python.choice_enumeration import OutOfBounds
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.paths.identity_hashes import IdentityHashes
from modelcheck.engines.python.paths.keys import Fingerprinter
from modelcheck.engines.python.paths.recorder import Recorder
from modelcheck.engines.python.paths.runs import Blueprint, Move, NeedsOtherStates, Run
from modelcheck.engines.python.spec_model import module_signature
from modelcheck.engines.python.tier import choices
from modelcheck.engines.python.tier.state import errors
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.module import Claim
from modelcheck.ir.values import Value
from modelcheck.lang import Disabled
from modelcheck.lang.order import Place
from modelcheck.semantics.trace import NO_INITIAL_STATE, Step, Trace
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.frozen import frozen
from modelcheck.source.quoting import quote_names
from modelcheck.source.span import Span
from modelcheck.tier_runtime.control import NeedsThread
from modelcheck.tier_runtime.description import ActionGuards, MethodDescription, SpecDescription
from modelcheck.tier_runtime.structure import PyObject, sort_key

_T = TypeVar("_T")

Path: TypeAlias = tuple[Move, ...]
"""The moves that lead to a state, starting with that of `@init`."""

_RUNS_PER_COLLECTION: Final = 20
_SORT_KEY_DEPTH: Final = 4
_NOT_REPEATABLE: Final = ", when the steps before it are run again"
_NOT_REPEATABLE_HINT: Final = (
    "`patch` any clock or randomness that it reads, and reset its globals in `@init`"
)


@dataclass(frozen=True, slots=True)
class PathState:
    """A state.  It equals those with the same `key`, which is the path itself if there is none."""

    key: bytes | Path
    path: Path = field(compare=False)


@frozen(slots=True)
class FailedPath(StepError):
    """The outcome of a path whose last step raises, or leaves a bound."""

    path: Path


class PathModel(Model):
    """The model of a program that has a `path_cause`.

    The arguments and choices of a transition are indexes; `to_step` runs its path to show them.
    All methods that run the spec may raise `SpecError`, as for a path that is not repeatable.
    """

    def __init__(self, program: Program, description: SpecDescription) -> None:
        self.module, self.description = program.module, description
        self._blueprint = Blueprint(description, self.module.field_names())
        self._guards = cache(cast("Callable[[str], ActionGuards]", program.guards))
        self._locator = choices.Locator(description.sources, description.init.span.path)
        self._output = choices.OutputLimiter()
        self._last: tuple[Path, Run] | None = None
        """The latest path with its instance, until a step or a claim has used that."""
        self._planned: dict[Path, list[Move]] = {}
        self._run_count = 0
        self._hashes = IdentityHashes()
        control: PyObject = description.control
        control.key = _sort_key  # The usual key would not end on a cycle.
        description.caches.subscribe(lambda _: None, ())  # Later caches are CPython's own.

    @cached_property
    def signature(self) -> Signature:
        return module_signature(self.module)

    @cached_property
    def fingerprinter(self) -> Fingerprinter:
        """Pins the modules that are imported when it is first used."""
        modules = [getattr(module, "__dict__", {}) for module in [*sys.modules.values()]]
        return Fingerprinter([*self.description.namespaces, *modules])

    @contextmanager
    def activate(self) -> Generator[None]:
        """Keep the collector out of the runs, and silence what abandoned coroutines report."""
        scope = self.description.search_scope()
        hook, was_collecting = sys.unraisablehook, gc.isenabled()
        gc.disable()
        sys.unraisablehook = lambda _: None
        try:
            with (
                scope,
                warnings.catch_warnings(action="ignore", category=RuntimeWarning),
                self._hashes.activate(),
            ):
                try:
                    yield
                finally:
                    self._collect()
        finally:
            sys.unraisablehook = hook
            if was_collecting:
                gc.enable()

    def _collect(self) -> None:
        self._last, self._output.is_muted = None, True
        with self.description.import_scope, self._output:
            gc.collect(0)  # The collector is off, so all instances are in the youngest generation.

    # Running paths

    def run(self, path: Path) -> Run:
        """Return a new instance that has followed a path whose steps have completed before."""
        self._last = None
        self._run_count += 1
        if not self._run_count % _RUNS_PER_COLLECTION:
            self._collect()
        self._output.is_muted, method = True, self.description.init
        try:
            with self.description.import_scope, self._output:
                run = Run(self._blueprint)
                for move in path:
                    method = self._blueprint.method(move.action)
                    run.take(move)
        except choices.STOPPING_EXCEPTIONS:
            raise
        except NeedsThread as error:  # The guard may notice a thread only in a later run.
            raise self._locator.rejection(error, method.name, method.span) from None
        except BaseException as error:  # noqa: BLE001  # user code may raise anything
            span = self._locator.raised_at(error) or method.span
            raise self._not_repeatable(method, span) from None
        return run

    def _not_repeatable(self, method: MethodDescription, span: Span) -> SpecError:
        hint = _NOT_REPEATABLE_HINT
        if classes := sorted(self.fingerprinter.ordered_by_address):
            hint = (
                f"a set of {quote_names(classes)} objects has another order in each run, so make"
                f" it a dict or a list; otherwise {hint}"
            )
        return SpecError(errors.Nondeterminism(method.name, _NOT_REPEATABLE, hint, span=span))

    def instance_at(self, state: PathState) -> Run:
        """Return an instance in a state, to be read: the one that has just reached it, if any."""
        if self._last is None or self._last[0] is not state.path:
            self._last = state.path, self.run(state.path)
        return self._last[1]

    def attempt(self, method: MethodDescription, work: Callable[[], _T]) -> _T | StepError | None:
        """Return the result of `work`, which runs `method`; its error; or `None` if disabled."""
        try:
            with self.description.import_scope, self._output:
                return work()
        except Disabled:
            return None
        except choices.STOPPING_EXCEPTIONS:
            raise
        except choices.REJECTING_EXCEPTIONS as error:
            raise self._locator.rejection(error, method.name, method.span) from None
        except NeedsOtherStates:
            problem = "`old`, `happened` or `possible` needs a copy of a state with suspended code"
            hint = "record what it needs in a field"
            raise SpecError(
                errors.UnsupportedValue(method.name, problem, hint, span=method.span)
            ) from None
        except OutOfBounds as error:
            return StepError(str(error), ())  # `trace` fills in the state.
        except BaseException as error:  # noqa: BLE001  # user code may raise anything
            return self._locator.step_error(error, method.span.path)

    def _take(self, run: Run, move: Move) -> bool | StepError | None:
        """Make a move that may not complete; return `True` if it does."""

        def take() -> bool:
            run.take(move)
            run.fields()  # Each must be set.
            run.check_bounds()
            return True

        return self.attempt(self._blueprint.method(move.action), take)

    def extend(self, path: Path, move: Move) -> tuple[Transition | None, list[int]]:
        """Return the transition of a move, if it is enabled, and the widths of its choices."""
        run = self.run(path)
        self._output.is_muted = False
        outcome = self._take(run, move)
        self._output.is_muted = True
        if outcome is None:
            return None, run.widths
        first_options = (0,) * (len(run.widths) - len(move.choices))
        move = move._replace(choices=move.choices + first_options)
        path = (*path, move)
        if isinstance(outcome, StepError):
            return Transition(*move, FailedPath(outcome.message, None, path)), run.widths
        with self.description.import_scope:
            kept = [loop._count_unretrieved() for loop in run.loops()]  # noqa: SLF001
            key = self.fingerprinter.key(run.instance, run.context, *kept)
        self._last = path, run
        return Transition(*move, PathState(key or path, path)), run.widths

    def trace(self, path: Path, first_tracked: int = 0, *, keeps_alive: bool = False) -> Trace:
        """Run a path once, and return its steps up to the first that is disabled or fails.

        Afterwards, claims about the end of `path` are evaluated on the same instance.  The steps
        before number `first_tracked` have no `tracked` states.
        """
        run, steps = self.run(()), list[Step]()
        recorder = Recorder(run, keeps_alive=keeps_alive)
        for move in path:
            run.labels = labels = list[Value]()
            recorder.begin(tracks_objects=len(steps) >= first_tracked)
            outcome = self._take(run, move)
            run.labels = None
            activity, tracked = recorder.finish()
            if outcome is None:
                break
            name, parameters = None, ()
            if move.action != INIT_ACTION:
                action = self.signature.actions[move.action]
                name, parameters = action.name, action.parameters
            arguments = tuple(zip(parameters, labels, strict=False))
            step = partial(Step, name, arguments, tuple(labels[len(parameters) :]))
            step = partial(step, activity=activity, tracked=tracked)
            if isinstance(outcome, StepError):
                state = None if outcome.state is None else run.display().state()
                steps.append(step(state, outcome.message, stack=outcome.stack))
                break
            steps.append(step(run.display().state(), None))
        self._last = path, run
        return Trace(tuple(steps))

    def with_all_tracked(self, path: Path, trace: Trace, first_tracked: int = 0) -> Trace:
        """Return the `trace` of a path with its lists and dicts tracked too, if it stays the same.

        That takes another run, which may change globals.  So evaluate the claims first.
        """
        with suppress(SpecError):
            if (again := self.trace(path, first_tracked, keeps_alive=True)) == trace:
                return again
        return trace

    # Transitions

    def initial_transitions(self) -> Iterator[Transition]:
        failure = FailedPath(str(NO_INITIAL_STATE.error), None, ())
        found = [*self._outcomes((), Move(INIT_ACTION))]
        return iter(found or [Transition(INIT_ACTION, (), (), failure)])

    def successors(self, state: PathState, /) -> Iterator[Transition]:
        """Yield the transitions.  A timeout needs every ordinary action to be disabled.

        The language also allows it beside steps that change nothing, but no key can show that.
        """
        actions, has_ordinary_step = self.module.actions, False
        moves = self._planned.pop(state.path, None) or self._moves(state)
        for move in sorted(moves, key=lambda move: actions[move.action].timeout):
            if has_ordinary_step and actions[move.action].timeout:
                return
            for transition in self._outcomes(state.path, move):
                has_ordinary_step |= actions[move.action].is_ordinary
                yield transition

    def can_move(self, state: PathState) -> bool:
        """Return whether a move is enabled, on the state's own instance or on a new one.

        A new instance alone would not do: it finds the globals as the first has left them, such as
        a library's lock that is still held, and so may be stuck where the first is not.
        """
        run, moves = self.instance_at(state), self._moves(state)
        if any(map(partial(self._take, run), moves)):
            return True
        self._last = None  # A disabled move is not undone.
        return next(self.successors(state), None) is not None

    def _outcomes(self, path: Path, move: Move) -> Iterator[Transition]:
        """Yield the transition of each sequence of choices, in lexicographic order."""
        scripts: list[tuple[int, ...]] = [()]
        while scripts:
            script = scripts.pop()
            transition, widths = self.extend(path, move._replace(choices=script))
            taken = script + (0,) * (len(widths) - len(script))
            for position in range(len(script), len(widths)):
                others = range(widths[position] - 1, 0, -1)
                scripts += [(*taken[:position], other) for other in others]
            if transition is not None:
                yield transition

    def plan(self, state: PathState) -> None:
        """Find the moves of a state that has just been reached, which saves `successors` a run."""
        self._planned[state.path] = self._moves(state)

    def _moves(self, state: PathState) -> list[Move]:
        """Return the moves of a state, without choices, that no leading guard rules out."""
        run = self.instance_at(state)
        return [
            Move(action, indexes)
            for action, method in enumerate(self.description.actions)
            for indexes, arguments in self.bindings(run, method)
            if arguments is None or self._may_be_enabled(run, method, arguments)
        ]

    def _may_be_enabled(
        self, run: Run, method: MethodDescription, arguments: Sequence[object]
    ) -> bool:
        with suppress(Exception):  # The step will raise this too.
            return all(test(run.instance, *arguments) for test in self._guards(method.name).tests)
        return True

    def bindings(
        self, run: Run, method: MethodDescription
    ) -> list[tuple[tuple[int, ...], list[PyObject] | None]]:
        """Return the indexes and the objects of each binding; no objects if a domain raises."""
        bindings: list[tuple[tuple[int, ...], list[PyObject] | None]] = [((), [])]
        for _ in method.domains:
            shorter = bindings
            bindings = []
            for indexes, earlier in shorter:
                if earlier is None:
                    bindings.append((indexes, None))
                    continue
                options = self.attempt(method, partial(run.options, method, earlier))
                if isinstance(options, StepError):
                    bindings.append(((*indexes, 0), None))
                    continue
                numbered = enumerate(options or ())
                bindings += [((*indexes, index), [*earlier, obj]) for index, obj in numbered]
        return bindings

    def to_step(self, transition: Transition, /) -> Step:
        path = transition.target.path
        with self.activate():
            last = len(path) - 1
            steps = self.with_all_tracked(path, self.trace(path, last), last).steps
        if len(steps) < len(path):
            method = self._blueprint.method(path[len(steps)].action)
            raise self._not_repeatable(method, method.span)
        return steps[-1] if steps else NO_INITIAL_STATE

    def claims(self, names: frozenset[str] | None, /) -> PathClaims:
        return PathClaims(self, names)


def _sort_key(obj: PyObject, depth: int = _SORT_KEY_DEPTH) -> Place:
    """Return the key of an object in the canonical order, from its first few levels."""
    return sort_key(obj, partial(_sort_key, depth=depth - 1)) if depth >= 0 else (9, "")


class PathClaims(Claims):
    """The claims about single states.  Those about steps, and refinements, are left out."""

    def __init__(self, model: PathModel, names: frozenset[str] | None) -> None:
        self._model, self._names = model, names
        claims = model.module.claims
        self._checked = [
            claim
            for claim in claims
            if (claim.kind.is_state_invariant or claim.kind is ClaimKind.COVER)
            and not claim.over_steps
            and is_selected(claim.name, names)
        ]
        self.checked_names = frozenset(claim.name for claim in self._checked)
        self._finals = model.module.claims_of_kind(ClaimKind.FINAL)
        self._constraints = model.module.claims_of_kind(ClaimKind.CONSTRAINT)

    def unreached_covers(self) -> list[str]:
        """Return the names of the covers that have not been retired."""
        return [claim.name for claim in self._checked if claim.kind is ClaimKind.COVER]

    def retire_cover(self, cover: str, /) -> None:
        self._checked = [claim for claim in self._checked if claim.name != cover]

    def check_state(self, state: PathState, /) -> list[Hit]:
        return [hit for claim in self._checked for hit in self._hits(claim, state)]

    def check_state_constraints(self, state: PathState, /) -> tuple[bool, list[Hit]]:
        hits = [hit for claim in self._constraints for hit in self._hits(claim, state)]
        return bool(hits), [hit for hit in hits if hit.raiser]

    def check_deadlock(self, state: PathState, /) -> list[Hit]:
        by_final = [self._hits(final, state) for final in self._finals]
        if not all(by_final):
            return self._unretrieved(state)
        raised = [hit for hits in by_final for hit in hits if hit.raiser]
        is_wanted = is_selected("deadlock", self._names)
        return raised or ([Hit("deadlock", ClaimKind.DEADLOCK)] if is_wanted else [])

    def _unretrieved(self, state: PathState) -> list[Hit]:
        """Return the hit of an exception that a task still keeps when the program ends."""
        model, run = self._model, self._model.instance_at(state)
        for loop in run.display().loops():
            outcome = model.attempt(
                model.description.init, partial(run.call, loop.raise_unretrieved)
            )
            if isinstance(outcome, StepError):
                message = f"the program ends, and nobody has retrieved {outcome.message}"
                return [Hit("evaluation", ClaimKind.EVALUATION, (), message, stack=outcome.stack)]
        return []

    def _hits(self, claim: Claim, state: PathState) -> list[Hit]:
        """Return the first binding for which a claim raises or is false, or a cover is true."""
        model, run = self._model, self._model.instance_at(state)
        method, sought = model.description.methods[claim.name], claim.kind is ClaimKind.COVER

        def evaluate(indexes: Sequence[int], arguments: list[PyObject] | None) -> bool:
            arguments = arguments or run.arguments(method, indexes)  # The domain raises again.
            return bool(run.call(method.function, run.owner(method), *arguments))

        for indexes, arguments in model.bindings(run, method):
            outcome = model.attempt(method, partial(evaluate, indexes, arguments))
            if outcome is sought or isinstance(outcome, StepError):
                names = (parameter.name for parameter in claim.function.parameters)
                binding = tuple(zip(names, map(run.display().value, arguments or ()), strict=False))
                if isinstance(outcome, StepError):
                    message = f"{claim.name} raises {outcome.message}"
                    hit = Hit("evaluation", ClaimKind.EVALUATION, binding, message, claim.name)
                    return [replace(hit, stack=outcome.stack)]
                return [Hit(claim.name, claim.kind, binding)]
        return []
