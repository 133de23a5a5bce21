"""Proof results: counterexamples to induction, lemmas, assumptions and certificates."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import field
from enum import Enum, IntEnum
from typing import Final, NamedTuple

from modelcheck.ir.module import Typed
from modelcheck.semantics.trace import Binding, Trace
from modelcheck.source.frozen import frozen

BOUNDS_LEMMA_PREFIX: Final = "bounds of "
"""Name prefix of the built-in lemmas that a field's integers stay within their bounds."""
TOTALITY_LEMMA_PREFIX: Final = "every key of "
"""Name prefix of the built-in lemmas that a dict is total."""


class LoopForm(IntEnum):
    """Which loops a proof for every size eliminates before it splits the rest.  Each is sound.

    A form eliminates all that the lesser ones do.  Certificates name one, so none may change.
    """

    SPLIT = 0
    """None."""
    ELIMINATED = 1
    """Those over a short list that is written out, and those that only add to collections."""
    UNROLLED_CONSTANTS = 2
    """Those over a short constant tuple, list or range too."""


class EncodingExtension(Enum):
    """A part of the encoding for every size that some release lacks.  Any choice of them is sound.

    Each changes the queries, or the numbers of later symbols.  So a certificate has the value as a
    key if it uses that part, and a recheck does without all others.
    """

    CLAIMS = "extends_claims"
    """A claim may test `items.count(x)` against 0 or 1, or visit a dict by sorted keys."""
    SETS_FOR_CLAIMS = "encodes_sets_for_claims"
    """Sets inside keys and members get an encoding even if only a claim needs it."""
    EXTREME_SUBSETS = "starts_from_extreme_subsets"
    """The empty and the whole set are tried as the subsets that `@init` chooses."""


@frozen(slots=True)
class CounterexampleToInduction:
    """Steps from states that satisfy the claim to a state that violates it.

    The first state may be unreachable; `is_reachable` is `None` if that is unknown.  `values` are
    the values of the symbolic parameters.
    """

    trace: Trace
    values: Binding = ()
    is_reachable: bool | None = None
    lemma: str | None = None
    """The supporting lemma that the step violates, if it is not the claim itself."""
    fields: frozenset[str] | None = None
    """After `--find`, the fields that bear on the step."""
    related_lemmas: tuple[str, ...] = ()
    """The inferred lemmas that bear on it."""
    excluded_by: str | None = None
    """An inferred lemma that is false in the first state."""
    remarks: tuple[str, ...] = ()
    """What the trace cannot show: the fields that the proof adds, and where it splits the step."""
    forgetful_loop: int | None = None
    """The line of the split loop at which the step starts, if a local collection is arbitrary."""


def negative_parameters(values: Iterable[tuple[str, object]]) -> list[str]:
    """Return the names of the negative constants, and of the quotas with a negative entry."""
    rows = ((name, value if isinstance(value, tuple) else (value,)) for name, value in values)
    return [name for name, row in rows if any(isinstance(n, int) and n < 0 for n in row)]


class LowerBound(NamedTuple):
    """A bound on a symbolic constant, which the spec may have forgotten to assume."""

    constant: str
    least: int

    @property
    def condition(self) -> str:
        """The bound as Python source."""
        return f"{self.constant} >= {self.least}"


@frozen(slots=True)
class ParameterCounterexample:
    """Values of the symbolic parameters, and a counterexample under them.

    They satisfy all assumptions but one.  `instead` is the condition assumed in its place, if any.
    """

    instead: str | None
    values: Binding
    trace: Trace


@frozen(slots=True)
class AssumptionNecessity:
    """Whether a claim's proof needs an assumption, determined by dropping it.

    `counterexample` violates the claim without the assumption.  If none was found, the proof needs
    the assumption but the claim may not.
    """

    assumption: str
    text: str
    is_needed: bool | None
    counterexample: ParameterCounterexample | None = None
    is_cut_short: bool = False
    """Whether the time or memory limit ended some search for a counterexample."""


@frozen(slots=True)
class InferredLemma:
    """An inferred lemma, as a method that can be pasted into the spec.

    `condition` is the same lemma as one expression.  Without it, a step of `action` is a
    counterexample to induction for `claim`.  `imports` are the statements that the file lacks.
    """

    name: str
    method: str
    condition: str
    claim: str
    action: str | None
    imports: tuple[str, ...] = ()


@frozen(slots=True)
class ReachableSet:
    """An inductive invariant that lists the reachable states of one model.

    `within` names the accepted constraints that cut it off; nothing is proved beyond them.
    """

    states: int
    within: tuple[str, ...] = ()
    ignores_constraints: bool = field(default=False, compare=False)
    """Whether it goes on where a constraint stops `mc check`; a recheck finds this out again."""


class LivenessHints(NamedTuple):
    """The untrusted input of `proofs.liveness.rule`, for the temporal `claims`."""

    claims: tuple[str, ...] = ()
    ranking: tuple[str, ...] = ()
    """The names of measures and steps.  The measures before a step put an end to it."""
    never_stutter: tuple[str, ...] = ()
    """The fair actions that change the state whenever their guards pass."""


