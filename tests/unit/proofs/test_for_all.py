"""A claim that holds only at some sizes is not proved for all sizes."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import pytest

from modelcheck.limits import Deadline
from modelcheck.proofs.prove.parameterized_proofs import ParameterizedProver
from modelcheck.runner.spec_loading import Target, load_target, prepare_spec
from modelcheck.source.diagnostic import ConfigError

HEAD: Final = """
from typing import Annotated, Final
from annotated_types import Interval
from modelcheck.lang import (
    Spec,
    Symmetric,
    action,
    assume,
    constraint,
    cover,
    happened,
    init,
    invariant,
    possible,
    require,
    step_invariant,
    the,
)

N: Final[int] = 2

class Process(Symmetric, size=2):
    pass

MAJORITY: Final = len(Process) // 2 + 1
"""


def proved_claims(folder: Path, text: str, *names: str) -> frozenset[str]:
    """Return the claims that are proved for all values of the parameters `names`."""
    path = folder / "sized.py"
    path.write_text(f"{HEAD}\n{text}", encoding="utf-8")
    target = Target(path, "Sized")
    file, (cls,) = load_target(target, ())
    return ParameterizedProver(
        prepare_spec(target, (), file, cls), names, Deadline.after(20)
    ).proved_names()


def test_a_key_out_of_bounds_at_larger_sizes_is_an_error(tmp_path: Path) -> None:
    text = """
class Sized(Spec):
    slots: dict[Annotated[int, Interval(ge=0, le=1)], bool]

    @init
    def start(self) -> None:
        self.slots = {n: False for n in range(len(Process))}

    @action
    def set(self) -> None:
        self.slots[0] = True
"""
    assert "evaluation" not in proved_claims(tmp_path, text, "Process")


@pytest.mark.thorough
def test_similar_sets_over_two_sorts_may_differ_in_size(tmp_path: Path) -> None:
    text = """
class Thing(Symmetric, size=2):
    pass

class Sized(Spec):
    on: bool

    @init
    def start(self) -> None:
        self.on = False

    @action
    def turn(self, p: Process, t: Thing) -> None:
        self.on = not self.on

    @invariant
    def as_many(self) -> bool:
        return len({p for p in Process if self.on}) == len({t for t in Thing if self.on})

    @invariant
    def as_many_as_itself(self) -> bool:
        return len({p for p in Process if self.on}) == len({q for q in Process if self.on})
"""
    claims = proved_claims(tmp_path, text, "Process", "Thing")
    assert claims == {"as_many_as_itself", "evaluation"}


@pytest.mark.thorough
@pytest.mark.parametrize("bound", ["N", "MAJORITY", "len(Process) // 2"])
def test_parameter_bounds_derived_from_a_size_are_dropped(tmp_path: Path, bound: str) -> None:
    text = f"""
class Sized(Spec):
    count: int

    @init
    def start(self) -> None:
        self.count = 0

    @action
    def more(self, p: Process, by: Annotated[int, Interval(ge=0, le={bound})]) -> None:
        self.count = by

    @invariant
    def small(self) -> bool:
        return self.count <= 50
"""
    assert proved_claims(tmp_path, text, "Process", "N") == {"evaluation"}


def test_contradictory_assumptions_on_sizes_are_rejected(tmp_path: Path) -> None:
    text = """
class Sized(Spec):
    seen: set[Process]

    @assume
    def none(self) -> bool:
        return len(Process) > 3 and len(Process) < 2

    @init
    def start(self) -> None:
        self.seen = set()

    @action
    def see(self, p: Process) -> None:
        self.seen.add(p)

    @invariant
    def nobody(self) -> bool:
        return len(self.seen) == 0
"""
    with pytest.raises(ConfigError) as raised:
        proved_claims(tmp_path, text, "Process")
    assert [each.code for each in raised.value.diagnostics] == ["MC355"]


SEEN: Final = """
class Sized(Spec):
    seen: set[Process]

    @init
    def start(self) -> None:
        self.seen = set()

    @action
    def see(self, p: Process) -> None:
        self.seen.add(p)
"""


@pytest.mark.thorough
@pytest.mark.parametrize("mark", ["invariant", "step_invariant", "cover", "constraint"])
def test_a_claim_that_raises_at_larger_sizes_is_an_evaluation_error(
    tmp_path: Path, mark: str
) -> None:
    text = f"""{SEEN}
    @{mark}
    def asked(self) -> bool:
        return len(self.seen) < 3 or the(self.seen) in self.seen
"""
    assert proved_claims(tmp_path, text, "Process") == set()


@pytest.mark.mostly_thorough
@pytest.mark.parametrize(
    ("condition", "expected"),
    [
        ("happened(self.see)", {"evaluation"}),
        ("happened(self.see) and the(self.seen) in self.seen", set[str]()),
        ("any(possible(self.see, p) for p in Process)", {"evaluation"}),
        ("len({(p, q) for p in self.seen for q in self.seen}) == 4", {"evaluation"}),
    ],
)
def test_an_unencodable_condition_is_abstracted_when_checking_only_for_errors(
    tmp_path: Path, condition: str, expected: set[str]
) -> None:
    text = f"""{SEEN}
    @cover
    def seen_there(self) -> bool:
        return {condition}
