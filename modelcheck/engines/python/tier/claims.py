"""Evaluate claims on the Python tier, checking that they are pure and deterministic.

`system.py` wraps each claim about a state or a step in a `PythonTierClaim`, and the methods
for liveness and refinement with the `guarded_` functions.  In this file, a `view` is an instance of
the spec over a state (`instances.py`), not one of the container views of `views.py`.

Every evaluation goes through `ClaimGuard.run`, which rejects the spec unless the claim

- leaves the fields and the globals unchanged, which is checked each time;
- gives the same verdict when it is evaluated again, on a sample;
- gives the same verdict with the dicts reversed whose order is not stored, on that sample and
  whenever a tie may have been broken;
- gives the same verdict with sets in reverse order, if it may depend on one or there is a mirror.

See `steps.py` for ties and `comparison.py` for mirrors.  To locate a rejection, the claim reruns
under a tracer.  For example, `return self.queue.pop() > 0` leaves `queue` with another node than
the state has.  The guard resets the view, and traces the claim up to the line that changes it.

A pure claim is a function of the fields and attributes that it reads, and is memoised by them in a
`ReadCache`.  A claim that reads only `x` normally runs once for each value of `x`, and on a sample
of hits.  Step invariants, and evaluations that call `old`, `happened` or `possible`, depend on more
and are not memoised.  Neither is an evaluation that reads every field, or one on an eager instance.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from contextvars import copy_context
from functools import cached_property, partial, wraps
from itertools import chain, count
from types import CoroutineType
from typing import Final, NamedTuple, NoReturn

from modelcheck.engines.python.call_stack import call_stack
from modelcheck.engines.python.choice_enumeration import InternedState, OutOfBounds
from modelcheck.engines.python.claims import BoundClaim, ClaimWitness
from modelcheck.engines.python.state_proxies import STATE_ATTRIBUTE
from modelcheck.engines.python.tier.audit.cache_audit import result_or_error
from modelcheck.engines.python.tier.choices import CHECKER_EXCEPTIONS, REJECTING_EXCEPTIONS, Attempt
from modelcheck.engines.python.tier.instances import StateWasRead
from modelcheck.engines.python.tier.memo.bindings import Callee, ReadCache
from modelcheck.engines.python.tier.runs import MethodRunner
from modelcheck.engines.python.tier.state import errors
from modelcheck.engines.python.tier.state.heap import ABSENT, Node
from modelcheck.engines.python.tier.steps import SAMPLE_PERIOD, THOROUGH_RUNS
from modelcheck.engines.python.value_conversion import format_exception
from modelcheck.host.watchdog import LimitExceeded
from modelcheck.ir.module import Claim
from modelcheck.lang import Disabled
from modelcheck.lang.formulas import Formula
from modelcheck.lang.intrinsics import Failure, current_run
from modelcheck.lang.order import class_of, is_a
from modelcheck.lang.processes import ALL_ENDED
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import Span
from modelcheck.tier_runtime.control import MAX_ITERATIONS
from modelcheck.tier_runtime.description import MethodDescription
from modelcheck.tier_runtime.structure import PyObject, attributes_of

_RAISED: Final = object()
"""The verdict of an evaluation that raises, whatever the error."""
_UNKNOWN_FIELD: Final = -1
_TRIAL_MISSES: Final = 1024


class _ClaimCache(ReadCache[PyObject]):
    """The results of a claim or a condition, by attribute for as long as that pays."""

    uses_lazy_objects = True
    _misses = 0
    next_sample = _period = SAMPLE_PERIOD
    """The value of `hits` from which a hit is due to be checked."""

    def take_sample(self) -> bool:
        """Return whether to check the last hit.  The intervals grow."""
        if self.hits < self.next_sample:
            return False
        self._period += SAMPLE_PERIOD
        self.next_sample = self.hits + self._period
        return True

    @cached_property
    def with_suffix(self) -> _ClaimCache:
        """The results in states with sharing."""
        return _ClaimCache()

    def count_miss(self) -> bool:
        """Return whether to use lazy objects: never after a trial with fewer hits than misses."""
        self._misses += 1
        if self._misses == _TRIAL_MISSES and self.uses_lazy_objects:
            if self.hits < self._misses:
                self.uses_lazy_objects, self.root = False, None
            self.next_sample -= self.hits
            self.hits = self._misses = 0
        return self.uses_lazy_objects


class _FormulaCaches(NamedTuple):
    """The memoised conditions of a temporal claim, for one binding."""

    labels: tuple[PyObject, ...]
    """Kept alive, because the binding is looked up by their `id`s."""
    by_condition: defaultdict[int, _ClaimCache]
    """By the position of the condition in the formula, from left to right."""


class ClaimGuard:
    """Runs the code of one claim on an instance, and rejects the spec if it misbehaves."""

    def __init__(self, runner: MethodRunner, method: MethodDescription) -> None:
        self._runner, self._method = runner, method
        self._instances, self._control = runner.instances, runner.control
        self._count = 0
        self._normal_forms: dict[Node, object] = {}

    def run_and_store(
        self, view: PyObject, evaluate: Callable[[], PyObject], cache: _ClaimCache
    ) -> PyObject:
        """Return the result of `run`, and try to cache it.  Requires: `view` is lazy and unread."""
        context, reads = current_run.get(), self._instances.reads
        queries = getattr(context, "queries", None)
        reads.clear()
        uses_lazy_objects = self._instances.heap.has_objects and cache.count_miss()
        result = self.run(view, evaluate, uses_lazy_objects=uses_lazy_objects)
        # After `old`, `happened` or `possible`, the result depends on more than `reads`.
        if queries is not None and queries == getattr(context, "queries", None):
            reads[:0] = self._instances.group_probes(view.modelcheck_state, reads)
            cache.put(view.modelcheck_state, reads, result)
        return result

    def check_hit(self, view: PyObject, evaluate: Callable[[], PyObject], cached: PyObject) -> None:
        """Reject the spec unless an evaluation without lazy objects agrees with the cache."""
        self._runner.output.is_muted = True
        if _verdict(self.run(view, evaluate)) != _verdict(cached):
            raise SpecError(errors.Nondeterminism(self._method.name, span=self._method.span))

    def _with_lazy_objects(self, view: PyObject, evaluate: Callable[[], PyObject]) -> PyObject:
        """Return `evaluate()`, recorded by attribute, and leave no lazy object in `view`."""
        instances, recorder = self._instances, self._instances.attributes
        recorder.start(view)
        try:
            result = evaluate()
            if recorder.opened and instances.is_unchanged(view):
                instances.forget_fields(view)
                recorder.stop()
        finally:
            recorder.read_everything()  # An error or a change is examined on ordinary objects.
        return result

    def run(
        self, view: PyObject, evaluate: Callable[[], PyObject], *, uses_lazy_objects: bool = False
    ) -> PyObject:
        """Return `evaluate()`, which reads `view` and the context's previous state.

        Raises: what `evaluate` raises; `SpecError`.
        """
        runner, control, method = self._runner, self._control, self._method
        self._count += 1
        if self._instances.is_graph:  # Its arguments are labelled by their places in `view`.
            self._instances.heap.root = view
        recorded = (
            partial(self._with_lazy_objects, view, evaluate) if uses_lazy_objects else evaluate
        )
        recorded = partial(self._instances.globals.guarded, recorded)
        try:
            with runner.import_scope, runner.output:
                control.saw_set_order, control.fuel = False, MAX_ITERATIONS
                control.saw_ties = False
                result = control.call(recorded)
                # Read the flags now, since the checks run the claim again.
                depends_on_order, has_ties = control.saw_set_order, control.saw_ties
                has_ties |= self._instances.heap.has_tied_values
                runner.output.is_muted = True
                self._check_purity(view, evaluate)
                if what := self._instances.monitor.end_run():
                    runner.cache_audit.examine_change(what, method.name, method.span, evaluate)
                if not self._instances.globals.library.is_empty:
                    observe = partial(copy_context().run, self._observe, view, evaluate)  # pyright: ignore[reportArgumentType]
                    runner.cache_audit.check(method, observe)  # pyright: ignore[reportArgumentType]
                is_sampled = self._is_sampled
                read_count = len(self._instances.reads)
                if is_sampled:
                    self._check_determinism(view, evaluate, result)
                if (is_sampled or has_ties) and self._instances.heap.has_unordered_dicts:
                    self._check_dict_order(view, evaluate, result)
                if is_sampled and uses_lazy_objects and not has_ties:
                    # The sample has run without lazy objects, and must not widen the cached reads.
                    del self._instances.reads[read_count:]
                    self._instances.forget_fields(view)
                has_other_orders = self._instances.heap.set_layouts.has_other_orders
                mirrors = (
                    self._mirrors(view) if runner.instances.has_mirrors or has_other_orders else ()
                )
                if depends_on_order or mirrors:
                    self._check_reverse_order(view, recorded, result, mirrors)
        except REJECTING_EXCEPTIONS as error:
            raise runner.locator.rejection(error, method.name, method.span) from None
        except errors.Unfreezable as error:
            span = runner.locator.raised_at(error) or method.span
            raise SpecError(errors.UnsupportedValue(method.name, *error.args, span=span)) from None
        except CHECKER_EXCEPTIONS:
            raise
        except Exception:
            self.undo(view)
            raise
        except BaseException as error:  # noqa: BLE001  # the callers catch only `Exception`
            raise Failure(format_exception(error)).with_traceback(error.__traceback__) from None
        finally:
            runner.output.is_muted = control.is_reversed = False
        return result

    def _observe(self, view: PyObject, evaluate: Callable[[], PyObject]) -> object:
        """Evaluate again, perhaps much later, for `cache_audit.py`."""
        instances, output = self._instances, self._runner.output
        self._control.fuel, was_muted, output.is_muted = MAX_ITERATIONS, output.is_muted, True
        with self._runner.import_scope, output:
            guarded = partial(self._control.call, instances.globals.guarded, evaluate)
            result = result_or_error(lambda: _verdict(guarded()))
        output.is_muted = was_muted
        self.undo(view)
        instances.monitor.end_run()
        return result

    @property
    def _is_sampled(self) -> bool:
        return self._count <= THOROUGH_RUNS or self._count % SAMPLE_PERIOD == 0

    def _line(self, evaluate: Callable[[], PyObject], has_happened: Callable[[], object]) -> Span:
        return self._runner.locator.first_line(evaluate, has_happened) or self._method.span

    def _views(self, view: PyObject) -> list[PyObject]:
        """Return the instances that a claim can read: `view`, and in a step the previous one."""
        previous = getattr(current_run.get(), "previous", None)
        return [instance for instance in (view, previous) if hasattr(instance, STATE_ATTRIBUTE)]

    def _changed_fields(self, view: PyObject) -> list[tuple[int, Node, Node]]:
        """Return the index, old node and new node of each field that differs from the state."""
        if not view.__dict__:
            return []
        state = view.modelcheck_state
        try:
            nodes = self._instances.frozen_fields(state, view)
        except (errors.Unfreezable, OutOfBounds):
            return [(_UNKNOWN_FIELD, ABSENT, ABSENT)]
        if tuple(nodes) == state:
            return []
        pairs = enumerate(zip(state, nodes, strict=False))
        return [
            (index, before, after)
            for index, (before, after) in pairs
            if before != after and self._instances.refrozen(index, before) != after
        ]

    def _mutated_field(self, views: list[PyObject]) -> str | None:
        """Return a changed field.  Reading a missing key of a `defaultdict` does not count."""
        for index, before, after in chain.from_iterable(map(self._changed_fields, views)):
            if index == _UNKNOWN_FIELD:
                return "..."
            if before == ABSENT:  # a `cached_property`
                continue
            if self._without_defaults(before) != self._without_defaults(after):
                return self._instances.field_name(index)
        return None

    def _without_defaults(self, node: Node) -> object:
        """Return a node as nested tuples, without cached properties and `defaultdict` defaults.

        Merely reading adds those, so two nodes with the same result differ by no mutation.
        """
        heap = self._instances.heap
        if node not in heap.parts:
            return node
        if node not in self._normal_forms:
            shape, children = heap.parts[node]
            parts = [*map(self._without_defaults, children)]
            if shape.base is defaultdict:
                half = (len(children) - len(shape.names)) // 2
                factory = heap.thawers[node]().default_factory
                default = factory and self._without_defaults(heap.freeze(factory(), 0))
                # Replace the keys and values by the set of entries that are not the default.
                pairs = zip(parts[:half], parts[half:], strict=False)
                parts[: 2 * half] = [frozenset(pair for pair in pairs if pair[1] != default)]
            count = len(parts) - len(shape.names)
            parts[count:] = [
                (name, part)
                for name, part in zip(shape.names, parts[count:], strict=True)
                if not is_a(getattr(shape.cls, name, None), cached_property)
            ]
            self._normal_forms[node] = shape.cls, shape.detail, *parts
        return self._normal_forms[node]

    def undo(self, view: PyObject) -> None:
        """Discard what the claim has changed in a graph: a library's query may fill a cache."""
        if self._instances.is_graph:
            for instance in reversed(self._views(view)):
                self._instances.undo_claim(instance, self._method, warns=self._is_sampled)

    def _check_purity(self, view: PyObject, evaluate: Callable[[], PyObject]) -> None:
        """Reject the spec if the claim has mutated a field, and undo a harmless change."""
        instances, previous = self._instances, getattr(current_run.get(), "previous", None)
        if instances.is_graph:
            self.undo(view)
            return
        if instances.is_unchanged(view) and (previous is None or instances.is_unchanged(previous)):
            return
        views = [instance for instance in self._views(view) if self._changed_fields(instance)]
        if not views:
            return
        instances.monitor.check_members()  # first, since a rejection would leave them changed
        field = self._mutated_field(views)
        for instance in views:
            instances.reset(instance)

        def prepare() -> Attempt:
            for instance in views:
                instances.reset(instance)
            self._control.fuel = MAX_ITERATIONS
            return Attempt(evaluate, lambda: self._mutated_field(views))

        if field is not None:
            span = self._runner.locator.bisect_line(prepare) or self._method.span
            name, has_objects = self._method.name, instances.heap.has_imported_objects
            raise SpecError(errors.ClaimMutation(name, field, has_objects, span=span))

    def _again(self, view: PyObject, evaluate: Callable[[], PyObject]) -> PyObject:
        self._control.fuel = MAX_ITERATIONS
        result = evaluate()
        self._check_purity(view, evaluate)
        return result

    def _check_determinism(
        self, view: PyObject, evaluate: Callable[[], PyObject], result: PyObject
    ) -> None:
        if _verdict(self._again(view, evaluate)) != _verdict(result):
            raise SpecError(errors.Nondeterminism(self._method.name, span=self._method.span))

    def _check_dict_order(
        self, view: PyObject, evaluate: Callable[[], PyObject], result: PyObject
    ) -> None:
        """Evaluate with the dicts reversed whose order is not stored."""
        instances, control, results = self._instances, self._control, [result]
        try:
            instances.heap.reverses_dicts, control.fuel = True, MAX_ITERATIONS
            for instance in self._views(view):
                instances.reset(instance)
            results.append(evaluate())
        except CHECKER_EXCEPTIONS:
            raise
        except BaseException:  # noqa: BLE001  # user code may raise anything
            results.append(_RAISED)
        finally:
            instances.heap.reverses_dicts = control.saw_ties = False
            for instance in self._views(view):
                instances.reset(instance)
        # The witnesses may differ: equal objects are numbered in the order in which they are found.
        verdicts: list[PyObject] = [*map(_verdict, results)]
        first, second = (len(verdict) if is_a(verdict, list) else verdict for verdict in verdicts)
        if first != second and first is not _RAISED:
            span = self._line(evaluate, lambda: control.saw_ties)
            raise SpecError(errors.DroppedDictOrder(self._method.name, span=span))

    def _mirrors(self, view: PyObject) -> list[tuple[PyObject, InternedState]]:
        """Return each instance whose state has a mirror, with that mirror.

        If a library may see another order of sets, any other state is its own mirror.
        """
        split, layouts = self._instances.split_mirror, self._instances.heap.set_layouts
        return [
            (instance, mirror or instance.modelcheck_state)
            for instance in reversed(self._views(view))  # The last to be reset is the heap's root.
            if (mirror := split(instance.modelcheck_state)[1]) or layouts.has_other_orders
        ]

    def _check_reverse_order(
        self,
        view: PyObject,
        evaluate: Callable[[], PyObject],
        result: PyObject,
        mirrors: Sequence[tuple[PyObject, InternedState]],
    ) -> None:
        """Evaluate with sets in reverse order, and each view over its mirror if it has one."""
        control, verdict = self._control, _verdict(result)
        control.is_reversed, control.fuel = True, MAX_ITERATIONS
        for instance, mirror in mirrors:
            self._instances.reset(instance, mirror)
        try:
            is_same = _verdict(evaluate() if mirrors else self._again(view, evaluate)) == verdict
        except CHECKER_EXCEPTIONS:
            raise
        except BaseException:  # noqa: BLE001  # user code may raise anything
            is_same = False
        control.is_reversed = False
        for instance, _ in mirrors:
            self._instances.reset(instance)
        # An error in canonical order is reported as an evaluation error.
        if not is_same and verdict is not _RAISED:
            control.saw_set_order = False
            span = self._line(evaluate, lambda: control.saw_set_order)
            raise SpecError(errors.SetOrderDependence(self._method.name, span=span))


