"""Generate small specs that iterate in ways that the order analysis refuses.

Most fragments are *harmless*: no order changes their result, for a reason that the analysis cannot
see.  Most specs also get one *risky* fragment, whose result may depend on the order: always,
only in a rare state, or only in an order that is neither ascending nor descending.  The oracle
(`support/oracles/all_orders.py`) decides which it is.

In a fragment, `ITEMS` is an iterable of numbers in `range(4)`, and `n` is in `range(3)`.  `ACC` is
the field `x` or a helper's local.  It stays in `range(5)`, and the invariant forbids 4.

The oracle permutes every dict, so no dict here has an order that the compiler could know.
"""

from __future__ import annotations

from textwrap import indent
from typing import Final, NamedTuple

from fuzz.source.draw import RandomSource, seeded_randint

_HEADER: Final = """\
from collections import Counter, defaultdict
from functools import reduce
from modelcheck import *
class Node(Symmetric, size=3): ...
class S(Spec):
"""


class _Collection(NamedTuple):
    """Some fields, the actions that fill and drain them, and the fragments that iterate them."""

    fields: str
    size: str
    fills: tuple[str, ...]
    drains: tuple[str, ...]
    iterables: tuple[str, ...]
    harmless: tuple[str, ...]
    risky: tuple[str, ...]
    starts: tuple[str, ...] = ()


