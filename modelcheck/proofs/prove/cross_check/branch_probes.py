"""Branch-distance search for steps on which a proof's formulas and CPython differ.

A proof covers states that no short walk reaches, so a fault of the compiler or an encoder can hide
behind `if self.served == 50`.  A *probe* is a call of an action in a constructed state.  Each round
takes an outcome of a test that was seldom compared, and a call that has evaluated that test, say
with `served` at 2.  It mutates that call's state or arguments: integers move by the distance
between the test's operands, here 48, or some part changes at random.  If the new call has a wanted
outcome, its step is compared with the formulas, and it becomes a seed for the tests on its path.
The tries for each outcome are limited, and so is the work.

A constructed state may be unreachable, so a violation there means nothing: only a disagreement
counts.  It need not satisfy the invariants, since the formulas of a step must be right without
them.  These differences are legitimate, and ignored:

- The state is outside its bounds, or the formulas cannot represent it.
- The formulas call the step an error.  That is how they state a capacity, a presumption or any
  other limit, which the proof has shown to be out of reach.
- The step leaves the bounds, if only between the iterations of a split loop.  Some encodings drop
  them, and others cannot represent the result.
- CPython raises, but `evaluation` is not proved, or the error may depend on the order of a search.
- The formulas disable a timeout.  The probe has not checked that all other actions are disabled.

The report counts the result, as in `compared 14 of 16 branches`.  The branches are the actions, the
`case`s, and both arms of each `if`, `while` or filter that a step has reached.  A test does not
count if a component's configuration fixes it, or if it only leads to an error.

With `--for-all`, integer parameters grow to twice the constant in a missed test, up to 1,000, or
less if the state is large.  Sorts grow only to the large size of `comparison.py`, so a branch that
needs more elements is never compared.  `--cross-check STEPS` scales the budget.  There are no
probes in `mc bmc`, for a spec with processes, or for a file that can be executed only once.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice, pairwise
from typing import Final, NamedTuple

from modelcheck.crosscheck.instance import Move, Undecidable
from modelcheck.ir.module import Action
from modelcheck.ir.values import Value
from modelcheck.lang.processes import processes_of
from modelcheck.proofs.every_size.proof_form.replay import OriginalSteps
from modelcheck.proofs.one_size.encoding.concrete_steps import Encoding
from modelcheck.proofs.one_size.induction.k_induction import EVALUATION
from modelcheck.proofs.prove.cross_check.branch_log import Kind, Outcome, Site
from modelcheck.proofs.prove.cross_check.constructed_steps import ConstructedSteps, Probe
from modelcheck.proofs.prove.cross_check.value_mutation import EmptyTypeError, mutate
from modelcheck.proofs.prove.explicit.live_walk import format_claim
from modelcheck.results.verdict import BranchCount, CrossCheck, Disagreement
from modelcheck.runner.spec_loading import PreparedSpec
from modelcheck.semantics.interpreter.environment import Misspeculation
from modelcheck.semantics.trace import State, Step

_SAMPLES: Final = 3
"""The steps that are compared for each outcome: to take a branch once may not show its fault."""
_TRIES: Final = 100
"""For each outcome, in each model."""
_SEED_STEPS: Final = 10
"""The length of the walk that finds seeds in a model without compared steps."""
_RECENT_SEEDS: Final = 3
_MUTATED_VALUES: Final = (1, 1, 2, 9)
"""How many fields and arguments change.  Counters that move together need many."""
_DIRECTED_RATE: Final = 3 / 4
_MAX_DISTANCE: Final = 2**17
_CLAIMS: Final = 2
_BINDINGS: Final = 8
_CALL_WORK: Final = 50
_MAX_CHARGE: Final = 4000
"""So that a few calls that do not end leave work for the others."""


class WalkedStep(NamedTuple):
    """A step of a walk, with its source."""

    before: State
    move: Move
    step: Step


class _Seed(NamedTuple):
    """A call to mutate, and the integers that it compared at some site."""

    state: State
    action: Action
    arguments: Sequence[Value] | None = None
    operands: Sequence[int] = ()


class BranchProbes:
    """The coverage and findings of all models of one proof."""

    def __init__(
        self, asserted: Collection[str], max_work: float, check_interrupted: Callable[[], None]
    ) -> None:
        """Take the names of the proved claims, and the budget for each model."""
        self._asserted, self._max_work = asserted, max_work
        self._check_interrupted = check_interrupted
        self._compared: dict[Outcome, int] = {}
        """The number of compared steps, for each outcome of the sites that were reached."""
        self._constants: dict[Site, set[int]] = {}
        """The operands that a site had in every call."""
        self._steps = 0
        self._disagreement: Disagreement | None = None

    def add_findings(self, summary: CrossCheck) -> CrossCheck:
        """Return the summary of the walks, with the counts and the disagreement of the probes."""
        counts = [count for outcome, count in self._compared.items() if outcome.is_branch]
        if not (any(counts) or self._disagreement):
            return summary
        branches = BranchCount(len(counts) - counts.count(0), len(counts))
        return replace(
            summary, branches=branches, probes=self._steps, disagreement=self._disagreement
        )

    def _missed_sites(self) -> set[Site]:
        """Return the sites for which another model is worth its cost."""
        missed = (outcome for outcome, count in self._compared.items() if count == 0)
        return {x.site for x in missed if x.is_branch or self._constants.get(x.site)}

    def unreached_constant(self) -> int:
        """Return the largest constant of a test that has an outcome left to compare, or 0."""
        missed = self._missed_sites()
        constants = (abs(number) for site in missed for number in self._constants.get(site, ()))
        return 0 if self._disagreement else max(constants, default=0)

    def run(
        self,
        spec: PreparedSpec,
        sizes: Mapping[str, int],
        encodings: Sequence[Encoding],
        walked: Sequence[WalkedStep],
    ) -> None:
        """Count the branches of the `walked` steps, which were compared, and probe the others."""
        is_complete = bool(self._compared) and not self._missed_sites()
        if is_complete or self._disagreement or processes_of(spec.loaded.spec_class):
            return
        self._sizes, self._encodings = sizes, encodings
        self._compares_errors = EVALUATION in self._asserted and not spec.loaded.searches
        self._seeds: dict[Outcome, list[_Seed]] = defaultdict(list)
        with suppress(Undecidable):
            self._live = ConstructedSteps(spec)
            self._collect_seeds(walked)
            self._search()

    def _collect_seeds(self, walked: Sequence[WalkedStep]) -> None:
        """Repeat real steps from constructed copies of their sources.

        Raises: `Undecidable` if one has another result, so that the fields are not all its state.
        """
        live, steps = self._live, walked
        states = [step.state for _, _, step in walked]
        if not walked:
            own = [step for step in islice(live.walk(), _SEED_STEPS) if step.error is None]
            states = [step.state for step in own]
            pairs = zip(pairwise(own), live.moves[1:], strict=False)
            steps = [WalkedStep(last.state or (), move, step) for (last, step), move in pairs]
        for action in live.module.actions:  # No walk may have enabled it.
            (entry,) = Site(Kind.ENTRY, action.name).outcomes
            self._compared.setdefault(entry, 0)
            self._seeds[entry] += (_Seed(state, action) for state in states if state is not None)
        for before, move, step in steps:
            self._check_interrupted()
            action = live.module.action(move.action or "")
            try:
                probe = live.call(before, action, [value for _, value in step.arguments], move)
            except Undecidable:
                continue
            if probe.step is None or probe.step.state != step.state:
                raise Undecidable
            self._add_seed(probe)
            if walked:
                self._count(probe)

    def _add_seed(self, probe: Probe) -> None:
        for site in dict.fromkeys(outcome.site for outcome in probe.path.outcomes):
            operands = probe.path.operands.get(site, [])
            self._constants.setdefault(site, {*operands}).intersection_update(operands)
            seed = _Seed(probe.before, probe.action, probe.arguments, operands)
            for outcome in site.outcomes:
                self._compared.setdefault(outcome, 0)
                self._seeds[outcome].append(seed)

    def _count(self, probe: Probe) -> None:
        for outcome in probe.path.outcomes.keys() & self._compared.keys():
            self._compared[outcome] += 1

    def _is_wanted(self, outcome: Outcome) -> bool:
        return self._compared.get(outcome, _SAMPLES) < _SAMPLES

    def _search(self) -> None:
        live, tries, work = self._live, Counter[Outcome](), 0
        while work < self._max_work and self._disagreement is None:
            self._check_interrupted()
            wanted = (x for x, seeds in self._seeds.items() if seeds and self._is_wanted(x))
            target = min(wanted, key=tries.__getitem__, default=None)
            if target is None or tries[target] == _TRIES:
                return
            tries[target] += 1
            live_work, formula_work = live.meter.work, self._formula_work()
            with suppress(Undecidable, EmptyTypeError, Misspeculation):
                self._try(target)
            work += _CALL_WORK + min(live.meter.work - live_work, _MAX_CHARGE)
            work += self._formula_work() - formula_work

    def _formula_work(self) -> int:
        return sum(encoding.work for encoding in self._encodings)

    def _try(self, target: Outcome) -> None:
        """Make one probe that aims at `target`.  Raises: `Undecidable`, `EmptyTypeError`."""
        random, seeds = self._live.random, self._seeds[target]
        # The latest seeds are mutants, which have often come nearer.
        seed = random.choice(random.choice((seeds, seeds[-_RECENT_SEEDS:])))
        state, arguments = self._mutate(seed)
        probe = self._live.call(state, seed.action, arguments, None)
        outcomes = probe.path.outcomes
        has_new_site = any(outcome.site.outcomes[0] not in self._seeds for outcome in outcomes)
        if has_new_site or any(map(self._is_wanted, outcomes)):
            self._add_seed(probe)
            if probe.step is not None and self._compare_step(probe, probe.step):
                self._steps += 1
                self._count(probe)
                self._compare_claims(probe.before, probe.step)

    def _mutate(self, seed: _Seed) -> tuple[State, Sequence[Value] | None]:
        """Return a state within bounds, and arguments if the seed has any."""
        live, random, distance = self._live, self._live.random, self._distance(seed.operands)
        values, field_count = [*seed.state, *(seed.arguments or ())], len(seed.state)
        slots = (*live.module.fields, *seed.action.function.parameters)
        left = random.choice(_MUTATED_VALUES)
        for index in random.sample(range(len(values)), len(values)):
            value = mutate(values[index], slots[index].type, distance, random)
            is_argument = index >= field_count
            if value != values[index] and (is_argument or live.is_within_bounds(index, value)):
                values[index], left = value, left - 1
                if left == 0:
                    break
        return tuple(values[:field_count]), None if seed.arguments is None else values[field_count:]

    def _distance(self, operands: Sequence[int]) -> int:
        """Return about the difference of two adjacent operands, or 0 for an undirected mutation."""
        random = self._live.random
        if not operands or random.random() > _DIRECTED_RATE:
            return 0
        compared = operands if len(operands) > 1 else [*operands, 0]  # as in `if self.count:`
        at = random.randrange(len(compared))
        distance = compared[at] - compared[at - 1] + random.choice((0, 0, 1, -1))
        return distance if abs(distance) <= _MAX_DISTANCE else 0

    def _compare_step(self, probe: Probe, step: Step) -> bool:
        """Return whether all formulas admit the step; record a difference, unless legitimate."""
        before = probe.before
        if step.error is not None and not (step.state is None and self._compares_errors):
            return False
        for encoding in self._encodings:
            if not encoding.admits_state(before):
                return False
            answer = encoding.admits_step(before, step)
            if answer is False and not _is_legitimate(encoding, probe, step):
                self._record(step.action, *self._live.describe_rejection(encoding, before, step))
            if not answer:
                return False
        return True

    def _compare_claims(self, before: State, step: Step) -> None:
        """Check that the formulas can see a violation that CPython sees, which no walk shows."""
        if step.error is not None:
            return
        live = self._live
        # A wrong lemma cannot make a wrong proof, since it is proved as it is encoded.
        claims = [x for x in live.module.claims if x.name in self._asserted and not x.lemma]
        invariants = [claim for claim in claims if claim.kind.is_state_invariant]
        for claim in live.random.sample(invariants, min(len(invariants), _CLAIMS)):
            bindings, _ = live.bindings(claim.function, _BINDINGS)
            violating = (x for x in bindings if live.evaluate(claim, x) is False)
            if (binding := next(violating, None)) is None:
                continue
            for encoding in self._encodings:
                if encoding.admits_value(before, step, claim, binding, value=False) is False:
                    self._record(claim.name, format_claim(claim, binding), "True", "False")

    def _record(self, method: str | None, subject: str, checker: str, python: str) -> None:
        found = self._live.disagreement(self._sizes, method, subject, checker, python)
        self._disagreement = replace(found, is_constructed=True)


def _is_legitimate(encoding: Encoding, probe: Probe, step: Step) -> bool:
    """Return whether the formulas may lack this step because of a limit, or a timeout's guard."""
    if isinstance(encoding, OriginalSteps) and encoding.may_fail_midway(probe.before, step):
        return True
    if step.error is not None:
        return probe.action.timeout
    failed = replace(step, state=None, error="a limit")
    if encoding.admits_step(probe.before, failed) is not False:
        return True
    return probe.action.timeout and encoding.other_value(probe.before, step) is None
