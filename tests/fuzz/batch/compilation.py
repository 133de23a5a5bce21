"""Compile a batch, and pair each case's IR with what CPython does."""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import cached_property
from pathlib import Path
from typing import Final
from zlib import crc32

from fuzz.batch.batches import SPEC_NAME, Batch
from fuzz.batch.interpretation import run_normal_form
from fuzz.batch.oracle import LANGUAGE, RAISES, Oracle, Sample
from modelcheck.compiler.loaded_spec import LoadedSpec
from modelcheck.compiler.pipeline import lower
from modelcheck.compiler.rewrites.insertion_order import fixed_order_fields
from modelcheck.ir.module import NormalModule, Typed
from modelcheck.ir.stmt import Function
from modelcheck.ir.traversal import walk_with_callees
from modelcheck.ir.writes import written_fields
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.passes.fallible_searches import fallible_loops, run_searches_to_end
from modelcheck.passes.normal_form import normalise
from modelcheck.passes.prefetched_generators import prefetched_choice
from modelcheck.runner.iteration_limits import prefetches
from modelcheck.source.diagnostic import SpecError

IDLE: Final = "idle"
"""An action without an effect that every batch has, since a spec of claims alone is an error."""
IMPORT: Final = f"from modelcheck import {', '.join(LANGUAGE)}\n"


@dataclass(frozen=True)
class CompiledBatch:
    """A batch all of whose cases have compiled."""

    batch: Batch
    spec: LoadedSpec
    generated: Batch
    """It also has the cases that were refused."""

    @cached_property
    def oracle(self) -> Oracle:
        return Oracle(self.batch)

    @cached_property
    def samples(self) -> dict[str, list[Sample]]:
        """The samples of each case that has any."""
        found = {}
        for name in self.batch.cases:
            samples = [x for x in self.oracle.samples(name) if x.number not in self._unreachable]
            found[name] = self._without_order_errors(name, self._without_prefetching(name, samples))
        return {name: samples for name, samples in found.items() if samples}

    @cached_property
    def _unreachable(self) -> set[int]:
        """The states in which a dict that no case can fill has its keys out of order.

        The compiler iterates such a dict in ascending order.  It is not believed if a case does add
        or remove a key in CPython.
        """
        return {
            number
            for field in fixed_order_fields(self.spec.module)
            for number in self.oracle.states_with_unsorted(field)
            if not self.oracle.changes_keys(field)
        }

    def _without_prefetching(self, name: str, samples: list[Sample]) -> list[Sample]:
        """Return the samples, except where only the IR raises, if the product expects that."""
        if prefetched_choice(self.module_of(name)):
            return []  # Only proofs for every size of a sort accept it.
        if not prefetches(self.spec.module, [self._function(name)]):
            return samples
        normal = self.normal_form_of(name)
        return [
            sample
            for sample in samples
            if all(
                RAISES not in found or found == sample.expected.get(binding)
                for binding, found in run_normal_form(normal, sample).items()
            )
        ]

    def _function(self, name: str) -> Function:
        module = self.spec.module
        return (module.find_claim(name) or module.action(name)).function

    def _without_order_errors(self, name: str, samples: list[Sample]) -> list[Sample]:
        """Return the samples of a case, except where a search of a set or dict may raise.

        That can depend on the order, which the product reports as an error of its own (MC409).
        """
        searched = {span for _, span in self.spec.searches.values()}
        nodes = walk_with_callees(*self._function(name).body) if searched else ()
        loops = {
            x.span for node in nodes for x in fallible_loops(node) if x.iterable.span in searched
        }
        if not loops:
            return samples
        exhaustive = run_searches_to_end(self.normal_form_of(name), loops)
        return [
            sample
            for sample in samples
            if not any(RAISES in found for found in run_normal_form(exhaustive, sample).values())
        ]

    @cached_property
    def normal(self) -> NormalModule:
        return normalise(self.spec.module)

    def module_of(self, name: str) -> Typed:
        """Return the typed IR with one case, and with only the fields that its samples have."""
        module, fields = self.spec.module, self.batch.only([name]).fields()
        defaults = tuple(x for x in module.init.body if written_fields([x]) & {*fields})
        return replace(
            module,
            init=replace(module.init, body=defaults),
            fields=tuple(field for field in module.fields if field.name in fields),
            actions=tuple(action for action in module.actions if action.name == name),
            claims=tuple(claim for claim in module.claims if claim.name == name),
        )

    def normal_form_of(self, name: str) -> NormalModule:
        """Return the normal form of `module_of`."""
        module, normal = self.module_of(name), self.normal
        fields = module.field_names()
        updates = tuple((field, value) for field, value in normal.init.updates if field in fields)
        return NormalModule(
            module,
            replace(normal.init, updates=updates),
            tuple(action for action in normal.actions if action.name == name),
            tuple(claim for claim in normal.claims if claim.name == name),
        )

    def variant(self, count: int) -> int:
        """Return which of `count` configurations a stage uses.

        All cases of a batch have the same, so that it stays the same during shrinking.
        """
        return crc32(repr(self.batch.states).encode()) % count


def compile_text(text: str) -> LoadedSpec:
    """Compile the text of a batch.  Raises: `SpecError`."""
    return lower(load_spec_file(Path("fuzzed.py"), {}, text=IMPORT + text), SPEC_NAME)


def compile_batch(batch: Batch) -> tuple[CompiledBatch | None, dict[str, str]]:
    """Return the cases that compile, if any, and the diagnostic code of each of the others.

    Raises: `SpecError` if there are several cases, and no diagnostic lies in one of them.
    """
    refused: dict[str, str] = {}
    generated = batch
    while batch.cases:
        try:
            return CompiledBatch(batch, compile_text(_with_action(batch)), generated), refused
        except SpecError as error:
            refused |= _refusals(batch, error)
            batch = batch.only(name for name in batch.cases if name not in refused)
    return None, refused


def _with_action(batch: Batch) -> str:
    return batch.text() + f"    @action\n    def {IDLE}(self) -> None:\n        pass\n"


def _refusals(batch: Batch, error: SpecError) -> dict[str, str]:
    if len(batch.cases) == 1:
        return dict.fromkeys(batch.cases, error.diagnostics[0].code)
    refused: dict[str, str] = {}
    for diagnostic in error.diagnostics:
        # One in a method of a shared class may name the case's line, as that of an alias.
        lines = diagnostic.span.line, getattr(diagnostic, "line", 0)
        names = (batch.case_at(line - IMPORT.count("\n")) for line in lines)
        if name := next(filter(None, names), None):
            refused.setdefault(name, diagnostic.code)
    if not refused:
        raise error
    return refused