_SET: Final = _Collection(
    "s: set[int] = set()",
    "len(self.s)",
    ("self.s.add(n)", "self.s ^= {n}", "self.s |= {n, oneof([0, 3])}", "self.s = {n, 1, 2}"),
    ("self.s.discard(n)", "self.s.clear()", "require(n in self.s)\nself.s.remove(n)"),
    ("self.s", "self.s", "self.s - {n}", "self.s | {n}", "[v for v in self.s if v != n]"),
    (
        "rest = set(self.s)\nif rest:\n    k = rest.pop()\n    self.x = (k + sum(rest)) % 4",
        "require(0 < len(self.s) < 2)\nself.x = self.s.pop()",
        "require(self.s)\nk = self.s.pop()\nself.s.add(k)",
        "for k in list(self.s):\n    if k > self.x:\n        self.s.remove(k)\n        self.x = n",
        "for k in self.s:\n    self.s = self.s - {k}\n    self.x = len(self.s) % 4",
    ),
    (
        "require(self.s)\nself.x = self.s.pop()",
        "require(self.s)\nself.s.pop()",
        "for k in list(self.s):\n    if k + 1 in self.s:\n        self.s.remove(k)",
        "for k in self.s:\n    if k == n:\n        break\n    self.s = self.s - {k}",
        "seen = {k: 0 for k in self.s}\nfor j in seen:\n    self.x = j",
    ),
    ("self.s = set(oneof(subsets({0, 1, 2})))", "self.s = {0, 2, oneof([0, 1, 2])}"),
)
_DICT: Final = _Collection(
    "d: dict[int, int] = {}",
    "len(self.d)",
    ("self.d[n] = n % 2", "self.d[n] = oneof([0, 1])", "self.d.setdefault(n, 1)", "self.d[n] = n"),
    ("self.d.pop(n, None)", "self.d = {}", "require(n in self.d)\nself.d[n] = self.d.pop(n)"),
    (
        *("self.d", "self.d.keys()", "self.d.values()", "list(self.d)"),
        *("[k for k, v in self.d.items() if v]", "(max(k, v) for k, v in self.d.items())"),
    ),
    (
        "require(self.d)\nself.x = self.d[max(self.d, key=lambda k: self.d[k])]",
        "require(self.d)\nself.x = min(self.d.items(), key=lambda item: item[1])[1]",
        "require(len(self.d) == 1)\nk, v = self.d.popitem()\nself.x = k",
        "for k, v in self.d.items():\n    if k == n:\n        self.d[k] = 0\n        break",
        "for k in self.d:\n    if self.d[k]:\n        self.d[k] = 0\n        self.x = len(self.d)",
        "for k in list(self.d):\n    if k != n and n in self.d:\n        self.d[n] = 0",
        "self.d = {k % 2: k % 2 for k in self.d}",
    ),
    (
        "require(self.d)\nself.x = max(self.d, key=lambda k: self.d[k])",
        "require(self.d)\nk, v = self.d.popitem()\nself.x = v",
        "for k, v in self.d.items():\n    self.x = v\n    for j in self.d:\n        self.d[j] = 0",
        "for k in self.d:\n    if self.d[k] and k + 1 in self.d:\n        self.d[k + 1] = 0",
        "for k in list(self.d):\n    self.d[(k + 1) % 3] = self.d[k]",
        "self.d = {k % 2: v for k, v in self.d.items()}",
    ),
    ("self.d = {k: 1 for k in {2, oneof([0, 1, 2])}}",),
)
_NESTED: Final = _Collection(
    "t: dict[int, dict[int, int]] = {}",
    "len(self.t.get(0, {})) + len(self.t.get(1, {}))",
    ("self.t.setdefault(n % 2, {})[n] = n", "self.t.setdefault(oneof([0, 1]), {})[n % 2] = n % 2"),
    ("self.t.pop(n, None)", "require(n in self.t)\nself.t[n].clear()"),
    (
        "self.t.get(n, {})",
        "[k for row in self.t.values() for k in row]",
        "(len(row) for row in self.t.values())",
    ),
    (
        (
            "for row in self.t.values():\n    for k in row:\n        if k == n:\n"
            "            self.x = k\n            return"
        ),
        "require(self.t)\nself.x = len(max(self.t.values(), key=len))",
    ),
    (
        "for j, row in self.t.items():\n    for k in row:\n        self.x = j\n        break",
        "require(self.t)\ndel self.t[min(self.t, key=lambda j: len(self.t[j]))]",
    ),
)
_DEFAULTDICT: Final = _Collection(
    "g: defaultdict[int, set[int]] = defaultdict(set)",
    "len(self.g)",
    ("self.g[n].add(n)", "self.g[n % 2].add(n)", "self.g[0].add(n)\nself.g[n].discard(3)"),
    ("self.g.pop(n, None)", "self.g[n % 2].clear()"),
    ("self.g", "self.g.get(0, set())", "[len(group) for group in self.g.values()]"),
    (
        "for k in self.g[n % 2]:\n    if k == n:\n        self.x = k\n        break",
        (
            "for j, group in self.g.items():\n    if j == n:\n        self.x = len(group)\n"
            "        break"
        ),
    ),
    (
        "for k in self.g[n % 2]:\n    self.x = k",
        "for j in list(self.g):\n    if self.g[(j + 1) % 3]:\n        self.g[j].clear()",
    ),
)
_COUNTER: Final = _Collection(
    "c: Counter[int] = Counter()",
    "len(self.c)",
    ("require(self.c[n] < 2)\nself.c[n] += 1", "self.c[n] = 1"),
    ("require(self.c[n] > 0)\nself.c[n] -= 1", "self.c.clear()"),
    ("self.c", "self.c.values()", "[k for k, count in self.c.items() if count == 1]"),
    (
        "require(self.c)\nself.x = self.c[self.c.most_common(1)[0][0]]",
        "require(self.c)\nself.x = self.c[max(self.c, key=lambda k: self.c[k])]",
        (
            "require(self.c.total() < 4)\nfor k in self.c.elements():\n    if k == n:\n"
            "        self.x = k\n        break"
        ),
        (
            "require(self.c[n] > 0)\nself.c[n] -= 1\nfor k in self.c:\n    if self.c[k] == 0:\n"
            "        self.x = k"
        ),
    ),
    (
        "require(self.c)\nself.x = self.c.most_common(1)[0][0]",
        "require(self.c)\nself.c[min(self.c, key=lambda k: self.c[k])] -= 1",
        "require(self.c.total() < 4)\nfor k in self.c.elements():\n    self.x = k",
    ),
)
_SORT: Final = _Collection(
    "votes: dict[Node, int] = {}",
    "len(self.votes)",
    ("self.votes[oneof(Node)] = n", "self.votes.setdefault(oneof(Node), n % 2)"),
    ("self.votes.pop(oneof(Node), None)", "self.votes = {}"),
    (
        "self.votes.values()",
        "[self.votes.get(p, 0) for p in Node]",
        "(self.votes[p] for p in Node if p in self.votes)",
        "[self.votes[p] for p in set(self.votes)]",
    ),
    (
        "require(self.votes)\nself.x = self.votes[max(self.votes, key=lambda p: self.votes[p])]",
        "q = oneof(Node)\nfor p in Node:\n    if p == q:\n        self.votes[p] = n\n        break",
        "require(SIZE == 2)\nself.votes[next(p for p in Node if p not in self.votes)] = 0",
        "for p in Node:\n    if self.votes.get(p) == n:\n        self.x = n\n        break",
    ),
    (
        "require(self.votes)\ndel self.votes[max(self.votes, key=lambda p: self.votes[p])]",
        "for p in Node:\n    if p not in self.votes:\n        self.votes[p] = n\n        break",
        "self.x = int(next(iter(Node)) in self.votes)",
        "for p in set(self.votes):\n    self.x = self.votes[p]",
    ),
    ("self.votes = {oneof(Node): 1}", "self.votes = {p: 1 for p in Node}"),
)
_COLLECTIONS: Final = (
    _SET,
    _SET,
    _SET,
    _DICT,
    _DICT,
    _NESTED,
    _DEFAULTDICT,
    _COUNTER,
    _SORT,
    _SORT,
)

