"""Specs without annotations compile, and every back end gives them CPython's meaning."""

from __future__ import annotations

from pathlib import Path
from textwrap import dedent
from typing import Final

import pytest
from fuzz.source.draw import RandomSource, seeded_randint
from fuzz.source.unannotated import CLOSURES, RANGE_GUARDS, STATEMENTS, random_body, spec_source
from support.engines import explore_native
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.ir_verifier import verify_module
from support.nearby_states import LazyStateSpace
from support.oracles.semantics_comparison import SemanticsComparison
from support.oracles.smt_comparison import SmtComparison, first_states_with_steps

from modelcheck.compiler.pipeline import LoadedSpec, lower
from modelcheck.engines.options import OptLevel
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.passes.normal_form import normalise
from modelcheck.proofs.every_size.parameters.symbolic_parameters import analyse_symbolic_parameters
from modelcheck.proofs.one_size.encoding.encoder import encode_system
from modelcheck.proofs.smt.integers import UnboundedIntEncoding
from modelcheck.results.verdict import Holds, Limits, Violated
from modelcheck.runner.drivers.python import Options, explore
from modelcheck.runner.spec_loading import build_program
from modelcheck.source.diagnostic import ConfigError, SpecError

pytestmark = pytest.mark.thorough_except(
    "a string that only shrinks",
    "objects that only an alias changes",
    "test_a_claim_over_a_symbolic_range_is_not_proved_for_one_size",
    "an unbound local that may also be None",
    "a claim that uses a value before its guard",
    "test_z3_follows_cpython_on_generated_actions",
)

DECLARATIONS: Final = Path(__file__).parents[1] / "specs" / "unannotated" / "declarations.py"

COMPILED: Final = {
    "a defaultdict that the constructor annotates": (
        2,
        """
        def __init__(self): self.seen: dict[int, set[int]] = defaultdict(set)
        @action
        def act(self): self.seen[0].add(1)
        """,
    ),
    "a bounded deque that the constructor annotates": (
        3,
        """
        def __init__(self): self.recent: deque[int] = deque(maxlen=2)
        @action
        def act(self): self.recent.append(1)
        """,
    ),
    "a string that only shrinks": (
        4,
        """
        text = "abc"
        @action
        def act(self): self.text = self.text[len(self.text) // 9 + 1 :]
        """,
    ),
    "an object that only its own method changes": (
        2,
        """
        switch = Switch()
        @action
        def act(self): self.switch.flip()
        """,
    ),
    "objects that only an alias changes": (
        2,
        """
        switches = [Switch(), Switch()]
        @action
        def act(self):
            for each in self.switches: each.is_on = True
        """,
    ),
}
"""The number of states, counted by hand, and the body of a spec class."""

SWITCH: Final = """
from collections import defaultdict, deque
class Switch:
    def __init__(self): self.is_on = False
    def flip(self): self.is_on = not self.is_on
"""

UNSOUND_TO_COMPILE: Final = {
    "a default whose rows are one list": """
        rows: list[list[int]] = [[0]] * 2
        @action
        def act(self): self.rows[0][0] = 1
        """,
    "a constant that is mutated through a local": """
        n = 0
        ITEMS = [1]
        @action
        def act(self):
            items = self.ITEMS
            items.append(2)
            self.n = len(items)
        """,
    "a local that holds a bool and an equal integer": """
        n = 0
        @action
        def act(self):
            x = 1
            if self.n:
                x = True
            self.n = len({x, 1})
        """,
    "an unbound local that may also be None": """
        n = 0
        @action
        def act(self):
            if self.n == 1:
                x = 1
            elif self.n == 2:
                x = None
            self.n = 2 if x is None else 1
        """,
    "a closure whose variable a comprehension hides": """
        n = 0
        @action
        def act(self):
            k = 1
            def get(): return k
            self.n = sum(get() for k in range(3))
        """,
    "a domain that an earlier guard extends": """
        n = 0
        seen: set[int] = set()
        def grow(self):
            self.seen.add(1)
            return True
        @action
        def act(self, k: int):
            require(self.grow() and k in self.seen)
            self.n = k
        """,
    "a stored None that a later guard takes back": """
        n: int | None = None
        seen: set[int] = set()
        @action
        def act(self):
            self.seen.add(self.n)
            require(self.n is not None)
        """,
    "a claim that uses a value before its guard": """
        n = 0
        @action
        def act(self): self.n = 1
        @invariant
        def claim(self, k: int):
            require(1 // (k - 1) and k in (0, 2))
            return k != 1
        """,
}


