"""Explicit-state work for a proof: short searches, reachability, and replay of z3's traces.

Three groups of functions serve the rest of the package.  `instantiate_spec` and its relatives load
a spec at other sizes.  `confirm_violation` replays a trace of z3's on the Python engine, which is
what makes it a counterexample.  `find_counterexamples` searches one model: 300 states on the Python
engine, and then up to 200,000, compiled if possible.  `breadth_first` is the bare search behind
`brief_violations`, `is_reachable` and the lists of states that proofs sample.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import replace
from itertools import islice
from typing import Final, NamedTuple, cast

from modelcheck.compiler.checks.call_graph import CallGraph
from modelcheck.engines.claim_hits import Hit
from modelcheck.engines.model import StepError, Transition
from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.claims import check_assumptions
from modelcheck.engines.python.loaded_spec import Program
from modelcheck.engines.python.spec_model import SpecModel, spec_model
from modelcheck.engines.python.transition_system import successors
from modelcheck.engines.python.value_interning import TypeMismatch
from modelcheck.engines.replay import RejectedStep, final_hits, replay_trace
from modelcheck.ir.claims import ClaimKind
from modelcheck.ir.expr import Constant, Expr, Literal, Range, Subsets
from modelcheck.ir.module import Module
from modelcheck.ir.traversal import free_variables
from modelcheck.ir.type_relations import nested_types
from modelcheck.ir.types import SortType
from modelcheck.limits import Deadline
from modelcheck.loader.parameter_overrides import format_override
from modelcheck.passes.temporal_analysis import reads_state
from modelcheck.proofs import budgets
from modelcheck.proofs.every_size.parameters.model_sizes import ModelSizes, ParameterValues
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.results.vacuity import VacuousPass
from modelcheck.results.verdict import PropertyResult, Reason, Violated
from modelcheck.runner.iteration_limits import (
    explain_iteration_limits,
    may_raise_spuriously,
)
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import PreparedSpec, reload_spec
from modelcheck.runner.speculation import refusing_omitted_handlers
from modelcheck.semantics.interpreter.environment import (
    ActionDisabled,
    Env,
    EvaluationError,
    Misspeculation,
)
from modelcheck.semantics.interpreter.evaluation import evaluate
from modelcheck.semantics.trace import Binding, State, Trace
from modelcheck.source.diagnostic import ConfigError, InternalError, SpecError
from modelcheck.source.frozen import frozen

PYTHON_SEARCH_STATES: Final = 300
"""A search of no more states compiles nothing."""
OVER_BUDGET_NOTE: Final = (
    "the search for a counterexample used up its processor time: `mc check` searches further"
)
_BRIEF_TRANSITIONS: Final = 300
_MAX_OPTIONS: Final = 100_000
"""A model is not searched briefly if a `range` or `subsets` seems to have more values."""


def instantiate_spec(spec: PreparedSpec, values: ParameterValues) -> PreparedSpec:
    """Load the spec's text again, including any added lemmas, with these parameter values.

    They may include the sizes of computed sorts, and omit quotas: see `ModelSizes.resolve`.
    """
    if not values:
        return spec
    texts = {name: format_override(value) for name, value in model_parameters(spec, values)}
    return reload_spec(spec, tuple({**dict(spec.parameters), **texts}.items()))


def model_parameters(spec: PreparedSpec, values: ParameterValues) -> Binding:
    """Return the parameters that `instantiate_spec` sets, with which a user can load that model."""
    return tuple(ModelSizes(spec).resolve(values).items())


def instantiate_if_valid(spec: PreparedSpec, values: Mapping[str, int]) -> PreparedSpec | None:
    """Like `instantiate_spec`, but `None` if the spec is invalid with these values."""
    try:
        return instantiate_spec(spec, values)
    except (SpecError, ConfigError):
        return None


def try_instantiate_spec(spec: PreparedSpec, values: Mapping[str, int]) -> PreparedSpec | None:
    """Like `instantiate_spec`, but `None` if the spec or an assumption rejects the values."""
    instance = instantiate_if_valid(spec, values)
    return instance if instance and assumptions_hold(instance) else None


def format_sizes(sizes: Mapping[str, object]) -> str:
    """Return the values of parameters, as in `N = 4, F = 1`."""
    return ", ".join(f"{name} = {size}" for name, size in sizes.items())


def assumptions_hold(spec: PreparedSpec) -> bool:
    """Return whether the spec's parameters, as they are loaded, satisfy every assumption."""
    return not false_assumptions(spec)


def false_assumptions(spec: PreparedSpec) -> list[str]:
    """Return the assumptions for which `mc check` refuses the model: they are false or raise."""
    return [result.name for result in check_assumptions(spec.program) if not result.holds]


