"""A guard in a helper whose result is assigned bounds a parameter, if nothing else does."""

from __future__ import annotations

from pathlib import Path
from textwrap import indent
from typing import Final

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.check.command import check
from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import Engine, EngineOptions
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.results.outcome import Outcome
from modelcheck.runner.request import CheckRequest
from modelcheck.runner.spec_loading import RejectedSpec

SPEC: Final = """
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from modelcheck import Spec, action, require

NAMES = ["a", "b"]


class Address(NamedTuple):
    name: Literal["a", "b", "c"]


@dataclass
class Node:
    awake: bool = False
    inbox: set[int] = field(default_factory=lambda: {{1, 2}})


class Cluster(Spec):
    nodes: dict[str, Node] = {{name: Node() for name in ["a", "b", "c"]}}
    is_used: bool = False

    def known(self, name: str) -> Node:
        require(name in NAMES)
        return self.nodes[name]

    def live(self, name: str):
{getter}

    @action
    def toggle(self, {parameters}) -> None:
{body}

    @action
    def idle(self) -> None:
        self.known("a")
{extra}
"""
GUARD: Final = "require(name in NAMES)\n"
RETURN: Final = "return self.nodes[name]"
TOGGLE: Final = "node = self.live(name)\nnode.awake = not node.awake"
TAKE: Final = "node = self.live(name)\nrequire(m in node.inbox)\nnode.inbox.discard(m)"
NOT_COMPILED: Final = "\n        self.is_used = bool(float(self.is_used) ** 0.5 * 1j)"


def write(
    folder: Path, getter: str, body: str = TOGGLE, extra: str = "", parameters: str = ""
) -> Path:
    parameters = parameters or ("name: str, m: int" if "(m " in body else "name: str")
    getter, body = indent(getter, " " * 8), indent(body, " " * 8)
    path = folder / "cluster.py"
    text = SPEC.format(getter=getter, body=body, extra=extra, parameters=parameters)
    path.write_text(text, encoding="utf-8")
    return path


def result(spec: object, engine: Engine = Engine.AUTO) -> Outcome | RejectedSpec:
    (only,) = check(CheckRequest(str(spec), engine_options=EngineOptions(engine)))
    return only


def states(spec: object, engine: Engine = Engine.AUTO) -> int:
    outcome = result(spec, engine)
    assert isinstance(outcome, Outcome)
    assert outcome.exit_code == 0
    return outcome.result.statistics.distinct


@pytest.mark.parametrize(
    ("getter", "body", "count"),
    [
        (GUARD + RETURN, TOGGLE, 4),
        (GUARD + RETURN, TOGGLE.replace("node =", "node: Node ="), 4),
        ("return self.known(name)", TOGGLE, 4),
        ("node = self.known(name)\nrequire(not node.awake)\nreturn node", TOGGLE, 4),
        (GUARD + "self.is_used = True\n" + RETURN, TOGGLE, 5),
        (GUARD + RETURN, TAKE, 16),
        # The result of `known` is not that of `live`, which is always the third node.
        ("self.known(name)\nreturn self.nodes['c']", TOGGLE, 2),
    ],
)
def test_both_engines_and_tiers_take_the_values_from_a_getter(
    getter: str, body: str, count: int, tmp_path: Path
) -> None:
    path = write(tmp_path, getter, body)
    assert states(path, Engine.NATIVE) == states(path, Engine.PYTHON) == count
    assert states(write(tmp_path, getter, body, NOT_COMPILED)) == count


@pytest.mark.parametrize(
    ("getter", "body"),
    [
        ("self.is_used = True\n" + GUARD + RETURN, TOGGLE),
        ("if self.is_used:\n    " + GUARD + RETURN, TOGGLE),
        ("if name == 'c':\n    " + RETURN + "\n" + GUARD + RETURN, TOGGLE),
        ("assert name != 'c'\n" + GUARD + RETURN, TOGGLE),
        ("name = 'a'\n" + GUARD + RETURN, TOGGLE),
        (GUARD + "yield name", "names = self.live(name)\nself.is_used = True"),
        (GUARD + RETURN, "self.is_used = True\n" + TOGGLE),
        (GUARD + RETURN, "node = self.live(name) if self.is_used else None"),
        (GUARD + "self.nodes[name].inbox.add(3)\n" + RETURN, TAKE),
        ("self.known(name)\nself.nodes[name].inbox.add(3)\n" + RETURN, TAKE),
    ],
)
def test_a_guard_that_may_not_come_first_bounds_nothing(
    getter: str, body: str, tmp_path: Path
) -> None:
    rejected = result(write(tmp_path, getter, body))
    assert isinstance(rejected, RejectedSpec)
    assert "MC161" in {diagnostic.code for diagnostic in rejected.error.diagnostics}


def test_a_subclass_has_the_values_of_its_own_getter(tmp_path: Path) -> None:
    extra = (
        "\n\nclass Wider(Cluster):\n    def live(self, name: str):\n"
        f"        require(name in self.nodes)\n        {RETURN}"
    )
    path = write(tmp_path, GUARD + RETURN, extra=extra)
    assert (states(f"{path}::Cluster"), states(f"{path}::Wider")) == (4, 8)


def test_a_parameter_with_a_finite_type_gets_no_domain_from_a_getter(tmp_path: Path) -> None:
    extra = (
        "\n    def at(self, to: Address) -> Node:\n"
        "        require(to in [Address('a')])\n        return self.live(to.name)"
    )
    body = "node = self.at(to)\nnode.awake = True"
    spec = lower(load_spec_file(write(tmp_path, RETURN, body, extra, "to: Address"), {}), "Cluster")
    assert not spec.domains


def test_an_error_that_two_classes_share_is_printed_once(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    extra = (
        "\n\nclass Same(Cluster): ...\n\n\nclass Worse(Cluster):\n"
        "    @action\n    def turn(self, level: int) -> None: ..."
    )
    assert run(["check", str(write(tmp_path, RETURN, extra=extra))]) == 150
    errors = capsys.readouterr().err
    assert (errors.count("parameter `name`"), errors.count("parameter `level`")) == (1, 1)
