"""No step is lost for an item of a generator that CPython never asks for."""

from __future__ import annotations

import pytest

pytestmark = pytest.mark.thorough_except("test_a_harmless_choice_is_accepted")

SPEC = """
from collections.abc import Iterable
from itertools import chain, islice
from typing import Annotated, Final
from annotated_types import Interval, MaxLen
from modelcheck import Spec, action, final, invariant, oneof, require
N: Final[int] = 2
Small = Annotated[int, Interval(ge=0, le=3)]
def has_one(items: Iterable[int]) -> bool:
    return any(item == 1 for item in items)
class S(Spec):
    terms: Annotated[list[Small], MaxLen(3)] = [1]
    is_done: bool = False
    is_broken: bool = False
    @action
    def go(self) -> None:
        {body}
    @final
    def may_stop(self) -> bool:
        return True
    @invariant
    def idle(self) -> bool:
        return not self.is_done
    @invariant
    def intact(self) -> bool:
        return not self.is_broken
"""
TERMS = "(self.terms[i] for i in range(3))"
CHOICES = "(oneof(range(len(self.terms) - i)) for i in range(3))"
RAISE_LATER = [
    f"self.is_done = sum(term for _, term in zip([0], {TERMS})) == 1",
    f"self.is_done = list(islice({TERMS}, 1)) == [1]",
    f"self.is_done = any(term == 1 for _, term in enumerate({TERMS}))",
    f"self.is_done = 0 in chain([0], {TERMS})",
    f"self.is_done = not {{1}}.isdisjoint({TERMS})",
    f"self.is_done = 1 in ({TERMS} if self.terms else (i for i in range(2)))",
    f"self.is_done = has_one({TERMS})",
]


@pytest.fixture
def spec(write):
    return lambda body: write("spec.py", SPEC.format(body=body))


@pytest.mark.parametrize("command", ["check", "bmc", "prove"])
def test_a_choice_that_next_does_not_reach_hides_no_violation(mc, spec, command):
    done = mc(f"{command} --cross-check off", spec(f"self.is_done = next({CHOICES}) == 0"))
    assert "violated idle" in done.flat


@pytest.mark.parametrize(
    "test", [f"0 in chain([0], {CHOICES})", f"not {{0}}.isdisjoint({CHOICES})"]
)
def test_a_prefetched_choice_is_checked_in_python_and_refused_elsewhere(mc, spec, test):
    # With a list, the spec has the same digest.  Its code must not come from the cache.
    listed = spec(f"self.is_done = {test.replace(CHOICES, f'list({CHOICES})')}")
    assert "holds idle" in mc("check --cross-check off --engine native", listed).flat
    path = spec(f"self.is_done = {test}")
    assert "violated idle" in mc("check --cross-check off", path).flat
    assert "violated idle" in mc("simulate", path).flat
    for command in ("check --engine native", "bmc", "prove --property intact", "export"):
        done = mc(command, path)
        assert done.code != 0
        assert "a choice that may be empty" in done.flat, command


@pytest.mark.parametrize(
    "body",
    [
        "self.is_done = 0 in chain([0], (oneof([0, 1]) for _ in range(3)))",
        f"self.is_done = sum(chain([0], {CHOICES})) == 0",
        f"self.is_done = 0 in chain([0], list({CHOICES}))",
        f"self.is_done = 0 in [*{CHOICES}]",
        f"self.is_done = sum(chain([self.terms[0]], {CHOICES})) == 0",
        f"self.is_done = 0 in {{1}}.union({CHOICES})",
        f"self.is_done = any(x == 0 for x in {CHOICES})",
        f"kept = [0]; kept.extend({CHOICES}); self.is_done = kept[1] == 0",
    ],
)
def test_a_harmless_choice_is_accepted(mc, spec, body):
    assert mc("export", spec(body)).code == 0


def test_a_symbolic_parameter_may_leave_a_choice_in_chain_without_options(mc, spec):
    path = spec("self.is_done = 0 in chain([0], (oneof(range(N)) for _ in range(3)))")
    assert "proved intact" in mc("prove --property intact", path).flat
    assert "a choice that may be empty" in mc("prove --for-all N --property intact", path).flat


