"""Run one call of `@init` or an action, and reject the spec if that call misbehaves.

A state is a tuple with an integer for each field, and `None` stands for the time before `@init`.
A `Callee` is `@init` or an action, and a `Binding` is one tuple of arguments for it, whose *labels*
stand for those arguments in a transition.  A *run* executes a binding with one sequence of
*choices*, which are the results of `oneof`.  `expansion.py` and `step_cache.py` decide which
bindings to run, and call `MethodRunner.run_choices` for each.

Every run goes through these phases.  The first three are in `_run`, the rest in `run_choices`.

1. *Thaw* the state: build an instance of the spec from it.
2. Call the method, and check that it has not mutated an object that two places share.
3. *Freeze* the instance: turn it into the *target* state.
4. Remove the hooks that `attributes.py` has put on classes, if the run was recorded for the cache.
   Phase 3 still needs them, and phase 5 would take them for changes to those classes.
5. Check that the globals are unchanged.

A run ends in one of four ways.  It gives a target; a false `require` disables it; an exception
makes it an evaluation error (`StepError`), which the search reports with a trace; or it does what a
state cannot represent, such as changing a global, and the spec is *rejected* (`SpecError`).

The invariant is that no run can affect a later one except through its target.  That is why phases
4 and 5 also follow a run that is disabled or ends in an evaluation error.

The tests are in `tests/unit/engines/python/tier/audit/test_rejections.py` and
`tests/verdicts/test_library_state.py`.
"""

from __future__ import annotations

import sys
import warnings
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Final, NamedTuple, NoReturn, TypeAlias

from modelcheck.engines.model import INIT_ACTION, StepError, Transition
from modelcheck.engines.python.choice_enumeration import InternedState, OutOfBounds
from modelcheck.engines.python.tier import choices
from modelcheck.engines.python.tier.audit.cache_audit import CacheAudit
from modelcheck.engines.python.tier.audit.rejections import Rejections
from modelcheck.engines.python.tier.branches import BranchLog
from modelcheck.engines.python.tier.instances import PythonTierInstances
from modelcheck.engines.python.tier.memo.bindings import Binding, Callee, Effect
from modelcheck.engines.python.tier.memo.views import ViewRecorder
from modelcheck.engines.python.tier.state import errors
from modelcheck.engines.python.tier.state.heap import ABSENT, EVERY_ORDER
from modelcheck.lang import Disabled
from modelcheck.lang.intrinsics import current_run
from modelcheck.lang.order import is_a
from modelcheck.semantics.interpreter.environment import ComparedValue, HeldReference
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.process_errors import InvalidLocal
from modelcheck.tier_runtime.control import MAX_ITERATIONS, IterationLimit
from modelcheck.tier_runtime.description import SpecDescription
from modelcheck.tier_runtime.slow_modes import SlowMode
from modelcheck.tier_runtime.structure import PyObject, UnsupportedObject

new_tuple: Final[PyObject] = tuple.__new__
"""Makes a named tuple without its constructor, which is Python code and slow."""

Selector: TypeAlias = Callable[[Callee, PyObject], list[Binding]]
"""Returns bindings of a method in an instance."""


class Selection(NamedTuple):
    """One action, and the function that chooses its bindings."""

    callee: Callee
    select: Selector


@dataclass(slots=True)
class Recording:
    """What the step cache wants to know about the runs of one binding."""

    has_views: bool
    """Whether they record their reads of single entries (`views.py`), and not of whole fields."""
    effects: list[Effect] | None
    """Receives the effect of each run, unless the run fails or starts sharing."""


UNRECORDED: Final = Recording(has_views=False, effects=None)


class Findings:
    """What runs report besides their targets.  The runner adds to it, and never reads it."""

    def __init__(self) -> None:
        self.needs_mirrors = False
        """Whether reverse set order gives a successor of this state other orders of dicts.

        `steps.py` clears it before each state.  While it is set, the step cache stores no effects.
        """
        self.tie_breakers: dict[Callee, None] = {}
        """The methods that may have chosen among equal values by dict order, as an ordered set.

        An example is `max(d.values())` with `1` and `1.0`.  `steps.py` clears the set before each
        expansion, and repeats these methods with dicts reversed.
        """
        self.sharers: set[int] = set()
        """The indexes of the methods that have led from a state without sharing to one with it.

        It is never cleared.  The step cache lets the effects of these methods include sharing.
        """


