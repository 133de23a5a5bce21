"""Walks of a live instance in lockstep with an engine, and the replay of traces.

A walk tries disabled steps and evaluates claims on its one instance, which may disturb it.  So a
finding counts only if it recurs in a fresh module, where nothing but its own moves has run.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from itertools import product
from math import prod
from random import Random
from typing import Final, NamedTuple

from modelcheck.crosscheck.arguments import ArgumentGuesser
from modelcheck.crosscheck.compiled import CodeChecker, describe_hits
from modelcheck.crosscheck.instance import (
    Call,
    LiveInstance,
    LiveModule,
    Move,
    Undecidable,
)
from modelcheck.crosscheck.interface import (
    CompiledCode,
    Difference,
    Engine,
    EngineStep,
    Finding,
    Hits,
    Packed,
    State,
    Verdicts,
    Violation,
)
from modelcheck.crosscheck.values import OPAQUE, Plain, are_same, format_plain
from modelcheck.lang import Disabled
from modelcheck.lang.marks import Role

MAX_BINDINGS: Final = 16
"""A claim with more bindings is evaluated for a random sample of them."""
_GUESSES: Final = 2
"""The arguments that are guessed for each claim in each state."""
_MANY_ACTIONS: Final = 50
_SAMPLED_ACTIONS: Final = 20
"""Of many actions, a brief inspection guesses arguments for the enabled ones and so many more."""
_MAX_SHRUNK_MOVES: Final = 60
_GOALS: Final = (Role.COVER, Role.FINAL)
_NOT_INVARIANTS: Final = (
    *(Role.INIT, Role.ACTION, Role.FAIR, Role.ASSUME, Role.CONSTRAINT, *_GOALS),
    *(Role.TEMPORAL, Role.RECOVERABLE, Role.REFINES),
)
"""Any other role must be true everywhere, so a new one that an engine overlooks is noticed."""

_Fields = Callable[[State], tuple[Plain, ...]]


class _Offer(NamedTuple):
    """The `steps` that the search took from a state, and those that compiled code has `lost`."""

    state: State | None
    steps: Sequence[EngineStep]
    partial: Collection[str | None]
    lost: Sequence[EngineStep] = ()
    difference: Difference | None = None


class Found(Exception):
    """A walk has a finding, which is not yet confirmed."""

    def __init__(self, finding: Finding) -> None:
        self.finding = finding


@dataclass
class Walk:
    """A live instance, and the engine's state after the same `length` moves: `None` before `@init`.

    It `is_over` after a step that fails or leaves the constraints.
    """

    live: LiveInstance
    state: State | None = None
    length: int = 0
    is_over: bool = False


class CrossChecker:
    """Compares an engine with live instances, on the moves that its caller selects.

    The methods that take a walk raise `Found` or `Undecidable`, after which it must not go on.
    """

    def __init__(
        self, module: LiveModule, engine: Engine, code: CompiledCode | None, verdicts: Verdicts
    ) -> None:
        self.module, self.engine, self._code, self.verdicts = module, engine, code, verdicts
        self._checker = None if code is None else CodeChecker(engine, code, module.spec.fields)
        self._random = Random(0)  # noqa: S311  # for reproducible samples
        self._guesser = ArgumentGuesser(self._random)
        self.steps = self.stored_states = 0
        """How much has been compared."""
        self.uncompared_fields: set[str] = set()
        """The fields that had no plain value after some step."""
        self._has_engine_only_claim = False
        """Whether the live instance could not evaluate a claim, such as one with `happened`."""

    def start(self) -> Walk:
        """Return a walk on a new instance."""
        return Walk(LiveInstance(self.module))

    def inspect(self, walk: Walk, guesses: int, *, is_brief: bool = False) -> None:
        """Check that the engine and its code lack no step here, with `guesses` for each action."""
        moves, offer = tuple(walk.live.moves), self._offer(walk.state)
        actions = [name for name, mark in walk.live.marks().items() if mark.role is Role.ACTION]
        if is_brief and offer.steps and len(actions) >= _MANY_ACTIONS:
            enabled = (step.move.action for step in offer.steps)
            chosen = {*enabled, *self._random.sample(actions, _SAMPLED_ACTIONS)}
            actions = [name for name in actions if name in chosen]
        move = offer.lost[0].move if offer.lost else self._probe(walk.live, offer, actions, guesses)
        if move is None:
            self._check_dead_end(walk.live, offer)
            return
        self._advance(walk, offer, move, judges=True)
        raise Found(replace(offer.difference, moves=moves)) if offer.difference else Undecidable

    def take(self, walk: Walk, move: Move) -> EngineStep:
        """Make a move, compare the fields and the claims after it, and return the engine's step."""
        offer = _Offer(walk.state, *self.engine.steps(walk.state))
        step = self._advance(walk, offer, move, judges=True)
        self.steps += 1
        if step.error is None:
            sides = self.engine.fields(step.target), walk.live.fields
            rows = zip(self.module.spec.fields, *sides, strict=True)
            self.uncompared_fields.update(name for name, *values in rows if OPAQUE in values)
        return step

    def repeat(self, walk: Walk, step: EngineStep) -> None:
        """Take a step to a state within the constraints, and compare only the fields."""
        offer = _Offer(walk.state, [step], ())  # Listing the others would cost far more.
        if self._advance(walk, offer, step.move, judges=False).target != step.target:
            raise Undecidable

    def _advance(self, walk: Walk, offer: _Offer, move: Move, *, judges: bool) -> EngineStep:
        def attempt(live: LiveInstance, move: Move, *, is_clean: bool) -> EngineStep:
            walk.live, step = self._follow(live, offer, move, is_clean=is_clean)
            walk.is_over = judges and self._arrive(walk.live, offer, step, judges=True) is None
            walk.state, walk.length = step.target, walk.length + 1
            return step

        try:
            return attempt(walk.live, move, is_clean=False)
        except Found as found:  # perhaps only because guesses have disturbed the instance
            clean = self.module.replay(found.finding.moves[: walk.length])
            return attempt(clean, move if move.picks else found.finding.moves[-1], is_clean=True)

    def compare_stored_states(self, others: Sequence[Packed] = ()) -> Difference | None:
        """Compare compiled code with the class on a sample of the stored states, and `others`."""
        if self._code is None or self._checker is None:
            return None
        for packed in (*self._code.stored, *others):
            if difference := self._checker.compare_stored(packed, self._random):
                return replace(difference, state=self.engine.fields(self._code.unpack(packed)))
            self.stored_states += 1
        return None

    def confirm(self, moves: Sequence[Move]) -> Finding | None:
        """Repeat a walk in a fresh module; drop the moves that its finding does not need."""
        finding = self._repeat(moves)
        for index in reversed(range(1, len(moves) if len(moves) <= _MAX_SHRUNK_MOVES else 0)):
            if finding is not None and index < len(finding.moves):
                shorter = self._repeat([*finding.moves[:index], *finding.moves[index + 1 :]])
                finding = shorter if type(shorter) is type(finding) else finding
        return finding

    def _repeat(self, moves: Sequence[Move]) -> Finding | None:
        self.module = LiveModule(self.module.spec)
        live, state = LiveInstance(self.module), None
        try:
            for count, move in enumerate(moves, 1):
                offer = self._offer(state)
                live, step = self._follow(live, offer, move, is_clean=True)
                if (state := self._arrive(live, offer, step, judges=count == len(moves))) is None:
                    return None
            self._check_dead_end(live, self._offer(state))
        except Undecidable:
            return None
        except Found as found:
            return found.finding
        return None

    # Looking for a step that the engine lacks

    def _offer(self, state: State | None) -> _Offer:
        steps, partial = self.engine.steps(state)
        if state is None or self._checker is None:
            return _Offer(state, steps, partial)
        lost, difference = self._checker.compare_steps(state)
        return _Offer(state, [s for s in steps if s not in lost], partial, lost, difference)

    def _probe(
        self, live: LiveInstance, offer: _Offer, actions: list[str], guesses: int
    ) -> Move | None:
        """Try moves that the engine does not offer; return one that CPython does not disable."""
        offered = {step.move[:2] for step in offer.steps}
        for step in offer.steps:
            self._guesser.remember(step.move)
        ordinary = self._ordinary(live, offer.steps)
        is_idle = not offer.partial and all(step.target == offer.state for step in ordinary)
        skipped = {*offer.partial, *(step.move.action for step in offer.steps if step.error)}
        if offer.state is None:
            return None
        marks = live.marks()
        for name in actions:
            if name not in skipped and (is_idle or not marks[name].timeout):
                for arguments in self._guesser.guess(live, name, guesses):
                    if (name, arguments) not in offered:
                        with suppress(Undecidable):
                            call = live.call(Move(name, arguments), self._random)
                            if self._is_step(live, call):
                                return call.move
        return None

    def _is_step(self, live: LiveInstance, call: Call) -> bool:
        """Return whether a guess is a step: an error counts only if no guard could prevent it."""
        is_declared = call.error is None or self._guesser.is_unguarded(live, call.move.action or "")
        return call.is_enabled and is_declared

    @staticmethod
    def _ordinary(live: LiveInstance, steps: Iterable[EngineStep]) -> list[EngineStep]:
        """Return the steps that disable timeouts if they change the state or fail."""
        special = {name for name, mark in live.marks().items() if mark.timeout or mark.fault}
        return [step for step in steps if step.move.action not in special]

    # Comparing a move

    def _follow(
        self, live: LiveInstance, offer: _Offer, move: Move, *, is_clean: bool
    ) -> tuple[LiveInstance, EngineStep]:
        """Make a move, and return the instance with the engine's step that matches it.

        If nothing else has run on `live`, it `is_clean`; only then are other choices tried.
        Raises: `Found` if there is no such step, or the move raises; `Undecidable`.
        """
        fields, moves, action = self.engine.fields, [*live.moves], move.action
        expected = [step for step in offer.steps if step.move[:2] == move[:2]]
        if action and len(move.arguments) < len(self._guesser.domains(live, action)):
            raise Undecidable  # the domain of a parameter raises
        if action and expected and live.marks()[action].timeout:
            for step in self._ordinary(live, offer.steps):
                if step.error or not are_same(fields(step.target), live.fields):
                    python = f"disabled, since {step.move} can happen"
                    raise Found(_difference(moves, move, "the timeout", "enabled", python))
        call, is_exact = live.call(move, self._random), action not in offer.partial
        calls = [(live, call)]
        if is_clean and (call.is_guess or not (is_exact and call.is_enabled)):
            calls = self.module.attempts(moves, move)
        live, call, step = _match(calls, expected, fields, is_exact=is_exact)
        if step is None and is_clean and not self._is_evidence(live, call, offer):
            raise Undecidable
        if call.error is not None and "evaluation" not in self.verdicts.violated:
            raise Found(Violation((*moves, call.move), None, error=call.error))
        if step is not None:
            return live, step
        if is_clean and call.has_completed:
            self._judge(live, {})
        raise Found(_mismatch(moves, live, call, expected, fields))

    def _is_evidence(self, live: LiveInstance, call: Call, offer: _Offer) -> bool:
        """Return whether a call that is none of the engine's steps shows the engine to be wrong."""
        if call.may_have_wrong_object:
            return False
        own = [s.move for s in (*offer.steps, *offer.lost) if s.move.action == call.move.action]
        if any(move.arguments == call.move.arguments for move in own):
            return True
        # A guess may equal an offered argument without being it, as `"b"` equals a `StrEnum`.
        offered = ([*map(live.build, move.arguments)] for move in own)
        is_new = call.move.action not in offer.partial and call.arguments not in offered
        return is_new and self._is_step(live, call)

    def _arrive(
        self, live: LiveInstance, offer: _Offer, step: EngineStep, *, judges: bool
    ) -> State | None:
        """Return the target of a step, unless an error or a constraint ends the walk there."""
        if step.error is not None:
            return None
        if judges and (name := live.attribute_out_of_bounds()):
            raise Found(
                _difference(live.moves[:-1], live.moves[-1], name, "valid", "out of bounds")
            )
        hits, marks = self._hits(offer.state, step.target), live.marks()
        is_excluded = any(hits.get(name) for name in marks if marks[name].role is Role.CONSTRAINT)
        is_excluded |= judges and self._judge(live, hits)
        if judges and self._has_engine_only_claim and self._checker is not None:
            difference = self._checker.compare_claims(offer.state, step)
            if difference is not None:
                raise Found(replace(difference, moves=tuple(live.moves)))
        return None if is_excluded else step.target

    def _hits(self, before: State | None, state: State) -> Hits:
        if self._checker is not None and (hits := self._checker.hits(before, state)):
            return hits
        return self.engine.hits(before, state)

    def _judge(self, live: LiveInstance, hits: Hits) -> bool:
        """Evaluate the claims; return whether a constraint ends the walk.  Raises: `Found`."""
        moves, verdicts, is_excluded = tuple(live.moves), self.verdicts, False
        for name, mark in live.marks().items():
            is_needed = name in verdicts.selected or mark.role in (Role.FINAL, Role.CONSTRAINT)
            is_checked = mark.role not in _NOT_INVARIANTS
            if not is_needed or not (is_checked or name in hits or mark.role is Role.CONSTRAINT):
                continue
            if mark.role is Role.REFINES or (mark.role is Role.STEP_INVARIANT and len(moves) == 1):
                continue
            is_hit, found = self._evaluate(live, name, sought=mark.role in _GOALS)
            if found is not None and (is_checked or mark.role is Role.CONSTRAINT):
                known = {name, "evaluation"} if found.error else {name}
                if (is_checked or found.error) and known.isdisjoint(verdicts.violated):
                    raise Found(found)
            if is_hit is not None and hits.get(name, is_hit) != is_hit:
                raise Found(Difference(name, name, *describe_hits(engine=not is_hit), moves))
            is_excluded |= mark.role is Role.CONSTRAINT and found is not None
        # The search has overlooked a hit of its own code, even if the instance cannot evaluate it.
        if name := next((name for name in verdicts.unhit if hits.get(name)), None):
            raise Found(Difference(name, name, *describe_hits(engine=False), moves))
        return is_excluded

    def _evaluate(
        self, live: LiveInstance, name: str, *, sought: bool
    ) -> tuple[bool | None, Violation | None]:
        """Return whether a claim is hit, or `None` if that is unknown; and the binding or error."""
        domains = self.engine.domains(name)
        is_complete = domains is not None and prod(map(len, domains)) <= MAX_BINDINGS
        bindings = [] if domains is None else sample_bindings(domains, self._random)
        is_listed = is_complete and self._guesser.is_unguarded(live, name)
        guesses = [] if is_listed else self._guesser.guess(live, name, _GUESSES)
        for arguments in (*bindings, *guesses):
            try:
                if live.evaluate(name, arguments) is sought:
                    return True, Violation(tuple(live.moves), name, arguments)
            except Disabled:
                continue
            except Undecidable:
                is_complete, self._has_engine_only_claim = False, True
            except MemoryError:
                raise
            except Exception as error:  # noqa: BLE001  # user code may raise anything
                if arguments in bindings or self._guesser.is_unguarded(live, name):
                    return None, Violation(tuple(live.moves), name, arguments, error)
        return (False if is_complete else None), None

    def _check_dead_end(self, live: LiveInstance, offer: _Offer) -> None:
        """Raise `Found` for a difference in the steps, or a deadlock that the search missed."""
        moves, verdicts = tuple(live.moves), self.verdicts
        if offer.difference is not None:
            raise Found(replace(offer.difference, moves=moves))
        if offer.steps or offer.partial:
            return
        finals = (name for name, mark in live.marks().items() if mark.role is Role.FINAL)
        is_stuck = all(self._evaluate(live, name, sought=True)[0] is False for name in finals)
        if is_stuck and "deadlock" in verdicts.selected and "deadlock" not in verdicts.violated:
            raise Found(Violation(moves, "deadlock"))


