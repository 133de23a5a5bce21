"""The page of `mc explore`, driven in headless Chromium against the real server."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest
from support.documents.doc_examples import DOCS, ROOT, console_sessions
from support.explorer import serve
from support.special_text import HOSTILE, VISIBLE

from modelcheck.cli.main import run

if TYPE_CHECKING:
    from playwright.sync_api import Locator, Page, Route

pytestmark = pytest.mark.thorough

ISIS = ROOT / "specs" / "isis.py"
EXAMPLE = ROOT / "specs" / "traces" / "isis_lecture_example.json"
EXAMPLE_STEPS = [
    ("Message1", "multicast"),
    ("Message2", "multicast"),
    ("Receiver1", "propose(Message1)"),
    ("Receiver1", "propose(Message2)"),
    ("Receiver2", "propose(Message2)"),
    ("Receiver2", "propose(Message1)"),
    ("Message1", "collect(Proposal(Message1, Priority(2, Receiver1)))"),
    ("Message1", "collect(Proposal(Message1, Priority(3, Receiver2)))"),
    ("Message2", "collect(Proposal(Message2, Priority(3, Receiver1)))"),
    ("Message2", "collect(Proposal(Message2, Priority(2, Receiver2)))"),
    ("Receiver1", "learn(Agreement(Message1, Receiver1, Priority(3, Receiver2)))"),
    ("Receiver1", "learn(Agreement(Message2, Receiver1, Priority(3, Receiver1)))"),
    ("Receiver2", "learn(Agreement(Message1, Receiver2, Priority(3, Receiver2)))"),
    ("Receiver2", "learn(Agreement(Message2, Receiver2, Priority(3, Receiver1)))"),
]
"""The steps of `EXAMPLE`: the process and the text of the button."""

LOCK = next(
    each.files["lock.py"]
    for each in console_sessions(DOCS / "tutorial" / "tutorial.md")
    if each.command == "check lock.py"
)
"""The tutorial's spec, with its bug and its first invariant."""

DIAL = f'''
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import Formula, Spec, action, eventually, init, oneof, temporal


class Dial(Spec):
    """{HOSTILE}"""

    number: int
    note: str

    @init
    def start(self) -> None:
        self.number = oneof([1, 2])
        self.note = ""

    @action
    def turn(self, to: Annotated[int, Interval(ge=0, le=2999)]) -> None:
        """{HOSTILE}"""
        self.number = to

    @action
    def write(self) -> None:
        self.note = oneof(['<img src=x> "a/b" + 100% #\\u202e'])

    @action
    def divide(self) -> None:
        self.number = 6 // (self.number - 2)

    @temporal
    def is_written(self) -> Formula:
        return eventually(lambda: self.note != "")
'''


class Explorer:
    """A tab with the page.  Each method returns once the page has caught up."""

    def __init__(self, tab: Page, url: str, *, with_marks: bool = False) -> None:
        self.tab = tab
        if not with_marks:  # They cost a search for each step.
            tab.route("**/marks", lambda route: route.fulfill(json={"cancelled": True}))
        tab.goto(url)
        self.settle()

    def settle(self) -> None:
        self.tab.evaluate("queue")

    def step(self, process: str, text: str) -> Locator:
        group = self.tab.get_by_role("group", name=process, exact=True)
        return group.get_by_role("button").filter(has_text=text)

    def take(self, *steps: tuple[str, str]) -> None:
        for process, text in steps:
            self.step(process, text).click()
            self.settle()

    def click(self, name: str) -> None:
        self.tab.get_by_role("button", name=name, exact=True).click()
        self.settle()

    def press(self, *keys: str) -> None:
        for each in keys:
            self.tab.keyboard.press(each)
            self.settle()

    def wait_for(self, selector: str, text: str) -> None:
        self.tab.locator(selector).filter(has_text=text).first.wait_for()
        self.settle()

    def text(self, selector: str) -> str:
        return " ".join(" ".join(self.tab.locator(selector).all_text_contents()).split())

    @property
    def actions(self) -> list[str]:
        """The actions of the diagram's steps, after the initial state."""
        calls = self.tab.locator(".chart li .call").all_text_contents()
        return [each.partition("(")[0].strip() for each in calls[1:]]


