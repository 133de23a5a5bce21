"""The check `stuck` agrees with a naive search of random programs that take and release locks."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache
from random import Random

import pytest

from modelcheck.engines.options import Engine, EngineOptions, Options
from modelcheck.results.verdict import Holds
from modelcheck.runner.search import search_and_cross_check
from modelcheck.runner.spec_loading import prepare_single_spec

pytestmark = pytest.mark.thorough_except(
    "(False, False)-Engine.PYTHON", "(True, False)-Engine.PYTHON"
)

OWNERS = (0, 0, 1)
"""The process of each instance.  The first has two, which are symmetric."""
ENDED = -1
STATEMENTS = {
    "take": "yield 'l{pc}'; require({lock} not in self.held); self.held.add({lock})",
    "free": "yield 'l{pc}'; self.held.discard({lock})",
    "spin": "while {lock} in self.held: yield 'l{pc}'",
}


@dataclass(frozen=True)
class Body:
    code: tuple[tuple[str, int], ...]
    is_server: bool
    unfair: int


@dataclass(frozen=True)
class Program:
    bodies: tuple[Body, ...]
    final_lock: int
    """A state is final if only this lock is held.  There is no lock 2."""
    has_fault: bool


def random_program(seed):
    random = Random(seed)  # noqa: S311

    def body():
        verbs = [random.choice(["take", "free"]), random.choice([*STATEMENTS]), "free"]
        code = tuple((verb, random.randrange(2)) for verb in verbs)
        return Body(code, random.random() < 0.5, random.choice([0, 1, 2, 2, 2]))

    return Program((body(), body()), random.choice([0, 2, 2]), random.random() < 0.4)


def source(program, *, is_compiled):
    lines = [
        "from modelcheck import *",
        "class T(Symmetric, size=2): ...",
        "class S(Spec):",
        "    held: set[int] = set()",
        "" if is_compiled else "    opaque: complex = 1j",
        f"    @final\n    def over(self): return self.held == {{{program.final_lock}}}",
        "    @action(fault=True)\n    def expire(self): self.held.clear()" * program.has_fault,
    ]
    heads = (("T, ", "many(self, t: T)"), ("", "one(self)"))
    for body, (ids, head) in zip(program.bodies, heads, strict=True):
        lines += [f"    @process({ids}fair='weak', unfair=('l{body.unfair}',))", f"    def {head}:"]
        lines += ["        while True:"] * body.is_server
        for pc, (verb, lock) in enumerate(body.code):
            lines.append(" " * 12 + STATEMENTS[verb].format(pc=pc, lock=lock))
    return "\n".join(lines)


def resume(program, state, instance):
    """Return the state after an instance's step, or the same one if it has none."""
    (pcs, held), body = state, program.bodies[OWNERS[instance]]
    pc = pcs[instance]
    verb, lock = body.code[pc]
    if pc == ENDED or (verb != "free" and lock in held):
        return state
    held = held | {lock} if verb == "take" else held - {lock}
    pc = pc + 1 if pc < 2 else 0 if body.is_server else ENDED
    pc += body.code[pc][0] == "spin" and body.code[pc][1] not in held
    return (*pcs[:instance], pc, *pcs[instance + 1 :]), held


@cache
def naive_finding(program):
    """Return whether the first finding needs a fault and is of a server, and its depth."""

    def reachable(start, *, with_fault):
        depths, queue = {start: 0}, [start]
        for state in queue:
            faulty = [(state[0], frozenset())] * (with_fault and program.has_fault)
            for after in [*(resume(program, state, i) for i in range(3)), *faulty]:
                if after not in depths:
                    depths[after] = depths[state] + 1
                    queue.append(after)
        return depths

    def is_free(state, instance):
        body = program.bodies[OWNERS[instance]]
        is_exempt = state[0][instance] in {ENDED, body.unfair, *[0] * body.is_server}
        is_final = state[1] == {program.final_lock}
        return is_exempt or is_final or resume(program, state, instance) != state

    findings = (
        (needs_fault, program.bodies[owner].is_server, depth)
        for state, depth in reachable(((0, 0, 0), frozenset()), with_fault=True).items()
        for needs_fault in (False, True)
        for future in [reachable(state, with_fault=not needs_fault)]
        for instance, owner in enumerate(OWNERS)
        if not any(is_free(later, instance) for later in future)
    )
    return min(findings, default=None)


@cache
def programs_by_kind():
    kinds = {}
    for program in map(random_program, range(80)):
        finding = naive_finding(program)
        kinds.setdefault(finding and finding[:2], []).append(program)
    return kinds


def checked_finding(program, engine, path):
    path.write_text(source(program, is_compiled=engine is not Engine.AUTO))
    spec = prepare_single_spec(str(path), ())
    assert spec.loaded.module.has_bodies == (engine is not Engine.AUTO)
    options = Options(properties=frozenset({"stuck"}))
    result = search_and_cross_check(spec, options, EngineOptions(engine, cross_check=0))
    assert result.symmetry.group_order == 1 + (engine is Engine.NATIVE)
    (claim,) = result.properties
    if not isinstance(claim.verdict, Holds):
        return False, False, claim.verdict.trace.depth
    causes = (entry.cause for entry in result.untested if entry.name == "stuck")
    return next(((bool(x.faults), x.is_server, x.trace.depth) for x in causes), None)


@pytest.mark.parametrize("engine", Engine)
@pytest.mark.parametrize("kind", [None, (False, False), (False, True), (True, False)], ids=str)
def test_each_kind_of_finding_has_the_depth_of_a_naive_search(kind, engine, tmp_path):
    for number, program in enumerate(
        programs_by_kind()[kind][: 1 if engine is Engine.NATIVE else 3]
    ):
        found = checked_finding(program, engine, tmp_path / f"locks{number}.py")
        assert found == naive_finding(program), program
