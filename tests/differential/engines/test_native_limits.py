"""Limits of the native engine: state id widths, and counts of claims, actions and choices.

An unsupported spec falls back to the Python engine, and the result says why.
"""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import Final
from unittest.mock import patch

import pytest
from support.engines import explore_native, load_program

from modelcheck.engines.native.abi.bailouts import Unsupported
from modelcheck.engines.native.abi.kernel_structs import IDS_32, IDS_64
from modelcheck.engines.native.capacities.widening import Capacities
from modelcheck.engines.native.codegen.entry_points import compile_actions
from modelcheck.engines.native.jit.tiered_compilation import compile_spec
from modelcheck.engines.options import Engine, EngineOptions, OptLevel
from modelcheck.engines.symmetry_group import TRIVIAL_GROUP
from modelcheck.host.cache import CACHE_DIR_ENV, Cache
from modelcheck.results.slowdown import Effect
from modelcheck.results.verdict import Limits, Violated
from modelcheck.runner.drivers.native import explore
from modelcheck.runner.drivers.python import Options
from modelcheck.runner.drivers.python import explore as explore_in_python
from modelcheck.runner.search import search_and_cross_check as explore_with_engine
from modelcheck.runner.spec_loading import prepare_single_spec

pytestmark = pytest.mark.thorough_except("test_any_number_of_claims_can_be_compiled[63-states]")

ROOT: Final = Path(__file__).parents[3]
SPECS: Final = (
    ("isis", "Isis"),
    ("isis", "WithoutTieBreak"),
    ("two_phase_commit", "TwoPhaseCommit"),
    ("eager_reliable_broadcast", "EagerReliableBroadcast"),
)
ISIS: Final = ROOT / "specs/isis.py"


@pytest.mark.parametrize(("file", "name"), SPECS)
def test_64_bit_state_ids_give_the_results_of_32_bit_ones(file: str, name: str) -> None:
    program, options = load_program(ROOT / f"specs/{file}.py", name), Options(keep_going=True)
    narrow = explore_native(program, options, workers=2, opt_levels=(OptLevel.NONE,))
    with patch(
        "modelcheck.engines.native.jit.tiered_compilation.state_id_format", return_value=IDS_64
    ):
        assert explore_native(program, options, workers=2, opt_levels=(OptLevel.NONE,)) == narrow


def test_each_state_id_width_has_its_own_cache_entry(tmp_path: Path) -> None:
    program, cache = load_program(ISIS, "Isis"), Cache(tmp_path)
    native = EngineOptions(uses_symmetry=False, workers=1, custom_cache=cache)
    small, large = 1 << 30, 1 << 50
    module = Capacities(program).module
    actual = [
        compile_spec(module, TRIVIAL_GROUP, cache, budget).kernel.id_format
        for budget in (small, large, small, large)
    ]
    assert actual == [IDS_32, IDS_64, IDS_32, IDS_64]
    # Actions, claims and one kernel per width; each has a code file and an index file.
    assert len([each for each in tmp_path.iterdir() if not each.name.startswith(".")]) == 2 * 4
    expected = explore_in_python(program, Options())
    for budget in (small, large):
        with patch("modelcheck.runner.drivers.native_search.max_budget_bytes", return_value=budget):
            result = explore(program, Options(), native)
        assert replace(result, engine="python") == expected


MANY: Final = '''
"""A counter, and much to be said of it."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval
from modelcheck.lang import Spec, action, cover, init, invariant, old, require, step_invariant


class Counting(Spec):
    n: Annotated[int, Interval(ge=0, le=3)]

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def count(self) -> None:
        require(self.n < 3)
        self.n = self.n + 1
'''

CLAIM: Final = """
    @invariant
    def claim_{n}(self) -> bool:
        return self.n != {n} - 60
"""

STEP_CLAIM: Final = """
    @step_invariant
    def step_claim_{n}(self) -> bool:
        return self.n == old(self).n or old(self).n != {n} - 60
"""


def write_counting_spec(folder: Path, claim: str, count: int) -> Path:
    path = folder / "counting.py"
    path.write_text(MANY + "".join(claim.format(n=n) for n in range(count)), encoding="utf-8")
    return path


@pytest.mark.parametrize("claim", [CLAIM, STEP_CLAIM], ids=["states", "steps"])
@pytest.mark.parametrize("count", [62, 63, 130])
def test_any_number_of_claims_can_be_compiled(claim: str, count: int, tmp_path: Path) -> None:
    # With more than 62 claims, those after the 61st share a bit; some of them are violated.
    program = load_program(write_counting_spec(tmp_path, claim, count), "Counting")
    for keep_going in (False, True):
        options = Options(keep_going=keep_going)
        actual = explore_native(program, options, workers=1, opt_levels=(OptLevel.NONE,))
        assert actual == explore_in_python(program, options)


