"""`mc prove`, `mc bmc` and `mc export` accept each first-try spec that `mc check` compiles."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.check.command import check
from modelcheck.commands.export import ExportRequest, export_specs
from modelcheck.commands.prove import command
from modelcheck.engines.options import EngineOptions
from modelcheck.limits import CancelledError
from modelcheck.proofs.find.state_sampling import walk_states
from modelcheck.proofs.prove.attempt import ProofTask
from modelcheck.proofs.prove.preparation.smt_encoding import encode_within
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.results.verdict import Limits, Reason
from modelcheck.runner.request import CheckRequest, ignore_note
from modelcheck.runner.spec_loading import RejectedSpec
from modelcheck.tla import fair_arguments

pytestmark = pytest.mark.thorough

FOLDER: Final = Path(__file__).parent / "specs" / "first_try"
NAMES: Final = sorted(
    x.relative_to(FOLDER).with_suffix("").as_posix() for x in FOLDER.rglob("*.py")
)

NOT_COMPILED: Final = {
    *("python/advice_refused", "python/advice_without_import", "python/help_refused"),
    *("python/mutable_arguments", "readme_only/distance_vector", "readme_only/mesi_cache"),
    *("readme_only/tcp_handshake", "rough/bounded_queue", "rough/causal", "rough/jobs"),
    *("rough/peterson", "rough/swim"),
}
REFUSALS: Final = {"rough/ricart": {"export": "MC610"}}  # fairness for infinitely many messages


def encode_only(task: ProofTask) -> None:
    """Encode within the bounds of a short walk: inferring the real ones would take minutes."""
    states = walk_states(task.spec.program, 20, task.deadline.check_cancelled)
    encode_within(task.spec, states, task.deadline)
    raise CancelledError(Reason.STOPPED)


@pytest.mark.parametrize("name", [name for name in NAMES if name not in NOT_COMPILED])
def test_every_command_accepts_a_compiled_spec(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(command, "_with_evaluation", encode_only)  # the first step of any proof
    monkeypatch.setattr(fair_arguments, "_MAX_STEPS", 500)
    path, engine = str(FOLDER / f"{name}.py"), EngineOptions(cross_check=0)
    bounded = CheckRequest(path, (), Limits(depth=0), is_bounded=True, engine_options=engine)
    commands = {
        "prove": command.prove_all(ProveRequest(path, cross_check=0)),
        "bmc": check(bounded, in_process=True),
        "export": export_specs(ExportRequest(path), ignore_note),
    }
    refusals = {
        key: result.error.diagnostics[0].code
        for key, results in commands.items()
        for result in results
        if isinstance(result, RejectedSpec)
    }
    assert refusals == REFUSALS.get(name, {})


@pytest.mark.parametrize("name", [name for name in NAMES if name.startswith("provable/")])
def test_a_spec_with_a_presumption_or_a_helper_in_a_domain_is_proved(name: str) -> None:
    assert run(["prove", str(FOLDER / f"{name}.py"), "--find"]) == 0