"""
    assert proved_claims(tmp_path, text, "Process") == expected


@pytest.mark.thorough
def test_a_guarded_partial_operation_is_proved_not_to_raise(tmp_path: Path) -> None:
    text = f"""{SEEN}
    @invariant
    def asked(self) -> bool:
        return len(self.seen) != 1 or the(self.seen) in self.seen
"""
    assert proved_claims(tmp_path, text, "Process") == {"asked", "evaluation"}


FEW: Final = """
from typing import Final, Generic, TypeVar
from modelcheck.lang import Component, require

E = TypeVar("E")
MOST: Final[int] = 3

def few(number: int) -> bool:
    return number <= MOST

class Bag(Component, Generic[E]):
    held: set[E]

    def __init__(self, limit: int) -> None:
        self.limit = limit
        self.held = set()

    def put(self, e: E) -> None:
        require(len(self.held) < self.limit)
        self.held.add(e)

class Small(Component, Generic[E]):
    bag: Bag[E]

    def __init__(self) -> None:
        self.bag = Bag(MOST)

    def put(self, e: E) -> None:
        self.bag.put(e)
"""


def test_a_constant_of_another_file_is_not_confused_with_a_size_dependent_one(
    tmp_path: Path,
) -> None:
    (tmp_path / "fewer.py").write_text(FEW, encoding="utf-8")
    text = f"""
from fewer import few

MOST: Final = len(Process)
{SEEN}
    @invariant
    def few_are_seen(self) -> bool:
        return few(len(self.seen))
"""
    with pytest.raises(ConfigError) as raised:
        proved_claims(tmp_path, text, "Process")
    assert [each.code for each in raised.value.diagnostics] == ["MC346"]


BAGGED: Final = """
from fewer import Bag, Small

MOST: Final = len(Process)

class Sized(Spec):
    bag: {made}[Process]

    @init
    def start(self) -> None:
        self.bag = {made}({given})

    @action
    def put(self, p: Process) -> None:
        self.bag.put(p)
"""


@pytest.mark.thorough
def test_a_component_argument_is_the_constant_of_the_spec(tmp_path: Path) -> None:
    (tmp_path / "fewer.py").write_text(FEW, encoding="utf-8")
    text = f"""{BAGGED.format(made="Bag", given="MOST")}
    @invariant
    def within(self) -> bool:
        return len(self.bag.held) <= MOST

    @invariant
    def few(self) -> bool:
        return len(self.bag.held) <= 2
"""
    assert proved_claims(tmp_path, text, "Process") == {"within", "evaluation"}


def test_an_argument_of_a_nested_component_is_the_constant_of_its_own_file(tmp_path: Path) -> None:
    (tmp_path / "fewer.py").write_text(FEW, encoding="utf-8")
    with pytest.raises(ConfigError) as raised:
        proved_claims(tmp_path, BAGGED.format(made="Small", given=""), "Process")
    assert [each.code for each in raised.value.diagnostics] == ["MC346"]


def test_a_sort_named_int_is_rejected(tmp_path: Path) -> None:
    text = f"class Int(Symmetric, size=2): ...\n{SEEN.replace('Process', 'Int')}"
    with pytest.raises(ConfigError) as raised:
        proved_claims(tmp_path, text, "Int")
    assert [each.code for each in raised.value.diagnostics] == ["MC356"]


COUNTER: Final = """
class Sized(Spec):
    n: Annotated[int, Interval(ge=0, {bound})]
    tries: dict[Process, Annotated[int, Interval(ge=0, le={tries})]]
    done: set[Process]

    @init
    def start(self) -> None:
        self.n = 0
        self.tries = {{p: 0 for p in Process}}
        self.done = set()

    @action
    def add(self, p: Process) -> None:
        require(p not in self.done)
        self.done.add(p)
        self.n += 1

    @action
    def retry(self, p: Process) -> None:
        require(self.tries[p] < N)
        self.tries[p] += 1

    @assume
    def room(self) -> bool:
        return N >= len(Process)

    @invariant
    def counted(self) -> bool:
        return self.n == len(self.done)

    @invariant
    def small(self) -> bool:
        return self.n <= 2
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("bound", "tries", "is_within_bounds"),
    [
        ("le=N", "N", True),
        ("le=len(Process)", "N", True),
        ("lt=len(Process)", "N", False),
        ("le=N", "len(Process)", False),
    ],
)
def test_a_counter_may_be_bounded_by_a_symbolic_size(tmp_path, bound, tries, is_within_bounds):
    text = COUNTER.format(bound=bound, tries=tries)
    proved = proved_claims(tmp_path, text, "Process", "N")
    # `small` follows from the bounds at the declared sizes only.
    assert proved == {"counted", *(["evaluation"] if is_within_bounds else [])}
