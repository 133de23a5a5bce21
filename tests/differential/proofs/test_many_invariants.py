"""Proofs and bounded checks of many invariants of a small graph agree with its reachable states.

The graph also has unreachable states, from which induction must not conclude too much.
"""

from __future__ import annotations

from random import Random
from typing import Final

import pytest
from support.fuzzing import fuzz_spec_count

STATES: Final = range(10)
SPEC: Final = """\
from typing import Annotated
from annotated_types import Interval
from modelcheck.lang import *
class Graph(Spec):
    at: Annotated[int, Interval(ge=0, le=9)] = 0
    @action
    def go(self) -> None: self.at = {first}[self.at]
    @action
    def jump(self) -> None:
        require(self.at == {source})
        self.at = {target}
"""
CLAIM: Final = "    @invariant(lemma={1})\n    def avoids{0}(self) -> bool: return self.at != {0}\n"


def random_graph(seed: int) -> tuple[str, dict[str, int]]:
    """Return a spec with an invariant against each state but 0, and their depths if violated."""
    rng = Random(seed)  # noqa: S311  # not for secrets
    # States 0 to 4 are a path, so violations lie at every depth around k. No step enters 9.
    first = (1, 2, 3, 4, rng.randrange(6), *(rng.randrange(9) for _ in range(5)))
    source, target = rng.randrange(2, 9), rng.randrange(9)
    depths, pending = {0: 0}, [0]
    for state in pending:
        for after in (first[state], target) if state == source else (first[state],):
            if after not in depths:
                depths[after] = depths[state] + 1
                pending.append(after)
    text = SPEC.format(first=first, source=source, target=target)
    text += "".join(CLAIM.format(state, rng.random() < 0.4) for state in STATES[1:])
    return text, {f"avoids{state}": depth for state, depth in depths.items() if state}


@pytest.mark.parametrize("k", [1, 2, 3])
@pytest.mark.parametrize("seed", range(fuzz_spec_count(2)))
def test_induction_proves_no_invariant_that_a_reachable_state_violates(seed, k, mc, write):
    text, depths = random_graph(seed)
    done = mc(f"prove --k {k} --cross-check off --json", write("graph.py", text))
    assert done.verdicts.keys() >= {f"avoids{state}" for state in STATES[1:]}
    assert done.verdicts["avoids1"] == "violated", done.text
    assert done.verdicts["avoids9"] == "holds", done.text
    for name, verdict in done.verdicts.items():
        assert verdict != ("holds" if name in depths else "violated"), text


@pytest.mark.parametrize("depth", [2, 3, 10])
@pytest.mark.parametrize("seed", range(fuzz_spec_count(1)))
def test_a_bounded_check_finds_exactly_the_violations_within_its_depth(seed, depth, mc, write):
    text, depths = random_graph(seed)
    options = f"--max-depth {depth} --keep-going --cross-check off --json"
    verdicts = mc(f"bmc {options}", write("graph.py", text)).verdicts
    violated = {name for name, verdict in verdicts.items() if verdict == "violated"}
    assert violated == {name for name in depths if depths[name] <= depth}, text
    assert all(verdicts[name] != "holds" for name in depths), text
