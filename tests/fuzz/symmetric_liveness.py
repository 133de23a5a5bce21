"""Generate specs over a symmetric sort, with temporal claims and `@fair` methods."""

from __future__ import annotations

from random import Random
from typing import Final

_HEAD: Final = """\
from __future__ import annotations

from typing import Final, NamedTuple

from modelcheck.lang import *


class P(Symmetric, size={size}): ...


class Message(NamedTuple):
    source: P
    target: P


BOSS: Final = one(P)


class Generated(Spec):
    marked: set[P]
    holder: P | None
    net: set[Message]

    @init
    def start(self) -> None:
        self.marked = {marked}
        self.holder = {holder}
        self.net = set()
"""

_TESTS: Final = (
    "X in self.marked",
    "X not in self.marked",
    "self.holder == X",
    "self.holder != X",
    "self.holder is None",
    "len(self.marked) < 2",
    "any(m.target == X for m in self.net)",
)

_EFFECTS: Final = (
    ("self.marked.add(p)",),
    ("self.marked.discard(p)",),
    ("self.marked = self.marked ^ {p}",),
    ("self.marked = {p}",),
    ("self.holder = p",),
    ("self.holder = p", "self.marked.discard(p)"),
    ("self.holder = None",),
    ("self.holder = oneof(P)",),
)

_NETWORK: Final = """
    @action{send}
    def send(self, p: P, q: P) -> None:
        require(p != q and len(self.net) < {capacity} and {guard})
        self.net.add(Message(p, q))

    @action{receive}
    def receive(self, m: Message) -> None:
        require(m in self.net)
        self.net.discard(m)
        self.holder = m.target
"""

_STEP_TESTS: Final = (
    "happened(self.act0, X)",
    "happened(self.act1)",
    "possible(self.act1, X)",
    "old(self).holder != self.holder",
    "(X in old(self).marked and X not in self.marked)",
)

_CONSTRAINTS: Final = (
    "len(self.marked) < 2",
    "self.holder not in self.marked",
    "len(self.marked) >= len(old(self).marked) or self.holder is None",
)

_FORMULAS: Final = (
    "always(eventually({0}))",
    "eventually(always({0}))",
    "eventually({0})",
    "leads_to({0}, {1})",
    "any_of(eventually(always({0})), always(eventually({1})))",
    "any_of(eventually(always({0})), eventually(always({1})))",
    "always({0})",
)

_FAIRNESS: Final = ("", '(fair="weak")', '(fair="strong")')


def symmetric_spec(random: Random, claims: int) -> str:
    """Return the source of a spec named `Generated`, with this many temporal claims."""

    def test(options: tuple[str, ...], *names: str) -> str:
        return random.choice(options).replace("X", random.choice(names))

    def formula(*names: str) -> str:
        atoms = (f"lambda: {test(_TESTS + _STEP_TESTS, *names)}" for _ in range(2))
        return random.choice(_FORMULAS).format(*atoms)

    has_network = random.randrange(4) == 0
    size = random.choice((2, 3) if has_network else (2, 3, 3, 4))
    text = _HEAD.format(
        size=size,
        marked=random.choice(("set()", "{oneof(P)}")),
        holder=random.choice(("None", "oneof(P)")),
    )
    for number in range(random.randint(2, 4)):
        guard = [f"require({test(_TESTS[:-1], 'p')})"] * random.randint(0, 1)
        body = "\n        ".join((*guard, *random.choice(_EFFECTS)))
        text += f"\n    @action{random.choice(_FAIRNESS)}\n"
        text += f"    def act{number}(self, p: P) -> None:\n        {body}\n"
    if has_network:
        send, receive = random.choices(_FAIRNESS, k=2)
        guard = test(_TESTS, "p", "q")
        text += _NETWORK.format(send=send, receive=receive, capacity=4 - size, guard=guard)
    if random.randrange(2):
        steps = test(tuple(each for each in _STEP_TESTS if "possible" not in each), "p")
        text += f'\n    @fair("{random.choice(("weak", "strong"))}")\n'
        text += f"    def moves(self, p: P) -> bool:\n        return {steps} and "
        text += f"{test(_TESTS, 'p')}\n"
    if random.randrange(4) == 0:
        text += "\n    @constraint\n    def within(self) -> bool:\n"
        text += f"        return {random.choice(_CONSTRAINTS)}\n"
    boss = ("BOSS",) * (random.randrange(5) == 0)
    for number in range(claims):
        junction = random.choice(("all_of", "any_of"))
        parameters, body = random.choice((
            (", p: P", formula("p", *boss)),
            (", p: P", formula("p")),
            (", p: P, q: P", formula("p", "q")),
            (", k: Message", formula("k.source", "k.target")),
            ("", f"{junction}(*(self.part(p) for p in P))"),
            ("", f"always(eventually(lambda: any({test(_TESTS, 'p')} for p in P)))"),
            ("", "eventually(always(lambda: not happened()))"),
        ))  # fmt: skip
        text += f"\n    @temporal\n    def claim{number}(self{parameters}) -> Formula:\n"
        text += f"        return {body}\n"
    if "self.part" in text:
        text += f"\n    def part(self, p: P) -> Formula:\n        return {formula('p')}\n"
    return text


