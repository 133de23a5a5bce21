"""Fixtures for the tests that open a page in headless Chromium."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

import pytest
from support.programs import require_program

if TYPE_CHECKING:
    from playwright.sync_api import Browser, Page


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    api = pytest.importorskip("playwright.sync_api", reason="playwright is not installed")
    path = require_program("chromium", "google-chrome")
    quiet = ["--disable-quic", "--disable-background-networking", "--disable-component-update"]
    # Do not emulate a graphics card, nor start a process for each page.
    cheap = [
        "--disable-gpu",
        "--disable-software-rasterizer",
        "--disable-site-isolation-trials",
        "--process-per-site",
        "--renderer-process-limit=1",
    ]
    with api.sync_playwright() as playwright:
        started = playwright.chromium.launch(
            executable_path=path, args=[*quiet, *cheap, "--disable-sync"]
        )
        yield started
        started.close()


@pytest.fixture(scope="module")
def shared_tab(browser: Browser) -> tuple[Page, list[str]]:
    """A tab and its problems.  It is shared, since a new one costs a second of processor time."""
    tab = browser.new_page(device_scale_factor=0.25)  # fewer pixels to paint
    problems: list[str] = []
    tab.on("console", lambda message: problems.append(message.text))
    tab.on("pageerror", lambda error: problems.append(str(error)))
    tab.on("dialog", lambda dialog: problems.append(dialog.message))
    return tab, problems


@pytest.fixture
def browser_tab(shared_tab: tuple[Page, list[str]]) -> Iterator[Page]:
    """A blank browser tab; the test fails on any console message, error or dialog."""
    tab, problems = shared_tab
    problems.clear()
    tab.set_viewport_size({"width": 1280, "height": 900})
    yield tab
    tab.goto("about:blank")
    tab.unroute_all()
    assert problems == []