def sample_bindings(domains: Sequence[Sequence[Plain]], random: Random) -> list[tuple[Plain, ...]]:
    """Return all bindings of a claim, or `MAX_BINDINGS` random ones if it has more."""
    if prod(map(len, domains)) <= MAX_BINDINGS:
        return [*product(*domains)]
    return [tuple(map(random.choice, domains)) for _ in range(MAX_BINDINGS)]


def replay(
    module: LiveModule, trace: Sequence[EngineStep], claim: str | None, arguments: tuple[Plain, ...]
) -> Difference | None:
    """Follow a trace whose targets are fields, and check that it ends in a hit of `claim`.

    A claim with a failure, such as `evaluation`, is given as `None`.  Raises: `Undecidable`.
    """
    live, is_certain = LiveInstance(module), True
    for expected in trace:
        moves = [*live.moves]
        live, call, step = repeat_step(live, expected)
        if step is None:
            difference = _mismatch(moves, live, call, [expected], tuple)
            is_certain &= not call.may_have_wrong_object
            break
        # Options that look alike may differ in what values do not show, and matter only later.
        is_certain &= not call.has_equal_options
        is_certain &= call.is_guess or Counter(call.move.choices) == Counter(expected.move.choices)
    else:
        difference = None if claim is None else compare_end(live, claim, arguments)
    if difference is not None and not is_certain:
        raise Undecidable
    return difference