def load(text: str, folder: Path) -> LoadedSpec:
    path = folder / "made.py"
    path.write_text(text, encoding="utf-8")
    return lower(load_spec_file(path, {}), "Made")


def class_source(body: str) -> str:
    members = "".join(f"    {line}\n" for line in dedent(body).splitlines())
    return f"from modelcheck import *\nN = 2\nclass Made(Spec):\n{members}"


@pytest.mark.parametrize(
    ("name", "distinct"), [("Domains", 18), ("Undeclared", 25), ("Layers", 12), ("Lower", 8)]
)
def test_inferred_declarations_give_the_states_counted_by_hand(name: str, distinct: int) -> None:
    spec = lower(load_spec_file(DECLARATIONS, {}), name)
    assert not [*verify_module(spec.module)]
    SemanticsComparison(LazyStateSpace(spec)).compare_states(4)
    program, options = build_program(spec), Options(keep_going=True)
    result = explore(program, options)
    assert explore_native(program, options, 1, (OptLevel.NONE,)) == result
    assert result.statistics.distinct == distinct
    assert all(isinstance(each.verdict, Holds) for each in result.properties)


def test_storing_an_optional_is_an_evaluation_error_where_it_is_none() -> None:
    spec = lower(load_spec_file(DECLARATIONS, {}), "Stores")
    program, options = build_program(spec), Options(keep_going=True)
    result = explore(program, options)
    assert explore_native(program, options, 1, (OptLevel.NONE,)) == result
    assert result.statistics.distinct == 9
    assert [e.name for e in result.properties if isinstance(e.verdict, Violated)] == ["evaluation"]


@pytest.mark.parametrize("seed", range(fuzz_spec_count(2)))
def test_every_back_end_follows_cpython_on_generated_actions(seed: int, tmp_path: Path) -> None:
    draw = RandomSource(seeded_randint(0, seed))
    templates = (*STATEMENTS, *CLOSURES)[seed % 2 :: 2]
    text = spec_source([random_body(draw, each) for each in templates])
    print(text)  # noqa: T201  # shown if the test fails
    spec = load(text, tmp_path)
    assert not [*verify_module(spec.module)]
    SemanticsComparison(LazyStateSpace(spec)).compare_states(12)
    program, options = build_program(spec), Options(keep_going=True, limits=Limits(depth=3))
    assert explore_native(program, options, 1, (OptLevel.NONE,)) == explore(program, options)


@pytest.mark.parametrize("seed", range(fuzz_spec_count(1)))
def test_z3_follows_cpython_on_generated_actions(seed: int, tmp_path: Path) -> None:
    draw = RandomSource(seeded_randint(1, seed))
    templates = (*STATEMENTS, *CLOSURES)[1 - seed % 2 :: 2]
    bodies = (random_body(draw, each, RANGE_GUARDS) for each in templates)
    # z3 needs bounds for the keys of a dict.
    spec = load(spec_source([each for each in bodies if "groups" not in each]), tmp_path)
    system = encode_system(normalise(spec.module), UnboundedIntEncoding())
    SmtComparison(system).compare_states(
        first_states_with_steps(spec.module, 4 if IS_FUZZING else 1)
    )


@pytest.mark.parametrize("case", COMPILED)
def test_a_field_is_inferred_from_its_uses(case: str, tmp_path: Path) -> None:
    distinct, body = COMPILED[case]
    space = LazyStateSpace(load(SWITCH + class_source(body), tmp_path))
    assert SemanticsComparison(space).compare_states().states == distinct


@pytest.mark.parametrize("case", UNSOUND_TO_COMPILE)
def test_what_inference_cannot_represent_is_not_compiled(case: str, tmp_path: Path) -> None:
    with pytest.raises(SpecError):
        load(class_source(UNSOUND_TO_COMPILE[case]), tmp_path)


def test_a_constant_computed_from_a_dict_keeps_its_insertion_order(tmp_path: Path) -> None:
    text = class_source("n: int = 0\n@action\ndef act(self): pass")
    spec = load(f"{text}TABLE = {{'b': 1, 'a': 2}}\nORDER = [k for k in TABLE]\n", tmp_path)
    assert spec.file.namespace["ORDER"] == ["b", "a"]


def test_a_claim_over_a_symbolic_range_is_not_proved_for_one_size(tmp_path: Path) -> None:
    body = """
        n: int = 0
        @action
        def act(self): self.n = 1
        @invariant
        def claim(self, k: int): return not 0 <= k < N or k < 2
        """
    spec = load(class_source(body), tmp_path)
    with pytest.raises(ConfigError) as caught:
        analyse_symbolic_parameters(spec, ("N",))
    assert [each.code for each in caught.value.diagnostics] == ["MC345"]
