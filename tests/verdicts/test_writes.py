"""The compiler sees every write: by a call's result, an inner loop, a closure or an alias."""

from __future__ import annotations

from pathlib import Path

import pytest

from modelcheck.engines.sharded.store.folder import decode_index, encode_index

CASES = Path(__file__).parent / "writes"
CLAIMS = {
    "rebound_list": "small",
    "replaced_target": "has_ticket",
    "stale_generator": "both_accepted",
    "stale_narrowing": "both_written",
}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("name", CLAIMS)
def test_native_code_finds_the_violation(mc, name):
    done = mc("check --workers 1 --cross-check off --json", CASES / f"{name}.py")
    assert (done.json["engine"], done.verdicts[CLAIMS[name]]) == ("native", "violated")


@pytest.mark.thorough
@pytest.mark.parametrize("name", CLAIMS)
def test_the_formulas_have_the_violation(mc, name):
    done = mc("bmc --cross-check off --json", CASES / f"{name}.py")
    assert done.verdicts[CLAIMS[name]] == "violated"


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("write_statement", "is_kept"),
    [
        ("self.queue = self.queue[1:] + [0]", False),
        ("if x == 2:\n                self.queue = []\n                break", True),
        ("self.queue[i] = self.counted(x)", True),
    ],
    ids=["rebinding", "rebinding and break", "own item"],
)
def test_an_earlier_store_is_kept_unless_its_loop_was_miscompiled(
    mc, write, tmp_path, write_statement, is_kept
):
    text = (CASES / "rebound_list.py").read_text(encoding="utf-8")
    text = text.replace("self.queue = self.queue[1:] + [0]", write_statement)
    if "counted" in text:
        text += "\n    def counted(self, x):\n        self.total += 1\n        return x\n"
    path, index = write("spec.py", text), tmp_path / "run" / "store.json"

    def is_searched_again():
        done = mc("check --workers 1 --cross-check off --store", index.parent, path)
        return "searching again" in done.flat

    assert not is_searched_again()
    stored = decode_index(index.read_bytes())
    del stored["identity"]["snapshots"]  # as up to 0.5.0
    index.write_bytes(encode_index(stored))
    assert is_searched_again() != is_kept
    assert not is_searched_again()