@pytest.mark.parametrize("body", RAISE_LATER)
@pytest.mark.parametrize("options", ["", "--property idle"])
def test_an_error_in_a_later_item_gives_no_false_proof(mc, spec, body, options):
    done = mc(f"prove --cross-check off {options}", spec(body))
    assert "violated idle" in done.flat
    assert "violated evaluation" not in done.flat


@pytest.mark.parametrize("body", RAISE_LATER)
def test_a_withheld_proof_names_the_generator(mc, spec, body):
    done = mc("prove --property intact", spec(body))
    assert "inconclusive intact" in done.flat
    assert "the generator in line 17 may raise for an item that Python never asks for" in done.flat


@pytest.mark.parametrize("body", RAISE_LATER)
def test_bmc_searches_without_z3(mc, spec, body):
    done = mc("bmc --property intact", spec(body))
    assert (done.code, "searched without z3" in done.flat) == (0, True)


@pytest.mark.parametrize(
    "body",
    [
        f"self.is_done = sum(term for _, term in enumerate({TERMS})) == 1",
        f"self.is_done = any(term == 1 for term in {TERMS})",
        f"self.is_done = any(term == 1 for _, term in enumerate(list({TERMS})))",
        "self.is_done = self.terms[1] in chain([0], (x for x, _ in zip(self.terms, [0])))",
        f"self.is_done = 1 in [*{TERMS}]",
        # The fix that the report suggests.
        "self.is_done = 0 in chain([0], (self.terms[i] for i in range(3) if i < len(self.terms)))",
    ],
)
def test_a_generator_that_loses_no_step_keeps_its_proof(mc, spec, body):
    assert "proved intact" in mc("prove --property intact", spec(body)).flat


def test_the_export_warns_of_the_error(mc, spec):
    assert "TLC may stop" in mc("export", spec(RAISE_LATER[0])).flat
    assert "TLC may stop" not in mc("export", spec("self.is_done = True")).flat


def test_a_proof_for_every_size_of_a_sort_accepts_a_prefetched_choice(mc, write):
    text = SPEC.format(body="self.is_done = has_one(oneof(self.counts[oneof(Node)]) for _ in [0])")
    text = text.replace("import Spec,", "import Spec, Symmetric,")
    text = text.replace("class S(Spec):", "class Node(Symmetric, size=2): ...\nclass S(Spec):")
    field = "counts: dict[Node, set[int]] = {p: {1} for p in Node}"
    path = write("spec.py", text.replace("terms: Annotated[list[Small], MaxLen(3)] = [1]", field))
    assert "a choice that may be empty" in mc("export", path).flat
    assert "proved intact" in mc("prove --for-all Node --property intact", path).flat


def test_a_proof_for_every_size_of_a_sort_sees_the_step_of_an_empty_choice(mc, write):
    text = SPEC.format(body="self.is_done = has_one(chain([1], (oneof(self.counts) for _ in [0])))")
    text = text.replace("import Spec,", "import Spec, Symmetric,")
    text = text.replace("class S(Spec):", "class Node(Symmetric, size=2): ...\nclass S(Spec):")
    fields = "counts: set[int] = set()\n    nodes: set[Node] = set()"
    path = write("spec.py", text.replace("terms: Annotated[list[Small], MaxLen(3)] = [1]", fields))
    assert "a choice that may be empty" in mc("export", path).flat
    assert (
        "violated idle" in mc("prove --cross-check off --for-all Node --property idle", path).flat
    )


@pytest.mark.parametrize(("is_done", "verdict"), [(True, "holds"), (False, "violated")])
def test_a_refinement_sees_the_step_of_an_abstract_spec(mc, write, is_done, verdict):
    text = SPEC.format(body=f"self.is_done = 0 in chain([0], {CHOICES})")
    text = text.replace("oneof, require", "oneof, refines")
    text = text.replace("@action", '@action(fair="weak")')
    concrete = f"""
class Concrete(Spec):
    is_done: bool = False
    @action(fair="weak")
    def go(self) -> None:
        self.is_done = {is_done}
    @final
    def may_stop(self) -> bool:
        return True
    @refines(S, fair=True)
    def mapping(self, abstract: S) -> None:
        abstract.terms = [1]
        abstract.is_done = self.is_done
        abstract.is_broken = False
"""
    done = mc("check --cross-check off", f"{write('spec.py', text + concrete)}::Concrete")
    assert f"{verdict} mapping" in done.flat