# --- Specs that mostly terminate, with the formulas that safety checks can decide.

_PROGRESS_HEAD: Final = """\
from typing import Annotated

from annotated_types import Interval

from modelcheck.lang import *


class P({sort}, size={size}): ...


class Round(Monotonic, period={period}): ...


class Generated(Spec):
    marked: set[P]
    done: set[P]
    holder: P | None
    phase: Annotated[int, Interval(ge=0, le=2)]
    round: {round}

    @init
    def start(self) -> None:
        self.marked = {marked}
        self.done = set()
        self.holder = {holder}
        self.phase = 0
        self.round = {first}

    @final
    def anywhere(self) -> bool:
        return True
"""

_PROGRESS: Final = (
    "require(p not in self.marked); self.marked.add(p)",
    "require(p not in self.marked); self.marked.add(p); self.holder = p",
    "require(p in self.marked and p not in self.done); self.done.add(p)",
    "require(p not in self.done); self.done.add(p); self.holder = None",
    "require(self.phase < 2); self.phase += 1",
    "require(self.phase < 2); self.phase += 1; self.holder = p",
    "require(self.phase == 0); self.phase = 1; self.marked = self.marked ^ {p}",
    # These skip levels.
    "require(self.phase < 2); self.phase = oneof(range(self.phase + 1, 3))",
    "require(self.holder == p and self.phase < 2); self.phase = 2; self.marked = set(P)",
)

_MAY_STUTTER: Final = ("self.marked.add(p)", "self.done.add(p)", "self.phase = 2", "pass")

_LIKE_HOLDER: Final = (
    "any(self.holder == x and (x in self.marked) == (p in self.marked)"
    " and (x in self.done) == (p in self.done) for x in P)"
)

_WITHIN_ORBIT: Final = (
    *[f"require({_LIKE_HOLDER}); self.holder = p"] * 2,
    f"require({_LIKE_HOLDER} and self.phase == 2); self.holder = p",
    "require(self.is_held() and self.marked == self.done == set(P)); self.holder = p",
)

_BACKWARD: Final = (
    "require(self.phase == 2); self.phase = oneof(range(2))",
    "require(p in self.done); self.done.remove(p)",
    "require(len(self.marked) == len(P)); self.marked = set()",
    "self.holder = p if self.holder is None else None",
)

_SHIFTS: Final = (
    "self.round += 1",
    "require(self.phase == 2); self.round += 1",
    "require(self.phase < 2); self.phase += 1; self.round += 1",
    "require(p not in self.done); self.done.add(p); self.round += 2",
)

_GOALS: Final = (
    "X in self.marked",
    "X in self.done",
    "self.phase == 2",
    "self.phase > 0",
    "bool(self.marked)",
    "self.marked <= self.done",
    "all(x in self.marked for x in P)",
    "self.is_held()",
)

