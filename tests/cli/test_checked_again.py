"""A check that was made before is made again without reading the spec, and says the same."""

from __future__ import annotations

import importlib
import json
import re
import sys
from pathlib import Path

import annotated_types
import pytest

from modelcheck.commands import check as checking
from modelcheck.commands import remembering
from modelcheck.commands.again import check
from modelcheck.commands.common.engine_options import Engine, EngineOptions
from modelcheck.commands.common.request import CheckRequest
from modelcheck.explicit.limits import TimeLimitExceeded
from modelcheck.explicit.liveness import checker
from modelcheck.report.json_report import json_report
from modelcheck.report.results.outcome import Outcome
from modelcheck.report.terminal.layout import RenderOptions
from modelcheck.report.terminal.style import no_color
from modelcheck.report.text.check import text_report
from modelcheck.semantics.results.verdict import Limits
from modelcheck.source.exit_codes import ExitCode

SPECS = Path(__file__).parents[2] / "specs"
NATIVE = EngineOptions(Engine.NATIVE, workers=1)

SHOP = """\
from __future__ import annotations

from typing import Annotated, Final

from annotated_types import Interval
from settings import MOST_TRIES, Clerk, Stage

from modelcheck.lang import Spec, action, final, init, invariant, require

MORE: Final[int] = 0
LIMIT: Final[int] = max(MOST_TRIES, len(Clerk), len(Stage)) + MORE


class Payment(Spec):
    tries: Annotated[int, Interval(ge=0, le=9)]

    @init
    def start(self) -> None:
        self.tries = 0

    @action
    def retry(self) -> None:
        require(self.tries < LIMIT)
        self.tries += 1

    @final
    def given_up(self) -> bool:
        return self.tries == LIMIT

    @invariant
    def bank_allows_it(self) -> bool:
        return self.tries <= 3
"""
COUNT = """\
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Spec, action, final, init, invariant, require


class Count(Spec):
    n: Annotated[int, Interval(ge=0, le=69)]

    @init
    def start(self) -> None:
        self.n = 0

    @action
    def count(self) -> None:
        require(self.n < 69)
        self.n += 1

    @final
    def over(self) -> bool:
        return self.n == 69
"""
SETTINGS = """\
from enum import Enum

from modelcheck.lang import Symmetric

MOST_TRIES = 3


class Clerk(Symmetric, size=3): ...


class Stage(Enum):
    ASKED = 1
    SENT = 2
"""


