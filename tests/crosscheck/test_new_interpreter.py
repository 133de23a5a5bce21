"""A new interpreter withdraws the verdicts that rest on hidden state, and leaves all others alone.

The expected verdicts are those of one instance of the class in a process of its own.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from textwrap import dedent, indent

import pytest

from modelcheck.limits import TimeLimitExceeded
from modelcheck.runner.cross_check.new_interpreter import replay

IMPORTS = """\
from collections import Counter
from dataclasses import dataclass, field
import mailroom
from modelcheck import *
"""
# No watcher sees into an installed library's `SimpleQueue`.
MAILROOM = """
import queue
OUTBOX = queue.SimpleQueue()
def post(): OUTBOX.put("letter")
def has_mail(): return not OUTBOX.empty()
"""
ANYWHERE = "@final\ndef anywhere(self): return True\n"


def look_after_choosing(*, merges, look="self.seen = mailroom.has_mail()"):
    """Return members with a branch that posts, and one that does not and then looks."""
    return dedent(f"""
        phase: int = 0
        seen: bool | None = None
        @action
        def choose(self, posts: bool):
            require(self.phase == 0)
            self.phase = {"1" if merges else "2 if posts else 1"}
            if posts:
                mailroom.post()
        @action
        def look(self):
            require(self.phase == 1)
            self.phase = 3
            {look}
    """)


HIDES, INVENTS = look_after_choosing(merges=True), look_after_choosing(merges=False)
NEVER_EMPTY = "@invariant\ndef claim(self): return self.seen is not False\n"
NEVER_FULL = "@invariant\ndef claim(self): return self.seen is not True\n"
TRIVIAL = "@invariant\ndef claim(self): return self.phase >= 0\n"


@pytest.fixture
def spec(write, tmp_path, monkeypatch):
    """Write a spec with these members, and install its library."""

    def write_spec(*members, library=MAILROOM, top="", final=ANYWHERE):
        write("site-packages/mailroom.py", dedent(library))
        monkeypatch.syspath_prepend(tmp_path / "site-packages")
        body = indent("".join(map(dedent, (*members, final))), "    ")
        return write("spec/post.py", f"{IMPORTS}{dedent(top)}\nclass Post(Spec):\n{body}")

    monkeypatch.delenv("PYTHONHASHSEED", raising=False)
    yield write_spec
    sys.modules.pop("mailroom", None)


@pytest.fixture
def check(mc):
    return lambda path, *options: mc("check --json", path, *options)


@pytest.fixture
def few_controls(monkeypatch):
    monkeypatch.setattr(replay, "_CONTROL_SEEDS", range(11, 12))


def summary(done):
    return done.json["cross_check"]["new_interpreter"]


def check_in_process_of_its_own(path, *flags, **variables):
    environment = {**os.environ, "PYTHONPATH": str(path.parents[1] / "site-packages"), **variables}
    command = [sys.executable, *flags, "-m", "modelcheck", "check", "--json", path]
    done = subprocess.run(command, env=environment, capture_output=True, check=False)
    return done.returncode, json.loads(done.stdout)["cross_check"]["new_interpreter"]


# --- Wrong verdicts


def test_a_violation_that_hidden_state_masks_is_reported_with_its_real_states(spec, mc):
    done = mc("check", spec(HIDES, NEVER_EMPTY))
    assert done.code == 12
    assert "1 choose(False) phase: 0 -> 1 2 look phase: 1 -> 3 seen: None -> False" in done.flat
    assert "a new interpreter violates `claim`" in done.flat
    assert "PYTHONHASHSEED=1" in done.flat


@pytest.mark.thorough
def test_a_violation_that_hidden_state_invents_is_withdrawn(spec, mc):
    done = mc("check", spec(INVENTS, NEVER_FULL))
    assert done.code == 20
    assert "the checker and a new interpreter disagree on claim" in done.flat
    assert "after start choose(False) look()" in done.flat
    assert "bug in modelcheck" not in done.flat


INVENTED = {
    "step invariant": (
        INVENTS,
        "@step_invariant\ndef claim(self): return old(self).seen or not self.seen\n",
    ),
    "temporal": (INVENTS, "@temporal\ndef claim(self): return always(lambda: not self.seen)\n"),
    "action raises": (
        look_after_choosing(merges=False, look="assert not mailroom.has_mail()"),
        TRIVIAL,
    ),
    "claim raises": (INVENTS, "@invariant\ndef claim(self): return 1 // (not self.seen) == 1\n"),
    "cover": (INVENTS, "@cover\ndef claim(self): return self.seen is True\n"),
    "parameter": (INVENTS, "@invariant\ndef claim(self, x: bool): return not (x and self.seen)\n"),
}


@pytest.mark.thorough
@pytest.mark.usefixtures("few_controls")
@pytest.mark.parametrize("kind", INVENTED)
def test_every_kind_of_trace_must_recur(kind, spec, check):
    done = check(spec(*INVENTED[kind]))
    assert (done.code, summary(done)["differs"]) == (20, True)


@pytest.mark.thorough
@pytest.mark.usefixtures("few_controls")
def test_a_deadlock_must_recur(spec, check):
    members = look_after_choosing(merges=False, look="require(not mailroom.has_mail())")
    done = check(spec(members, TRIVIAL, final="@final\ndef end(self): return self.phase > 1\n"))
    assert (done.code, summary(done)["differs"]) == (20, True)


@pytest.mark.thorough
@pytest.mark.usefixtures("few_controls")
@pytest.mark.parametrize(
    ("look", "subject"),
    [
        ("self.seen = mailroom.has_mail()", "seen"),
        ("require(mailroom.has_mail())", "the last step"),
    ],
)
def test_a_field_or_a_guard_that_differs_leaves_no_verdict(look, subject, spec, check):
    done = check(spec(look_after_choosing(merges=True, look=look), TRIVIAL))
    assert (done.code, done.json["cross_check"]["disagreement"]["subject"]) == (20, subject)


MASKED = {
    "parameter": "@invariant\ndef claim(self, x: bool): return not x or self.seen is not False\n",
    "step": "@step_invariant\ndef claim(self): return old(self).phase != 1 or self.seen\n",
}


@pytest.mark.thorough
@pytest.mark.parametrize("kind", MASKED)
def test_every_kind_of_invariant_is_evaluated_on_the_paths(kind, spec, check):
    done = check(spec(HIDES, MASKED[kind]))
    assert (done.code, done.verdicts["claim"], summary(done)["differs"]) == (12, "violated", True)


@pytest.mark.thorough
def test_a_claim_that_raises_only_there_is_an_evaluation_error(spec, check):
    claim = "@invariant\ndef claim(self): return 1 // (self.seen is not False) == 1\n"
    assert check(spec(HIDES, claim)).verdicts["evaluation"] == "violated"


@pytest.mark.thorough
def test_the_parameters_of_the_spec_and_of_its_modules_apply(spec, check, write):
    write("spec/limits.py", "SECOND = 0\n")
    claim = "@invariant\ndef claim(self): return self.seen is not False or FIRST * SECOND != 6\n"
    path = spec(HIDES, claim, top="from limits import SECOND\nFIRST = 0")
    assert check(path, "-p", "FIRST=2", "-p", "limits.SECOND=3").code == 12


@pytest.mark.thorough
def test_processes_run_there_as_generators(spec, check):
    members = """
        seen: bool | None = None
        @process
        def clerk(self):
            for turn in range(2):
                yield "choose"
                if oneof([False, True]):
                    mailroom.post()
            yield "look"
            self.seen = mailroom.has_mail()
    """
    done = check(spec(members, NEVER_EMPTY))
    assert (done.code, summary(done)["differs"]) == (12, True)


@pytest.mark.thorough
def test_a_default_is_not_copied(spec, check):
    library = """
        class Job:
            def __init__(self): self.steps = []; self.name = f"job-{id(self.steps)}"
            def is_own(self): return self.name == f"job-{id(self.steps)}"
    """
    members = """
        job: mailroom.Job = mailroom.Job()
        seen: bool | None = None
        @action
        def look(self): self.seen = self.job.is_own()
    """
    assert check(spec(members, NEVER_FULL, library=library)).code == 12


@pytest.mark.thorough
def test_the_environment_is_the_one_from_before_the_search(spec):
    library = """
        import os
        def post(): os.environ["MAIL"] = "1"
        def has_mail(): return "MAIL" in os.environ
    """
    code, report = check_in_process_of_its_own(spec(HIDES, NEVER_EMPTY, library=library))
    assert (code, report["differs"]) == (12, True)


@pytest.mark.thorough
def test_without_fork_each_path_has_an_interpreter(spec, check):
    library = MAILROOM + dedent("""
        import os, threading
        if "PYTHONHASHSEED" in os.environ:  # only in the new interpreter
            threading.Thread(target=threading.Event().wait, daemon=True).start()
    """)
    done = check(spec(HIDES, NEVER_EMPTY, library=library))
    assert (done.code, summary(done)["paths"]) == (12, 2)


# --- Right verdicts


COUNTS = """
    count: int = 0
    @action
    def add(self): require(self.count < mailroom.limit()); self.count += 1
    @invariant
    def claim(self): return self.count < 3
