"""A library beside a spec is rewritten and analysed, but not more often than needed."""

import subprocess
import sys
import time
from pathlib import Path

import pytest
from support.fixtures import ABANDONS_TASKS

from modelcheck.compiler.python_tier import declare
from modelcheck.host import overrun
from modelcheck.loader import import_hooks
from modelcheck.loader.spec_file import load_spec_file
from modelcheck.loader.syntax import parsed_module
from modelcheck.loader.syntax.parser import read_source
from modelcheck.loader.syntax.processes import program
from modelcheck.source.diagnostic import SpecError

pytestmark = [pytest.mark.thorough, *ABANDONS_TASKS]

SPEC = "import library\nfrom modelcheck import Spec\nclass S(Spec):\n    n: bool\n"
DERIVED = "from base import Base\nclass Derived(Base):\n    pass\n"
PROCESS = """\
from modelcheck import Spec, Steps, process
class Base(Spec):
    @process
    def run(self) -> Steps:
        yield "only"
"""
TASKS = """\
import asyncio
from modelcheck import Spec, action, invariant, require
from modelcheck.components import EventLoop

class S(Spec):
    loop: EventLoop = EventLoop()
    n: int = 0

    async def main(self):
        await asyncio.sleep(0)
        self.n = 1

    @action
    def call(self) -> None:
        require(not self.loop.tasks)
        import library
        library.prepare()
        self.loop.start(self.main())

    @action
    def run(self) -> None:
        self.loop.step()

    @invariant
    def zero(self) -> bool:
        return self.n == 0
"""
LIBRARIES = {
    "plain": "def prepare(): pass\n",
    "unwatchable": "ITEMS = (n for n in 'ab')\nnext(ITEMS)\ndef prepare(): return bool(ITEMS)\n",
    "random": "import random\nclass Mask:\n    SOURCE = random.Random()\ndef prepare(): pass\n",
}


def spy(monkeypatch, module, name, record):
    """Call `record` with the arguments of each call of a function."""
    function = getattr(module, name)

    def wrapper(*arguments, **keywords):
        record(*arguments)
        return function(*arguments, **keywords)

    monkeypatch.setattr(module, name, wrapper)


def test_compiling_a_library_does_not_count_towards_the_import_limit(write, monkeypatch):
    write("library.py", "N = 1\n")
    spy(monkeypatch, import_hooks, "_compile_with_overrides", lambda *_: time.sleep(0.9))
    assert load_spec_file(write("s.py", SPEC), {}, limit_s=0.1).specs


def test_the_supervisor_is_told_of_time_that_does_not_count(monkeypatch):
    supervision = overrun.Supervision(lambda *_: None, allowance=overrun.Allowance(100))
    token = overrun.SUPERVISION.set(supervision)
    with monkeypatch.context() as patched:
        patched.setattr(time, "monotonic", lambda: 10)
        with overrun.uncounted():
            patched.setattr(time, "monotonic", lambda: 17)
    overrun.SUPERVISION.reset(token)
    assert supervision.allowance.expires_at == 107


def test_an_endless_library_is_stopped_with_a_help_for_its_import(write):
    write("library.py", "while True:\n    pass\n")
    with pytest.raises(SpecError) as caught:
        load_spec_file(write("s.py", SPEC), {}, limit_s=0.2)
    (error,) = caught.value.diagnostics
    assert (error.code, error.span.line) == ("MC119", 1)
    assert "import a smaller part" in error.help


def test_a_module_with_an_imported_base_is_compiled_once(write, monkeypatch):
    write("base.py", "class Base:\n    pass\n")
    write("library.py", DERIVED)
    compiled = []
    spy(monkeypatch, import_hooks, "_compile_with_overrides", lambda it, *_: compiled.append(it))
    for _ in range(2):
        load_spec_file(write("s.py", SPEC), {})
    assert [Path(source.path).name for source in compiled] == ["library.py", "base.py"]


def test_a_base_is_parsed_once_for_all_the_modules_that_derive_from_it(write, monkeypatch):
    write("base.py", "class Base:\n    pass\n")
    write("first.py", DERIVED)
    write("library.py", f"import first\n{DERIVED}")
    parsed = []
    spy(monkeypatch, program, "parse", parsed.append)
    load_spec_file(write("s.py", SPEC), {})
    assert [Path(source.path).name for source in parsed].count("base.py") == 1


def test_a_module_is_expanded_once_its_base_has_gained_a_process(write):
    write("base.py", "class Base:\n    pass\n")
    path = write("library.py", DERIVED)
    source = read_source(path, str(path))
    shared = parsed_module.cached_ast(source)
    write("base.py", PROCESS)
    assert parsed_module.cached_ast(source) is not shared


@pytest.mark.parametrize("kind", LIBRARIES)
def test_a_spec_with_tasks_is_analysed_once_and_then_searched(kind, mc, write, monkeypatch):
    write("library.py", LIBRARIES[kind])
    log = write("analyses.txt", "")  # The check may run in a child process.
    spy(monkeypatch, declare, "find_observations", lambda *_: log.write_text(f"{log.read_text()}x"))
    text = TASKS if kind == "random" else f"import library\n{TASKS}"
    done = mc("check", write("s.py", text))
    assert (done.code, "violated: zero" in done.text, log.read_text()) == (12, True, "x")


def test_randomness_is_still_refused_without_an_event_loop(mc, write):
    write("library.py", LIBRARIES["random"])
    text = "from modelcheck import Spec, action\nclass S(Spec):\n    n: int = 0\n"
    text += "    @action\n    def call(self) -> None:\n        import library\n"
    text += "        self.n = library.Mask.SOURCE.randrange(2)\n"
    done = mc("check", write("s.py", text))
    assert (done.code, "MC297" in done.text) == (150, True)


def test_the_tasks_of_an_abandoned_attempt_cause_no_warning(write):
    write("library.py", "import gc\ndef prepare(): gc.collect()\n")
    command = [sys.executable, "-m", "modelcheck", "check", str(write("s.py", TASKS))]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert (done.returncode, "never awaited" in done.stderr) == (12, False)