def repeat_step(
    live: LiveInstance, expected: EngineStep
) -> tuple[LiveInstance, Call, EngineStep | None]:
    """Make a step whose target is fields, if need be on a new instance and with other choices.

    Return the instance, its call, and the step if the call matches it.  Raises: `Undecidable`.
    """
    moves, move = [*live.moves], expected.move
    live, call, step = _match([(live, live.call(move))], [expected], tuple, is_exact=True)
    if step is not None:
        return live, call, step
    return _match(live.module.attempts(moves, move), [expected], tuple, is_exact=False)


def compare_step(
    moves: Sequence[Move], live: LiveInstance, call: Call, expected: EngineStep
) -> Difference | None:
    """Return how the call after `moves` differs from a step whose target is fields."""
    is_same = any(_equal_steps(live, call, [expected], tuple))
    return None if is_same else _mismatch(moves, live, call, [expected], tuple)


def compare_end(live: LiveInstance, claim: str, arguments: tuple[Plain, ...]) -> Difference | None:
    """Return why the instance does not violate a claim or reach a cover.  Raises: `Undecidable`."""
    moves, marks = tuple(live.moves), live.marks()
    if claim == "deadlock":
        guesser = ArgumentGuesser(Random(0))  # noqa: S311  # for a reproducible sample
        for name, mark in marks.items():
            if mark.role in {Role.ACTION, Role.FINAL}:
                for guess in guesser.guess(live, name, MAX_BINDINGS):
                    if _escapes(live, name, mark.role, guess) and _escapes(
                        live := live.module.replay(moves), name, mark.role, guess
                    ):
                        python = f"{Move(name, guess)} is possible"
                        return Difference(name, "deadlock", "a deadlock", python, moves)
        return None
    try:
        is_hit = live.evaluate(claim, arguments) is (marks[claim].role in _GOALS)
    except Exception as error:  # noqa: BLE001  # user code may raise anything
        return Difference(claim, claim, "violated or reached", f"raises {error!r}", moves)
    return None if is_hit else Difference(claim, claim, *describe_hits(engine=True), moves)


