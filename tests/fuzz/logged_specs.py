"""Generate small specs whose steps conflict in many ways, to check logs against.

Guards and effects touch whole collections as well as single keys, move objects between fields, and
often change nothing.  An action has the parameters that its lines use.
"""

from __future__ import annotations

import re
from random import Random
from typing import Final, NamedTuple

_HEADER: Final = """from collections import Counter, deque
from dataclasses import dataclass
from typing import Annotated, NamedTuple

from annotated_types import Interval

from modelcheck.lang import Ordered, Spec, Symmetric, action, init, invariant, oneof, require


class P({kind}, size={processes}):
    pass


class K(Symmetric, size={keys}):
    pass


class Packet(NamedTuple):
    to: P
    key: K


@dataclass
class Node:
    is_up: bool
    keys: set[K]


class Generated(Spec):
"""
_PARAMETERS: Final = {"p": "P", "q": "P", "k": "K", "m": "Packet", "b": "bool"}


class _Field(NamedTuple):
    """Alternatives are separated by `;`, and the lines of one by `&&`."""

    annotation: str
    initial: str
    guards: str
    effects: str
    locations: str
    """What a log may observe, as expressions in `s` and the elements `p` and `k`."""


_FIELDS: Final = {
    "x": _Field(
        "int",
        "0; oneof([0, 1])",
        "self.x == 0; self.x != 1; (self.x > 0) == b",
        "self.x = 0; self.x = 1; self.x = (self.x + 1) % 3; self.x = self.x * 2 % 3;"
        "self.x = oneof([0, 2]); self.x = 2 if b else 0",
        "s.x",
    ),
    "level": _Field(
        "Annotated[int, Interval(ge=0, le=2)]",
        "0",
        "self.level > 0; self.level < 2",
        "self.level += 1; self.level = 0; self.level = max(self.level - 1, 0)",
        "s.level",
    ),
    "leader": _Field(
        "P | None",
        "None; oneof(P)",
        "self.leader is None; self.leader == p; self.leader != p",
        "self.leader = p; self.leader = None; self.leader = oneof(P)",
        "s.leader; s.leader is None",
    ),
    "flag": _Field(
        "dict[P, bool]",
        "{e: False for e in P}",
        "self.flag[p]; not self.flag[p]; not self.flag[q]; any(self.flag.values());"
        "not all(self.flag[e] for e in P)",
        "self.flag[p] = True; self.flag[p] = b; self.flag[p] = not self.flag[q];"
        "self.flag = {e: False for e in P}; self.flag[p] = oneof([False, True])",
        "s.flag[p]; sum(s.flag.values()); dict(s.flag)",
    ),
    "owner": _Field(
        "dict[K, P]",
        "{}",
        "k not in self.owner; k in self.owner and self.owner[k] == p; len(self.owner) < 2;"
        "p not in self.owner.values(); self.owner.get(k, p) == p",
        "self.owner[k] = p; self.owner.setdefault(k, p); self.owner.clear();"
        "require(k in self.owner) && del self.owner[k]; self.owner[k] = self.owner[k]",
        "s.owner[k]; k in s.owner; len(s.owner); s.owner.get(k)",
    ),
    "pool": _Field(
        "set[K]",
        "set(); set(K)",
        "k in self.pool; k not in self.pool; not self.pool; len(self.pool) != 1",
        "self.pool.add(k); self.pool.discard(k); self.pool ^= {k}; self.pool = {k};"
        "require(len(self.pool) > 0) && self.pool.remove(oneof(self.pool))",
        "k in s.pool; len(s.pool); set(s.pool); s.pool",
    ),
    "net": _Field(
        "set[Packet]",
        "set()",
        "m in self.net; Packet(p, k) not in self.net; all(e.to != p for e in self.net)",
        "require(len(self.net) < 2) && self.net.add(Packet(p, k));"
        "require(len(self.net) < 2) && self.net.add(m);"
        "require(m in self.net) && self.net.remove(m);"
        "self.net = {e for e in self.net if e.to != p}",
        "len(s.net); any(e.key == k for e in s.net)",
    ),
    "queue": _Field(
        "list[K]",
        "[]",
        "k not in self.queue; len(self.queue) > 0 and self.queue[0] == k; not self.queue",
        "require(len(self.queue) < 3) && self.queue.append(k);"
        "require(len(self.queue) < 2) && self.queue.insert(0, k);"
        "require(len(self.queue) > 0) && self.queue.pop(0); self.queue.reverse();"
        "self.queue = self.queue[1:]",
        "s.queue; s.queue[0]; s.queue[-1]; len(s.queue)",
    ),
    "inbox": _Field(
        "dict[P, deque[K]]",
        "{e: deque() for e in P}",
        "k in self.inbox[p]; len(self.inbox[q]) == 0",
        "require(len(self.inbox[q]) < 2) && self.inbox[q].append(k);"
        "require(len(self.inbox[p]) > 0) && self.inbox[p].popleft();"
        "self.inbox[p], self.inbox[q] = deque(self.inbox[q]), deque(self.inbox[p])",
        "list(s.inbox[p]); s.inbox[p][0]",
    ),
    "nodes": _Field(
        "dict[P, Node]",
        "{e: Node(True, set()) for e in P}",
        "self.nodes[p].is_up; k not in self.nodes[q].keys;self.nodes[p].keys <= self.nodes[q].keys",
        "self.nodes[p].is_up = b; self.nodes[p].keys.add(k); self.nodes[p] = Node(False, set());"
        "self.nodes[p].keys |= self.nodes[q].keys",
        "s.nodes[p].is_up; s.nodes[p].keys; len(s.nodes[p].keys)",
    ),
    "votes": _Field(
        "Counter[K]",
        "Counter()",
        "self.votes[k] > 0; self.votes[k] == 0; self.votes.total() < 2",
        "require(self.votes[k] < 2) && self.votes[k] += 1; self.votes -= Counter([k])",
        "s.votes[k]; s.votes.total()",
    ),
}