@pytest.fixture(scope="module")
def isis_url() -> Iterator[str]:
    with serve(ISIS, (("BASE", "1"),)) as url:
        yield url


@pytest.fixture
def isis(browser_tab: Page, isis_url: str) -> Explorer:
    return Explorer(browser_tab, isis_url)


@pytest.fixture(scope="module")
def lock_file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("lock") / "lock.py"
    path.write_text(LOCK, encoding="utf-8")
    return path


@pytest.fixture(scope="module")
def lock_url(lock_file: Path) -> Iterator[str]:
    with serve(lock_file) as url:
        yield url


def saved_steps(path: Path) -> list[dict[str, Any]]:
    report = json.loads(path.read_text(encoding="utf-8"))
    (trace,) = (each["trace"] for each in report["covers"] if each["trace"])
    return [{key: each[key] for key in ("action", "arguments", "state")} for each in trace]


def assert_is_the_worked_example(path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert saved_steps(path) == saved_steps(EXAMPLE)
    assert run(["replay", str(ISIS), str(path)]) == 0
    assert capsys.readouterr().out.startswith("allowed    14 steps of Isis")


def test_the_worked_example_can_be_clicked_saved_and_replayed(
    isis: Explorer, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    isis.take(*EXAMPLE_STEPS)
    assert "Reached: done" in isis.text("#status")
    assert "Final state" in isis.text("#status")
    assert isis.tab.locator(".message.got").count() == 12  # 3 kinds, 2 messages, 2 receivers
    with isis.tab.expect_download() as download:
        isis.click("Save")
    download.value.save_as(tmp_path / "saved.json")
    assert_is_the_worked_example(tmp_path / "saved.json", capsys)


def test_the_worked_example_can_be_entered_with_the_keyboard_alone(
    isis: Explorer, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    focused = "[document.activeElement.parentNode.ariaLabel, document.activeElement.textContent]"
    for step in EXAMPLE_STEPS:
        isis.press("/", "ArrowDown")
        for _ in range(4):
            if tuple(isis.tab.evaluate(focused)) == step:
                break
            isis.tab.keyboard.press("ArrowDown")
        isis.press("Enter")
    isis.press("/", "Shift+Tab")
    with isis.tab.expect_download() as download:
        isis.press("Enter")
    download.value.save_as(tmp_path / "saved.json")
    assert_is_the_worked_example(tmp_path / "saved.json", capsys)


def test_the_focus_stays_among_the_steps_while_keys_take_and_undo_them(isis: Explorer) -> None:
    isis.press("ArrowDown", "Enter", "Enter", "r", "r", "u")
    assert len(isis.actions) == 3
    assert isis.tab.locator(".step:focus").count() == 1
    isis.press("ArrowLeft")
    assert isis.text("#announcement").startswith("Step 2 at Message2: ")
    assert "next in the trace" in isis.text(".step:focus")
    isis.press("Enter")
    assert isis.text(".bar h2").startswith("Step 3 at ")


def test_a_loaded_trace_branches_at_any_step_and_the_back_button_restores_it(
    isis: Explorer,
) -> None:
    isis.tab.set_input_files("#file", EXAMPLE)
    isis.wait_for("#notice", "14 steps")
    isis.tab.click(".chart li[data-step='2'] .what")
    isis.wait_for("#steps", "You are at step 2 of 14")
    isis.take(EXAMPLE_STEPS[2])
    assert len(isis.actions) == 14
    isis.take(("Receiver2", "propose(Message1)"))
    assert isis.actions == ["multicast", "multicast", "propose", "propose"]
    isis.tab.reload()
    isis.wait_for(".bar h2", "Step 4 at Receiver2: propose")
    isis.tab.go_back()
    isis.wait_for("#steps", "You are at step 3 of 14")


def test_a_file_that_is_not_a_trace_gives_an_error_and_keeps_the_trace(isis: Explorer) -> None:
    isis.click("10 random")
    isis.tab.set_input_files("#file", ISIS)
    isis.wait_for("#error", "JSON")
    assert len(isis.actions) == 10
    for width in (360, 800):  # The long lines of the error do not widen the page.
        isis.tab.set_viewport_size({"width": width, "height": 800})
        assert isis.tab.evaluate("document.documentElement.scrollWidth") == width


def test_lane_headings_do_not_break_inside_words(isis: Explorer) -> None:
    isis.tab.set_input_files("#file", EXAMPLE)
    isis.wait_for("#notice", "14 steps")
    lines_per_word = """spans => spans.flatMap(each => [...each.childNodes])
        .filter(each => each.nodeType === Node.TEXT_NODE)
        .map(e => { const r = new Range(); r.selectNode(e); return r.getClientRects().length; })"""
    for width in (750, 1000, 1220):
        isis.tab.set_viewport_size({"width": width, "height": 800})
        assert isis.tab.locator(".heads .lanes > span").evaluate_all(lines_per_word) == [1] * 4


def test_an_undecided_step_is_not_shown_as_safe(isis: Explorer) -> None:
    doomed = {"outlook": "unavoidable", "text": "x will fail"}
    marks = {"steps": {"multicast(Message2)": doomed}, "trace": []}
    isis.tab.route("**/marks", lambda route: route.fulfill(json=marks))
    isis.take(EXAMPLE_STEPS[0])
    isis.wait_for("#marks", "Not known: whether a violation is unavoidable after 2 of these steps")
    assert isis.text(".step:has(.outlook)") == "multicast ⚠ x will fail"


def test_the_page_goes_on_without_an_action_that_was_stopped(isis: Explorer) -> None:
    stopped = {"error": "too slow", "kind": "step", "actions": ["propose"]}
    isis.tab.route("**/view", lambda route: route.fulfill(json=stopped), times=1)
    isis.take(EXAMPLE_STEPS[0])
    isis.click("Go on without propose")
    assert (isis.actions, isis.text(".step")) == (["multicast"], "multicast")
    reached = "✓ Reached: history.some_broadcast"
    assert isis.text("#status") == f"{reached} Left out until you save the spec: propose"


def test_a_search_does_not_block_stepping_and_can_be_cancelled(isis: Explorer) -> None:
    held: list[Route] = []
    isis.tab.route("**/search", lambda route: held.append(route))  # noqa: PLW0108  # needs a function
    isis.tab.select_option("#target", "done")
    isis.click("Go")
    isis.take(EXAMPLE_STEPS[0])
    assert held[0].request.post_data_json == {"trace": ["init"], "target": "done"}
    with isis.tab.expect_response("**/cancel"):
        isis.click("Cancel")
    held[0].fulfill(json={"cancelled": True})
    isis.wait_for("#notice", "cancelled")
    assert (isis.actions, isis.text("#search")) == (["multicast"], "Go")


def test_the_page_shows_what_the_tutorial_says(browser_tab: Page, lock_url: str) -> None:
    page = Explorer(browser_tab, lock_url)
    page.take(("Client1", "ask"))
    assert "asked+ Client1" in page.text(".state")
    assert "enter c in self.granted is false Client1 in {}" in page.text(".disabled")
    page.take(("the server", "grant(Client1)"), ("Client1", "enter"))
    assert "inside+ Client1" in page.text(".state")
    page.click("Undo")
    assert page.actions == ["ask", "grant"]
    page.click("Restart")
    page.click("Go")
    page.wait_for("#status", "Violated: exclusion")
    assert sorted(page.actions) == ["ask", "ask", "enter", "enter", "grant", "grant"]
    assert "Client1 == Client2" in page.text("#status .because")
    assert page.text(".truths td.false") == "false"


def test_steps_are_marked_once_a_violation_is_unavoidable(
    browser_tab: Page, tmp_path: Path
) -> None:
    # Both clients must enter after a second grant, if neither can leave before the other enters.
    text = LOCK.replace(
        "require(c in self.inside)", "require(c in self.inside and not self.granted)"
    )
    text = text.replace("@action\n    def enter", '@action(fair="weak")\n    def enter')
    (tmp_path / "lock.py").write_text(text, encoding="utf-8")
    with serve(tmp_path / "lock.py") as url:
        trace = "#init/ask(Client1)/ask(Client2)/grant(Client1)"
        page = Explorer(browser_tab, url + trace, with_marks=True)
        page.wait_for("#marks", "unavoidable")
        assert page.text(".step:has(.outlook) > code") == "grant(Client2)"
        page.take(("the server", "grant(Client2)"))
        page.wait_for(".chart li[data-step='4']", "point of no return")
        browser_tab.goto("about:blank")


def test_saving_the_spec_keeps_what_it_can_of_the_trace(
    browser_tab: Page, lock_file: Path, lock_url: str
) -> None:
    page = Explorer(browser_tab, f"{lock_url}#init/ask(Client1)/grant(Client1)/enter(Client1)")
    lock_file.write_text(LOCK.replace("and self.free", "and not self.free"), encoding="utf-8")
    page.wait_for("#notice", "Kept 1 of 3 steps: grant(Client1) is disabled")
    assert page.actions == ["ask"]
    lock_file.write_text(LOCK.replace("def ask(", "def ask(("), encoding="utf-8")
    page.wait_for("#error", "lock.py:")
    lock_file.write_text(LOCK, encoding="utf-8")
    page.wait_for("#notice", "The whole trace is still possible")
    assert (page.actions, page.text("#error")) == (["ask", "grant", "enter"], "")


@pytest.fixture(scope="module")
def dial_url(tmp_path_factory: pytest.TempPathFactory) -> Iterator[str]:
    path = tmp_path_factory.mktemp("dial") / "dial.py"
    path.write_text(DIAL, encoding="utf-8")
    with serve(path) as url:
        yield url


def test_thousands_of_steps_are_paged_and_filtered(browser_tab: Page, dial_url: str) -> None:
    page = Explorer(browser_tab, dial_url)
    assert page.text(".step") == "start number = 1 start number = 2"
    page.take(("Steps", "number = 1"))
    assert page.text("#count").startswith("3,002 enabled steps")
    page.click("Next page")
    assert page.text(".step") == " ".join(f"turn({n})" for n in range(50, 100))
    page.press("/")
    browser_tab.keyboard.type("turn 2718")
    page.press("Enter")
    assert page.text("#count") == "1 of 3,002 enabled steps matches."
    page.press("Enter")
    assert "1 → 2718" in page.text(".state")


def test_a_step_that_raises_shows_its_error_and_can_be_undone(
    browser_tab: Page, dial_url: str
) -> None:
    page = Explorer(browser_tab, f"{dial_url}#init[2]")
    browser_tab.fill("#filter", "divide")
    page.take(("Steps", "divide fails"))
    assert "ZeroDivisionError" in page.text("#status")
    page.click("Undo")
    assert (page.actions, page.text("#status")) == ([], "")


def test_a_lasso_keeps_its_loop_until_the_trace_changes(browser_tab: Page, dial_url: str) -> None:
    page = Explorer(browser_tab, f'{dial_url}#init[1]/turn(2)/turn(1)?["is_written",{{}},0]')
    assert "steps 1 to 2 repeat forever" in page.text(".again")
    assert "Violated: is_written" in page.text("#status")
    with browser_tab.expect_download() as download:
        page.click("Save")
    page.click("Undo")
    assert (page.text(".again"), page.text("#status")) == ("", "")
    browser_tab.set_input_files("#file", download.value.path())
    page.wait_for(".again", "steps 1 to 2 repeat forever")


def test_text_from_the_spec_stays_text_on_the_page_and_in_the_url(
    browser_tab: Page, dial_url: str
) -> None:
    page = Explorer(browser_tab, f"{dial_url}#init[1]")
    assert VISIBLE in page.text("#model")
    assert browser_tab.locator(".step").first.get_attribute("title") == VISIBLE
    browser_tab.fill("#filter", "write")
    page.take(("Steps", "write"))
    browser_tab.reload()
    page.wait_for(".state", "<img src=x>")
    assert page.actions == ["write"]
    assert browser_tab.locator("img").count() == 0
    assert "\N{RIGHT-TO-LEFT OVERRIDE}" not in page.text("main")