class _SharedObjects:
    """Detects whether a run mutates an object that two places in its state share.

    After `self.a = self.b = []`, the fields are stored as two trees, so `self.a.append(1)` must be
    rejected.  Create this before the run, with the new instance of a state that has such sharing.
    """

    def __init__(
        self, instances: PythonTierInstances, state: InternedState, instance: PyObject
    ) -> None:
        self._instances, self._state, self._instance = instances, state, instance
        # A saved local may mutate the object that it refers to, unless that is a constant, whose
        # target is an `id`.  Every other shared object must stay as it is.
        self._aliases = [
            (alias, instance.modelcheck_thawer.thaw(alias.place))
            for alias in instances.pattern_of(state)
            if isinstance(alias.target, int) or not instances.is_reference(alias)
        ]
        self._nodes_before = [instances.heap.freeze(obj, EVERY_ORDER) for _, obj in self._aliases]

    def mutated_places(self) -> tuple[str, str] | None:
        """Return the names of two places that hold the same mutated object, if there is one."""
        instances, heap = self._instances, self._instances.heap
        heap.root = self._instance
        for (alias, obj), node in zip(self._aliases, self._nodes_before, strict=True):
            try:
                is_same = heap.freeze(obj, EVERY_ORDER) == node
            except (UnsupportedObject, RecursionError):
                is_same = False
            if is_same:
                continue
            # Remove the hooks of `attributes.py`, which the monitor would take for changes.
            instances.attributes.read_everything()
            # A constant that is changed through a saved local is reported as a global.
            if not (instances.is_reference(alias) and instances.monitor.changed()):
                first = instances.describe_place(self._state, alias.target)
                return first, instances.describe_place(self._state, alias.place)
        return None


def _instances(description: SpecDescription) -> PythonTierInstances:
    if description.graph_cause is None:
        return PythonTierInstances(description)
    from modelcheck.engines.python.tier.graph.instances import GraphInstances  # seldom needed

    return GraphInstances(description)


def _has_event_loop(namespaces: Iterable[Mapping[str, PyObject]]) -> bool:
    """Return whether the user's modules name a class of event loops that is not asyncio's own."""
    if (asyncio := sys.modules.get("asyncio")) is None:
        return False
    classes = (obj for namespace in namespaces for obj in namespace.values() if is_a(obj, type))
    return any(
        asyncio.AbstractEventLoop in cls.__mro__[1:] and asyncio.BaseEventLoop not in cls.__mro__
        for cls in classes
    )