def confirm_violation(spec: PreparedSpec, name: str, trace: Trace) -> Violated | None:
    """Replay `trace` and return its violation of `name`; `None` if the claim raises instead.

    The result is also `None` if the trace may only show an error that CPython does not have.
    Raises: `InternalError` if the trace cannot be replayed or does not violate the claim.
    """
    module = spec.loaded.module
    # To a proof, a claim that raises is false.
    roots = None if name == EVALUATION else [x.function for x in module.claims if x.name == name]
    try:
        with (
            refusing_omitted_handlers(spec),
            explain_iteration_limits(module, roots),
        ):
            return _replay_violation(spec, name, trace)
    except InternalError:
        if not may_raise_spuriously(module):
            raise
        return None


def _replay_violation(spec: PreparedSpec, name: str, trace: Trace) -> Violated | None:
    replayed = replay_trace(spec_model(spec.program), trace)
    if isinstance(replayed, RejectedStep) and name == EVALUATION:
        # An out-of-bounds step is an evaluation error and has no post-state.
        last = replace(trace.steps[-1], state=None, error="an evaluation error")
        replayed = replay_trace(spec_model(spec.program), Trace((*trace.steps[:-1], last)))
    if isinstance(replayed, RejectedStep):
        message = f"step {replayed.step} of the counterexample to {name}: {replayed.reason.message}"
        raise InternalError(message)
    replayed_trace = replayed.trace
    all_hits = final_hits(spec_model(spec.program), replayed_trace)
    if any(hit.raiser == name for hit in all_hits):
        return None
    hits = [hit for hit in all_hits if hit.name == name]
    # z3's trace may end in the state from which a step raises.
    if not hits and name == EVALUATION:
        replayed_trace = _append_failing_step(spec, replayed_trace)
        hits = [
            hit for hit in final_hits(spec_model(spec.program), replayed_trace) if hit.name == name
        ]
    if not hits:
        message = f"the counterexample to {name} does not violate it when replayed"
        raise InternalError(message)
    (first, *_) = hits
    return Violated(
        replayed_trace, first.binding, first.message, first.raiser, claim_stack=first.stack
    )


def with_error_message(spec: PreparedSpec, trace: Trace) -> Trace:
    """Fill in CPython's error message for a single step that raises."""
    before, last = trace.steps
    with suppress(Misspeculation, TypeMismatch):  # the state may be unreachable or out of bounds
        for step in () if before.state is None else successors(spec.program, before.state):
            if step.error and (step.action, step.arguments) == (last.action, last.arguments):
                return Trace((before, step))
    if spec.loaded.is_speculative and last.error:
        why = "a value is outside the range for which the spec is encoded"
        return Trace((before, replace(last, error=why)))
    return trace


def _append_failing_step(spec: PreparedSpec, trace: Trace) -> Trace:
    """Extend `trace` by a step that raises, or after which a claim raises, if there is one."""
    last = trace.steps[-1].state
    after = [] if last is None else list(successors(spec.program, last))
    for successor in sorted(after, key=lambda step: step.error is None):
        extended = Trace((*trace.steps, successor))
        if any(hit.name == EVALUATION for hit in final_hits(spec_model(spec.program), extended)):
            return extended
    return trace


class _SearchStage(NamedTuple):
    engine_options: EngineOptions
    max_states: int
    budget_s: float


_SEARCH_STAGES: Final = (
    _SearchStage(
        EngineOptions(Engine.PYTHON, cross_check=0), PYTHON_SEARCH_STATES, budgets.PYTHON_SEARCH_S
    ),
    _SearchStage(EngineOptions(cross_check=0), 200_000, budgets.SEARCH_S),
)
"""The stages of `find_counterexamples`.  The first avoids compile time.

No verdict holds because of them, and their traces are cross-checked with the result of the proof.
"""


@frozen
class CounterexampleSearch:
    """The violated claims, each with a shortest counterexample.

    If `is_complete`, the search was exhaustive and the other claims hold.  A violation that there
    was no time to replay is listed too, as inconclusive.
    """

    violations: Mapping[str, PropertyResult]
    is_complete: bool
    stopped: Reason | None = None
    untested: tuple[VacuousPass, ...] = ()


NOT_SEARCHED: Final = CounterexampleSearch({}, is_complete=False)


def find_counterexamples(
    spec: PreparedSpec, names: Iterable[str], deadline: Deadline, max_states: int | None = None
) -> CounterexampleSearch:
    """Search for counterexamples to the named claims until the deadline, or `max_states`.

    Raises: `KeyboardInterrupt` after Ctrl-C, unless there is a violation to return.  The latch
    then raises it at the caller's next poll.
    """
    pending, violations = [*names], dict[str, PropertyResult]()
    stopped = None
    for engine_options, states, budget_s in _SEARCH_STAGES:
        if deadline.has_expired:
            stopped = Reason.TIME
            break
        stage = deadline.with_processor_budget(budget_s)
        limits = stage.search_limits(min(states, max_states or states))
        options = Options(limits, keep_going=True, properties=frozenset(pending))
        with refusing_omitted_handlers(spec):
            result = search_and_cross_check(spec, options, engine_options)
        stopped, found = result.stopped, {*result.violated, *result.unconfirmed} & {*pending}
        violations |= {claim.name: claim for claim in result.properties if claim.name in found}
        pending = [name for name in pending if name not in violations]
        if stopped is Reason.INTERRUPTED:
            if not violations:
                raise KeyboardInterrupt
            break
        if result.complete or not pending or limits.states == max_states:
            return CounterexampleSearch(violations, result.complete, stopped, result.untested)
    return CounterexampleSearch(violations, is_complete=False, stopped=stopped)