_HARMLESS: Final = (
    "ACC = max(ITEMS, key=lambda k: k // 2, default=0) // 2",
    "ACC = min(ITEMS, key=lambda k: k % 2, default=0) % 2",
    "ACC = sum(k % 2 for k in sorted(ITEMS, key=lambda k: k % 2)[:2])",
    "ACC = next((k for k in ITEMS if k == n), 3)",
    "ACC = next((k % 2 for k in ITEMS if k % 2 == n), 2)",
    "ACC = int(next(iter(ITEMS), 9) < 9)",
    "ACC = reduce(lambda a, b: (a + b) % 4, ITEMS, n)",
    "ACC = reduce(lambda a, b: a if a > b else b, ITEMS, 0)",
    "ACC = len(list(ITEMS)[1:]) % 4",
    "ACC = sum({k // 2: k // 2 + 1 for k in ITEMS}.values())",
    "ACC = sum(i for i, k in enumerate(ITEMS)) % 4",
    "found = [k for k in ITEMS if k > 1]\nACC = found[0] // 2 if found else 0",
    "found = [k + 1 for k in ITEMS if k == n]\nACC = found[-1] if found else 0",
    "for k in ITEMS:\n    ACC = (ACC + k) % 4",
    "for k in ITEMS:\n    if k > ACC:\n        ACC = k",
    "for k in ITEMS:\n    if k != n:\n        continue\n    ACC = k\n    break",
    "for k in ITEMS:\n    half = k // 2\n    if half == n:\n        ACC = half\n        RETURN",
    "for k in ITEMS:\n    if k == n:\n        ACC = k\n        break\nelse:\n    ACC = 3",
    "for k in ITEMS:\n    if ACC < 2:\n        ACC += 1",
    "last = 0\nfor k in ITEMS:\n    if k % 2:\n        last = k\nACC = last % 2",
    "seen = {}\nfor k in ITEMS:\n    seen.setdefault(k % 2, k)\nACC = len(seen)",
)
_HARMLESS_STEPS: Final = (
    "for k in ITEMS:\n    require(k != n)\n    self.x = (self.x + k) % 4",
    "for k in ITEMS:\n    assert k + self.x < 6 or n\n    self.x = min(self.x, 3)",
    "m = oneof([0, 1])\nfor k in ITEMS:\n    self.x = (self.x + k * m) % 4",
    "m = max(ITEMS, key=lambda k: k // 2, default=0) // 2\nself.x = oneof(range(m + 1))",
    "m = next((k for k in ITEMS if k == n), 0)\nrequire(m)\nself.x = oneof([m, 3])",
    "self.x = next(k for k in ITEMS if k == n)",
)
"""These have guards, choices or errors, so claims cannot use them."""
_RISKY: Final = (
    "ACC = max(ITEMS, key=lambda k: k // 2, default=0)",
    "ACC = min(ITEMS, key=lambda k: k % 2, default=0)",
    "ACC = sum(sorted(ITEMS, key=lambda k: k % 2)[:1])",
    "ACC = next((k for k in ITEMS if k > n), 0)",
    "ACC = reduce(lambda a, b: (2 * a + b) % 4, ITEMS, 0)",
    "ACC = sum({k % 2: k for k in ITEMS}.values()) % 4",
    "found = [k for k in ITEMS if k != n]\nACC = found[0] if found else 0",
    "for k in ITEMS:\n    if k != n:\n        ACC = k % 2\n        break",
    "for k in ITEMS:\n    if k == ACC + 1:\n        ACC = k",
    "for k in ITEMS:\n    if k < n:\n        continue\n    ACC = k\n    RETURN",
)
_THIRD_ORDER: Final = (
    "found = list(ITEMS)\nif len(found) == 3:\n    ACC = found[1]",
    "found = list(ITEMS)\nif len(found) > 2 and min(found) < found[0] < max(found):\n    ACC = 4",
    "if list(ITEMS)[:3] == [1, 2, 0]:\n    ACC = 4",
    "if reduce(lambda a, b: (4 * a + b) % 64, ITEMS, 3) == 9:\n    ACC = 4",
    "trail = 3\nfor k in ITEMS:\n    trail = (4 * trail + k) % 64\nif trail == 18:\n    ACC = 4",
    "for i, k in enumerate(ITEMS):\n    if i == 1 and k == 0 and SIZE > 2:\n        ACC = 4",
)
"""Ascending and descending order tend to agree on these."""
_RISKY_STEPS: Final = (
    "low = 0\nfor k in ITEMS:\n    require(k >= low)\n    low = k",
    "for k in ITEMS:\n    if k == n:\n        break\n    assert k != 2",
    "found = list(ITEMS)\nif len(found) == 3:\n    assert found[1] == sorted(found)[1]",
    "found = list(ITEMS)\nrequire(len(found) == 3 and found[1] == 0)\nself.x = 4",
    "self.x = oneof(range(next(iter(ITEMS), 0) + 1))",
    "m = next(iter(ITEMS), 0)\nself.x = oneof([m, 3])",
    "m = next(iter(ITEMS), 0)\nif oneof(bool):\n    self.x = m",
    "if oneof(bool):\n    self.x = next(iter(ITEMS), 0)",
    "self.x = 3 // (next(iter(ITEMS), 1) or n) % 1",
)
_RARE_STATES: Final = ("SIZE == 3 and self.x == 1", "SIZE == 2 and self.x == 3 and n == 0")

