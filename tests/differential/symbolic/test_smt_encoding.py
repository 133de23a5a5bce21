"""As formulas, specs have the states and steps that they are to have, and no others.

Those of the library's specs are the class's, those of made-up specs the interpreter's.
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
"""The states of a spec that are looked at are among so many that are nearest to its start."""
STATES, STATES_OF_TWINS = (NEAREST, NEAREST) if IS_FULL else (2, 1)
"""How many are looked at."""
MADE_UP: Final = 12
STATES_EACH: Final = 8 if IS_FULL else 2
"""How many states of a made-up spec are looked at."""
DEPTH: Final = 3
WIDTH: Final = 8
"""How long runs of made-up specs are, and how many states are at most at the end of such."""
EACH: Final = 3 if IS_FULL else 8
"""One in so many made-up specs is compared in what takes longest: in runs, or action by action."""
NARROW: Final = 1 if IS_FULL else 4
"""One in so many of those whose runs lead to few states only is compared in runs as well."""
BEYOND: Final = 0.1
"""Which part of the made-up specs no formula may be made of: these have sets of large records."""
WHY_BEYOND: Final = (
    "which has more than 4096 values",  # a set over these would have as many bits
    "the subsets of",  # two to the number of elements, or in an order that is not known
    "elements that may be missing",  # making such a list takes the square of their number
)

every_spec = pytest.mark.parametrize("path", SPECS, ids=[path.stem for path in SPECS])
NUMBERS: Final = (BitVectorEncoding(), UnboundedIntEncoding())
"""Specs take turns with them, where not all is compared; so do twins, with being looked at."""


def agree(module: Module, numbers: IntEncoding, found: Sequence[Reached], many: int) -> None:
    """Compare what a spec says of so many of the states, those that differ most."""
    chosen = different(of_actions(module, found), many)
    system = encode_system(normalise(Typed(module)), numbers)
    Formulas(system).agree((each.state, each.steps) for each in chosen)


@every_spec
def test_formulas_of_a_spec_have_its_states_and_steps(path: Path) -> None:
    spec = reachable(path, main(path))
    for numbers in NUMBERS if IS_FULL else [NUMBERS[SPECS.index(path) % 2]]:
        agree(spec.module, numbers, spec.nearest(NEAREST), STATES)


@every_spec
def test_formulas_have_the_steps_that_twins_do_otherwise(path: Path) -> None:
    known = spec_of(path, main(path)).module
    for name in twins(path)[:: 1 if IS_FULL else 2]:
        module = spec_of(path, name).module
        if IS_FULL or has_otherwise(module, known):
            found = reachable(path, name).nearest(NEAREST)
            compared = module if IS_FULL else otherwise(module, known)
            agree(compared, BitVectorEncoding(), found, STATES_OF_TWINS)


def made_of(made: MadeUp, folder: Path, number: int) -> TransitionSystem:
    """Give a made-up spec as formulas, written in one of three ways."""
    path = folder / "made_up.py"
    path.write_text(made.text, encoding="utf-8")
    normal = normalise(lower(load_spec_file(path, {}), made.name).module)
    if number % EACH == 0:
        return encode_for_reachable_states(normal, BitVectorEncoding(), 12).system(normal)
    return encode_system(normal, BitVectorEncoding() if number % 2 else UnboundedIntEncoding())


def test_formulas_of_made_up_specs_have_their_states_and_steps(tmp_path: Path) -> None:
    tried: Counter[str] = Counter()
    runs: list[int] = []

    def look(made: MadeUp) -> None:
        tried["all"] += 1
        try:
            formulas = Formulas(made_of(made, tmp_path, tried["all"]))
        except SpecError:
            tried["refused"] += 1
            return
        except EncodingError as why:
            if not any(each in why.why for each in WHY_BEYOND):
                raise
            tried["beyond"] += 1
            return
        try:
            formulas.agree(visited(formulas.module, STATES_EACH))
            is_narrow = len(levels(formulas.module, DEPTH, WIDTH)) > DEPTH
            tried["narrow"] += is_narrow
            in_runs = tried["all"] % EACH == 1 or (
                is_narrow and tried["narrow"] % NARROW == 1 % NARROW
            )
            runs.append(formulas.agree_in_runs(DEPTH if in_runs else 0, WIDTH))
        except DisagreementError as error:
            message = f"{made.text}\n{error}"
            raise DisagreementError(message) from None

    try_specs(look, MADE_UP, which=1)
    assert tried["beyond"] <= BEYOND * tried["all"]
    assert runs.count(DEPTH + 1) > 0
