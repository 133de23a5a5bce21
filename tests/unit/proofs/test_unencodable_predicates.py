"""A predicate without an encoding does not end the search for lemmas, and no error is hidden."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from modelcheck.commands.prove.command import prove_all
from modelcheck.proofs.find import all_sizes_search
from modelcheck.proofs.find.ic3 import predicate_templates
from modelcheck.proofs.find.ic3.instances import Instance
from modelcheck.proofs.one_size.values.algebra import EncodingError
from modelcheck.proofs.prove.request import ProveRequest
from modelcheck.results.verdict import Result

pytestmark = pytest.mark.thorough

OUTCOME: Final = """\
from modelcheck import Spec, Symmetric, action, invariant, require

class Shard(Symmetric, size=2): ...

class Outcome(Spec):
    decision: bool | None = None
    committed: set[Shard] = set()
    aborted: set[Shard] = set()

    @action
    def decide(self, commit: bool):
        require(self.decision is None)
        self.decision = commit

    @action
    def learn(self, s: Shard):
        require(self.decision is not None)
        if self.decision:
            self.committed.add(s)
        else:
            self.aborted.add(s)

    @invariant
    def atomic(self, a: Shard, b: Shard):
        return a not in self.committed or b not in self.aborted
"""


@pytest.fixture(autouse=True)
def _without_the_clause_search(monkeypatch: pytest.MonkeyPatch) -> None:
    """It would prove the claim before IC3 has met any predicate."""
    monkeypatch.setattr(all_sizes_search, "try_clause_lemmas", lambda *_: None)


def find(folder: Path, for_all: tuple[str, ...]) -> Result:
    (folder / "outcome.py").write_text(OUTCOME, encoding="utf-8")
    (outcome,) = prove_all(ProveRequest(str(folder / "outcome.py"), for_all=for_all, find=True))
    return outcome.result


def test_an_optional_boolean_as_a_test_is_no_obstacle(tmp_path: Path) -> None:
    result = find(tmp_path, ("Shard",))
    assert result.complete
    assert result.note is None


@pytest.mark.parametrize("for_all", [(), ("Shard",)])
def test_the_search_goes_on_without_an_ill_typed_predicate(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, for_all: tuple[str, ...]
) -> None:
    monkeypatch.setattr(predicate_templates, "_needs_narrowing", lambda _: False)
    result = find(tmp_path, for_all)
    assert result.complete
    assert result.lemmas


def test_the_error_that_ends_a_search_is_reported(tmp_path: Path, monkeypatch) -> None:
    def refuse(*_: object) -> None:
        why = "a huge range"
        raise EncodingError(why)

    monkeypatch.setattr(Instance, "encode", refuse)
    result = find(tmp_path, ("Shard",))
    assert not result.complete
    assert (
        result.note == "the search for lemmas stopped: at a small size, the spec uses a huge range"
    )
