"""The SMT encoding of a spec has exactly its states and steps.

The reference is the Python engine for library specs, and the IR interpreter for generated ones.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import pytest
from fuzz.runner import run_on_generated_specs
from fuzz.source.specs import GeneratedSpec
from support.fuzzing import IS_FUZZING
from support.nearby_states import (
    ExpandedState,
    differs_from_base,
    diverse_sample,
    restrict_to_actions,
    variant_diff,
)
from support.oracles.semantics_comparison import DisagreementError
from support.oracles.smt_comparison import SmtComparison, first_states_with_steps, states_by_depth
from support.spec_library import (
    BOUNDED_SPECS,
    cached_state_space,
    lower_cached_spec,
    main_spec_name,
    variant_names,
)

from modelcheck.compiler.pipeline import lower
from modelcheck.ir.module import Module, Typed
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.one_size.encoding.encoder import encode_for_reachable_states, encode_system
from modelcheck.proofs.one_size.encoding.finite_fields import FiniteFields
from modelcheck.proofs.one_size.encoding.transition_system import SymbolicSystem
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.smt.cancellation import never_cancel
from modelcheck.proofs.smt.integers import BitVectorEncoding, IntEncoding, UnboundedIntEncoding
from modelcheck.source.diagnostic import SpecError

pytestmark = pytest.mark.thorough_except(
    "test_the_encoding_of_a_spec_has_its_states_and_steps[connection_pool]"
)

POOL_SIZE: Final = 40
"""States are sampled from this many, in BFS order."""
STATES, VARIANT_STATES = (POOL_SIZE, POOL_SIZE) if IS_FUZZING else (2, 1)
"""The sample sizes."""
GENERATED_COUNT: Final = 10
STATES_EACH: Final = 8 if IS_FUZZING else 2
"""The number of states compared per generated spec."""
DEPTH: Final = 3
WIDTH: Final = 8
"""The unrolling depth for generated specs, and the most states allowed at one depth."""
SLOW_CHECK_INTERVAL: Final = 3 if IS_FUZZING else 8
"""One generated spec in this many gets each slow comparison: unrolling, or per-action encoding."""
NARROW: Final = 1 if IS_FUZZING else 4
"""One in this many of the specs with few states per depth is unrolled too."""
MAX_UNENCODABLE: Final = 0.1
"""The largest fraction of generated specs that may be unencodable, for sets of large records."""
UNENCODABLE_REASONS: Final = (
    "which has more than 4096 values",  # a set over these would have as many bits
    "the subsets of",  # exponentially many, or in an unknown order
    "elements that may be missing",  # such a list has a quadratic encoding
)

every_spec = pytest.mark.parametrize("path", BOUNDED_SPECS, ids=lambda path: path.stem)
INT_ENCODINGS: Final = (BitVectorEncoding(), UnboundedIntEncoding())


def encodings_for(path: Path) -> Sequence[IntEncoding]:
    """Return the encodings that fit a spec: a plain `int` in a bundled lock is no bit vector."""
    return INT_ENCODINGS[path.stem in {"condition_variable", "connection_pool"} :]


def assert_encoding_agrees(
    module: Module, encoding: IntEncoding, states: Sequence[ExpandedState], count: int
) -> None:
    """Compare the encoding on a diverse sample of `count` states."""
    chosen = diverse_sample(restrict_to_actions(module, states), count)
    # A history's list of deliveries has no declared bound.
    seen = [step.state for each in states for step in each.steps if step.state is not None]
    seen += (each.state for each in states if each.state is not None)
    fields = FiniteFields(normalise(Typed(module)), bounds_integers=False, states=tuple(seen))
    system = encode_system(fields.normal, encoding)
    SmtComparison(system).compare_states((each.state, each.steps) for each in chosen)


@every_spec
def test_the_encoding_of_a_spec_has_its_states_and_steps(path: Path) -> None:
    spec = cached_state_space(path, main_spec_name(path))
    for encoding in encodings_for(path):
        assert_encoding_agrees(spec.module, encoding, spec.first_states(POOL_SIZE), STATES)


@every_spec
def test_the_encoding_of_a_variant_has_its_changed_steps(path: Path) -> None:
    base = lower_cached_spec(path, main_spec_name(path)).module
    for name in variant_names(path):
        module = lower_cached_spec(path, name).module
        if IS_FUZZING or differs_from_base(module, base):
            states = cached_state_space(path, name).first_states(POOL_SIZE)
            compared = module if IS_FUZZING else variant_diff(module, base)
            assert_encoding_agrees(compared, encodings_for(path)[0], states, VARIANT_STATES)


def encode_generated(generated: GeneratedSpec, folder: Path, number: int) -> SymbolicSystem:
    """Encode a generated spec in one of three ways, depending on `number`."""
    path = folder / "generated.py"
    path.write_text(generated.text, encoding="utf-8")
    declared = normalise(lower(load_spec_file(path, {}), generated.name).module)
    # A `str` that the spec takes apart is a list without a declared bound.
    normal = FiniteFields(declared, bounds_integers=False).with_initial_states(never_cancel).normal
    if number % SLOW_CHECK_INTERVAL == 0:
        return encode_for_reachable_states(normal, BitVectorEncoding(), 12).build_system(normal)
    return encode_system(normal, BitVectorEncoding() if number % 2 else UnboundedIntEncoding())


def test_the_encoding_of_a_generated_spec_has_its_states_and_steps(tmp_path: Path) -> None:
    tried: Counter[str] = Counter()
    runs: list[int] = []

    def check_spec(generated: GeneratedSpec) -> None:
        tried["all"] += 1
        try:
            formulas = SmtComparison(encode_generated(generated, tmp_path, tried["all"]))
        except SpecError:
            tried["rejected"] += 1
            return
        except EncodingError as why:
            if not any(each in why.why for each in UNENCODABLE_REASONS):
                raise
            tried["not encodable"] += 1
            return
        try:
            formulas.compare_states(first_states_with_steps(formulas.module, STATES_EACH))
            is_narrow = len(states_by_depth(formulas.module, DEPTH, WIDTH)) > DEPTH
            tried["narrow"] += is_narrow
            unrolls = tried["all"] % SLOW_CHECK_INTERVAL == 1 or (
                is_narrow and tried["narrow"] % NARROW == 1 % NARROW
            )
            runs.append(formulas.compare_unrolling(DEPTH if unrolls else 0, WIDTH))
        except DisagreementError as error:
            message = f"{generated.text}\n{error}"
            raise DisagreementError(message) from None

    run_on_generated_specs(check_spec, GENERATED_COUNT, seed=1, slow={8})
    assert tried["not encodable"] <= MAX_UNENCODABLE * tried["all"]
    assert runs.count(DEPTH + 1) > 0
