"""The claims that a variant violates are not proved for all sizes."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest
from support.spec_library import variant_names

from modelcheck.ir.types import SortType
from modelcheck.limits import Deadline
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.proofs.prove.preparation.relational_form import form_for_proof
from modelcheck.runner.spec_loading import Target, load_target, prepare_single_spec, prepare_spec

pytestmark = pytest.mark.thorough_except("LateAbort")

SPECS: Final = Path(__file__).parents[3] / "specs"
VARIANTS: Final = [
    (path, name)
    for path in (SPECS / "two_phase_commit.py", SPECS / "g_set.py", SPECS / "all_n/lock_service.py")
    for name in variant_names(path)
]


@pytest.mark.parametrize(("path", "name"), VARIANTS, ids=[name for _, name in VARIANTS])
def test_a_claim_that_a_variant_violates_is_not_proved_for_all_sizes(path: Path, name: str) -> None:
    target = Target(path, name)
    file, (cls,) = load_target(target, ())
    variant = file.get_spec(name).variant
    assert variant is not None
    spec = prepare_spec(target, (), file, cls)
    sorts = [each.type for each in spec.loaded.module.named]
    names = tuple(each.name for each in sorts if isinstance(each, SortType))
    proved = ParameterizedProver(spec, names, Deadline.after(60)).proved_names()
    assert "evaluation" in proved
    assert not proved & {*variant.breaks}


def test_totality_of_a_broken_bracha_is_not_derived_from_the_lemmas() -> None:
    names, claim = ("Process", "N", "T", "F"), "history.totality_when_quiet"
    spec = prepare_single_spec(f"{SPECS / 'bracha_broadcast.py'}::EchoesOfTwo", ())
    prover = ParameterizedProver(
        form_for_proof(spec, names), names, Deadline(None), selected=(claim,)
    )
    assert claim in prover.prove().results.keys() - prover.proved_names()


@pytest.mark.parametrize(
    ("name", "claim"),
    [
        ("DeliveringOwnAtOnce", "history.no_duplication"),
        ("IgnoringCrashedSenders", "history.agreement"),
    ],
)
def test_a_misuse_of_the_eager_layer_is_not_proved(name: str, claim: str) -> None:
    names = ("Process", "Message")
    spec = prepare_single_spec(f"{SPECS / 'eager_layer.py'}::{name}", ())
    prover = ParameterizedProver(
        form_for_proof(spec, names, liveness=True), names, Deadline(None), selected=(claim,)
    )
    assert claim in prover.prove().results.keys() - prover.proved_names()