class MethodRunner:
    """Runs spec code.  All methods raise `SpecError` if the spec must be rejected.

    Steps must run within `run_isolated`.  It installs the chooser that answers `oneof`, and
    restores the flags of `control`, the heap and the output, which the other methods may leave set
    when they raise.
    """

    def __init__(
        self,
        description: SpecDescription,
        without_shadow: Callable[[InternedState], InternedState],
    ) -> None:
        self.without_shadow = without_shadow
        """Returns a target without the sharing that the spec cannot observe.

        `steps.py` provides it, and later checks that the dropped sharing affects no step.
        """
        self.instances = _instances(description)
        self.options = choices.Options(self.instances)
        self.locator = choices.Locator(description.sources, description.init.span.path)
        self.output = choices.OutputLimiter()
        self.import_scope, self._namespaces = description.import_scope, description.namespaces
        self.cache_audit = CacheAudit(self.instances, self.locator, self.output, self.import_scope)
        self.rejections = Rejections(self.instances, self.locator, self.callee)
        self.control = description.control
        """The flags that the spec's instrumented code shares with the checker.

        That code iterates over sets backwards if `is_reversed`, spends `fuel` in loops, and sets
        `saw_set_order` and `saw_ties` if the order of a set or of a dict may have mattered.
        """
        self.control.has_default_dicts = description.observations.has_default_dicts
        self.branches = BranchLog(self.control.hits)
        self.chooser = choices.StepChooser(self.options)
        self._recorder = ViewRecorder(self.instances, self.control)

        # The methods of the spec
        self.init = Callee(description.init, INIT_ACTION, self.options)
        self.actions = [
            Callee(method, n, self.options) for n, method in enumerate(description.actions)
        ]
        self.blank_state = (ABSENT,) * self.instances.size
        """The state in which no field is set, from which `@init` starts."""

        self.suits_paths = False
        """Whether a rejection may advise a search by paths.  `system.py` sets it."""

        # What the runs have found
        self.findings = Findings()
        self.slow_mode_names: dict[str, str] = {}
        """The values for the placeholders in the reasons of `slow_modes`."""
        self.slow_modes = dict(description.observations.slow_modes)
        """The first location that is to blame for each slow mode, for the report."""
        if description.control.presumes_values:
            self.slow_modes.pop(SlowMode.IDENTITY, None)

    def run_isolated(
        self, state: InternedState | None, expand: Callable[[], list[Transition]]
    ) -> list[Transition]:
        """Call `expand` in the context of a step, and then restore the caller's context.

        This is the one point of re-entry: a claim or an audit may ask for steps while it runs.
        See `test_a_claim_keeps_its_objects_while_it_asks_what_is_possible`.
        """
        self.branches.state = state
        # A claim may be running, which asks through `possible` or `happened`.  Only one run can be
        # recorded by attribute at a time, so end the claim's recording.
        if self.instances.attributes.instance is not None:
            self.instances.attributes.read_everything()
        control, output = self.control, self.output
        saved = control.is_reversed, control.saw_set_order, control.fuel, output.is_muted
        heap = self.instances.heap
        saw_ties, reverses_dicts, root = control.saw_ties, heap.reverses_dicts, heap.root
        heap.reverses_dicts = control.is_reversed = False
        token = current_run.set(self.chooser)
        library = self.instances.globals.library
        if state is None:  # The spec's file may have been executed again since the snapshot.
            library.rebase()
        try:
            with self.import_scope, self.output:
                return self.instances.globals.guarded(expand)
        except (SpecError, ComparedValue, HeldReference) as error:
            # Each of these may restart the search in a more general mode, with the libraries still
            # imported: `test_a_restart_forgets_the_changes_to_a_library`.
            self.instances.monitor.check_members()
            library.restore()
            if isinstance(error, SpecError):
                raise self.towards_paths(error) from None
            raise
        finally:
            current_run.reset(token)
            control.is_reversed, control.saw_set_order, control.fuel, output.is_muted = saved
            control.saw_ties, heap.reverses_dicts = saw_ties, reverses_dicts
            # A graph labels the arguments of the calling claim by their places in `heap.root`.
            if self.instances.is_graph:
                heap.root = root

    def towards_paths(self, error: SpecError) -> SpecError:
        """Return a step's rejection in a form that leads to a search by paths, or advises one."""
        if _has_event_loop(self._namespaces):
            return errors.EventLoopRejection(*error.diagnostics)
        return errors.with_paths_advice(error) if self.suits_paths else error

    def callee(self, index: int) -> Callee:
        return self.init if index == INIT_ACTION else self.actions[index]

    def bindings(
        self,
        callee: Callee,
        state: InternedState,
        selection: Selection | None = None,
        *,
        has_views: bool = False,
    ) -> list[Binding]:
        """Return the bindings of a method in a state, running its guards if it needs them.

        With a `selection`, return only those that it chooses.  `has_views` is as in `Recording`.
        """
        if selection is None and callee.fixed is not None:
            return callee.fixed
        select = Callee.bindings if selection is None else selection.select
        self.control.fuel = MAX_ITERATIONS
        name, span = callee.method.name, callee.method.span
        try:
            instance = self.instances.instance_over(state)
            if has_views:
                self._recorder.start(instance)
            try:
                bindings = self.control.call(select, callee, instance)
                if any(binding.error is not None for binding in bindings):
                    self.instances.attributes.read_everything()  # The error may hold a lazy object.
            finally:
                self.instances.attributes.stop()
                self._recorder.stop()
        except choices.REJECTING_EXCEPTIONS as error:
            raise self.locator.rejection(error, name, span) from None
        except errors.Unfreezable as error:
            raise SpecError(errors.UnsupportedValue(name, *error.args, span=span)) from None
        self._note_ties(callee)
        if changed_global := self.instances.monitor.end_run():
            self.cache_audit.examine_change(
                changed_global,
                name,
                span,
                lambda: select(callee, self.instances.instance_over(state)),
            )
        return bindings

    def _note_ties(self, callee: Callee) -> None:
        """Have `steps.py` repeat the method with dicts reversed, if it may have broken a tie."""
        if self.control.saw_ties or self.instances.heap.has_tied_values:
            self.findings.tie_breakers[callee] = None
            if self.instances.heap.has_tied_values:
                self.slow_modes.setdefault(SlowMode.TIES, callee.method.span)
            self.control.saw_ties = False

    def domain_error(self, callee: Callee, error: BaseException) -> SpecError:
        """Return the rejection for a constant domain that cannot be listed."""
        method = callee.method
        problem = f"a parameter's domain raises {self.locator.describe(error, method.span.path)}"
        hint = "take the values from a constant collection"
        return SpecError(errors.UnsupportedValue(method.name, problem, hint, span=method.span))

    def run_choices(
        self,
        callee: Callee,
        binding: Binding,
        state: InternedState | None,
        out: list[Transition],
        recording: Recording = UNRECORDED,
    ) -> None:
        """Append the transitions of one binding, for every sequence of choices.

        It tries one order of sets.  To test the other, the caller clears `control.saw_set_order`
        first, and calls `Expander.check_reverse_order` if it is set afterwards.

        The chooser's *script* has the option to take at each `oneof`.  A run that makes more
        choices extends the script, and `advance` moves it on to the next sequence, depth first.
        """
        chooser, labels = self.chooser, binding.labels
        if binding.error is not None:
            failure = self.locator.step_error(binding.error, callee.method.span.path)
            out.append(Transition(callee.index, labels, (), failure))
            return
        chooser.script.clear()
        while True:
            self.control.hits.clear()
            try:
                outcome = self._run(callee, binding, state, recording)
            finally:
                # Phase 4.  See `test_a_class_is_unchanged_after_a_run_that_raises`.
                self.instances.attributes.stop()
            # A reversed run is only a test, and does not count towards branch coverage.
            if not (self.control.is_reversed or self.instances.heap.reverses_dicts):
                self.branches.end_run(callee.index, outcome)
            self._note_ties(callee)
            # Phase 5 cannot wait until the last run, since one run may undo the change of another.
            if changed_global := self.instances.monitor.end_run():
                self.cache_audit.examine_change(
                    changed_global,
                    callee.describe(labels),
                    callee.method.span,
                    lambda: self._call(callee, binding, self._fresh_instance(state)),
                )
            if not chooser.script:
                if outcome is not None:
                    out.append(new_tuple(Transition, (callee.index, labels, (), outcome)))
                return
            # A deterministic run makes at least the choices of its script.  Otherwise `steps.py`
            # rejects the spec after the expansion.
            chooser.has_diverged |= chooser.position < len(chooser.script)
            if outcome is not None:
                step = callee.index, labels, chooser.choices, outcome
                out.append(new_tuple(Transition, step))
            if not chooser.advance():
                return

    def _fresh_instance(self, state: InternedState | None) -> PyObject:
        if state is not None:
            return self.instances.instance_over(state)
        try:
            return self.instances.blank_instance()
        except errors.Unfreezable as error:
            method = self.init.method
            raise SpecError(
                errors.UnsupportedValue(method.name, *error.args, span=method.span)
            ) from None

    def _call(self, callee: Callee, binding: Binding, instance: PyObject) -> None:
        """Call a method from the start of the script, with a full budget of loop iterations."""
        self.chooser.position, self.control.fuel = 0, MAX_ITERATIONS
        arguments = binding.objects
        if not binding.is_reusable:  # A mutable argument must be this instance's own object.
            # Finding it may iterate over a set, which must not count as a use of its order.  If a
            # guard does use it, the method sets the flag when it evaluates that guard again.
            saw_set_order = self.control.saw_set_order
            arguments = callee.arguments(instance, binding.labels)
            self.control.saw_set_order = saw_set_order
        owner = instance if callee.owner is None else callee.owner(instance)
        self.control.call(callee.function, owner, *arguments)

    def _run(
        self, callee: Callee, binding: Binding, state: InternedState | None, recording: Recording
    ) -> InternedState | StepError | None:
        """Run a method once, with the current script; return `None` if it is disabled.

        Otherwise return the target, or the evaluation error.  If effects are being recorded, add
        this run's.  Phases 1 to 3 share one function to save calls on every miss of the cache.
        """
        instances, before = self.instances, state or self.blank_state
        shared = None
        if state is None:
            instance = self._fresh_instance(None)
        else:
            instance = instances.instance_over(state)
            # A state with shared objects has a *suffix* after its fields, which describes them.
            if len(state) != instances.size:
                shared = _SharedObjects(instances, state, instance)
        try:
            try:
                if recording.has_views:
                    self._recorder.start(instance)
                self._call(callee, binding, instance)
            finally:  # even a run that raises or is disabled must leave shared objects alone
                self._recorder.stop()
                if recording.has_views:
                    callee.recorded_runs += 1
                    callee.accesses += self._recorder.accesses
                if shared is not None and (places := shared.mutated_places()):
                    self._reject_shared_mutation(callee, binding, before, places)
            if self.control.fuel < 0:  # The spec has caught `IterationLimit` in a bare `except`.
                raise IterationLimit  # noqa: TRY301  # handled below, like the original
            # What the run has added to a library's cache must be known as a constant before
            # freezing.  But the hooks of lazy objects (`attributes.py`) would look like changes to
            # classes, so with those it is left to `end_run`.
            if not (instances.globals.library.is_empty or instances.attributes.opened):
                instances.monitor.absorb_library_changes()
            after = instances.state_after_action(before, instance)
        except Disabled:
            return None
        except choices.STOPPING_EXCEPTIONS:  # They end or restart the whole search.
            raise
        except errors.Unfreezable as error:
            self._reject_value(callee, binding, state, error)
        except BaseException as error:  # noqa: BLE001  # user code may raise anything
            return self._step_error(callee, binding, instance, error)
        starts_sharing = len(after) > len(before)
        has_sharing = len(after) > instances.size
        if starts_sharing:  # An effect cannot add a suffix, so this run records none.
            self._note_new_sharing(callee, binding, state, after)
        elif recording.effects is not None:
            chosen = self.chooser.choices if self.chooser.script else ()
            recording.effects.append((chosen, *self._recorder.changes(before)))
        return self.without_shadow(after) if has_sharing else after

    def _step_error(
        self, callee: Callee, binding: Binding, instance: PyObject, error: BaseException
    ) -> StepError:
        """Return the evaluation error of a run that has raised, or reject the spec at a limit."""
        span = callee.method.span
        if issubclass(type(error), OutOfBounds):
            return StepError(str(error), self.instances.unchecked_values(instance))
        if issubclass(type(error), choices.REJECTING_EXCEPTIONS):
            raise self.locator.rejection(error, callee.describe(binding.labels), span) from None
        return self.locator.step_error(error, span.path)

    def _note_new_sharing(
        self, callee: Callee, binding: Binding, state: InternedState | None, after: InternedState
    ) -> None:
        """Record that a run has led from a state without shared objects to one with some."""
        if self.instances.heap.has_finalisers:  # Trees with sharing keep dropped objects alive.
            problem = "the state has both a shared object and a `__del__`"
            error = errors.Unfreezable(problem, "release the resource by an ordinary method")
            self._reject_value(callee, binding, state, error)
        self.findings.sharers.add(callee.index)
        if SlowMode.SHARING not in self.slow_modes:
            self.slow_modes[SlowMode.SHARING] = callee.method.span
            self.slow_mode_names = {
                "step": callee.method.name,
                "cls": self.instances.shared_class(after).__name__,
            }

    # Rejections.  Each tells the locator how to repeat the offending run.

    def _reject_shared_mutation(
        self, callee: Callee, binding: Binding, state: InternedState, places: tuple[str, str]
    ) -> NoReturn:
        """Reject the spec because a step has mutated the object that both `places` hold.

        Neither exception need be final.  `HeldReference` restarts the search with saved locals as
        references, and after the `SpecError` the runner may start again with object graphs.
        """
        self.instances.monitor.restore()
        self.instances.restart_for_references()

        def prepare() -> choices.Attempt:
            self.instances.monitor.restore()
            instance = self.instances.instance_over(state)
            shared = _SharedObjects(self.instances, state, instance)
            run = partial(self._call, callee, binding, instance)
            return choices.Attempt(run, shared.mutated_places)

        span = self.locator.bisect_line(prepare) or callee.method.span
        raise SpecError(errors.SharedMutation(callee.describe(binding.labels), *places, span=span))

    def _reject_value(
        self,
        callee: Callee,
        binding: Binding,
        state: InternedState | None,
        error: errors.Unfreezable,
    ) -> NoReturn:
        """Reject the spec at the first line after which freezing fails with this error."""

        def prepare() -> choices.Attempt:
            instance = self._fresh_instance(state)
            return choices.Attempt(
                partial(self._call, callee, binding, instance),
                lambda: getattr(self.instances.refusal(instance), "args", None) == error.args,
            )

        locator = self.locator
        # Each attempt may abandon a coroutine, which would warn when it is collected.
        with warnings.catch_warnings(action="ignore", category=RuntimeWarning):
            span = locator.raised_at(error) or locator.bisect_line(prepare) or callee.method.span
        if isinstance(error, errors.UnsavableLocal):
            raise SpecError(InvalidLocal(*error.args, span=span))
        step = callee.describe(binding.labels)
        is_graph = self.instances.is_graph
        raise SpecError(errors.UnsupportedValue(step, *error.args, is_in_graph=is_graph, span=span))