def _escapes(live: LiveInstance, name: str, role: Role, arguments: tuple[Plain, ...]) -> bool:
    """Return whether an action is enabled, or a `@final` method true."""
    if role is Role.FINAL:
        with suppress(Exception):
            return live.evaluate(name, arguments)
        return False
    call = live.call(Move(name, arguments))
    return call.has_completed


def _match(
    calls: Iterable[tuple[LiveInstance, Call]],
    expected: Sequence[EngineStep],
    fields: _Fields,
    *,
    is_exact: bool,
) -> tuple[LiveInstance, Call, EngineStep | None]:
    """Return the first call that is one of the `expected` steps, or else the first enabled one.

    With `is_exact`, every enabled call must be expected.  Raises: `Undecidable`.
    """
    unmatched: list[tuple[LiveInstance, Call]] = []
    for live, call in calls:
        steps = [*_equal_steps(live, call, expected, fields)]
        if len({step.target for step in steps}) > 1:  # they differ in what values do not show
            steps = [s for s in steps if call.began_with(s.move.choices)]
            if len({step.target for step in steps}) != 1:
                raise Undecidable
        if steps:
            return live, call, steps[0]
        unmatched.append((live, call))
        if call.is_enabled and is_exact and not call.is_guess:
            break
    live, call = next((pair for pair in unmatched if pair[1].is_enabled), unmatched[0])
    return live, call, None