def may_have_huge_choice(module: Module) -> bool:
    """Return whether a step seems to have so many options that no search should be risked.

    An engine lists all options of a choice before it looks at the clock.  A range that depends on
    the state counts as huge if any number in the spec is.
    """
    graph = CallGraph()
    nodes = [node for function in graph.all_functions(module) for node in graph.nodes(function)]
    subsets = (node for node in nodes if isinstance(node, Subsets))
    members = (part for each in subsets for part in nested_types(each.type))
    if any(isinstance(member, SortType) and 2**member.size > _MAX_OPTIONS for member in members):
        return True
    of_ranges = (
        x.operand for x in nodes if isinstance(x, Subsets) and isinstance(x.operand, Range)
    )
    if any(_is_huge(each.stop, _MAX_OPTIONS.bit_length()) for each in of_ranges):
        return True
    ranges = (node for node in nodes if isinstance(node, Range))
    bounds = [bound for each in ranges for bound in (each.start, each.stop)]
    numbers = [bound for bound in bounds if not (reads_state(bound) or any(free_variables(bound)))]
    if len(numbers) < len(bounds):
        numbers += (node for node in nodes if isinstance(node, Literal | Constant))
    return any(map(_is_huge, numbers))


def _is_huge(constant: Expr, limit: int = _MAX_OPTIONS) -> bool:
    if reads_state(constant) or any(free_variables(constant)):
        return False
    with suppress(EvaluationError, ActionDisabled, Misspeculation):
        value = evaluate(constant, Env({}, {}))
        return isinstance(value, int) and abs(value) > limit
    return False


def breadth_first(
    model: SpecModel, *, within_constraints: bool = False
) -> Iterator[tuple[InternedState | None, Transition, bool]]:
    """Yield each transition in BFS order, with its source and whether it adds a state to the queue.

    The search is lazy, so the caller bounds it.
    Requires: the model is active.  Raises: `Misspeculation`.
    """
    constraints = model.claims(frozenset()) if within_constraints else None
    queue: list[InternedState | None] = [None]  # `None` precedes the initial states
    seen: set[InternedState] = set()
    for source in queue:
        for step in model.initial_transitions() if source is None else model.successors(source):
            target = step.target
            if (
                isinstance(target, StepError)
                or target in seen
                or (constraints and constraints.excludes_step_or_state(source, target))
            ):
                yield source, step, False
            else:
                seen.add(target)
                queue.append(target)
                yield source, step, True


def brief_violations(
    spec: PreparedSpec, names: Collection[str], deadline: Deadline
) -> Mapping[str, Violated]:
    """Return the violations of `names` and of `evaluation` among the first transitions of a BFS."""
    if may_have_huge_choice(spec.loaded.module):
        return {}
    deadline = deadline.with_processor_budget(budgets.BRIEF_SEARCH_S)
    model, violations = spec_model(spec.program), dict[str, Violated]()
    paths: dict[InternedState | None, tuple[Transition, ...]] = {None: ()}
    with model.activate(), suppress(Misspeculation):
        claims = model.claims(frozenset(names))
        search = breadth_first(model, within_constraints=True)
        for source, step, is_new in islice(search, _BRIEF_TRANSITIONS):
            path, hits = (*paths[source], step), list[Hit]()
            if isinstance(step.target, StepError):
                hits.append(Hit(EVALUATION, ClaimKind.EVALUATION, (), step.target.message))
            elif claims.checks_steps or step.target not in paths:
                hits += claims.arrival_hits(source, step.target)
                if is_new:
                    paths[step.target] = path
            for hit in hits:
                if hit.name not in violations and (hit.name in names or hit.name == EVALUATION):
                    violations[hit.name] = hit.violation(Trace(tuple(map(model.to_step, path))))
            if deadline.has_expired:
                break
    return violations


def new_states(model: SpecModel, should_stop: Callable[[], bool | None]) -> Iterator[InternedState]:
    """Yield the states of `breadth_first`, and ask `should_stop` after every transition."""
    for _, step, is_new in breadth_first(model):
        if is_new:
            yield cast("InternedState", step.target)
        if should_stop():
            return


def is_reachable(
    program: Program, state: State, deadline: Deadline, max_states: int
) -> bool | None:
    """Return whether BFS reaches `state`; `None` if it runs out of states or time first."""
    model = spec_model(program)
    with model.activate(), suppress(Misspeculation):  # beyond a constraint, tables grow for ever
        states = new_states(model, lambda: deadline.has_expired)
        if model.system.instances.intern_values(state) in islice(states, max_states):
            return True
        if next(states, None) is None and not deadline.has_expired:
            return False
    return None
