"""Whether a spec is valid does not depend on whether it compiles.

Every example of a front-end diagnostic is loaded three times: as it is, with a `float` field, and
with a compiler that sees nothing of it.  The tables list the differences that remain.
"""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.compiler import tiers
from modelcheck.engines.options import Options
from modelcheck.results.verdict import Limits, Violated
from modelcheck.runner.drivers.python import explore
from modelcheck.runner.spec_loading import prepare_single_spec
from modelcheck.source.diagnostic import ModelcheckError

PAGES = Path(__file__).parents[2] / "docs" / "errors"
CASES = Path(__file__).parent / "cases"
EXAMPLES = sorted([*PAGES.glob("MC[12]*.md"), *CASES.glob("*/MC*.py")], key=lambda path: path.name)
FILE_BLOCK = re.compile(r'^```python(?: title="(.+?)")?\n(.*?)^```$', re.MULTILINE | re.DOTALL)

NOT_COMPARED = {
    "MC119": "it never finishes loading",
    "MC285": "its module cannot be loaded twice",
}
FAILS_WHEN_RUN = {
    *("MC139", "MC148", "MC152", "MC207", "MC211", "MC215", "MC217", "MC219", "MC227"),
    *("MC240", "MC241", "MC243", "MC244", "MC245", "MC246", "MC291", "MC295"),
}
"""What only the compiler rejects in advance: the Python tier fails once it reaches the line."""
MISSED_BY_THE_TIER = {
    "MC137": "`is` on values needs types; the tier follows CPython",
    "MC170": "the tier ignores a parameter's default, and tries every value",
    "MC172": "a misspelt `by` only labels a column",
    "MC178": "the second method would silently replace the first",
    "MC208": "an annotation that cannot be evaluated would go unchecked",
    "MC210": "a value of the wrong type makes later comparisons vacuous; needs types",
    "MC212": "a comparison that is never true makes a claim vacuous; needs types",
    "MC293": "a component's `@final` would excuse the deadlocks of the whole spec",
}
"""What is rejected only if the compiler can read that line, and why."""


def example_files(path: Path) -> dict[str, str]:
    text = path.read_text("utf-8")
    if path.suffix == ".py":
        return {"spec.py": text}
    blocks = FILE_BLOCK.findall(text.partition("\n## Fixed\n")[0])
    return {title or "spec.py": code for title, code in blocks}


def is_accepted(path: Path) -> bool:
    try:
        prepare_single_spec(str(path), ())
    except ModelcheckError:
        return False
    return True


def fails_when_run(path: Path) -> bool:
    try:
        program = prepare_single_spec(str(path), ()).program
        result = explore(program, Options(Limits(depth=2), keep_going=True), None)
    except ModelcheckError:
        return True
    verdicts = {claim.name: claim.verdict for claim in result.properties}
    return isinstance(verdicts["evaluation"], Violated)


def give_up(*_: object, **_options: object) -> None:
    raise RecursionError


@pytest.mark.thorough
def test_the_examples_are_valid_on_all_paths_or_on_none(tmp_path, monkeypatch):
    differing = set()
    for example in EXAMPLES:
        files, folder = example_files(example), tmp_path / example.name.replace(".", "_")
        if example.stem in NOT_COMPARED or "spec.py" not in files:
            continue
        files["with_float.py"] = re.sub(
            r"(?m)^class \w+\(Spec\):\n", r"\g<0>    fraction: float = 0.5\n", files["spec.py"]
        )
        for name, text in files.items():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).write_text(text, "utf-8")
        is_valid = is_accepted(folder / "spec.py")
        assert is_accepted(folder / "with_float.py") == is_valid, example.name
        with monkeypatch.context() as patch:
            patch.setattr(tiers, "try_lower", give_up)
            if is_accepted(folder / "spec.py") != is_valid:
                differing.add(example.stem)
                if example.stem in FAILS_WHEN_RUN:
                    assert fails_when_run(folder / "spec.py"), example.name
    assert differing == {*FAILS_WHEN_RUN, *MISSED_BY_THE_TIER}


HEADER = """
from modelcheck import *
F = 1
class Base:
    def __init__(self) -> None: self.sold = 0
class Desk(Base):
    def sell(self, seats: int) -> None: self.sold = (self.sold + 1) % seats
class Switch(Component):
    on: bool
    def __init__(self) -> None: self.on = False
class Lamp(Spec):
    on: bool = False
    @action
    def switch(self) -> None: self.on = not self.on
class Tray(Spec):
    items: list[int] = []
    @action
    def swap(self) -> None: self.items = [] if self.items else [1]
class Hall(Spec):
    seats: int = 3
    nodes: list[int] = [0, 1, 2, 3]
    desk: Desk = Desk()
    @action(fair="weak")
    def sell(self) -> None: self.desk.sell(self.seats)
"""
QUORUM = "@assume\ndef quorum(self) -> bool: return len(self.nodes) >= 3 * F + 1\n"
SEATS = "@assume\ndef has_seats(self) -> bool: return self.seats > 2\n"
INIT = "def __init__(self) -> None: "
MAPPING = "@refines(Lamp)\ndef as_lamp(self, lamp: Lamp) -> None:\n"
GUARDED = "def fits(self) -> bool:\n    require(self.desk.sold < {})\n    return True"
CLEARING = """
@invariant
def fits(self) -> bool:
    nodes = self.nodes
    if self.desk.sold == {}: nodes.clear()
    return True"""

