"""In Chromium, no text of a report is cut off, broken or hidden, and no row omits a change."""

from __future__ import annotations

from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from modelcheck.api.result import render_report
from modelcheck.commands.check.command import check
from modelcheck.ir.values import MapValue, Record, Value, format_value
from modelcheck.results.outcome import Outcome
from modelcheck.runner.request import CheckRequest

if TYPE_CHECKING:
    from collections.abc import Iterator

    from playwright.sync_api import Page

pytestmark = pytest.mark.thorough

ROOT = Path(__file__).parents[3]
DEPOTS = "tests/cli/reports/specs/crowded_rows.py"
ISIS = "specs/isis.py::WithoutTieBreak"
ISTANBUL = "benchmarks/specs/implementations/celo_ibft_quorum.py::Istanbul"

FIND_ILLEGIBLE_WORDS = r"""() => {
  const problems = [], words = [], range = new Range();
  const walker = document.createTreeWalker(document.querySelector(".body"), NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const node = walker.currentNode, parent = node.parentElement;
    if (!parent.checkVisibility() || parent.closest(".who")) continue;
    if (node.data.includes("…")) problems.push(`shortened: ${node.data}`);
    const column = parent.closest(".what, .side, .body").getBoundingClientRect();
    for (const {0: word, index} of node.data.matchAll(/[A-Za-z0-9]+/g)) {
      range.setStart(node, index);
      range.setEnd(node, index + word.length);
      const [box, ...rest] = [...range.getClientRects()].filter(each => each.width > 1);
      if (rest.length) problems.push(`broken: ${word}`);
      if (box.left < column.left - 1 || box.right > column.right + 1) problems.push(`cut: ${word}`);
      if (parseFloat(getComputedStyle(parent).fontSize) < 11) problems.push(`small: ${word}`);
      if (parent.closest(".run")) words.push([word, box]);
    }
  }
  for (const dot of document.querySelectorAll(".chart .event"))
    words.push(["a dot", dot.getBoundingClientRect()]);
  for (const [number, [word, a]] of words.entries())
    for (const [other, b] of words.slice(number + 1))
      if (Math.min(a.right - b.left, b.right - a.left, a.bottom - b.top, b.bottom - a.top) > 3)
        problems.push(`overlap: ${word}, ${other}`);
  return problems;
}"""


@cache
def outcome_of(spec: str) -> Outcome:
    (outcome,) = check(CheckRequest(str(ROOT / spec)))
    assert isinstance(outcome, Outcome)
    return outcome


def open_report(tab: Page, folder: Path, spec: str, width: int = 1400) -> None:
    page = folder / "run.html"
    page.write_text(render_report(outcome_of(spec), "html"), encoding="utf-8")
    tab.set_viewport_size({"width": width, "height": 1400})
    tab.goto(page.as_uri())


@pytest.mark.parametrize("width", [1400, 800])
@pytest.mark.parametrize("spec", [DEPOTS, ISIS, ISTANBUL], ids=["depots", "isis", "istanbul"])
def test_every_word_is_legible_at_every_step(
    browser_tab: Page, tmp_path: Path, spec: str, width: int
) -> None:
    open_report(browser_tab, tmp_path, spec, width)
    for row in browser_tab.locator(".chart li").all():
        row.evaluate("row => { row.click(); scrollTo(0, 0); }")
        assert browser_tab.evaluate(FIND_ILLEGIBLE_WORDS) == []
    lanes = browser_tab.locator(".heads .lanes > *").all_inner_texts()
    assert len(lanes) == len({*lanes})


@pytest.mark.parametrize(
    ("selector", "style", "problem"),
    [
        (".what", "white-space: nowrap", "cut"),
        (".what", "width: 3em", "broken"),
        (".chart li", "height: 36px", "overlap"),
        (".change", "font-size: 9px", "small"),
    ],
)
def test_a_layout_of_fixed_size_is_found_illegible(
    browser_tab: Page, tmp_path: Path, selector: str, style: str, problem: str
) -> None:
    open_report(browser_tab, tmp_path, DEPOTS)
    restyle = "(all, style) => all.forEach(each => each.style.cssText += style)"
    browser_tab.locator(selector).evaluate_all(restyle, style)
    assert any(each.startswith(problem) for each in browser_tab.evaluate(FIND_ILLEGIBLE_WORDS))


def changed_leaves(name: str, old: Value, new: Value) -> Iterator[tuple[str, Value, Value]]:
    """Yield the innermost name and both values of each part that differs, without `state_diff`."""
    if isinstance(old, Record) and isinstance(new, Record):
        for part in zip(old.names, old.values, new.values, strict=True):
            yield from changed_leaves(*part)
    elif isinstance(old, MapValue) and isinstance(new, MapValue) and [*old] == [*new]:
        for key in old:
            yield from changed_leaves(name, old[key], new[key])
    elif old != new:
        yield name, old, new