_WIDE_COLLECTIONS: Final = (
    ("keys: set[int] = set(range(WIDTH))", "self.keys.discard(0)"),
    ("keys: set[int] = set(range(WIDTH))", "self.keys.discard(0)"),
    ("keys: dict[int, int] = {k: 0 for k in range(WIDTH)}", "self.keys.pop(0, None)"),
)
"""A field, and a statement that removes one of its elements."""
_WIDE_FILLS: Final = (
    "self.busy = {n}",
    "self.busy = {n, WIDTH - 1}",
    "self.busy = {2 * n % WIDTH, 1}",
)
_WIDE_ITERABLES: Final = (
    *("self.keys",) * 4,
    "list(self.keys)",
    "[v for v in self.keys if v != 5]",
)
_WIDE_HARMLESS: Final = (
    "for k in ITEMS:\n    if k in self.busy:\n        self.x = (self.x + k) % 2",
    "for k in ITEMS:\n    if k not in self.busy:\n        continue\n    self.x = 1\n    break",
    "for k in ITEMS:\n    j = k + 1\n    if j in self.busy:\n        self.x = (self.x + j) % 2",
    (
        "for k in ITEMS:\n    if k in self.busy:\n        self.busy.remove(k)\n"
        "        self.x = len(self.busy)"
    ),
    "for k in ITEMS:\n    if k in self.busy:\n        require(k != 2)\n        self.x ^= 1",
    "for k in ITEMS:\n    if k in self.busy or self.x == 1:\n        self.x = 1",
    "self.x = next((1 for k in ITEMS if k in self.busy), 0)",
)
_WIDE_RISKY: Final = (
    "for k in ITEMS:\n    if k in self.busy:\n        self.x = k % 2",
    (
        "for k in ITEMS:\n    if k in self.busy:\n        self.x = 1\n"
        "    elif k == 3 and self.x == 1:\n        self.x = 4\n        break"
    ),
    "for k in ITEMS:\n    if k in self.busy:\n        self.busy = {(k + 1) % WIDTH}",
    "self.x = 0\nfor k in ITEMS:\n    if k == 2 * self.x:\n        self.x += 1",
    # Only between the two busy elements is the third one awake.
    (
        "count = 0\nfor k in ITEMS:\n    if k in self.busy:\n        count += 1\n"
        "    elif k == 3 and count == 1 and len(self.busy) == 2:\n        self.x = 4"
    ),
    (
        "count = 0\nfor k in ITEMS:\n    is_due = k == 3 and count > 0\n"
        "    if k in self.busy or is_due:\n        count += 1\nself.x = count % 2"
    ),
    # The temporary reaches the next iteration, or the code after the loop.
    (
        "last = 0\nfor k in ITEMS:\n    last = k\n    if k in self.busy:\n        self.x = 1\n"
        "self.x = int(last == 2)"
    ),
    (
        "last = 9\nfor k in ITEMS:\n    before = last\n    last = k\n"
        "    if k in self.busy and before == 3:\n        self.x = 4"
    ),
)
_WIDTHS: Final = (4, 4, 4, 4, 5, 5, 5, 6, 6, 7)

