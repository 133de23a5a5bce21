"""A deadline interrupts encoding as well as solving."""

from __future__ import annotations

from contextlib import suppress
from itertools import count
from pathlib import Path

import pytest

from modelcheck.commands.prove.inference import prove_with_inferred_lemmas
from modelcheck.limits import CancelledError, Deadline
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.find.ic3.instances import Instance
from modelcheck.proofs.find.ic3.samples import Samples
from modelcheck.proofs.find.ic3.separation import OpenAtom
from modelcheck.proofs.one_size.encoding.encoder import encode_system
from modelcheck.proofs.smt.integers import BitVectorEncoding
from modelcheck.results.verdict import Reason
from modelcheck.runner.spec_loading import prepare_single_spec

SPECS = Path(__file__).parents[3] / "specs"


def count_clock_reads(deadline: float) -> int:
    """Encode a spec under a clock that advances on each read; return the number of reads."""
    ticks = count()
    normal = normalise(prepare_single_spec(str(SPECS / "two_phase_commit.py"), ()).loaded.module)
    clock = Deadline(deadline, now=lambda: float(next(ticks)))
    with suppress(CancelledError):
        encode_system(normal, BitVectorEncoding(), check_cancelled=clock.check_cancelled)
    return next(ticks)


@pytest.mark.thorough
def test_encoding_polls_the_deadline() -> None:
    assert count_clock_reads(1e9) > 500
    assert count_clock_reads(100.0) == 101


def test_expanding_the_deadlock_condition_polls_the_deadline() -> None:
    now = [0.0]
    clock = Deadline(1.0, now=lambda: now[0])
    normal = normalise(prepare_single_spec(str(SPECS / "two_phase_commit.py"), ()).loaded.module)
    system = encode_system(normal, BitVectorEncoding(), check_cancelled=clock.check_cancelled)
    now[0] = 2.0
    with pytest.raises(CancelledError):
        _ = system.is_deadlocked


def test_interrupt_and_memory_limit_are_distinguished_from_a_timeout() -> None:
    with pytest.raises(KeyboardInterrupt):
        Deadline(0.0, is_interrupted=lambda: True).check_cancelled()
    with pytest.raises(CancelledError) as stopped:
        Deadline(None, is_out_of_memory=lambda: True).check_cancelled()
    assert stopped.value.reason is Reason.MEMORY


ORBIT = """
from typing import Annotated
from annotated_types import Interval
from modelcheck import Spec, action, invariant

class Orbit(Spec):
    x: Annotated[int, Interval(ge=0, le=30)] = 2
    y: Annotated[int, Interval(ge=0, le=30)] = 3

    @action
    def step(self) -> None:
        self.x, self.y = self.y, (self.x * self.y + 7) % 31

    @invariant
    def misses(self) -> bool:
        return not (self.x == 20 and self.y == 17)
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("owner", "method", "limit", "slack"),
    [
        (OpenAtom, "key", 5000, 3000),
        (Samples, "_cases", 10, 10),
    ],
)
def test_the_search_for_lemmas_polls_the_deadline(
    owner: type, method: str, limit: int, slack: int, tmp_path: Path, monkeypatch
) -> None:
    (tmp_path / "orbit.py").write_text(ORBIT, encoding="utf-8")
    spec = prepare_single_spec(str(tmp_path / "orbit.py"), ())
    work, calls = getattr(owner, method), 0

    def count_work(*arguments: object) -> object:
        nonlocal calls
        calls += 1
        assert calls < limit + slack
        return work(*arguments)

    monkeypatch.setattr(owner, method, count_work)
    deadline = Deadline(1000.0, now=lambda: 1000.0 * (calls >= limit))
    with suppress(CancelledError):
        prove_with_inferred_lemmas(spec, ["misses"], deadline)
    assert calls >= limit


def test_evaluation_on_samples_polls_the_deadline(tmp_path: Path) -> None:
    (tmp_path / "orbit.py").write_text(ORBIT, encoding="utf-8")
    module = prepare_single_spec(str(tmp_path / "orbit.py"), ()).loaded.module
    instance = Instance(module, [(2, 3)], Deadline(0.0, now=lambda: 1.0), is_fixed=True)
    with pytest.raises(CancelledError):
        _ = instance.violated_claims