_CONDITIONS: Final = (
    *_GOALS,
    *_TESTS[:4],
    "not self.is_held()",
    "len(self.marked) < 2",
    "X not in self.done",
    "self.phase == 1",
)

_FAIR_SETS: Final = (
    "happened(self.ACTION, X)",
    "happened(self.ACTION)",
    "happened(self.ACTION, X) and X in self.marked",
    "happened(self.ACTION) and self.phase == old(self).phase",
    "happened()",
    "X in self.marked",
    "len(self.marked) >= len(old(self).marked)",
    "self.done != old(self).done",
)

_PROGRESS_FORMULAS: Final = (
    *["leads_to({0}, {1})"] * 4,
    "always(implies({0}, eventually({1})))",
    "eventually({1})",
    "eventually({0})",
    "eventually(always({1}))",
    "always(eventually({1}))",
    "leads_to({0}, always({1}))",
    "all_of(eventually({1}), leads_to({1}, {0}))",
    *_FORMULAS[4:],
    "implies({0}, eventually({1}))",
)


_PREMISES: Final = (
    *["always({0})"] * 3,
    "eventually(always({0}))",
    "always(eventually({0}))",
    "eventually({0})",
    "all_of(always({0}), eventually({1}))",
    "self.is_good(p)",
)

_IMPLICATIONS: Final = (
    *["implies({premise}, {first})"] * 4,
    "always(implies({premise}, {first}))",
    "implies({premise}, all_of(implies({inner}, {first}), {second}))",
)

_ASSUMPTIONS: Final = (*_CONDITIONS, "X not in self.done", "self.phase < 2", "self.phase != 1")