class LoggedSpec(NamedTuple):
    source: str
    locations: list[str]


def _split(text: str, separator: str = ";") -> list[str]:
    return [each.strip() for each in text.split(separator)]


def generate_spec(seed: int) -> LoggedSpec:
    """Return a spec of two or three fields; every tenth is on the Python tier."""
    random = Random(seed)  # noqa: S311  # test data
    first = list(_FIELDS)[seed % len(_FIELDS)]
    names = dict.fromkeys([first, *random.sample(list(_FIELDS), 2)])
    fields = [_FIELDS[name] for name in names]
    lines = [f"{name}: {_FIELDS[name].annotation}" for name in names]
    lines += ["@init", "def start(self) -> None:"]
    lines += [f"    self.{name} = {random.choice(_split(_FIELDS[name].initial))}" for name in names]
    for index in range(6):
        field = fields[index % len(fields)]
        effects = _split(field.effects)
        body = _split(effects[0] if index < len(fields) else random.choice(effects), "&&")
        if index >= len(fields) or random.random() < 0.3:
            body = _elaborate(body, fields, random)
        used = [each for each in _PARAMETERS if re.search(rf"\b{each}\b", " ".join(body))]
        parameters = "".join(f", {each}: {_PARAMETERS[each]}" for each in used)
        lines += ["@action", f"def step_{index}(self{parameters}) -> None:"]
        lines += [f"    {each}" for each in body]
    claim = "(lambda *values: True)()" if seed % 10 == 3 else "True"
    lines += ["@invariant", "def anything(self) -> bool:", f"    return {claim}"]
    kind = random.choice(["Symmetric", "Symmetric", "Ordered"])
    processes, keys = random.choice([(2, 2), (2, 3), (3, 2)])
    header = _HEADER.format(kind=kind, processes=processes, keys=keys)
    source = header + "".join(f"    {each}\n" for each in lines)
    return LoggedSpec(source, [each for field in fields for each in _split(field.locations)])


def _elaborate(body: list[str], fields: list[_Field], random: Random) -> list[str]:
    guard = random.choice(_split(random.choice(fields).guards))
    other = _split(random.choice(_split(random.choice(fields).effects)), "&&")
    indented = [f"    {each}" for each in body]
    return random.choice(
        [
            [f"require({guard})", *body],
            [f"require({guard})", *body],
            [f"require({guard})", *body, *other],
            [f"require({guard})"],
            [*body, f"require({guard})"],
            [f"if {guard}:", *indented],
            [f"if {guard}:", *indented, "else:", *(f"    {each}" for each in other)],
        ]
    )