def _equal_steps(
    live: LiveInstance, call: Call, steps: Iterable[EngineStep], fields: _Fields
) -> Iterator[EngineStep]:
    for step in steps:
        if step.target is None:
            if call.error is not None or call.uncaught:
                yield step
        elif call.has_completed and are_same(fields(step.target), live.fields):
            yield step


def _mismatch(
    moves: Sequence[Move],
    live: LiveInstance,
    call: Call,
    expected: Sequence[EngineStep],
    fields: _Fields,
) -> Difference:
    """Describe a call that is none of the `expected` steps."""
    step = next((s for s in expected if s.move == call.move), next(iter(expected), None))
    if step is not None and step.target is not None and call.has_completed:
        rows = zip(live.module.spec.fields, fields(step.target), live.fields, strict=True)
        name, *values = next(row for row in rows if not are_same(row[1:2], row[2:]))
        return _difference(moves, call.move, name, *map(format_plain, values))
    engine = "no such step" if step is None else f"fails: {step.error}" if step.error else "enabled"
    python = (
        f"raises {call.error!r}" if call.error else "enabled" if call.is_enabled else "disabled"
    )
    return _difference(moves, call.move, "the last step", engine, python)


def _difference(moves: Sequence[Move], last: Move, subject: str, *sides: str) -> Difference:
    return Difference(last.action, subject, sides[0], sides[1], (*moves, last))