"""


@pytest.mark.thorough
@pytest.mark.parametrize(("limit", "code", "traces", "paths"), [(2, 0, 0, 1), (3, 12, 1, 0)])
def test_a_harmless_library_keeps_its_verdict(limit, code, traces, paths, spec, check):
    done = check(spec(COUNTS, library=f"def limit(): return {limit}"))
    assert done.code == code
    assert summary(done).items() >= {"traces": traces, "paths": paths, "gap": None}.items()


@pytest.mark.thorough
def test_all_tries_several_hash_seeds(spec, mc):
    done = mc("check --cross-check all", spec(COUNTS, library="def limit(): return 2"))
    assert "in a new interpreter: 4 paths, with hash seeds 1, 2, 3, 4" in done.flat


def test_a_spec_that_imports_no_other_code_starts_no_interpreter(write, check, monkeypatch):
    monkeypatch.setattr(replay, "Replayer", None)
    text = """
        from dataclasses import dataclass
        from modelcheck import *
        class Halves(Spec):
            x: float = 0.0
            @action
            def add(self): self.x = (self.x + 0.5) % 2
            @invariant
            def claim(self): return self.x < 1
    """
    done = check(write("halves.py", dedent(text)))
    assert (done.code, done.json["engine"]) == (12, "python")
    assert "new_interpreter" not in done.json["cross_check"]


HARMLESS = {
    "two defaults are one list": (
        "EMPTY = []",
        """
        left: list[int] = EMPTY
        right: list[int] = EMPTY
        @action
        def add(self): require(len(self.left) < mailroom.limit()); self.left.append(1)
        @invariant
        def claim(self): return not self.right
        """,
    ),
    "code reads the original of a default": (
        "FIRST = [[1]]",
        """
        log: list[list[int]] = [*FIRST]
        @action
        def add(self): require(len(self.log[0]) < mailroom.limit()); self.log[0].append(1)
        @invariant
        def claim(self): return FIRST == [[1]] and type(self).log == [[1]]
        """,
    ),
    "a bag loses its zero counts": (
        "",
        """
        bag: Counter[str] = Counter({"a": 1})
        @action
        def take(self): require(self.bag["a"] * mailroom.limit() > 0); self.bag["a"] -= 1
        @invariant
        def claim(self): return len(self.bag) == self.bag.total()
        """,
    ),
    "an argument is one of two equal objects": (
        "@dataclass(eq=False)\nclass Box:\n    count: int = 0",
        """
        boxes: list[Box] = [Box(), Box()]
        @action
        def fill(self, box: Box):
            require(box in self.boxes)
            require(box.count < mailroom.limit())
            box.count += 1
        @invariant
        def claim(self): return all(box.count < 3 for box in self.boxes)
        """,
    ),
    "two modules have a class of one name": (
        "import door\n@dataclass(frozen=True)\nclass State:\n    count: int = 0",
        """
        own: State = State()
        other: door.State = door.State()
        @action
        def open(self): self.other = door.State(mailroom.limit())
        @invariant
        def claim(self): return self.other.width < 3
        """,
    ),
    "a set of the spec is iterated": (
        "",
        """
        names: list[str] = []
        @action
        def list_them(self): self.names = sorted({"a", "b", "c", "d"})[: mailroom.limit()]
        @invariant
        def claim(self): return self.names in ([], ["a", "b"])
        """,
    ),
    "a path leaves the constraint": (
        "",
        """
        count: int = 0
        @action
        def add(self): self.count += 1
        @constraint(within=True)
        def small(self): return self.count < mailroom.limit()
        @invariant
        def claim(self): return self.count < 3
        """,
    ),
}


@pytest.mark.thorough
@pytest.mark.parametrize("case", HARMLESS)
def test_the_rules_of_the_language_apply_there_too(case, spec, check, write):
    write("spec/door.py", f"{IMPORTS}@dataclass(frozen=True)\nclass State:\n    width: int = 0\n")
    top, members = HARMLESS[case]
    done = check(spec(members, library="def limit(): return 2", top=top))
    assert (done.code, summary(done)["differs"], summary(done)["gap"]) == (0, False, None)
    assert summary(done)["steps"] > 1


@pytest.mark.thorough
def test_an_inherited_default_stays_whole_for_its_base(write, check, spec):
    base = spec(
        """
        todo: list[int] = [1, 2]
        @action
        def work(self): require(len(self.todo) >= mailroom.limit()); self.todo.pop()
        @invariant
        def claim(self): return Post.todo == [1, 2]
        """,
        library="def limit(): return 1",
    )
    path = write(base, f"{base.read_text()}\nclass Heir(Post):\n    spare: int = 0\n")
    done = check(f"{path}::Heir")
    assert (done.code, summary(done)["steps"] > 2) == (0, True)


@pytest.mark.thorough
@pytest.mark.parametrize(("claim", "code"), [("self.seen is not False", 0), ("not self.seen", 12)])
def test_a_library_that_notices_a_fork_keeps_its_verdict(claim, code, spec, check):
    library = "import os\nPID = os.getpid()\ndef post(): pass\n"
    library += "def has_mail(): return os.getpid() == PID\n"
    members = HIDES + "@cover\ndef looked(self): return self.phase == 3\n"
    done = check(spec(members, f"@invariant\ndef claim(self): return {claim}\n", library=library))
    assert (done.code, summary(done)["differs"]) == (code, False)


@pytest.mark.thorough
def test_an_argument_that_differs_in_each_process_withdraws_no_violation(spec, check):
    members = """
        seen: bool | None = None
        @action
        def ping(self, node: str): require(node in mailroom.nodes()); self.seen = True
    """
    done = check(
        spec(
            members,
            NEVER_FULL,
            library="import os\nNODES = [str(os.getpid())]\ndef nodes(): return NODES",
        )
    )
    assert (done.code, summary(done)["traces"]) == (12, 0)
    assert summary(done)["gap"] == f"`ping('{os.getpid()}')` cannot be repeated"


@pytest.mark.thorough
def test_a_claim_that_cannot_be_evaluated_there_is_not_counted_as_recurring(spec, check):
    claim = "@step_invariant\ndef claim(self): return not happened(self.look)\n"
    done = check(spec(INVENTS, claim))
    assert (summary(done)["traces"], summary(done)["gap"]) == (0, "`claim` cannot be repeated")


@pytest.mark.thorough
def test_a_limit_withdraws_a_trace_that_has_failed_once(spec, check, monkeypatch):
    def run_out_of_time(*_):
        raise TimeLimitExceeded

    monkeypatch.setattr(replay.Replayer, "_run_alone", run_out_of_time)
    done = check(spec(INVENTS, NEVER_FULL))
    assert (done.code, summary(done)["gap"]) == (20, "the check was stopped")


@pytest.mark.thorough
def test_the_new_interpreter_omits_assertions_if_the_search_does(spec):
    path = spec(COUNTS, library="def limit():\n    assert False\n    return 2")
    code, report = check_in_process_of_its_own(path, "-O")
    assert (code, report["gap"]) == (0, None)


STORES = """
    seen: object = None
    @action
    def look(self): self.seen = mailroom.read()