def _verdict(result: PyObject) -> object:
    """Return what two evaluations must agree on."""
    if not is_a(result, list):
        return result
    if any(outcome.raised for outcome in result):
        return _RAISED
    return [outcome.arguments for outcome in result]


class PythonTierClaim(BoundClaim):
    """A claim whose bindings may depend on the state.  A disabled binding does not count."""

    def __init__(self, claim: Claim, method: MethodDescription, runner: MethodRunner) -> None:
        self.claim, self.name = claim, claim.name
        self._runner = runner
        self._callee = Callee(method, 0, runner.options)
        self._guard = ClaimGuard(runner, method)
        self._caches = [_ClaimCache(), _ClaimCache()]
        """The results of `find_bindings`, indexed by `truth`."""

    def has_no_bindings(self, state: InternedState, /, *, truth: bool) -> bool:
        cache, instances = self._caches[truth], self._runner.instances
        if self.name == ALL_ENDED and truth and instances.has_running_process(state):
            return True
        if len(state) > instances.size:
            if not instances.tracks_reads(state):
                return False
            cache = cache.with_suffix
        return cache.hits < cache.next_sample and cache.get(state) == []

    def is_true_in(self, view: PyObject) -> bool:
        outcomes = self.find_bindings(view, truth=True)
        return bool(outcomes) and outcomes[-1].raised is None

    def find_bindings(self, view: PyObject, *, truth: bool) -> list[ClaimWitness]:
        instances, state = self._runner.instances, getattr(view, STATE_ATTRIBUTE, None)
        if state is None or self.claim.over_steps or not instances.tracks_reads(state):
            return self._guard.run(view, partial(self._evaluate, view, truth))
        cache = self._caches[truth]
        cache = cache.with_suffix if len(state) > instances.size else cache
        outcomes = cache.get(state)
        if outcomes is None:
            # Use a new instance: a field that `view` has already thawed would not be recorded.
            view = instances.instance_over(state)
            evaluate = partial(self._evaluate, view, truth)
            outcomes = self._guard.run_and_store(view, evaluate, cache)
        elif cache.take_sample():
            self._guard.check_hit(view, partial(self._evaluate, view, truth), outcomes)
        return outcomes

    def _evaluate(self, view: PyObject, truth: bool) -> list[ClaimWitness]:
        """Return the first binding with this truth value, after the first that raises before it."""
        callee, control = self._callee, self._runner.control
        owner = view if callee.owner is None else callee.owner(view)
        outcomes: list[ClaimWitness] = []
        bindings = callee.bindings(view) if callee.fixed is None else callee.fixed
        for binding in bindings:
            control.fuel, labels, arguments = MAX_ITERATIONS, binding.labels, binding.objects
            if labels and self._runner.instances.is_graph:
                self._guard.undo(view)  # what the guards or the last binding have changed
            try:
                if binding.error is not None:
                    raise binding.error  # noqa: TRY301  # reported like an error of the body
                if not binding.is_reusable:
                    arguments = callee.arguments(view, labels)
                if _truth(callee.function(owner, *arguments)) is truth:
                    return [*outcomes, ClaimWitness(labels)]
            except CHECKER_EXCEPTIONS:
                raise
            except BaseException as error:  # noqa: BLE001  # all are evaluation errors
                if outcomes:  # Only the first error is reported.
                    continue
                # A false `require` skips a binding, but is an error in a claim without parameters.
                is_skipped = labels and isinstance(error, Disabled)
                if not is_skipped:
                    text = self._runner.locator.describe(error, callee.method.span.path)
                    message = f"{self.name} raises {text}"
                    outcomes.append(ClaimWitness(labels, message, call_stack(error)))
        return outcomes


