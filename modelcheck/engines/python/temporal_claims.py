"""Evaluate the atomic propositions of temporal claims in CPython."""

from __future__ import annotations

from collections.abc import Callable
from copy import copy

from modelcheck.engines.python.call_stack import call_stack
from modelcheck.engines.python.choice_enumeration import InternedState
from modelcheck.engines.python.parameter_domains import Arguments
from modelcheck.engines.python.transition_system import TransitionSystem
from modelcheck.engines.python.value_conversion import describe_exception
from modelcheck.ir.stmt import Fail
from modelcheck.ir.temporal import Temporal
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.lang.formulas import Formula as LangFormula
from modelcheck.passes.temporal_analysis import witness_claim
from modelcheck.results.verdict import Violated
from modelcheck.semantics import ltl
from modelcheck.semantics.interpreter.environment import EvaluationError
from modelcheck.semantics.trace import Binding, CallStack, Trace
from modelcheck.source.diagnostic import SpecError
from modelcheck.source.span import Span
from modelcheck.tier_runtime.structure import PyObject


class PropositionError(Exception):
    """An atomic proposition of `name` raised on the step from `before` to `after`."""

    def __init__(
        self,
        name: str,
        before: InternedState,
        after: InternedState,
        message: str,
        stack: CallStack = (),
    ) -> None:
        super().__init__(message)
        self.name = name
        self.before = before
        self.after = after
        self.message = message
        self.stack = stack

    def violation(self, trace: Trace, binding: Binding = ()) -> Violated:
        """Return the verdict for a trace that ends in this error."""
        return Violated(trace, binding, self.message, self.name, claim_stack=self.stack)


class TemporalInstance:
    """A temporal claim with bound parameters, as a formula over numbered propositions.

    Requires: the transition system's context is active.
    """

    premise: int | None = None
    """The premise that is negated in place of the claim; see `witness_claim`."""
    conjunct: ltl.GroundFormula | None = None
    """The part whose violations are sought.  They are validated against the whole `formula`."""
    _ground: ltl.GroundFormula | None = None
    """Set if the propositions are interpreted, rather than run on the class."""

    def __init__(
        self, system: TransitionSystem, claim: Temporal, arguments: Arguments, start: InternedState
    ) -> None:
        """Build the formula, which is the same in every state, by running the claim in `start`."""
        self.name = claim.name
        self.arguments = arguments
        self._system = system
        self._method: PyObject = system.program.method(claim.name)
        self._state_labels: dict[InternedState, int] = {}
        """The results that depend only on the state after the step."""
        if system.program.is_interpreted:
            self._ground_in_ir(claim)
            return
        instance = system.instances.instance_over(start)
        try:
            expression = self._method(instance, *arguments)
        except (MemoryError, SpecError):
            raise
        except Exception as error:
            if system.program.runtime is not None:  # the Python tier reports the spec's own errors
                raise
            cause = describe_exception(error, self._method)
            raise _building_error(claim, cause, claim.span) from None
        self.formula = _number_propositions(expression, [])

    def _ground_in_ir(self, claim: Temporal) -> None:
        binding = self._system.to_binding(claim.parameters, self.arguments)
        self._ground = ground_or_reject(claim, binding)
        self.formula = self._ground.formula

    def with_conjunct(self, conjunct: ltl.GroundFormula) -> TemporalInstance:
        """Return a copy in which a search looks only for violations of this conjunct."""
        part = copy(self)
        part.conjunct = conjunct
        return part

    def evaluate_propositions(self, before: InternedState, after: InternedState) -> int:
        """Return a bit for each proposition that is true after a step; equal states mean none.

        Raises: `PropositionError`.
        """
        if self._ground is not None:
            try:
                return interpret_atoms(self._system, self._ground, before, after)
            except EvaluationError as error:
                raise PropositionError(self.name, before, after, str(error)) from None
        if (label := self._state_labels.get(after)) is not None:
            return label
        over, context = self._system.instances.instance_over, self._system.context
        context.has_read_step = False
        context.previous, context.is_stuttering = over(before), before == after
        conditions: list[PyObject] = []
        try:
            _number_propositions(self._method(over(after), *self.arguments), conditions)
            label = sum(1 << bit for bit, condition in enumerate(conditions) if condition())
        except (MemoryError, SpecError):
            raise
        except Exception as error:  # noqa: BLE001  # any exception is an evaluation error
            message = f"{self.name} raises {describe_exception(error, self._method)}"
            raise PropositionError(self.name, before, after, message, call_stack(error)) from None
        finally:
            context.previous, context.is_stuttering = None, False
        if not context.has_read_step:
            self._state_labels[after] = label
        return label


class WitnessQuery(TemporalInstance):
    """A `witness_claim` with bound parameters.  It has no Python method, so it is interpreted."""

    def __init__(
        self, system: TransitionSystem, claim: Temporal, premise: int | None, arguments: Arguments
    ) -> None:
        """Ground the negated premise."""
        self.name, self.premise, self.arguments = claim.name, premise, arguments
        self._system = system
        self._ground_in_ir(witness_claim(claim, premise))


def ground_or_reject(claim: Temporal, binding: Binding) -> ltl.GroundFormula:
    """Return the propositional formula of `claim` for one binding.

    Raises: `SpecError` if building it raises (MC407) or exceeds the limit of a loop (MC406).
    """
    try:
        return ltl.ground_claim(claim, binding)
    except EvaluationError as error:
        nodes = walk_with_callees(*(x for function in claim.bodies for x in function.body))
        if any(isinstance(x, Fail) and x.is_limit and x.span == error.span for x in nodes):
            from modelcheck.engines.python.tier.state.errors import EndlessStep  # start-up time

            limit = "the iterations that the compiler unrolls"
            raise SpecError(EndlessStep(claim.name, limit, span=error.span)) from None
        raise _building_error(claim, f"an exception: {error}", error.span) from None


def _building_error(claim: Temporal, cause: str, span: Span) -> SpecError:
    from modelcheck.engines.python.tier.state.errors import UnsupportedValue  # start-up time

    problem = f"building the formula raises {cause}"
    hint = "exclude the values for which it raises, with an earlier `require` or `if`"
    return SpecError(UnsupportedValue(claim.name, problem, hint, span=span))


def interpret_atoms(
    system: TransitionSystem, ground: ltl.GroundFormula, before: InternedState, after: InternedState
) -> int:
    """Return the mask of the atoms that hold after a step, or in a state if the two are equal.

    Raises: `EvaluationError`, from the IR interpreter.
    """
    if not ground.conditions:
        return 0
    module, values = system.program.module, system.instances.to_values
    step = None if before == after else values(before), values(after)
    atoms = enumerate(ground.conditions)
    return sum(ltl.atom_holds_at(module, atom, *step) << bit for bit, atom in atoms)


def _number_propositions(claim: PyObject, conditions: list[Callable[[], bool]]) -> ltl.Formula:
    """Convert a claim to a formula, appending its atomic propositions to `conditions`."""
    if not isinstance(claim, LangFormula):
        conditions.append(claim)
        return ltl.Proposition(len(conditions) - 1)
    operands = [_number_propositions(operand, conditions) for operand in claim.claims]
    match claim.word:
        case "always":
            return ltl.Always(operands[0])
        case "eventually":
            return ltl.Eventually(operands[0])
        case "implies":
            return ltl.Implies(operands[0], operands[1])
        case "all_of":
            return ltl.Conjunction(tuple(operands))
        case "any_of":
            return ltl.Disjunction(tuple(operands))