_CLAIMS: Final = (
    ("@invariant", "TEST"),
    ("@invariant", "self.x != 1 or TEST"),
    ("@step_invariant", "old(self).x == self.x or TEST"),
    ("@step_invariant", "old(self).x == self.x or OLD_TEST"),
    ("@cover", "not (TEST)"),
    ("@constraint(within=True)", "TEST"),
    ("@final", "TEST"),
)
"""A step invariant here is true of any stuttering step."""


def generate(seed: int, number: int) -> str:
    """Return the text of a file with the spec `S`, which has at most a few thousand states."""
    draw = RandomSource(seeded_randint(seed, number))
    if draw.one_in(4):
        members = _wide_members(draw)
    else:
        collection = draw.pick(_COLLECTIONS)
        members = _narrow_members(draw, collection)
        if draw.one_in(5):
            members += _bystander(draw, collection)
    members.append(_method("@invariant", "safe(self) -> bool", "return self.x != 4"))
    return _HEADER + indent("\n".join(["x: int = 0", *members]), "    ") + "\n"


def _method(decorator: str, signature: str, body: str) -> str:
    return f"{decorator}\ndef {signature}:\n{indent(body, '    ')}".lstrip()


def _action(name: str, body: str, decorator: str = "@action") -> str:
    body = body.replace("ACC", "self.x").replace("RETURN", "return")
    return _method(decorator, f"{name}(self, n: int) -> None", f"require(n in range(3))\n{body}")


def _helper(name: str, body: str) -> str:
    body = body.replace("ACC", "result").replace("RETURN", "return result")
    return _method("", f"{name}(self, n: int) -> int", f"result = 0\n{body}\nreturn result")


def _wide_members(draw: RandomSource) -> list[str]:
    """Return members with a loop over 4 to 7 elements, of which at most two are busy at first."""
    width = draw.pick(_WIDTHS)
    loop = draw.pick(_WIDE_RISKY if draw.one_in(2) else _WIDE_HARMLESS)
    keys, removal = draw.pick(_WIDE_COLLECTIONS)
    members = (
        f"{keys}\nbusy: set[int] = set()",
        _action("fill", draw.pick(_WIDE_FILLS)),
        _method("@action", "sweep(self) -> None", loop),
        _method("@action", "leave(self) -> None", f"{removal}\nself.x = 0"),
    )
    items = draw.pick(_WIDE_ITERABLES)
    return [text.replace("WIDTH", str(width)).replace("ITEMS", items) for text in members]