def terminating_spec(random: Random, claims: int, implications: int = 0) -> str:
    """Return the source of a spec named `Generated`, of which about two in three have no cycle.

    The others pass a token within an orbit, undo progress, or return with a higher round.  The
    `implications` are further claims, with temporal premises; they leave the rest as it is.
    """

    def one_in(count: int) -> bool:
        return random.randrange(count) == 0

    def test(options: tuple[str, ...], *names: str) -> str:
        chosen = random.choice(options).replace("X", random.choice(names))
        return chosen.replace("ACTION", f"act{random.choice((0, random.randrange(len(bodies))))}")

    def condition(options: tuple[str, ...], *names: str) -> str:
        if one_in(16):
            return test(_STEP_TESTS, *names)
        first, second = test(options, *names), test(_CONDITIONS, *names)
        return random.choice((first, first, f"{first} or {second}", f"{first} and {second}"))

    def formula(*names: str) -> str:
        atoms = (f"lambda: {condition(options, *names)}" for options in (_CONDITIONS, _GOALS))
        return random.choice(_PROGRESS_FORMULAS).format(*atoms)

    def premise(options: tuple[str, ...]) -> str:
        atoms = (f"lambda: {test(_ASSUMPTIONS, 'p')}" for _ in range(2))
        return random.choice(options).format(*atoms)

    def consequence() -> str:
        goal = f"lambda: {condition(_GOALS, 'p')}"
        return random.choice((f"always(eventually({goal}))", f"eventually({goal})", formula("p")))

    has_rounds, has_fair_sets, has_token = one_in(5), one_in(2), one_in(4)
    text = _PROGRESS_HEAD.format(
        sort="Ordered" if one_in(6) else "Symmetric",
        size=random.choice((2, 2, 3)),
        period=random.randint(1, 2),
        round="Round" if has_rounds else "bool",
        first="Round(0)" if has_rounds else "False",
        marked=random.choice(("set()", "set()", "{oneof(P)}")),
        holder="oneof(P)" if has_token or one_in(3) else "None",
    )
    # The first action is the one that `@fair` sets name most often.
    bodies = [random.choice(_MAY_STUTTER if has_fair_sets or one_in(2) else _PROGRESS)]
    bodies += random.sample(_PROGRESS, random.randint(1, 3))
    bodies += [random.choice(_WITHIN_ORBIT)] * has_token + [random.choice(_BACKWARD)] * one_in(7)
    bodies += [random.choice(_SHIFTS)] * has_rounds
    kinds = _FAIRNESS + (("",) * 2 if has_fair_sets else _FAIRNESS[1:] * 2)
    kinds += ("(fault=True)", '(fair="weak", fault=True)') * one_in(4)
    for number, body in enumerate(bodies):
        guard = [f"require({test(_CONDITIONS, 'p')})"] * one_in(5)
        # Fair passing of a token leaves no stuck state, so only the cycle shows a violation.
        kind = random.choice(kinds + _FAIRNESS[1:] * 4 * (body in _WITHIN_ORBIT))
        text += f"\n    @action{kind}\n    def act{number}(self, p: P) -> None:\n"
        text += "".join(f"        {statement}\n" for statement in (*guard, *body.split("; ")))
    for number in range(has_fair_sets * random.randint(1, 2)):
        steps = test(_FAIR_SETS, "p")
        text += f'\n    @fair("{random.choice(("weak", "strong"))}")\n'
        text += f"    def moves{number}(self, p: P) -> bool:\n        return {steps}\n"
    if one_in(5):
        text += "\n    @constraint\n    def within(self) -> bool:\n"
        text += f"        return {random.choice((*_CONSTRAINTS, 'self.phase < 2'))}\n"
    for number in range(claims):
        parameters, body = random.choice((
            *[(", p: P", formula("p"))] * 4,
            (", p: P, q: P", formula("p", "q")),
            ("", f"{random.choice(('all_of', 'any_of'))}(*(self.part(p) for p in P))"),
        ))  # fmt: skip
        if has_rounds and number == 0 and one_in(2):
            goal = random.choice(("self.round > r", "self.round > r or self.phase == 2"))
            parameters, body = ", r: Round", f"leads_to(lambda: self.round == r, lambda: {goal})"
        if has_token and number == claims - 1:
            where = f"lambda: {test(_TESTS[:4], 'p')}"
            parameters, body = ", p: P", random.choice(_FORMULAS[:2]).format(where)
        text += f"\n    @temporal\n    def claim{number}(self{parameters}) -> Formula:\n"
        text += f"        return {body}\n"
    if "self.part" in text:
        text += f"\n    def part(self, p: P) -> Formula:\n        return {formula('p')}\n"
    for number in range(claims, claims + implications):
        body = random.choice(_IMPLICATIONS).format(
            premise=premise(_PREMISES),
            inner=premise(_PREMISES),
            first=consequence(),
            second=consequence(),
        )
        text += f"\n    @temporal\n    def claim{number}(self, p: P) -> Formula:\n"
        text += f"        return {body}\n"
    if "self.is_good" in text:
        text += "\n    def is_good(self, p: P) -> Formula:\n"
        text += f"        return {premise(_PREMISES[:-1])}\n"
    if "self.is_held" in text:  # in a helper, since the test would narrow the field's type
        text += "\n    def is_held(self) -> bool:\n        return self.holder is not None\n"
    return text


# --- Locks beside a clock, which multiplies the size of every SCC by its period.

MIN_PERIOD: Final = 3

_CLOCK: Final = """\
        self.clock = 0

    @final
    def anywhere(self) -> bool:
        return True

    @action{fairness}
    def tick(self{parameter}) -> None:
        {guard}self.clock = (self.clock + 1) % PERIOD
"""

_TIMES: Final = ("0", "PERIOD // 2", "PERIOD - 1", "PERIOD - 1")

_LOCK: Final = (
    ("p not in self.marked and self.holder != p", "self.marked.add(p)"),
    ("p in self.marked and self.holder is None", "self.holder = p; self.marked.discard(p)"),
    ("self.holder == p", "self.holder = None"),
)

_LOCK_STEPS: Final = (
    *_STEP_TESTS[3:],
    "(old(self).holder == X and self.holder != X)",
    "old(self).clock > self.clock",
)

_LOCK_FORMULAS: Final = (
    *["leads_to(lambda: p in self.marked, lambda: self.holder == p)"] * 3,
    "leads_to(lambda: p in self.marked, lambda: self.holder is not None)",
    "leads_to(lambda: self.holder == p, lambda: self.holder != p)",
    "leads_to({0}, lambda: p not in self.marked)",
    "always(eventually(lambda: self.holder != p))",
    "implies(always(eventually({0})), always(eventually(lambda: p not in self.marked)))",
)