class LivenessArgument(NamedTuple):
    """Why a protocol comes to rest, and the actions whose fairness a proof assumes."""

    ranking: tuple[str, ...]
    fair: tuple[str, ...]
    ignored_fairness: tuple[tuple[str, str], ...]
    """Each other fair action or method, with the reason."""


@frozen(slots=True)
class ClaimProof:
    """How a claim was proved, or why the proof failed.

    `k` is the induction depth and `lemmas` are those used.  `inferred_invariant` lists the
    conjuncts of an inferred invariant, in the spec's syntax.
    """

    name: str
    k: int | None = None
    lemmas: tuple[str, ...] = ()
    counterexample_to_induction: CounterexampleToInduction | None = None
    solver_message: str = ""
    """z3's explanation of an `unknown` answer."""
    assumption_necessity: tuple[AssumptionNecessity, ...] = ()
    inferred_invariant: tuple[str, ...] = ()
    values: Binding = ()
    """The values of the symbolic parameters in the counterexample."""
    module: Typed | None = field(default=None, repr=False)
    """The model for those values."""
    missing_bounds: tuple[LowerBound, ...] = ()
    """The assumptions that would prove the claim, or else exclude its counterexample."""
    liveness: LivenessArgument | None = None
    reachable_set: ReachableSet | None = None


# --- Proof certificates: k-induction obligations as SMT-LIB 2 scripts.
#
# A certificate is a sequence of inductions, each of which may assume the claims of earlier ones.
# It does not itself show that the obligations belong to the spec: `mc prove --recheck` regenerates
# them.


class ExpectedStatus(Enum):
    """The `check-sat` answer that a valid proof requires of an obligation."""

    SATISFIABLE = "sat"
    UNSATISFIABLE = "unsat"


class CardinalityAxiom(NamedTuple):
    """An axiom about `elements` members of a sort that are inside some sets and outside others.

    Each set is identified by the name of its cardinality function.
    """

    schema: str
    sort: str
    inside: tuple[str, ...]
    outside: tuple[str, ...]
    elements: int


@frozen(slots=True)
class Hints:
    """The lemmas and axioms that an obligation about sorts of unbounded size includes."""

    lemmas: tuple[str, ...] = ()
    axioms: tuple[CardinalityAxiom, ...] = ()


@frozen(slots=True)
class Obligation:
    """A solver query and the answer that the proof requires.

    Each query is a self-contained script.  This program writes them to files, with the required
    answer in each file name:

    ```python
    import json
    from pathlib import Path

    proof = json.loads(Path("proof.json").read_text(encoding="utf-8"))
    obligations = [*proof["sizes"], *(o for i in proof["inductions"] for o in i["obligations"])]
    for index, obligation in enumerate(obligations):
        path = Path(f"obligation-{index:03}.{obligation['answer']}.smt2")
        path.write_text(obligation["smtlib"], encoding="utf-8")
    ```

    `cvc5 --strict-parsing obligation-000.sat.smt2` must then print `sat`.  For sorts of any size,
    also pass `--finite-model-find`, or `--enum-inst` instead if the spec has lists.

    The test suite requires cvc5 to agree with z3 on three counter abstractions and two-phase
    commit.  On every other proof that a manifest declares for its default model, cvc5 may time out,
    but must not contradict z3.
    """

    name: str
    answer: ExpectedStatus
    smtlib: str
    hints: Hints = Hints()


@frozen(slots=True)
class InductionProof:
    """Claims proved together by k-induction, assuming all previously proved claims."""

    claims: tuple[str, ...]
    k: int
    obligations: tuple[Obligation, ...] = ()


@frozen(slots=True)
class LoopExemption:
    """An invariant need not hold while a loop runs, where parameters match the loop's locals."""

    claim: str
    loop: str
    matches: tuple[tuple[str, str], ...]


@frozen(slots=True)
class Certificate:
    """The proofs of one spec, in the order in which they were made.

    `spec` is its path relative to the working directory of the proof, or its file name if it lies
    outside.  `parameters` are as the user typed them.  `claims` are the proved claims in spec
    order, and `not_proved` the rest.
    """

    spec: str
    spec_hash: str
    parameters: tuple[tuple[str, str], ...]
    unknowns: tuple[str, ...]
    assumptions: tuple[tuple[str, str], ...]
    """The name and condition of each assumption; those over concrete constants are true."""
    claims: tuple[str, ...]
    not_proved: tuple[str, ...]
    sizes: tuple[Obligation, ...]
    """For symbolic parameters: the assumptions are satisfiable, and each size has an initial state.
    """
    inductions: tuple[InductionProof, ...]
    version: int = 2
    """Schema version: 1 lacks the initial-state obligation; 3 is for sorts of unbounded size; 4 is
    2 or 3 with `lemmas`; 5 has a `reachable_set`.
    """
    presumed_integers: frozenset[int] | None = None
    """The `CompileOptions.presumed_integers` with which the spec was compiled, if they matter."""
    lemmas: tuple[tuple[str, str], ...] = ()
    """The name and source of each inferred lemma, which the proofs add to the spec's class."""
    liveness: LivenessHints | None = None
    reachable_set: ReachableSet | None = None
    exemptions: tuple[LoopExemption, ...] = ()
    extensions: frozenset[EncodingExtension] = frozenset()
    loop_form: LoopForm = LoopForm.SPLIT