"""
ORDER = "def read(): return ''.join(set('abcdefgh'))"


@pytest.mark.thorough
@pytest.mark.parametrize(
    "library",
    [ORDER, "import os\nPID = os.getpid()\ndef read(): return PID"],
    ids=["order of a set", "process id"],
)
@pytest.mark.parametrize(("claim", "code"), [("self.seen != 0", 0), ("self.seen is None", 12)])
def test_a_value_that_varies_among_processes_changes_no_verdict(library, claim, code, spec, check):
    done = check(spec(STORES, f"@invariant\ndef claim(self): return {claim}\n", library=library))
    assert (done.code, summary(done)["differs"]) == (code, False)


ASKS_FOR_CLICK = """
import sys
STYLE = "colour" if "click" in sys.modules else "plain"
def read(): return STYLE
"""


@pytest.mark.thorough
@pytest.mark.usefixtures("few_controls")
@pytest.mark.parametrize(("claim", "code"), [("!= 0", 0), ("!= 'colour'", 12), ("!= 'plain'", 12)])
def test_a_library_that_notices_the_imports_of_the_checker_gets_a_verdict(claim, code, spec, mc):
    invariant = f"@invariant\ndef claim(self): return self.seen {claim}\n"
    done = mc("check", spec(STORES, invariant, library=ASKS_FOR_CLICK))
    assert done.code == code
    gap = "not all was compared in a new interpreter: a step depends on which other modules"
    assert (gap in done.flat) == ("plain" not in claim)


@pytest.mark.thorough
@pytest.mark.usefixtures("few_controls")
def test_a_difference_in_the_imports_hides_no_other(spec, check):
    styled = """
        style: str = mailroom.STYLE  # Every path differs, and the shortest only in this.
        @action
        def leave(self, door: Literal[4, 5, 6, 7, 8, 9]):
            require(self.phase == 0)
            self.phase = door
    """
    top = "from typing import Literal"
    done = check(spec(styled, HIDES, TRIVIAL, library=MAILROOM + ASKS_FOR_CLICK, top=top))
    assert (done.code, done.json["cross_check"]["disagreement"]["subject"]) == (20, "seen")


@pytest.mark.thorough
@pytest.mark.usefixtures("few_controls")
def test_a_module_that_another_branch_imports_is_hidden_state(spec, check, write, monkeypatch):
    write("site-packages/stamps.py")
    monkeypatch.setitem(sys.modules, "stamps", None)
    del sys.modules["stamps"]  # and again after the test
    library = """
        import sys
        def post(): import stamps
        def has_mail(): return "stamps" in sys.modules
    """
    done = check(spec(INVENTS, NEVER_FULL, library=library))
    assert (done.code, summary(done)["differs"]) == (20, True)


@pytest.mark.thorough
def test_a_violation_that_needs_the_seed_of_the_search_recurs_under_it(spec):
    script = f"{ORDER}\nprint(read())"
    order = subprocess.check_output([sys.executable, "-c", script], env={"PYTHONHASHSEED": "77"})
    claim = f"@invariant\ndef claim(self): return self.seen != {order.decode().strip()!r}\n"
    code, report = check_in_process_of_its_own(
        spec(STORES, claim, library=ORDER), PYTHONHASHSEED="77"
    )
    assert (code, report["traces"]) == (12, 1)


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("failure", "reason"),
    [("raise OSError", "the import raises OSError there"), ("os._exit(3)", "exited with code 3")],
)
@pytest.mark.parametrize(("limit", "code"), [(2, 0), (3, 12)])
def test_a_library_that_loads_only_once_keeps_its_verdict(failure, reason, limit, code, spec, mc):
    library = f"""
        import os
        if os.path.exists(__file__ + ".lock"):
            {failure}
        open(__file__ + ".lock", "w").close()
        def limit(): return {limit}
    """
    done = mc("check", spec(COUNTS, library=library))
    assert done.code == code
    assert "not all was compared in a new interpreter:" in done.flat
    assert reason in done.flat