def cyclic_spec(random: Random, claims: int) -> str:
    """Return the source of a spec named `Generated`, whose size is linear in its `PERIOD`.

    Some steps are enabled or disabled at only one time, which a sample of the states may miss.
    Some belong to one thread, so that only some bindings of a claim are violated.
    """

    def one_in(count: int) -> bool:
        return random.randrange(count) == 0

    def test(options: tuple[str, ...], *names: str) -> str:
        return random.choice(options).replace("X", random.choice(names))

    def timed() -> str:
        time = f"self.clock {random.choice(('==', '!='))} {random.choice(_TIMES)}"
        return time if is_symmetric or one_in(2) else f"({time} or p != {test(ends, 'P')})"

    def fairness() -> str:
        return random.choices(_FAIRNESS, (1, 4, 5))[0]

    def body(guard: str, effect: str, indent: int) -> str:
        lines = (f"require({guard}{f' and {timed()}' * one_in(3)})", *effect.split("; "))
        return "".join(f"{' ' * indent}{line}\n" for line in lines)

    ends = ("min(X)", "max(X)")
    is_symmetric, has_process, has_network, has_family = one_in(2), one_in(3), one_in(5), one_in(4)
    size = 2 if has_network else random.choice((2, 2, 3))
    text = _HEAD.format(size=size, marked="set()", holder="None")
    text = text.replace("BOSS: Final = one(P)", f"PERIOD: Final = {MIN_PERIOD}")
    text = text.replace("    net: set", "    clock: int\n    net: set")
    text = text if is_symmetric else text.replace("(Symmetric,", "(Ordered,")
    text += _CLOCK.format(
        fairness=fairness(),
        parameter=", n: int" * has_family,
        guard="require(n in {self.clock % 20})\n        " * has_family,
    )
    steps = [] if has_process else [*_LOCK]
    if has_process:
        unfair = random.choice(("", ', unfair=("at0",)'))
        text += f'\n    @process(P, fair="{random.choice(("weak", "strong"))}"{unfair})\n'
        text += "    def thread(self, p: P) -> Steps:\n        while True:\n"
        for number, (_, effect) in enumerate(_LOCK):
            text += f'            yield "at{number}"\n'
            if number == 1 and one_in(4):
                text += '            while self.holder is not None:\n                yield "spin"\n'
            text += body("self.holder is None" if number == 1 else "p in P", effect, 12)
    if one_in(2):
        steps.append(
            (f"{test(_TESTS[:-1], 'p')} and {timed()}", "; ".join(random.choice(_EFFECTS)))
        )
    for number, step in enumerate(steps):
        text += f"\n    @action{fairness()}\n    def act{number}(self, p: P) -> None:\n"
        text += body(*step, 8)
    if has_network:
        guard = f"{test(_TESTS[:-1], 'p', 'q')} and {timed()}"
        text += _NETWORK.format(send=fairness(), receive=fairness(), capacity=1, guard=guard)
    if one_in(3):
        text += f'\n    @fair("{random.choice(("weak", "strong"))}")\n'
        text += "    def moves(self, p: P) -> bool:\n"
        text += f"        return {test(_LOCK_STEPS, 'p')} and {timed()}\n"
    for number in range(claims):
        names = ("p", "q") if size == 2 and one_in(4) else ("p",)
        conditions = (*_TESTS[:-1], timed(), *(_LOCK_STEPS if has_process else _STEP_TESTS))
        atoms = (f"lambda: {test(conditions, name)}" for name in (names[-1], "p"))
        formula = random.choice(_LOCK_FORMULAS + _FORMULAS[:-1]).format(*atoms)
        parameters = "".join(f", {name}: P" for name in names)
        text += f"\n    @temporal\n    def claim{number}(self{parameters}) -> Formula:\n"
        text += f"        return {formula}\n"
    return text