@pytest.fixture(autouse=True)
def _kept(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep what is kept for this test alone, also of files that were written just now."""
    monkeypatch.setenv("MODELCHECK_CACHE", str(tmp_path / "kept"))
    monkeypatch.setattr(remembering, "_TICK_NS", -(10**12))


@pytest.fixture
def read(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Give the specs that were read, as they are."""
    specs: list[str] = []
    really = checking.check

    def noting(request: CheckRequest, *rest: object) -> object:
        specs.append(request.spec)
        return really(request, *rest)

    monkeypatch.setattr(checking, "check", noting)
    return specs


@pytest.fixture
def shop(tmp_path: Path) -> Path:
    (tmp_path / "payment.py").write_text(SHOP)
    (tmp_path / "settings.py").write_text(SETTINGS)
    return tmp_path


def told(request: CheckRequest) -> list[str]:
    (found,) = check(request)
    assert isinstance(found, Outcome)
    assert found.engine == "native"
    texts = [text_report(found, RenderOptions(100, no_color)), json_report(found)]
    return [re.sub(r'time .*|"seconds":.*', "", each) for each in texts]


@pytest.mark.parametrize(
    ("spec", "options"),
    [
        ("isis.py", {}),
        ("isis.py::WithoutTieBreak", {"keep_going": True}),
        ("two_phase_commit.py", {"given": (("ResourceManager", "2"),)}),
        ("two_phase_commit.py", {"limits": Limits(depth=3)}),
        (
            "eager_reliable_broadcast.py",
            {"means": EngineOptions(Engine.NATIVE, is_symmetric=False)},
        ),
    ],
)
def test_it_says_the_same_without_reading_the_spec(
    read: list[str], spec: str, options: dict[str, object]
) -> None:
    request = CheckRequest(**{"spec": str(SPECS / spec), "means": NATIVE, **options})
    first = told(request)
    assert told(request) == first
    assert read == [request.spec]


def test_another_question_is_another(read: list[str], shop: Path) -> None:
    spec = str(shop / "payment.py")
    requests = [
        CheckRequest(spec, means=NATIVE),
        CheckRequest(spec, (("MORE", "1"),), means=NATIVE),
        CheckRequest(spec, properties=("bank_allows_it",), means=NATIVE),
        CheckRequest(spec, keep_going=True, means=NATIVE),
        CheckRequest(spec, limits=Limits(states=2), means=NATIVE),
        CheckRequest(f"{spec}::Payment", means=NATIVE),
    ]
    answers = [told(each) for each in requests]
    assert len(read) == len(requests)
    assert [told(each) for each in requests] == answers
    assert len(read) == len(requests)


def test_what_is_asked_of_many_claims_is_answered_for_these(
    read: list[str], tmp_path: Path
) -> None:
    spec = tmp_path / "tries.py"
    names = [f"not_{number}" for number in range(70)]
    claims = [
        f"    @invariant\n    def {name}(self) -> bool: return self.n != 69" for name in names
    ]
    spec.write_text("\n".join([COUNT, *claims]))
    request = CheckRequest(str(spec), properties=tuple(names[-2:]), keep_going=True, means=NATIVE)
    first = told(request)
    assert first[0].count("violated") == 2
    assert told(request) == first
    assert read == [request.spec]


@pytest.mark.parametrize(
    ("file", "before", "after"),
    [
        ("payment.py", "+ MORE", "+ 1"),
        ("settings.py", "MOST_TRIES = 3", "MOST_TRIES = 4"),
        ("settings.py", "size=3", "size=4"),
        ("settings.py", "SENT = 2", "SENT = 2; LOST = 3; FOUND = 4"),
    ],
)
def test_a_change_of_a_file_is_seen(
    read: list[str], shop: Path, file: str, before: str, after: str
) -> None:
    request = CheckRequest(str(shop / "payment.py"), means=NATIVE)
    assert "holds      bank_allows_it" in told(request)[0]
    text = (shop / file).read_text()
    (shop / file).write_text(text.replace(before, after))
    assert "violated   bank_allows_it" in told(request)[0]
    (shop / file).write_text(text)
    assert "holds      bank_allows_it" in told(request)[0]
    assert len(read) == 3


def test_a_module_that_takes_the_place_of_another_is_seen(read: list[str], shop: Path) -> None:
    request = CheckRequest(str(shop / "payment.py"), means=NATIVE)
    told(request)
    (shop / "settings").mkdir()
    (shop / "settings/__init__.py").write_text(SETTINGS.replace("= 3", "= 4"))
    assert "violated   bank_allows_it" in told(request)[0]
    assert len(read) == 2


def test_another_release_of_a_package_is_seen(
    read: list[str], shop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    request = CheckRequest(str(shop / "payment.py"), means=NATIVE)
    told(request)
    told(request)
    assert len(read) == 1
    elsewhere = shop / "elsewhere"
    elsewhere.mkdir()
    (elsewhere / "annotated_types.py").write_text(Path(annotated_types.__file__).read_text())
    monkeypatch.setattr(sys, "path", [str(elsewhere), *sys.path])
    importlib.invalidate_caches()
    told(request)
    assert len(read) == 2


@pytest.mark.parametrize(
    "value", ['int(os.environ["TRIES"])', 'int(Path(__file__).with_name("tries").read_text())']
)
def test_what_is_read_from_elsewhere_is_read_each_time(
    read: list[str], shop: Path, monkeypatch: pytest.MonkeyPatch, value: str
) -> None:
    text = SETTINGS.replace("MOST_TRIES = 3", f"MOST_TRIES = {value}")
    (shop / "settings.py").write_text(f"import os\nfrom pathlib import Path\n{text}")
    request = CheckRequest(str(shop / "payment.py"), means=NATIVE)
    for tries, verdict in (("3", "holds   "), ("4", "violated"), ("3", "holds   ")):
        monkeypatch.setenv("TRIES", tries)
        (shop / "tries").write_text(tries)
        assert f"{verdict}   bank_allows_it" in told(request)[0]
    assert len(read) == 3


def test_of_a_file_that_may_have_changed_meanwhile_nothing_is_kept(
    read: list[str], shop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(remembering, "_TICK_NS", 10**12)
    request = CheckRequest(str(shop / "payment.py"), means=NATIVE)
    assert told(request) == told(request)
    assert len(read) == 2


def test_another_checker_reads_the_spec_itself(
    read: list[str], shop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    request = CheckRequest(str(shop / "payment.py"), means=NATIVE)
    told(request)
    monkeypatch.setattr(remembering, "build_id", lambda: "another")
    told(request)
    assert len(read) == 2


def test_where_nothing_is_compiled_the_spec_is_read(
    read: list[str], shop: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # What is kept refers to compiled code, and was read before LLVM was known to load.
    request = CheckRequest(str(shop / "payment.py"), means=NATIVE)
    told(request)
    monkeypatch.setattr(
        remembering, "native_unavailable_reason", lambda: "llvmlite is not installed"
    )
    told(request)
    assert len(read) == 2


@pytest.mark.parametrize(
    ("guard", "lemma"),
    [("True", "self.n < 1"), ("self.n < 69", "1 // (1 - self.n) > 0")],
    ids=["the variant raises", "the lemma raises"],
)
def test_a_variant_with_lemmas_has_the_same_json_when_it_is_checked_again(
    tmp_path: Path, guard: str, lemma: str
) -> None:
    path = tmp_path / "count.py"
    path.write_text(
        COUNT.replace("invariant, require", "invariant, require, variant")
        + f"""
    @invariant(lemma=True)
    def low(self) -> bool:
        return {lemma}


@variant(breaks="evaluation")
class Other(Count):
    @action
    def count(self) -> None:
        require({guard})
        self.n += 1
""",
        encoding="utf-8",
    )

    def report() -> tuple[object, object]:
        (outcome,) = check(CheckRequest(f"{path}::Other", means=NATIVE, lists_lemmas=True))
        assert isinstance(outcome, Outcome)
        return outcome.exit_code, json.loads(json_report(outcome))["properties"]

    assert report() == report()


def test_a_timeout_after_the_last_liveness_verdict_is_not_cached(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    path = tmp_path / "count.py"
    text = COUNT.replace("import Spec,", "import Formula, Spec, eventually, temporal,")
    path.write_text(
        text.replace("@action", '@action(fair="weak")')
        + """
    @temporal
    def ends(self) -> Formula:
        return eventually(lambda: self.n == 69)
""",
        encoding="utf-8",
    )

    def exit_code() -> ExitCode:
        (outcome,) = check(CheckRequest(str(path), means=NATIVE))
        return outcome.exit_code

    def time_out(_: object) -> None:
        raise TimeLimitExceeded

    with monkeypatch.context() as patch:
        patch.setattr(checker, "empty_fairness_sets", time_out)
        assert exit_code() == ExitCode.INCONCLUSIVE
    assert exit_code() == ExitCode.HOLDS