def _truth(result: PyObject) -> bool:
    """Return the truth of a claim's result.  Raises: `TypeError` if it would always be true."""
    if result is True or result is False:
        return result
    if isinstance(result, CoroutineType):
        result.close()  # or Python warns that it was never awaited
    if callable(result) or hasattr(result, "__next__") or hasattr(result, "__await__"):
        message = f"the result is a {type(result).__name__}, not a truth value"
        raise TypeError(message)
    return bool(result)


def guarded_predicate(
    runner: MethodRunner, method: MethodDescription, *, if_disabled: bool = False
) -> Callable[..., bool]:
    """Return a `@fair` or `@recoverable` method as a function of the instance and some labels."""
    callee, guard = Callee(method, 0, runner.options), ClaimGuard(runner, method)

    def evaluate(view: PyObject, labels: tuple[PyObject, ...]) -> bool:
        try:
            return _truth(_call(callee, view, labels))
        except Disabled:
            if if_disabled and not labels:
                raise  # As in an invariant: there is no binding to skip.
            return if_disabled

    @wraps(method.function)
    def predicate(view: PyObject, *labels: PyObject) -> bool:
        return guard.run(view, partial(evaluate, view, labels))

    return predicate


def guarded_mapping(runner: MethodRunner, method: MethodDescription) -> Callable[..., None]:
    """Return a refinement mapping as a function of the spec's instance and a blank abstract one."""
    guard = ClaimGuard(runner, method)
    defaults: dict[str, PyObject] = {}  # the same in every blank instance

    def copied(fields: dict[str, PyObject]) -> dict[str, PyObject]:
        return {name: runner.options.copy(value) for name, value in fields.items()}

    @wraps(method.function)
    def mapping(view: PyObject, abstract: PyObject) -> None:
        def evaluate() -> object:
            if not defaults:  # Save them before the mapping can mutate one.
                defaults.update(copied(attributes_of(abstract)))
            target: PyObject = abstract
            if runner.output.is_muted:  # a repeated run, which must not fill `abstract` again
                target = object.__new__(class_of(abstract))
                attributes_of(target).update(copied(defaults))
            method.function(view, target)
            return tuple(runner.control.key(value) for value in attributes_of(target).values())

        guard.run(view, evaluate)

    return mapping


