"""The SMT encoding of a spec has exactly its states and steps.

The reference is the Python engine for library specs, and the IR interpreter for generated ones.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Final

import pytest
from fuzz.runner import try_specs
from fuzz.source.specs import MadeUp
from support.nearby_states import Reached, different, has_otherwise, of_actions, otherwise
from support.oracles.semantics_comparison import DisagreementError
from support.oracles.smt_comparison import Formulas, levels, visited
from support.spec_library import SPECS, main, reachable, spec_of, twins
from support.thoroughness import IS_FULL

from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.frontend.pipeline import lower
from modelcheck.ir.module import Module, Typed
from modelcheck.passes.normal_form import normalise
from modelcheck.source.diagnostic import SpecError
from modelcheck.symbolic.encoding.encoder import encode_for_reachable_states, encode_system
from modelcheck.symbolic.encoding.transition_system import TransitionSystem
from modelcheck.symbolic.smt.integers import BitVectorEncoding, IntEncoding, UnboundedIntEncoding
from modelcheck.symbolic.values.algebra import EncodingError

NEAREST: Final = 40
"""States are sampled from this many, in BFS order."""
STATES, STATES_OF_TWINS = (NEAREST, NEAREST) if IS_FULL else (2, 1)
"""The sample sizes."""
MADE_UP: Final = 12
STATES_EACH: Final = 8 if IS_FULL else 2
"""The number of states compared per generated spec."""
DEPTH: Final = 3
WIDTH: Final = 8
"""The unrolling depth for generated specs, and the most states allowed at one depth."""
EACH: Final = 3 if IS_FULL else 8
"""One generated spec in this many gets each slow comparison: unrolling, or per-action encoding."""
NARROW: Final = 1 if IS_FULL else 4
"""One in this many of the specs with few states per depth is unrolled too."""
BEYOND: Final = 0.1
"""The largest fraction of generated specs that may be unencodable, for sets of large records."""
WHY_BEYOND: Final = (
    "which has more than 4096 values",  # a set over these would have as many bits
    "the subsets of",  # exponentially many, or in an unknown order
    "elements that may be missing",  # such a list has a quadratic encoding
)

every_spec = pytest.mark.parametrize("path", SPECS, ids=[path.stem for path in SPECS])
NUMBERS: Final = (BitVectorEncoding(), UnboundedIntEncoding())
"""Outside a thorough run, specs alternate between these, and every other variant is skipped."""


def agree(module: Module, encoding: IntEncoding, states: Sequence[Reached], count: int) -> None:
    """Compare the encoding on a diverse sample of `count` states."""
    chosen = different(of_actions(module, states), count)
    system = encode_system(normalise(Typed(module)), encoding)
    Formulas(system).agree((each.state, each.steps) for each in chosen)


@every_spec
def test_the_encoding_of_a_spec_has_its_states_and_steps(path: Path) -> None:
    spec = reachable(path, main(path))
    for encoding in NUMBERS if IS_FULL else [NUMBERS[SPECS.index(path) % 2]]:
        agree(spec.module, encoding, spec.nearest(NEAREST), STATES)


@every_spec
def test_the_encoding_of_a_variant_has_its_changed_steps(path: Path) -> None:
    base = spec_of(path, main(path)).module
    for name in twins(path)[:: 1 if IS_FULL else 2]:
        module = spec_of(path, name).module
        if IS_FULL or has_otherwise(module, base):
            states = reachable(path, name).nearest(NEAREST)
            compared = module if IS_FULL else otherwise(module, base)
            agree(compared, BitVectorEncoding(), states, STATES_OF_TWINS)


def made_of(generated: MadeUp, folder: Path, number: int) -> TransitionSystem:
    """Encode a generated spec in one of three ways, depending on `number`."""
    path = folder / "generated.py"
    path.write_text(generated.text, encoding="utf-8")
    normal = normalise(lower(load_spec_file(path, {}), generated.name).module)
    if number % EACH == 0:
        return encode_for_reachable_states(normal, BitVectorEncoding(), 12).system(normal)
    return encode_system(normal, BitVectorEncoding() if number % 2 else UnboundedIntEncoding())


def test_the_encoding_of_a_generated_spec_has_its_states_and_steps(tmp_path: Path) -> None:
    tried: Counter[str] = Counter()
    runs: list[int] = []

    def check_spec(generated: MadeUp) -> None:
        tried["all"] += 1
        try:
            formulas = Formulas(made_of(generated, tmp_path, tried["all"]))
        except SpecError:
            tried["rejected"] += 1
            return
        except EncodingError as why:
            if not any(each in why.why for each in WHY_BEYOND):
                raise
            tried["not encodable"] += 1
            return
        try:
            formulas.agree(visited(formulas.module, STATES_EACH))
            is_narrow = len(levels(formulas.module, DEPTH, WIDTH)) > DEPTH
            tried["narrow"] += is_narrow
            unrolls = tried["all"] % EACH == 1 or (
                is_narrow and tried["narrow"] % NARROW == 1 % NARROW
            )
            runs.append(formulas.agree_in_runs(DEPTH if unrolls else 0, WIDTH))
        except DisagreementError as error:
            message = f"{generated.text}\n{error}"
            raise DisagreementError(message) from None

    try_specs(check_spec, MADE_UP, which=1)
    assert tried["not encodable"] <= BEYOND * tried["all"]
    assert runs.count(DEPTH + 1) > 0
