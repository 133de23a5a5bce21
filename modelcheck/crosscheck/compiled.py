"""Compare compiled code with the spec's class on single states, and test symmetry reduction."""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Sequence
from random import Random
from typing import Final

from modelcheck.crosscheck.interface import (
    CompiledCode,
    Difference,
    Engine,
    EngineStep,
    Hits,
    Packed,
    State,
)
from modelcheck.crosscheck.values import Element, Plain, PyObject, format_plain
from modelcheck.lang.order import is_a

_MAX_RENAMED_STEPS: Final = 4


class CodeChecker:
    """Tests the code that searched the states of `engine`, whose own steps are run by CPython."""

    def __init__(self, engine: Engine, code: CompiledCode, fields: Sequence[str]) -> None:
        self._engine, self._code, self._fields = engine, code, fields

    def compare_steps(self, state: State) -> tuple[list[EngineStep], Difference | None]:
        """Return the steps of a state that compiled code lacks, and any difference."""
        code, (steps, partial) = self._code, self._engine.steps(state)
        packed = code.pack(None, state, {})
        actual = None if packed is None else code.successors(packed)
        if actual is None:
            return [], None
        keys = [
            (step.move.action, None if step.error else code.pack(state, step.target, {}))
            for step in steps
        ]
        lost = [step for step, key in zip(steps, keys, strict=True) if key not in actual]
        invented = sorted((key for key in actual - {*keys} if key[0] not in partial), key=str)
        if not lost and not invented:
            return [], None
        action = lost[0].move.action if lost else invented[0][0]
        targets = (target for name, target in invented if name == action)
        compiled = next((self._packed_changes(packed, end) for end in targets), "no such step")
        python = "no such step"
        if lost:
            fields = self._engine.fields
            python = lost[0].error or self._changes(fields(state), fields(lost[0].target))
        subject = f"the step {lost[0].move}" if lost else f"a step of {action}"
        return lost, Difference(action, subject, compiled, python)

    def compare_stored(self, packed: Packed, random: Random) -> Difference | None:
        """Compare the steps of a stored state, and the claims and symmetry of one successor."""
        engine, code = self._engine, self._code
        state = code.unpack(packed)
        _, difference = self.compare_steps(state)
        completed = [step for step in engine.steps(state)[0] if step.error is None]
        if difference is not None or not completed:
            return difference
        step = random.choice(completed)
        if code.pack(state, step.target, {}) is None:
            return None
        if difference := self.compare_claims(state, step):
            return difference
        return self._compare_renamed(state, completed, step, random) if code.symmetric else None

    def compare_claims(self, state: State | None, step: EngineStep) -> Difference | None:
        """Compare the claims after a step that does not fail."""
        actual = self.hits(state, step.target)
        for name, is_hit in self._engine.hits(state, step.target).items():
            if actual.get(name, is_hit) != is_hit:
                subject = f"{name} after {step.move}"
                return Difference(name, subject, *describe_hits(engine=not is_hit))
        return None

    def hits(self, before: State | None, state: State) -> Hits:
        """Evaluate the compiled claims; the result is empty if they are left to the engine."""
        if (packed := self._code.pack(before, state, {})) is None:
            return {}
        source = None if before is None else self._code.pack(None, before, {})
        return self._code.hits(source, packed)

    def _compare_renamed(
        self, state: State, steps: Sequence[EngineStep], step: EngineStep, random: Random
    ) -> Difference | None:
        code, action = self._code, step.move.action
        renaming = {sort: _shuffled(classes, random) for sort, classes in code.symmetric.items()}
        target, renamed = code.pack(state, step.target, {}), code.pack(state, step.target, renaming)
        kept, other = code.representative(target), code.representative(renamed)
        subject = f"the representative of the state after {step.move}"
        if kept != other:
            first, second = (self._packed_changes(target, p) for p in (kept, other))
            return Difference(
                action, subject, f"{first}; for a permutation, {second}", "one per orbit"
            )
        if self._signature(kept) != self._signature(target):
            changes = self._packed_changes(target, kept)
            return Difference(action, subject, changes, "not a permutation")
        actual = code.successors(code.pack(None, state, renaming))
        some = random.sample(steps, min(len(steps), _MAX_RENAMED_STEPS))
        expected = ((s.move.action, code.pack(state, s.target, renaming)) for s in some)
        action = next(
            (key[0] for key in expected if actual is not None and key not in actual), None
        )
        if action is None:
            return None
        subject = f"{action} in a permutation of the state"
        return Difference(action, subject, "other steps", "the permuted steps")

    def _signature(self, packed: Packed) -> Counter[Plain]:
        """Return how the state looks from each element; a permutation does not change that."""
        fields, sorts = self._code.fields(packed), self._code.symmetric
        elements = (f"{sort}{n + 1}" for sort in sorts for members in sorts[sort] for n in members)
        return Counter(_anonymised(fields, sorts, name) for name in elements)

    def _packed_changes(self, before: Packed, after: Packed) -> str:
        return self._changes(self._code.fields(before), self._code.fields(after))

    def _changes(self, before: Sequence[Plain], after: Sequence[Plain]) -> str:
        rows = zip(self._fields, before, after, strict=True)
        changed = [f"{name} = {format_plain(new)}" for name, old, new in rows if old != new]
        return "; ".join(changed) or "no change"


def describe_hits(*, engine: bool) -> tuple[str, str]:
    """Return the engine's and CPython's side of a claim on which they differ."""
    words = "violated or reached", "neither violated nor reached"
    return words if engine else words[::-1]  # pyright: ignore[reportReturnType]


def _shuffled(classes: Sequence[Sequence[int]], random: Random) -> tuple[int, ...]:
    """Return a random permutation that moves some member of each class with several."""
    images: dict[int, int] = {}
    for members in classes:
        shuffled = random.sample(members, len(members))
        images |= zip(members, shuffled[::-1] if shuffled == [*members] else shuffled, strict=True)
    return tuple(images[index] for index in sorted(images))


def _anonymised(value: PyObject, sorts: Container[str], kept: str) -> Plain:
    if isinstance(value, Element):
        return (value.type_name, value.name == kept) if value.type_name in sorts else value
    if is_a(value, frozenset):
        return frozenset(Counter(_anonymised(part, sorts, kept) for part in value).items())
    if is_a(value, tuple):
        return tuple(_anonymised(part, sorts, kept) for part in value)
    return value