def guarded_formula(runner: MethodRunner, method: MethodDescription) -> Callable[..., PyObject]:
    """Return a `@temporal` method as a function whose formula has guarded conditions.

    The conditions are closures over `view`, so the formula is built again for each one.  Its
    structure must not depend on the state, which is checked by building it once for each binding on
    an instance that has none.  A condition is then identified by its position, and has a cache.
    """
    callee, guard = Callee(method, 0, runner.options), ClaimGuard(runner, method)
    bindings: dict[tuple[int, ...], _FormulaCaches] = {}
    instances = runner.instances

    def build(view: PyObject, labels: tuple[PyObject, ...]) -> PyObject:
        runner.control.fuel = MAX_ITERATIONS
        try:
            with runner.import_scope, runner.output:
                return runner.control.call(_call, callee, view, labels)
        except Disabled:
            if not labels:
                raise  # As in an invariant: there is no binding to skip.
            return Formula("all_of", ())  # true, so a disabled binding does not count

    def holds(condition: Callable[[], PyObject], view: PyObject, cache: _ClaimCache) -> bool:
        state, context = getattr(view, STATE_ATTRIBUTE, None), current_run.get()
        queries = getattr(context, "queries", None)
        if state is None or queries is None or not instances.tracks_reads(state):
            return guard.run(view, lambda: _truth(condition()))
        cache = cache.with_suffix if len(state) > instances.size else cache
        result = cache.get(state)
        if result is None:
            if not instances.is_unchanged(view):  # building the formula has assigned a field
                return guard.run(view, lambda: _truth(condition()))
            # Another condition may have thawed fields, whose reads would go unrecorded.
            instances.forget_fields(view)
            result = guard.run_and_store(view, lambda: _truth(condition()), cache)
        elif cache.take_sample():
            guard.check_hit(view, lambda: _truth(condition()), result)
        return result

    def with_guards(claim: PyObject, view: PyObject, caches: Iterator[_ClaimCache]) -> PyObject:
        if isinstance(claim, Formula):
            return Formula(
                claim.word, tuple([with_guards(operand, view, caches) for operand in claim.claims])
            )
        return partial(holds, claim, view, next(caches))

    @wraps(method.function)
    def formula(view: PyObject, *labels: PyObject) -> PyObject:
        key = tuple(map(id, labels))
        if key not in bindings:
            try:
                build(runner.instances.stateless_instance(), labels)
            except (KeyboardInterrupt, LimitExceeded):
                raise
            except BaseException as error:  # noqa: BLE001  # user code may raise anything
                _reject_formula(runner, method, error)
            bindings[key] = _FormulaCaches(labels, defaultdict(_ClaimCache))
        caches = map(bindings[key].by_condition.__getitem__, count())
        return with_guards(build(view, labels), view, caches)

    return formula


def _reject_formula(
    runner: MethodRunner, method: MethodDescription, error: BaseException
) -> NoReturn:
    """Reject the spec because building a formula without a state has raised `error`."""
    span = runner.locator.raised_at(error) or method.span
    if isinstance(error, REJECTING_EXCEPTIONS):
        raise runner.locator.rejection(error, method.name, span) from None
    if isinstance(error, StateWasRead):
        raise SpecError(errors.StateDependentFormula(method.name, span=span)) from None
    problem = f"building the formula raises {runner.locator.describe(error, span.path)}"
    hint = "return a formula whose conditions are lambdas: `always(lambda: ...)`"
    raise SpecError(errors.UnsupportedValue(method.name, problem, hint, span=span)) from None


def _call(callee: Callee, view: PyObject, labels: tuple[PyObject, ...]) -> PyObject:
    owner = view if callee.owner is None else callee.owner(view)
    return callee.function(owner, *callee.arguments(view, labels))
