"""`--report html`: a self-contained page that escapes all text from the spec."""

from __future__ import annotations

from html.parser import HTMLParser
from pathlib import Path
from typing import TYPE_CHECKING

import pytest
from support.sample_specs import COUNTER_SPEC, SPEC, write_room_spec
from support.special_text import HOSTILE, VISIBLE

from modelcheck.cli.main import run

if TYPE_CHECKING:
    from playwright.sync_api import Page

SPECS = Path(__file__).parents[3] / "specs"


@pytest.fixture(autouse=True)
def here(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_room_spec(tmp_path)
    text = SPEC.replace("At most one lamp burns.", HOSTILE).replace(
        "Switch a lamp on in the dark.", HOSTILE
    )
    assert text.count(HOSTILE) == 2
    Path("hostile.py").write_text(text, encoding="utf-8")


class ElementCollector(HTMLParser):
    """Collects the tags and attributes of a page."""

    def __init__(self, text: str) -> None:
        super().__init__()
        self.tags: list[str] = []
        self.attributes: list[tuple[str, str | None]] = []
        self.feed(text)
        self.close()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        self.tags.append(tag)
        self.attributes += attrs


def html_report(words: str, code: int = 12) -> str:
    assert run([*words.split(), "--report", "html", "-o", "run.html"]) == code
    return Path("run.html").read_text(encoding="utf-8")


@pytest.mark.thorough
def test_text_from_a_spec_cannot_add_elements_to_the_page() -> None:
    plain = ElementCollector(html_report("check room.py::Bright"))
    hostile = ElementCollector(html_report("check hostile.py::Bright"))
    assert hostile.tags == plain.tags
    assert not [name for name, _ in hostile.attributes if name.startswith("on")]


def test_the_page_needs_no_network() -> None:
    text = html_report("check room.py::Bright")
    assert "default-src 'none'" in text
    loading = {"src", "href", "srcset", "data", "action"}
    assert not [each for each in ElementCollector(text).attributes if each[0] in loading]
    assert "@import" not in text
    assert "url(http" not in text


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "code", "expected"),
    [
        ("check room.py", 0, "Holds:"),
        ("check room.py --max-depth 0", 20, "Inconclusive:"),
        pytest.param(
            f"check {SPECS / 'bracha_broadcast.py'} -p N=3",
            10,
            "enough_processes is false",
            id="false assumption",
        ),
        ("check none.py", 2, "no verdict (refused)"),
        ("bmc room.py::Bright --max-depth 3", 12, "Violated:"),
        ("prove room.py", 0, "by induction over 1 step"),
        ("simulate room.py::Bright --runs 20", 12, "Violated:"),
        ("sweep room.py -p Lamp=1..2", 0, "<strong>holds</strong>"),
    ],
)
def test_every_outcome_has_a_complete_page(words: str, code: int, expected: str) -> None:
    text = html_report(words, code)
    assert expected in text
    assert text.startswith("<!doctype html>")
    assert text.endswith("</html>\n")
    assert text.count("</html>") == 1


@pytest.mark.thorough
def test_a_counterexample_from_a_proof_shows_its_own_parameters() -> None:
    Path("few.py").write_text(COUNTER_SPEC, encoding="utf-8")
    text = html_report("prove few.py --for-all N --property small")
    assert "N = 5" in text
    assert "N=3" not in text


@pytest.mark.thorough
def test_all_specs_of_a_folder_are_on_one_page(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["check", ".", "--report", "html"]) == 0
    text = capsys.readouterr().out
    assert text.count("<!doctype html>") == 1
    assert "hostile.py::Room" in text
    assert "room.py::Room" in text


@pytest.mark.thorough
def test_a_browser_shows_hostile_markup_as_text(browser_tab: Page) -> None:
    html_report("check hostile.py::Bright")
    browser_tab.goto(Path("run.html").absolute().as_uri())
    assert VISIBLE in browser_tab.inner_text("h1")
    html_report("check hostile.py", 0)
    browser_tab.goto(Path("run.html").absolute().as_uri())
    browser_tab.click("summary")
    assert browser_tab.inner_text(".side .says") == VISIBLE
    assert VISIBLE in browser_tab.inner_text(".known")