def _narrow_members(draw: RandomSource, collection: _Collection) -> list[str]:
    """Return members that iterate one collection of up to four elements, in one to three places."""
    fill = draw.pick(collection.fills)
    if draw.one_in(4):
        fill = f"require(SIZE < {draw.number(1, 3)})\n{fill}"
    members = [collection.fields, _action("fill", fill)]
    if not draw.one_in(3):
        members.append(_action("drain", draw.pick(collection.drains)))
    places = draw.pick((1, 2, 2, 3))
    risky_place = None if draw.one_in(4) else draw.pick((0, places - 1, places - 1))
    has_init = not collection.starts
    for place in range(places):
        is_risky = place == risky_place
        # The first place is an action, so that `x` changes.
        kinds = ("action", "helper", "init", *("claim",) * (6 if is_risky else 2))
        kind = draw.pick(kinds) if place else "action"
        if kind == "action":
            decorator = "@action(timeout=True)" if draw.one_in(8) else "@action"
            members.append(_action(f"step{place}", _step(draw, collection, is_risky), decorator))
            continue
        name = f"value{place}"
        fragment = _fragment(draw, collection, is_risky)
        members.append(_helper(name, fragment))
        call = f"{name}({draw.number(0, 2)})"
        if kind == "claim":
            forbids_four = "ACC = 4" in fragment or (not is_risky and draw.one_in(2))
            forbidden = "4" if forbids_four else draw.pick(("0", "1", "2", "self.x"))
            test = f"{collection.size} < {draw.number(2, 3)} or self.{call} != {forbidden}"
            decorator, body = draw.pick(_CLAIMS)
            body = body.replace("OLD_TEST", test.replace("self", "old(self)")).replace("TEST", test)
            members.append(_method(decorator, f"claim{place}(self) -> bool", f"return {body}"))
            if decorator == "@final":  # It counts only where no action is enabled.
                members = [_stopping(member) for member in members]
        elif kind == "init" and not has_init:
            has_init = True
            body = f"{draw.pick(collection.starts)}\nself.x = self.{call}"
            members.append(_method("@init", "start(self) -> None", body))
        else:
            members.append(_action(f"step{place}", f"self.x = self.{name}(n)"))
    return [member.replace("SIZE", f"({collection.size})") for member in members]


def _bystander(draw: RandomSource, main: _Collection) -> list[str]:
    """Return members that harmlessly iterate a small collection other than `main`."""
    collection = draw.pick([each for each in (_SET, _DICT, _COUNTER) if each is not main])
    return [
        collection.fields,
        _action("add", f"require(n < 2)\n{collection.fills[0]}"),
        _action("use", _step(draw, collection, is_risky=False)),
    ]


def _stopping(member: str) -> str:
    return member.replace("require(n in range(3))", "require(n in range(3) and SIZE < 3)")


def _fragment(draw: RandomSource, collection: _Collection, is_risky: bool) -> str:
    """Return statements that only assign `ACC` and locals, and never raise."""
    choices = draw.pick((_RISKY, _THIRD_ORDER)) if is_risky else _HARMLESS
    return _instantiate(draw, draw.pick(choices), collection, is_risky)


def _step(draw: RandomSource, collection: _Collection, is_risky: bool) -> str:
    if draw.one_in(2):
        return _fragment(draw, collection, is_risky)
    if is_risky:
        choices = draw.pick((collection.risky, _RISKY_STEPS))
    else:
        choices = draw.pick((collection.harmless, collection.harmless, _HARMLESS_STEPS))
    return _instantiate(draw, draw.pick(choices), collection, is_risky)


def _instantiate(draw: RandomSource, text: str, collection: _Collection, is_risky: bool) -> str:
    if is_risky and draw.one_in(3):
        text = f"if {draw.pick(_RARE_STATES)}:\n{indent(text, '    ')}"
    return text.replace("ITEMS", draw.pick(collection.iterables))