def test_only_selected_claims_are_reported_when_claims_share_a_bit(tmp_path: Path) -> None:
    program = load_program(write_counting_spec(tmp_path, CLAIM, 70), "Counting")
    options = Options(properties=frozenset({"claim_5", "claim_62", "claim_69"}))
    actual = explore_native(program, options, workers=1, opt_levels=(OptLevel.NONE,))
    assert actual == explore_in_python(program, options)


def test_a_violation_that_shares_a_bit_is_reported_at_the_state_limit(tmp_path: Path) -> None:
    program = load_program(write_counting_spec(tmp_path, CLAIM, 70), "Counting")
    options = Options(Limits(states=3), keep_going=True)
    actual = explore_native(program, options, workers=1, opt_levels=(OptLevel.NONE,))
    assert actual == explore_in_python(program, options)


MAPPING: Final = """
    @refines(Rising)
    def mapping_{n}(self, abstract: Rising) -> None:
        abstract.n = self.n if {n} % 63 else 3 * self.n // 2
"""


def test_every_refinement_is_checked_when_there_are_more_than_bits(tmp_path: Path) -> None:
    path = write_counting_spec(tmp_path, MAPPING, 64)
    text = path.read_text(encoding="utf-8")
    start = text.index("class Counting")
    rising = text[start : text.index("    @refines")].replace("Counting", "Rising")
    text = f"{text[:start]}{rising}\n{text[start:]}".replace("import Spec", "import Spec, refines")
    path.write_text(text, encoding="utf-8")
    program = load_program(path, "Counting")
    actual = explore_native(
        program, Options(keep_going=True), workers=1, opt_levels=(OptLevel.NONE,)
    )
    assert actual == explore_in_python(program, Options(keep_going=True))
    violated = {each.name for each in actual.properties if isinstance(each.verdict, Violated)}
    assert violated == {"mapping_0", "mapping_63", "evaluation", "deadlock"}


COVER: Final = """
    @cover
    def cover_{n}(self) -> bool:
        return self.n == {n} % 4
"""


def test_too_many_covers_fall_back_to_the_python_engine_with_a_note(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(CACHE_DIR_ENV, "")
    path = write_counting_spec(tmp_path, COVER, 63)
    spec = prepare_single_spec(str(path), ())
    actual = explore_with_engine(spec, Options(keep_going=True), EngineOptions(Engine.AUTO))
    why = "it has 63 covers, finals and constraints, and the limit is 62"
    instead = "check a few at a time with `--property`"
    line = (
        path.read_text(encoding="utf-8").splitlines().index("    def cover_62(self) -> bool:") + 1
    )
    (slowdown,) = actual.slowdowns
    assert slowdown.effects == (Effect.PYTHON_ENGINE,)
    assert (slowdown.cause.reason, slowdown.cause.span.line, slowdown.cause.help) == (
        why,
        line,
        instead,
    )
    expected = explore_in_python(spec.program, Options(keep_going=True))
    assert replace(actual, note=None) == expected
    some = Options(properties=frozenset({"cover_3", "cover_62"}))
    fewer = explore_native(spec.program, some, workers=1, opt_levels=(OptLevel.NONE,))
    assert fewer == explore_in_python(spec.program, some)


def test_too_many_actions_are_unsupported() -> None:
    module = Capacities(load_program(ISIS, "Isis")).module
    many = replace(module, actions=module.actions[:1] * 65_536)
    with pytest.raises(Unsupported) as refused:
        compile_actions(many)
    assert refused.value.reason == "it has 65,536 actions, and the limit is 65,535"


CHOOSING: Final = '''
"""One step with many choices, few of which have an alternative."""

from __future__ import annotations

from typing import Annotated

from annotated_types import Interval
from modelcheck.lang import Spec, action, init, oneof, require


class Choosing(Spec):
    n: Annotated[int, Interval(ge=0, le={most})]

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def choose(self) -> None:
        require(self.n == 0)
        total = 0
        for each in range({count}):
            if each % 16 == 0:
                total = total + oneof({{0, 1}})
            else:
                total = total + oneof({{1}})
        self.n = total
'''


@pytest.mark.parametrize("count", [61, 62, 63, 80])
def test_steps_with_more_choices_than_are_recorded_are_still_taken(
    count: int, tmp_path: Path
) -> None:
    path = tmp_path / "choosing.py"
    path.write_text(CHOOSING.format(count=count, most=count), encoding="utf-8")
    program, options = load_program(path, "Choosing"), Options(keep_going=True)
    actual = explore_native(program, options, workers=1)
    assert actual == explore_in_python(program, options)
    assert actual.statistics.generated == 1 + 2 ** (-(-count // 16))
