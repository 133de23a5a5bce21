"""Lemmas: invariants marked `lemma=True`, which support proofs and are checked like claims."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from modelcheck.cli.main import run
from modelcheck.commands.check.command import check
from modelcheck.commands.doc import SpecPage, generate_pages
from modelcheck.commands.replay.command import find_trace
from modelcheck.compiler.pipeline import lower
from modelcheck.engines.options import SearchFlags
from modelcheck.ir.printer.modules import show_normal, show_typed
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.passes.normal_form import normalise
from modelcheck.results.outcome import Outcome
from modelcheck.results.verdict import Violated
from modelcheck.runner.request import CheckRequest
from modelcheck.source.exit_codes import ExitCode

SPEC = '''from __future__ import annotations

from typing import Annotated

from annotated_types import Interval
from modelcheck.lang import Spec, action, init, invariant, require, variant


class Lamp(Spec):
    """A lamp that goes out after two hours."""

    hours: Annotated[int, Interval(ge=0, le=5)]

    @init
    def start(self) -> None:
        self.hours = 0

    @action
    def wait(self) -> None:
        require(self.hours < 2)
        self.hours += 1

    @action
    def switch(self) -> None:
        self.hours = 0

    @invariant
    def lit(self) -> bool:
        return self.hours < LIMIT

    @invariant(lemma=True)
    def short(self) -> bool:
        """It is not on for long."""
        return self.hours <= 2

    @invariant()
    def known(self) -> bool:
        return self.hours >= 0


@variant(breaks="lit")
class Slow(Lamp):
    """It goes out later."""

    @action
    def wait(self) -> None:
        require(self.hours < 4)
        self.hours += 1
'''


def write_lamp(folder: Path, limit: int = 3) -> Path:
    path = folder / "lamp.py"
    path.write_text(SPEC.replace("LIMIT", str(limit)), encoding="utf-8")
    return path


def check_outcomes(spec: str, variant: str | None = None) -> list[Outcome]:
    results = list(check(CheckRequest(spec, variant=variant, flags=SearchFlags(keep_going=True))))
    return [each for each in results if isinstance(each, Outcome)]


def test_only_an_invariant_with_lemma_true_is_a_lemma(tmp_path: Path) -> None:
    module = lower(load_spec_file(write_lamp(tmp_path), {}), "Lamp").module
    normal = normalise(module)
    assert [each.name for each in module.claims if each.lemma] == ["short"]
    assert [each.name for each in normal.claims if each.lemma] == ["short"]
    for text in (show_typed(module), show_normal(normal)):
        assert "\nlemma short()" in text
        assert "\ninvariant known()" in text


@pytest.mark.thorough
def test_a_variant_need_not_declare_the_lemma_it_violates(tmp_path: Path) -> None:
    _, variant = check_outcomes(str(write_lamp(tmp_path)), variant="all")
    assert variant.declared is not None
    assert variant.declared.found == ("lit",)
    assert variant.exit_code == ExitCode.HOLDS


@pytest.mark.thorough
def test_a_variant_shows_its_declared_claim_instead_of_a_lemma_violated_earlier(
    tmp_path: Path,
) -> None:
    spec = f"{write_lamp(tmp_path, limit=4)}::Slow"
    for named, expected in (((), "lit"), (("short",), "short")):
        (outcome,) = check(CheckRequest(spec, properties=named))
        assert isinstance(outcome, Outcome)
        verdicts = {each.name: each.verdict for each in outcome.result.properties}
        assert [name for name in verdicts if isinstance(verdicts[name], Violated)] == [expected]
        assert find_trace(spec, (), named[0] if named else None).name == expected


@pytest.mark.thorough
@pytest.mark.parametrize("command", ["check", "bmc", "simulate --seed 1"])
def test_the_json_of_a_variant_lists_its_lemmas_after_the_claim_that_is_shown(
    tmp_path, capsys, command
):
    spec = f"{write_lamp(tmp_path, limit=4)}::Slow"
    assert run([*command.split(), spec, "--json"]) == ExitCode.SAFETY
    report = capsys.readouterr().out
    listed = json.loads(report)["properties"]
    violated = [(each["name"], each["depth"]) for each in listed if each["verdict"] == "violated"]
    assert violated == [("lit", 4), ("short", 3)]
    saved = tmp_path / "run.json"
    saved.write_text(report)
    for options, steps in (([], 4), (["--property", "short"], 3)):
        run(["replay", spec, str(saved), *options])
        assert f"{steps} steps of Slow" in capsys.readouterr().out


MANIFEST = """
[models.default]
time = "fast"
result = "success"
distinctStates = 3
totalStates = 6
stateDepth = 2
holds = ["lit", "short", "known"]

[models.default.twins.Slow]
result = "safety failure"
distinctStates = 5
totalStates = 10
stateDepth = 4
violated = { lit = 3, short = 3 }
"""


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("violated", "code"),
    [
        ("{ lit = 3, short = 3 }", ExitCode.HOLDS),
        ("{ lit = 3 }", ExitCode.UNREACHED),
        ("{ short = 3 }", ExitCode.UNREACHED),
        ("{ lit = 3, short = 3, known = 3 }", ExitCode.UNREACHED),
    ],
)
def test_a_manifest_lists_the_lemmas_that_a_variant_violates(
    violated: str, code: ExitCode, tmp_path: Path
) -> None:
    path = write_lamp(tmp_path)
    text = MANIFEST.replace("{ lit = 3, short = 3 }", violated)
    path.with_suffix(".toml").write_text(text, encoding="utf-8")
    assert run(["gate", str(path), "--workers", "1"]) == code


def test_a_lemma_that_is_false_is_a_violated_claim(tmp_path: Path) -> None:
    (outcome,) = check_outcomes(f"{write_lamp(tmp_path, limit=9)}::Slow")
    assert outcome.exit_code == ExitCode.SAFETY
    (violated,) = (each for each in outcome.result.properties if isinstance(each.verdict, Violated))
    assert violated.name == "short"


@pytest.mark.thorough
def test_the_page_of_a_spec_has_a_section_for_lemmas(tmp_path: Path) -> None:
    (page,) = generate_pages(str(write_lamp(tmp_path)))
    assert isinstance(page, SpecPage)
    claims, lemmas = page.text.split("## Lemmas")
    assert "`known()`" in claims
    assert "`short()`" not in claims
    assert "### `short()`\n\nIt is not on for long." in lemmas