@pytest.mark.thorough
def test_the_keyboard_steps_through_the_trace(browser_tab: Page) -> None:
    html_report("check room.py::Bright")
    browser_tab.goto(Path("run.html").absolute().as_uri())
    slider = browser_tab.get_by_role("slider", name="Step")
    assert browser_tab.inner_text(".bar h2").startswith("Step 2 at Lamp2: switch_on")
    assert "the claim is violated" in (slider.get_attribute("aria-valuetext") or "")
    browser_tab.keyboard.press("ArrowLeft")
    assert browser_tab.inner_text(".bar h2").startswith("Step 1 at Lamp1: switch_on")
    assert browser_tab.inner_text(".truths td:nth-child(2)") == "true"
    slider.focus()
    browser_tab.keyboard.press("ArrowDown")
    assert browser_tab.inner_text(".bar h2").startswith("Step 2")
    assert browser_tab.url.endswith("#Bright.one_lamp/2")


@pytest.mark.thorough
def test_stepping_past_the_end_of_a_lasso_returns_to_the_loop_start(browser_tab: Page) -> None:
    html_report(f"check {SPECS / 'perfect_links.py'}::WeaklyFairLink", 13)
    browser_tab.goto(Path("run.html").absolute().as_uri())
    assert "steps 2 to 3 repeat forever" in browser_tab.inner_text(".again")
    assert browser_tab.inner_text(".bar h2").startswith("Step 3")
    browser_tab.keyboard.press("ArrowRight")
    assert browser_tab.inner_text(".bar h2").startswith("Step 2")


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("words", "code"),
    [
        ("check hostile.py::Bright -p Lamp=8", 12),
        pytest.param(
            f"check {SPECS / 'virtual_synchrony.py'}::AcceptFromExcluded", 12, id="library spec"
        ),
        ("sweep room.py -p Lamp=1..6", 0),
    ],
)
def test_a_phone_needs_no_horizontal_scrolling(browser_tab: Page, words: str, code: int) -> None:
    html_report(words, code)
    browser_tab.set_viewport_size({"width": 390, "height": 800})
    browser_tab.goto(Path("run.html").absolute().as_uri())
    assert browser_tab.evaluate("document.documentElement.scrollWidth") <= 390


@pytest.mark.thorough
def test_the_diagram_has_a_text_alternative_for_screen_readers(browser_tab: Page) -> None:
    html_report(f"check {SPECS / 'isis.py'}::WithoutTieBreak")
    browser_tab.goto(Path("run.html").absolute().as_uri())
    steps = browser_tab.get_by_role("region", name="Trace, one step per line").get_by_role(
        "listitem"
    )
    assert "delivers Message" in (steps.nth(12).text_content() or "")
    assert "the claim is violated" in (steps.nth(12).text_content() or "")


@pytest.mark.thorough
def test_a_step_adds_little_to_the_page() -> None:
    text = html_report(f"check {SPECS / 'isis.py'}::WithoutTieBreak")
    assert len(text.encode()) / text.count("<li data-step=") * 60 < 1_000_000


@pytest.mark.thorough
def test_the_page_labels_its_arrows_and_explains_its_bars(browser_tab: Page) -> None:
    html_report(f"check {SPECS / 'leases.py'}::WithoutFencing")
    browser_tab.goto(Path("run.html").absolute().as_uri())
    assert browser_tab.locator(".label").all_inner_texts() == ["Write", "Write"]
    assert "the claim is violated" in browser_tab.inner_text(".run .legend")
    legend = browser_tab.locator(".side .legend span").all_inner_texts()
    assert legend == ["one mark per step:", "holds", "violated", "no value", "this step"]
    assert "Write(token=1) received from Client1, sent in step 2" in browser_tab.inner_text(".side")
    browser_tab.click('li[data-step="2"]')
    assert "read hour = 0" in browser_tab.inner_text("li.on")
    assert "hour = 0 overwritten in step 3" in browser_tab.inner_text(".side")