HOLDS, FALSE_ASSUMPTION, RAISES = "exit 0", "exit 10", "raises"
MEMBERS = {
    "assumed default": (SEATS, HOLDS),
    "assumed length": (QUORUM, HOLDS),
    "false assumption": (QUORUM.replace("+ 1", "+ 2"), FALSE_ASSUMPTION),
    "default set again": (f"{SEATS}{INIT}self.seats = 2 * F + 1", HOLDS),
    "default replaced": (f"{SEATS}{INIT}self.seats = 2", "error[MC199]"),
    "default replaced on one path": (f"{SEATS}{INIT}self.seats = oneof([2, 3])", "error[MC199]"),
    "default mutated": (f"{QUORUM}{INIT}self.nodes.pop()", "error[MC199]"),
    "false only of the default": (
        f"{SEATS.replace('2', '3')}{INIT}self.seats = 4",
        "error[MC199]",
    ),
    "true require": ("@invariant\n" + GUARDED.format(3), HOLDS),
    "false require": ("@invariant\n" + GUARDED.format(2), RAISES),
    "false require in a goal": ("@recoverable\n" + GUARDED.format(0), RAISES),
    "false require in a constraint": ("@constraint\n" + GUARDED.format(2), RAISES),
    "false require in a predicate": (
        GUARDED.format(2) + "\n@temporal\ndef ok(self) -> Formula: return always(self.fits)",
        RAISES,
    ),
    "false require in a formula": (
        "@temporal\ndef ok(self) -> Formula:\n    require(F > 1)\n    return always(lambda: False)",
        RAISES,
    ),
    "unused helper with a value": ("def free(self) -> int: return self.seats", HOLDS),
    "unreached write in a claim": (CLEARING.format(9), HOLDS),
    "write in a claim": (CLEARING.format(2), "exit 150"),
    "write to a component": (
        "switch: Switch = Switch()\n@action\ndef press(self) -> None: self.switch.on = True",
        HOLDS,
    ),
    "write to a component is checked": (
        (
            "switch: Switch = Switch()\n@action\ndef press(self) -> None: self.switch.on = True\n"
            "@invariant\ndef off(self) -> bool: return not self.switch.on"
        ),
        "violated",
    ),
    "misspelt actor of an object": (
        (
            'desks: list[Desk] = [Desk()]\n@action(by="dsk")\n'
            "def use(self, desk: Desk) -> None: require(desk in self.desks)"
        ),
        HOLDS,
    ),
    "old of a component": (
        (
            "switch: Switch = Switch()\n@step_invariant\n"
            "def same(self) -> bool: return old(self.switch).on == self.switch.on"
        ),
        HOLDS,
    ),
    "old of a float": (
        "x: float = 0.5\n@step_invariant\ndef moves(self) -> bool: return self.x != old(self.x)",
        RAISES,
    ),
    "late binding of a float": (
        (
            "@temporal\ndef visits(self) -> Formula:\n"
            "    return all_of(*(eventually(lambda: self.desk.sold > x) for x in (9.5, 0.5)))"
        ),
        "error[MC242]",
    ),
    "early binding of a float": (
        (
            "@temporal\ndef visits(self) -> Formula:\n"
            "    return all_of(*(eventually(lambda x=x: self.desk.sold > x) for x in (1.5, 0.5)))"
        ),
        HOLDS,
    ),
    "binding by an enclosing lambda": (
        (
            "@temporal\ndef visits(self) -> Formula: return all_of(*(\n"
            "    (lambda x: eventually(lambda: self.desk.sold > x))(x) for x in (1.5, 0.5)))"
        ),
        HOLDS,
    ),
    "mapping extends a default": (
        (
            "@refines(Tray)\ndef as_tray(self, tray: Tray) -> None:\n"
            "    if self.desk.sold: tray.items.append(1)"
        ),
        HOLDS,
    ),
    "mapping keeps a default": (f"{MAPPING}    if self.desk.sold: lamp.on = True", HOLDS),
    "mapping reads its result": (
        f"{MAPPING}    lamp.on = False\n    lamp.on |= self.desk.sold == 1",
        HOLDS,
    ),
}


@pytest.mark.mostly_thorough
@pytest.mark.parametrize("field", ["", "fraction: float = 0.5"], ids=["plain", "float"])
@pytest.mark.parametrize("name", MEMBERS)
def test_a_spec_has_the_same_outcome_with_a_field_that_does_not_compile(
    name, field, tmp_path, capsys
):
    members, expected = MEMBERS[name]
    path = tmp_path / "spec.py"
    body = "".join(f"    {line}\n" for line in [field, *members.splitlines()])
    path.write_text(HEADER + body, "utf-8")
    code = run(["check", f"{path}::Hall"])
    assert expected in "".join(capsys.readouterr()) + f"exit {code:d}"
    assert (code == 0) == (expected == HOLDS)
