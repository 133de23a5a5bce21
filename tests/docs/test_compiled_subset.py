"""Each limit that the page of the compiled subset states is a limit of the compiler.

When a case fails because its code now compiles, remove the limit from the page, and the case.
"""

import re
from pathlib import Path
from textwrap import indent

import pytest
from support.documents.doc_examples import DOCS

from modelcheck.compiler.tiers import select_tier
from modelcheck.loader.spec_file import load_spec_file

PAGE = " ".join((DOCS / "reference/language/compiled-subset.md").read_text("utf-8").split())

SPEC = """
import bisect, enum, itertools, math
from collections import Counter, OrderedDict, deque
from dataclasses import dataclass
from modelcheck import Spec, Symmetric, action, least, one, oneof

class Node(Symmetric, size=2): ...

@dataclass
class Job:
    runs: int = 0

{definitions}

class Example(Spec):
    n: int = 0
    text: str = "a"
    log: list[int] = [0, 1]
    seen: set[int] = {{0, 1}}
    window: deque[int] = deque([0], maxlen=3)
    backlog: deque[int] = deque([0])
    queue: list[Job] = [Job(), Job()]
    jobs: dict[int, Job] = {{0: Job(), 1: Job()}}

    @action
    def step(self, node: Node):
{body}
"""

CHOICE = re.compile(r"<<(.*?)\|(.*?)>>", re.DOTALL)
"""`<<outside|inside>>`: code that is beyond the limit, and its nearest form within it."""

SHOWN = "@dataclass\nclass Shown:\n    n: int\n    def <<__repr__|name>>(self): return 'a'"
GENERATOR = "def drain(log):\n    while log:\n        yield log.pop()"

# The words of the page, the body of an action, and any definitions that it needs.
LIMITS = [
    (
        "the body has no loop",
        "try:\n <<for i in range(2): |>>self.log.pop()\nexcept IndexError: pass",
    ),
    (
        "calls no helper",
        "try: self.n = <<head(self.log)|self.log[0]>>\nexcept IndexError: pass",
        "def head(log): return log[0]",
    ),
    (
        "has no `return` in a loop",
        "try: self.n = find(self.log)\nexcept Missing: pass",
        (
            "class Missing(Exception): ...\n"
            "def find(log):\n <<for i in log|if log>>:\n  if log[0]: return 1\n raise Missing"
        ),
    ),
    ("with its own `__repr__`", "print(Shown(self.n))", SHOWN),
    ("`math.gcd` of two", "self.n = math.gcd(self.n, 4<<, 6|>>)"),
    ("with at least one argument", "self.seen = self.seen.union(<<|{2}>>)"),
    ("`pop` only where `len(s) == 1`", "if len(self.seen) <<>=|==>> 1: self.n = self.seen.pop()"),
    ("`index` without a start or stop", "self.n = self.log.index(1<<, 1|>>)"),
    ("slices with a literal step", "self.log = self.log[::<<self.n + 1|2>>]"),
    ("`insert` only without a `maxlen`", "self.<<window|backlog>>.insert(0, 1)"),
    (
        "with a constant length",
        "self.n = len(list(itertools.combinations(self.log, <<self.n|2>>)))",
    ),
    ("without keyword arguments", "bisect.insort(self.log, 1<<, lo=1|>>)"),
    ("must not read `xs`", "self.log.sort(key=lambda i: i + len(self.<<log|seen>>))"),
    (
        "its only use comes first",
        "pairs = zip(self.log, self.log)\n<<self.log.pop()|>>\nself.n = sum(a for a, b in pairs)",
    ),
    ("mixes lists, tuples and deques", "self.log = <<tuple|list>>(self.backlog)"),
    ("stores `True` in an `int`, is not compiled", "self.n = <<True|1>>"),
    (
        "not inside a lambda or a comprehension",
        "self.seen = <<{|set([>>self.log.pop() for i in range(2)<<}|])>>",
    ),
    ("the divisor is a constant", "self.n = math.ceil(self.n / <<len(self.log)|3>>)"),
    ("the separator is a constant", "self.text = <<self.text|','>>.join(['a', 'b'])"),
    (
        "A `Flag` is not compiled",
        "self.n = oneof([Mode.R, Mode.W]).value",
        "class Mode(enum.<<Flag|Enum>>):\n R = 1\n W = 2",
    ),
    (
        "a `StrEnum` member in a `str` field",
        "self.text = Mode.R<<|.value>>",
        "class Mode(enum.StrEnum):\n R = 'r'",
    ),
    (
        "both has a side effect and receives",
        "def run(job):\n <<job.runs += 1|pass>>\n return job.runs\nself.n = run(self.queue[0])",
    ),
    (
        "That loop has no `break`",
        "for i in drain(self.log):\n self.n = i\n if i: <<break|pass>>",
        GENERATOR,
    ),
    (
        "unless it assigns to that parameter",
        "self.n = total(1, self.n)",
        "def total(*items):\n <<items = items[1:]|pass>>\n return sum(items)",
    ),
    ("A choice among bags", "self.n = len(least([<<Counter|frozenset>>(self.log)]))"),
    ("`OrderedDict`s is not compiled", "self.n = len(least([<<OrderedDict|dict>>({0: self.n})]))"),
    ("a list built from one", "self.log = <<list|sorted>>(self.seen)"),
    ("a loop over one with `break`", "for i in self.seen:\n self.n += i\n <<break|pass>>"),
    (
        "naming one in a method is not compiled",
        "self.n = int(node == <<list(Node)[0]|FIRST>>)",
        "FIRST = one(Node)",
    ),
    (
        "is not compiled if a mutated object comes from `oneof`",
        "job = <<oneof(self.queue)|self.queue[oneof([0, 1])]>>\njob.runs = 1",
    ),
    ("from a copy of a dict", "jobs = self.jobs<<.copy()|>>\njobs[0].runs = 1"),
    (
        "built by `append`",
        (
            "jobs = <<[]\nfor job in self.queue: jobs.append(job)|[job for job in self.queue]>>\n"
            "for job in jobs: job.runs = 1"
        ),
    ),
    ("or `+`", "for job in self.queue<< + [self.jobs[0]]|>>: job.runs = 1"),
    (
        "two entries are swapped",
        "<<self.jobs[0], self.jobs[1] = self.jobs[1], self.jobs[0]|>>\nself.jobs[0].runs = 1",
    ),
    (
        "not compiled: the index of `job`",
        "job = self.queue[0]\n<<self.queue.reverse()|>>\njob.runs += 1",
    ),
    ("must not share an object", "self.jobs[0] = <<self.queue[0]|Job()>>\nself.jobs[0].runs = 1"),
]


def source(body, definitions=""):
    return SPEC.format(body=indent(body, " " * 8), definitions=definitions)


def is_compiled(text):
    file = load_spec_file(Path("example.py"), {}, text=text)
    return select_tier(file, "Example").module.has_bodies


@pytest.mark.thorough_except("a list built from one")
@pytest.mark.parametrize("limit", LIMITS, ids=lambda limit: limit[0])
def test_code_compiles_up_to_a_stated_limit_and_not_beyond(limit):
    words, *code = limit
    assert words in PAGE
    assert is_compiled(CHOICE.sub(r"\2", source(*code))), "the form within the limit is refused"
    assert not is_compiled(CHOICE.sub(r"\1", source(*code))), "the limit no longer exists"
