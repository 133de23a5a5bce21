"""Generated specs in plain Python are compiled, and mean what they mean in CPython."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Final

import pytest
from fuzz.source.draw import RandomSource, seeded_randint
from fuzz.source.plain.specs import HEADER, covering_plain_specs, random_plain_spec
from fuzz.source.specs import GeneratedSpec
from support.fuzzing import IS_FUZZING, fuzz_spec_count
from support.ir_verifier import verify_module
from support.nearby_states import LazyStateSpace
from support.oracles.engine_comparison import compare_engines
from support.oracles.semantics_comparison import SemanticsComparison

from modelcheck.compiler.pipeline import lower
from modelcheck.loader.spec_file import load_spec_file

pytestmark = pytest.mark.thorough_except("test_the_engines_agree_on_mixed_templates")

SEED: Final = 0
COVERING: Final = covering_plain_specs(RandomSource(seeded_randint(SEED, 0)), 3)

CONSTRUCTS: Final = {
    "unbounded fields": (r"\bn: int\b", r"log: list\[int\]", r"list\[list\[int\]\]"),
    "sequence fields": (r": tuple\[int, \.\.\.\]", r"set\[tuple\[int, \.\.\.\]\]", r"\.entries"),
    "deques": (r": deque\[", "maxlen=", r"\.popleft\(", r"\.appendleft\(", r"\.rotate\("),
    "default dicts": (r": defaultdict\[", r"defaultdict\(set\)", r"hits\[.*\] \+="),
    "ordered dicts": (r": OrderedDict\[", r"\.move_to_end\(", r"\.popitem\("),
    "dict records": (r"\(TypedDict\)", r'\["term"\]', r"\{\*\*", r"dict\(self", r'case \{"'),
    "plain classes": (r"= Buffer\(", "__len__", "__bool__", "__contains__", "__getitem__", "__lt_"),
    "dataclasses": (r"@dataclass\n", r"\(Job\):", "@property", r"job\.runs \+=", r"replace\("),
    "strings": (r": str\b", r"\[str, ", r"Literal\[", "StrEnum", "IntEnum", r"\.value", r"\bf'"),
    "tagged tuples": (r"\('put', ", r"kind, \*"),
    "expressions": (r"\[0\] \* N", ":=", r"= previous =", r"[\[,] ?self\.log\.pop\(", "most_com"),
    "itertools": (
        *(r"\.combinations\(", "_with_replacement", "permutations", "product", r"\.chain\("),
        *("from_iterable", "pairwise", "accumulate", "islice", "takewhile", "dropwhile"),
        "filterfalse",
    ),
    "heapq": (r"heappush\(", "heappop", "heapify", "heapreplace", "heappushpop", "nlargest"),
    "other modules": ("deepcopy", r"math\.gcd", r"math\.prod", "insort", "itemgetter", r"\.debug"),
    "statements": ("try:", "while ", "match ", "yield "),
    "declarations": (r"__init__\(self\):\n +self\.\w+: ", "ClassVar", r"COSTS\.get", 'by="clock"'),
    "parameters": (r"require\(0 <= k < N", r"require\(k in ", r"\(self, k\)", "slot: Slot"),
}
"""Patterns for the constructs of plain Python that the compiler supports."""


@pytest.mark.parametrize("group", CONSTRUCTS)
def test_the_seeded_specs_contain_each_construct(group: str) -> None:
    text = "".join(each.text.removeprefix(HEADER) for each in COVERING)
    assert [each for each in CONSTRUCTS[group] if not re.search(each, text)] == []


def compare_semantics(generated: GeneratedSpec, folder: Path, states: int) -> LazyStateSpace:
    print(generated.text)  # noqa: T201  # shown if the test fails
    path = folder / "generated.py"
    path.write_text(generated.text, encoding="utf-8")
    space = LazyStateSpace(lower(load_spec_file(path, {}), generated.name))
    assert verify_module(space.module) == ()
    SemanticsComparison(space).compare_states(states, 3 * states)
    return space


@pytest.mark.parametrize("number", range(len(COVERING)))
def test_the_semantics_agree_on_every_template(number: int, tmp_path: Path) -> None:
    space = compare_semantics(COVERING[number], tmp_path, 30 if IS_FUZZING else 2)
    steps = (step for each in space.first_states(6) for step in each.steps)
    succeeding = {each.action for each in steps if each.error is None}
    assert {each.name for each in space.module.actions} - succeeding == set()


@pytest.mark.parametrize("number", range(fuzz_spec_count(1)))
def test_the_engines_agree_on_mixed_templates(number: int, tmp_path: Path) -> None:
    generated = random_plain_spec(RandomSource(seeded_randint(SEED, number)))
    tally = compare_engines(generated, tmp_path, number + 2)
    if IS_FUZZING and not tally["equal"]:
        pytest.skip("it runs on the Python tier or the Python engine")
    assert tally["equal"]
    if IS_FUZZING:
        compare_semantics(generated, tmp_path, 10)
