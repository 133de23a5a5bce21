"""Two `if`s with one test write the same field; the normal form once lost the second write."""

import pytest

SPEC = """\
from modelcheck import Spec, action, invariant, oneof, require

class Twice(Spec):
    on: bool = False
    items: list[int] = [1, 2]

    @action
    def step(self) -> None:
        if self.on:
            self.items[-1] = oneof(self.items)
        if self.on:
            require(self.on)
        else:
            require(len(self.items) == 2)
            self.items = {second}

    @invariant
    def is_full(self) -> bool:
        return len(self.items) == 2
"""


@pytest.mark.parametrize(("second", "verdict"), [("[]", "violated"), ("[2, 1]", "holds")])
def test_a_proof_sees_the_second_write(mc, write, second, verdict):
    path = write("twice.py", SPEC.format(second=second))
    assert mc("check --json", path).verdicts["is_full"] == verdict
    proof = mc("prove --cross-check off --json", path)
    assert (proof.code == 0) == (verdict == "holds"), proof.text
    assert (proof.verdicts["is_full"] == "violated") == (verdict == "violated")
