"""The interval of an encoded integer is narrow enough to unroll, and loses no value or step."""

from __future__ import annotations

import pytest
from support.oracles.smt_comparison import SmtComparison, first_states_with_steps

from modelcheck.compiler.pipeline import lower
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.one_size.encoding.encoder import encode_system
from modelcheck.proofs.smt.integers import BitVectorEncoding, UnboundedIntEncoding

pytestmark = pytest.mark.mostly_thorough

INPUTS = (-9000, -4, -3, -1, 0, 1, 2, 3, 4, 9000)
SPEC = f"""
from typing import Annotated
from annotated_types import Interval
from modelcheck import Spec, action, init, oneof
Wide = Annotated[int, Interval(ge=-20000, le=20000)]
class S(Spec):
    n: TYPE = 0
    out: Wide = 0
    @init
    def choose(self) -> None:
        self.n = oneof({list(INPUTS)})
    @action
    def go(self) -> None:
        self.out = EXPRESSION
"""
NARROW = [
    "sum(i + 1 for i in range(min(self.n, 3)))",
    "sum(i + 1 for i in range(min(3, self.n, self.n + 1)))",
    "sum(range(max(self.n, -3), 2))",
    "len(list(range(min(max(self.n, -1), 2))))",
    "sum(range(2, -2, min(max(self.n, -2), 1) or 1))",
    "max(min(self.n, 3), -4) * 100",
    "min(self.n, 3) - max(self.n, -3)",
]
# An item that may be absent, or a default, is no bound.
WIDE = [
    "min(x for x in (self.n, 3) if x == self.n) + 1",
    "max(x for x in (-3, self.n) if x == self.n) - 1",
    "min((x for x in [3] if self.n < 0), default=self.n) + 1",
    "max((x for x in [self.n] if x < 0), default=3) - 1",
]
# A range that is always empty disables only the branch that chooses from it.
EMPTY = [
    f"oneof({numbers}) if self.n == 2 else 1"
    for numbers in (
        "range(max(self.n, 3), 3)",
        "range(min(self.n, 0))",
        "range(self.n + 20003, 3)",
        "range(self.n % 2 - 5)",
        "range(self.n % 2, -1 - self.n % 2, 2)",
        "range(0)",
        "range(3, 1)",
    )
]


@pytest.mark.parametrize(
    ("type_", "encoding"),
    [("Wide", BitVectorEncoding), ("Wide", UnboundedIntEncoding), ("int", UnboundedIntEncoding)],
)
@pytest.mark.parametrize("expression", EMPTY + NARROW + WIDE)
def test_the_formulas_have_the_steps_of_the_interpreter(write, expression, type_, encoding):
    path = write("spec.py", SPEC.replace("EXPRESSION", expression).replace("TYPE", type_))
    normal = normalise(lower(load_spec_file(path, {}), "S").module)
    formulas = SmtComparison(encode_system(normal, encoding()))
    states = list(first_states_with_steps(formulas.module, len(INPUTS)))
    assert len(states) == len(INPUTS)
    formulas.compare_states(states)