@pytest.mark.parametrize("spec", [DEPOTS, ISIS, ISTANBUL], ids=["depots", "isis", "istanbul"])
def test_no_change_is_missing_from_its_row(browser_tab: Page, tmp_path: Path, spec: str) -> None:
    open_report(browser_tab, tmp_path, spec)
    browser_tab.locator(".chart details").evaluate_all("all => all.forEach(x => x.open = true)")
    rows = browser_tab.locator(".chart .what").all_inner_texts()
    outcome = outcome_of(spec)
    (_, violated), *_ = outcome.result.violations
    for row, states in zip(rows[1:], pairwise(violated.trace.states), strict=True):
        fields = zip(outcome.module.field_names(), *states, strict=True)
        for name, old, new in (leaf for field in fields for leaf in changed_leaves(*field)):
            if name.startswith("history."):  # The events stand for it.
                continue
            if isinstance(new, frozenset) and name not in row:  # a network
                assert isinstance(old, frozenset)
                assert not new - old or "sends" in row
                kinds = [x.type_name for x in old - new if isinstance(x, Record)]
                assert not kinds or "receive" in row or "discards" in row or kinds[0] in row
                continue
            assert name in row
            if not isinstance(new, frozenset | tuple | MapValue):
                assert f"{format_value(old)} → {format_value(new)}" in row


def test_a_row_has_words_for_messages_and_counts_the_changes_after_eight(
    browser_tab: Page, tmp_path: Path
) -> None:
    open_report(browser_tab, tmp_path, DEPOTS)
    assert browser_tab.inner_text(".defined") == (
        'Order#7 = Order(number=7, product="flour -> bread", quantity=1200, is_urgent=True)'
    )
    assert browser_tab.locator("li[data-step='1'] :is(.change, .read)").all_inner_texts()[-2:] == [
        "orders: + Order#7",
        "sends ReplenishmentAuthorisationRequested(Order#7) to Warehouse2, Warehouse3, Warehouse8",
    ]
    assert browser_tab.locator("li[data-step='2'] .key").all_inner_texts() == [
        "status: ACCEPTING_DELIVERIES → OVERLOADED"
    ]
    assert browser_tab.locator(".message").count() == 2
    assert browser_tab.inner_text(".end").startswith("1 still in flight")
    # Seven counts, seven suppliers, and one line for the five equal changes of `status`.
    assert browser_tab.locator("li[data-step='4'] .change:visible").count() == 8
    assert browser_tab.inner_text("li[data-step='4'] summary") == "7 more"


def test_text_and_mermaid_define_a_repeated_record_once_and_join_equal_changes() -> None:
    text = render_report(outcome_of(DEPOTS), "text")
    assert "Order#7 = Order(number=7, " in text
    assert "stock[Warehouse1].orders: + Order#7" in text
    assert "stock[Warehouse1|Warehouse3|Warehouse5|Warehouse6|Warehouse7].status:" in text
    diagram = render_report(outcome_of(DEPOTS), "mermaid")
    assert text.count("quantity=") == diagram.count("quantity=") == 1
    assert diagram.count("-)") == 2
    assert "and 7 more" in diagram
    assert "1 still in flight" in diagram


def test_dragging_the_slider_selects_the_row_under_the_pointer(
    browser_tab: Page, tmp_path: Path
) -> None:
    open_report(browser_tab, tmp_path, ISIS)
    track = browser_tab.locator(".track").bounding_box()
    assert track is not None
    browser_tab.mouse.move(track["x"] + 12, track["y"] + track["height"] - 5)
    browser_tab.mouse.down()
    for step in (9, 3, 7):
        row = browser_tab.locator(f"li[data-step='{step}']").bounding_box()
        assert row is not None
        browser_tab.mouse.move(track["x"] + 60, row["y"] + row["height"] - 3)
        assert browser_tab.inner_text(".bar h2").startswith(f"Step {step} ")
    browser_tab.mouse.up()
    browser_tab.wait_for_url("**/7")


def test_the_state_table_follows_the_width_of_the_window(browser_tab: Page, tmp_path: Path) -> None:
    open_report(browser_tab, tmp_path, ISIS)
    assert browser_tab.locator(".state .spread").count() > 0
    browser_tab.set_viewport_size({"width": 1190, "height": 900})
    browser_tab.wait_for_selector(".state .spread", state="detached")
