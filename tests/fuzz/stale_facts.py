"""Generate actions that write, in any way, what the compiler has relied on.

Each pairs a use with a write: a lazy iterable, a narrowed type or the target of an assignment, and
a plain assignment, a call's result, an inner loop's target, a helper, a closure or an alias.
Many of the writes are harmless.  An action takes one step from each of a few initial states.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from random import Random
from textwrap import indent
from typing import Final, TypeAlias

BodyGenerator: TypeAlias = Callable[[Random], str]

_SPEC: Final = """\
from dataclasses import dataclass
from itertools import accumulate, chain, combinations, islice, pairwise, product, takewhile
from typing import Annotated
from annotated_types import MaxLen
from modelcheck import *
@dataclass
class Job:
    n: int = 0
    owner: int | None = None
class S(Spec):
    xs: Annotated[list[int], MaxLen(3)] = [1, 3, 2]
    ys: Annotated[list[int], MaxLen(3)] = [2, 0, 1]
    high: int = 0
    lease: int | None = 1
    job: Job = Job(1, 1)
    jobs: Annotated[list[Job], MaxLen(2)] = [Job(1, 1), Job(2, 2)]
    out: int = 0
    done: bool = False
{helpers}
    @action
    def step(self, k: int):
        require(k in range(2) and not self.done)
        self.done = True
{body}
"""
_HELPERS: Final = {
    "self.passed(": "def passed(self, value):\n    self.out += 1\n    return value",
    "self.guarded(": "def guarded(self, value):\n    require(self.done)\n    return value",
    "self.above(": "def above(self, n):\n    return n > self.high",
    "self.those(": (
        "def those(self, low, items):\n    for n in items:\n        if n > low:\n"
        "            yield n"
    ),
    "self.clear(": "def clear(self, job):\n    job.owner = None",
    "self.store(": "def store(self, items):\n    items[2] = self.guarded(0)",
}
_WRITES: Final = (
    "PLACE = VALUE",
    *("PLACE = self.passed(VALUE)",) * 3,
    "PLACE = self.guarded(VALUE)",
    "PLACE, _ = VALUE, 0",
)

_ITERABLES: Final = (
    *("enumerate(LIST)", "enumerate(LIST, self.high)", "zip(LIST, LIST)", "pairwise(LIST)"),
    *("enumerate(LIST)", "product(LIST, LIST)", "combinations(LIST, 2)", "enumerate(ITEMS)"),
    *("zip(LIST, ITEMS)", "((n, n + BOUND) for n in LIST)", "ITEMS", "ITEMS", "ITEMS", "ITEMS"),
)
_ITEMS: Final = (
    *("(n for n in LIST if n > BOUND)",) * 3,
    *("(n + BOUND for n in LIST)", "(n for n in range(3) if LIST[n] > 1)", "(n for n in LIST)"),
    *("(n for n in LIST if self.above(n))", "(n + m for n in range(2) for m in LIST)"),
    *("filter(lambda n: n > BOUND, LIST)", "map(lambda n: n + BOUND, LIST)", "reversed(LIST)"),
    *("chain(LIST, LIST)", "islice(LIST, 3)", "accumulate(LIST)", "self.those(BOUND, LIST)"),
    *("takewhile(lambda n: n > BOUND, LIST)", "(job.n for job in list(self.jobs))"),
)
_LISTS: Final = (
    *("self.xs",) * 4,
    *("self.ys", "own", "own", "alias", "list(self.xs)", "self.xs[:]", "sorted(self.xs)"),
)
_BOUNDS: Final = ("self.high", "self.high", "low", "self.xs[2]", "alias[2]", "own[2]", "k")
_LOOP_WRITES: Final = {
    **dict.fromkeys(("self.xs", "self.ys", "own"), "[0, x % 4, 0]"),
    **dict.fromkeys(("self.high", "low", "self.jobs[1].n"), "x % 4"),
    **dict.fromkeys(("self.xs[2]", "self.xs[i]", "own[2]", "own[i]", "alias[2]"), "0"),
}
_LOCALS: Final = {"own": "own = [1, 3, 2]", "alias": "alias = self.xs", "low": "low = 0"}

_OPTIONALS: Final = (
    "self.lease",
    "self.lease",
    "self.job.owner",
    "self.jobs[k].owner",
    "held.owner",
)
_OPTIONAL_WRITES: Final = {
    **dict.fromkeys(("self.lease", "self.job.owner", "self.jobs[0].owner", "held.owner"), "None"),
    "self.job": "Job()",
    "self.jobs[1]": "Job()",
    "self.job.n": "2",
    "self.high": "1",
}
_LOOPS: Final = ("for _ in range(2):", "for x in self.ys:", "n = 0\nwhile n < 2:\n    n += 1")

_REFERENCES: Final = ("self.job", "self.jobs[0]", "self.jobs[k]", "self.xs")
_OWNER_WRITES: Final = {
    **dict.fromkeys(("self.job", "self.jobs[0]", "self.jobs[1]"), "Job()"),
    "self.jobs": "[Job(), Job()]",
    "self.xs": "[0, 0]",
    "self.job.owner": "2",
}


def spec_source(body: str) -> str:
    """Return a file whose spec `S` has the action `body`, and the helpers that this calls.

    A method of its own, if any, follows the body after a blank line.
    """
    body, _, own = body.partition("\n\n")
    helpers = [own]
    for call, helper in reversed(_HELPERS.items()):
        if call in body + "".join(helpers):
            helpers.append(helper)
    return _SPEC.format(helpers=_block("\n".join(helpers)), body=_block(_block(body)))


def lazy_loop(random: Random) -> str:
    """Return a loop over a lazy iterable whose body writes something that it may read."""
    iterable = random.choice(_ITERABLES)
    target = "x" if iterable == "ITEMS" else "i, x"
    for name, options in (("ITEMS", _ITEMS), ("LIST", _LISTS), ("BOUND", _BOUNDS)):
        while name in iterable:
            iterable = iterable.replace(name, random.choice(options), 1)
    text = iterable.replace("alias", "alias self.xs").replace("above", "self.high")
    places = {
        place: value
        for place, value in _LOOP_WRITES.items()
        if ("[i]" not in place or iterable.startswith("enumerate"))
        and (place.partition("[")[0] in text or random.random() < 0.1)
    }
    definition, write, method = _write(random, places or {"self.high": "1"}, "x")
    if random.random() < 0.1:
        write = random.choice(("for low in [x % 4]:\n    pass", "self.store(own)"))
    first = "" if target == "x" else " + i"
    body = f"self.out = 3 * self.out + x{first}\n{_sometimes(random, write)}"
    loop = f"{definition}for {target} in {iterable}:\n{_block(body)}"
    setup = [line for name, line in _LOCALS.items() if name in loop]
    return "\n".join([*setup, loop]) + method


def narrowed_loop(random: Random) -> str:
    """Return a loop under a test for `None`, whose body writes something and tests it again."""
    optional = random.choice(_OPTIONALS)
    places = {**_OPTIONAL_WRITES, optional.replace("[k]", "[0]"): random.choice(("None", "2"))}
    roots = (
        ("self.job.", "held")
        if optional in {"self.job.owner", "held.owner"}
        else optional.partition("[")[0]
    )
    related = {place: value for place, value in places.items() if place.startswith(roots)}
    definition, write, method = _write(random, random.choice((places, related, related)), "k")
    write = write.replace(
        "held.owner = None", random.choice(("held.owner = None", "self.clear(held)"))
    )
    use = f"if {optional} is not None:\n    self.out += 1"
    body = "\n".join([*[use] * (random.random() < 0.8), _sometimes(random, write)])
    loop = "\n".join([random.choice(_LOOPS), _block(body), *[use] * random.randrange(2)])
    setup = "held = self.job\n" if "held" in loop + optional else ""
    return f"{setup}{definition}if {optional} is not None:\n{_block(loop)}{method}"


def replaced_owner(random: Random) -> str:
    """Return a store of a call's result through a reference, whose object the call may replace."""
    held = random.choice(_REFERENCES)
    place, value = random.choice([*_OWNER_WRITES.items()])
    write = random.choice(_WRITES).replace("PLACE", place).replace("VALUE", value)
    if random.random() < 0.3:
        write = f"if k:\n{_block(write)}"
    if random.random() < 0.2:
        write = f"for _ in range(2):\n{_block(write)}\n    return 6"
    part = "held[0]" if held == "self.xs" else "held.n"
    target = random.choice((part, part, part, f"self.ys[{part} % 3]"))
    store = f"{target} {random.choice(('=', '=', '=', '+='))} self.swap(k)"
    if random.random() < 0.2:
        store = f"for _ in range(2):\n{_block(store)}"
    after = random.choice(("", f"\nself.out = {part}"))
    return f"held = {held}\n{store}{after}\n\ndef swap(self, k):\n{_block(write)}\n    return 7"


GENERATORS: Final[Mapping[str, BodyGenerator]] = {
    generate.__name__: generate for generate in (lazy_loop, narrowed_loop, replaced_owner)
}


def _write(random: Random, places: Mapping[str, str], argument: str) -> tuple[str, str, str]:
    """Return a nested `def`, a statement that writes one of the places, and a method."""
    place, value = random.choice([*places.items()])
    write = random.choice(_WRITES).replace("PLACE", place).replace("VALUE", value)
    is_field = place.startswith("self.") and "[i]" not in place
    match random.choice(("direct", "closure", "method")) if is_field else "direct":
        case "closure":
            return f"def change(x):\n{_block(write)}\n", f"change({argument})", ""
        case "method":
            return "", f"self.change({argument})", f"\n\ndef change(self, x):\n{_block(write)}"
        case _:
            return "", write, ""


def _sometimes(random: Random, write: str) -> str:
    guarded = f"if k:\n{_block(write)}"
    return random.choice((write, write, write, guarded, f"{guarded}\n    break"))


def _block(text: str) -> str:
    return indent(text, "    ")
