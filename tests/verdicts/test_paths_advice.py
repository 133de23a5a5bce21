"""A spec that cannot be copied or watched is told how to get a search by paths, if that helps."""

import re
import sys

import pytest

pytestmark = pytest.mark.thorough

LIBRARY = """\
import queue, threading
{top}
class Stock:
    def __init__(self):
        self.left = 1
    def take(self):
        {use}
        self.left -= 1
"""
SPEC = """\
from stocks import Stock
from modelcheck import *
SEEN = []
class Shop(Spec):
    stock: Stock
    @init
    def start(self):
        self.stock = Stock()
    @action
    def take(self):
        self.stock.take()
    {members}
"""
INVARIANT = "@invariant\n    def enough(self): return self.stock.left >= 0"
HELD = {"top": "HELD = {}", "use": "HELD[id(self)] = self"}


@pytest.fixture
def project(write, tmp_path, monkeypatch):
    def write_project(top="", use="pass", members=INVARIANT):
        write("src/stocks.py", LIBRARY.format(top=top, use=use))
        monkeypatch.syspath_prepend(tmp_path / "src")
        monkeypatch.setenv("PYTHONPATH", str(tmp_path / "src"))
        return write("specs/shop.py", SPEC.format(members=members))

    yield write_project
    sys.modules.pop("stocks", None)


@pytest.mark.parametrize(
    "parts",
    [
        HELD,
        {"top": "SEEN = set()", "use": "self.seen = len(SEEN); SEEN.add(self.left > 0)"},
        {
            "top": "MODE = {}",
            "use": "self.first = MODE.setdefault('first', self.left)",
        },
        {"top": "LOG = queue.SimpleQueue()", "use": "LOG.put(1)"},
        {"use": "self.rest = iter([1])"},
        {"use": "self.lock = threading.Lock(); self.lock.acquire()"},
    ],
)
def test_the_advice_finds_the_violation(mc, project, parts):
    spec = project(**parts)
    refused = mc("check", spec)
    assert refused.code == 150, refused.text
    field, header = re.findall("`(.*?)`", refused.text.partition("unused field")[2])[:2]
    spec.write_text(f"{header}\n{spec.read_text()}    {field}\n")
    done = mc("check", spec)
    assert done.code == 12, done.text


@pytest.mark.parametrize(
    "parts",
    [
        {"members": "@action\n    def see(self): SEEN.append(1)"},
        HELD | {"members": "@temporal\n    def ends(self): return eventually(lambda: False)"},
        HELD | {"members": "@step_invariant\n    def kept(self): return old(self).stock.left"},
        {"use": "self.take()"},
    ],
)
def test_there_is_no_advice_where_paths_would_not_help(mc, project, parts):
    done = mc("check", project(**parts))
    assert done.code == 150, done.text
    assert "by paths" not in done.text
