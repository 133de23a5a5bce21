"""Exploration by compiled code: the result that the reference engine would give, sooner.

The search knows states as words and claims as bits.  Whatever is shown to a person is made
from them by the reference engine: the steps between states, the bindings, the messages; and
every run is replayed before it is shown.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import Final

from modelcheck.explicit.judged import Judged, joined
from modelcheck.explicit.native.again import Endless, Past, effort_of
from modelcheck.explicit.native.ahead import Ahead
from modelcheck.explicit.native.breadth_first import search
from modelcheck.explicit.native.code import Code, Source, code_from
from modelcheck.explicit.native.fallback import Asymmetric, Reference
from modelcheck.explicit.native.layout import Layout
from modelcheck.explicit.native.meaning import as_asked, is_shared, with_claims
from modelcheck.explicit.native.means import Native
from modelcheck.explicit.native.memory import most_bytes
from modelcheck.explicit.native.packing import Outgrown
from modelcheck.explicit.native.refining import Refining
from modelcheck.explicit.native.searched import BY_CHANCE, Found
from modelcheck.explicit.native.starts import Starts, starts_of
from modelcheck.explicit.native.symmetry.group import symmetry_group
from modelcheck.explicit.native.symmetry.permutations import NO_GROUP, Group
from modelcheck.explicit.native.telling import Telling
from modelcheck.explicit.native.unsupported import Unsupported
from modelcheck.explicit.native.witnessing import Runs
from modelcheck.explicit.options import Options
from modelcheck.explicit.reference.hiding import may_hide
from modelcheck.explicit.reference.program import Program
from modelcheck.explicit.reference.running import running
from modelcheck.explicit.reference.steps import Machine
from modelcheck.explicit.reference.watch import ENDS, Observer, Watch
from modelcheck.ir.digest import digest_of
from modelcheck.ir.module import Typed
from modelcheck.semantics.verdict import Inconclusive, Reason, Result, Violated

EVERY_STATE: Final = (
    "every state is visited, not one per orbit: in some state a step or a claim raises, has no "
    "option for a choice inside of `any`, `all` or `in`, or leaves what compiled code can hold, "
    "and which one does may depend on names"
)

LARGE_SETS: Final = (
    "every state is visited, not one per orbit: a set has so many possible members that only those "
    "are kept that are there, in order"
)


def explore(
    program: Program, options: Options, native: Native, observer: Observer | None = None
) -> Result:
    """Visit the reachable states of `program`, as `reference.explore.explore` does.

    Raises: `Unsupported` when the spec cannot be compiled, or an initial state raises;
    `InternalError` if a run, replayed, does not show what it should.
    Cost: time in generated states, memory in distinct states.
    """
    return explored(program, options, native, observer)[0]


def explored(
    program: Program,
    options: Options,
    native: Native,
    observer: Observer | None = None,
    every_state: Past | None = None,
) -> tuple[Result, Past | None]:
    """Explore as `explore` does; give also what a search that is asked the same can begin with.

    That is `None` where the class has to be asked while states are visited.  Where `every_state`
    was visited by a search that was asked the same, whole runs are not looked for again.
    """
    program = replace(program, module=as_asked(program.module, options.properties))
    watch, group = Watch(options.limits, observer), NO_GROUP
    if native.is_symmetric:
        group = watch.bounded(lambda: symmetry_group(program.module))
    try:
        return _explore(program, options, native, group, watch, every_state=every_state)
    except Asymmetric:
        found, _ = _explore(program, options, native, NO_GROUP, watch)
        return replace(found, note=f"{program.module.name}: {EVERY_STATE}"), None
    except Unsupported:
        found = explored_sparsely(program, options, native, watch)
        if found is None:
            raise
        if group.order > 1:
            found = replace(found, note=found.note or f"{program.module.name}: {LARGE_SETS}")
        return found, None


def explored_sparsely(
    program: Program, options: Options, native: Native, watch: Watch
) -> Result | None:
    """Explore a spec of large sets as if they had few members, then more; `None` if that fails."""
    from modelcheck.explicit.native.sparse import SIZES, with_few_members  # few specs have some

    for most in SIZES:
        with suppress(Outgrown):
            try:
                module = with_few_members(program.module, most)
                if module is program.module:
                    return None
                return _explore(program, options, native, NO_GROUP, watch, module)[0]
            except Unsupported:
                return None
    return None


def _explore(
    program: Program,
    options: Options,
    native: Native,
    group: Group,
    watch: Watch,
    compiled: Typed | None = None,
    every_state: Past | None = None,
) -> tuple[Result, Past | None]:
    """Explore a spec, which may be `compiled` in another form."""
    module, names, is_symmetric = compiled or program.module, options.properties, group.order > 1
    most = most_bytes(options.limits.memory_bytes)
    source = Source(digest_of(module), lambda: module)
    ahead = Ahead(module, options, native.cache)
    judged = _judged_before(every_state, source)
    beside = () if judged else (ahead.write,)
    code = watch.bounded(
        lambda: code_from(source, module, group, native.cache, most, native.care, *beside)
    )
    ahead.begin()
    machine = watch.bounded(lambda: Machine(program))
    hiding = sum(1 << at for at in may_hide(module))
    with running(machine.run):
        reference = watch.bounded(
            lambda: Reference(
                machine,
                code.layout,
                code.bits,
                names,
                is_symmetric=is_symmetric,
                canonical=code.canonical,
                compiled=module,
            )
        )
        refining = Refining(reference, code) if reference.judge_of.refined else None
        initial: list[bytes] = []
        starts = watch.bounded(lambda: starts_of(reference, native.cache))
        found = search(
            code.kernel,
            code.bits.meaning(names),
            _noted(starts, reference, refining, initial),
            reference,
            effort_of(module, options, native, code, hiding),
            watch,
            code.better,
            lambda: refining is not None and refining.has_violation,
        )
        runs = Runs(program, code, reference, starts, found, refining, names)
        telling = Telling(module, names, code.bits, group, found, runs)
        if options.is_read:
            with suppress(*ENDS):  # the runs that were found first are as short
                watch.bounded(lambda: runs.choose(telling.findings(), options, native.cache))
        result = telling.result(watch)
        if ahead.code is not None:
            from modelcheck.explicit.native.lassos.runs import (  # slow to load
                Orbits,
                Visited,
                runs_judged,
            )

            steps = found.generated * group.order
            seen = Visited(found, reference) if group.order == 1 else Orbits(code, steps)
            judged = runs_judged(
                machine, options, native, watch, result.stopped, initial, seen, ahead.code
            )
    unread: tuple[str, ...] = ()
    if any(each.ghost for each in module.fields):
        from modelcheck.explicit.reference.unread import ghosts_in_vain  # few specs have some

        unread = ghosts_in_vain(module, lambda: _fields(found, code.layout))
        result = replace(result, unread=unread)
    whole = result if judged is None else joined(result, judged)
    if starts.left is not None:
        note = f"{module.name}: the class makes the initial states, which takes long"
        whole = replace(whole, note=whole.note or f"{note}: {starts.left.advised}")
    if is_shared(found, code.bits) and whole.stopped not in BY_CHANCE:
        return _told_apart(program, options, native, group, watch, code, whole), None
    is_by_chance = whole.liveness_cutoff in BY_CHANCE or any(
        isinstance(each.verdict, Inconclusive) and each.verdict.reason in BY_CHANCE
        for each in whole.properties
    )
    if reference.was_asked or refining is not None or result.stopped in BY_CHANCE or is_by_chance:
        return whole, None
    marks = len(reference.asking.marks.clauses)
    past = Past(
        source.digest,
        group,
        tuple(initial),
        result.assumptions,
        runs.taken,
        hiding,
        marks,
        runs.left,
        result.untested,
        None if judged is None else Endless(judged, result.figures, result.stopped),
        unread,
    )
    return whole, past


def _judged_before(past: Past | None, source: Source) -> Judged | None:
    """Give what is known of whole runs, if a search has seen every state of the same spec."""
    if past is None or past.endless is None or past.digest != source.digest:
        return None
    endless = past.endless
    if endless.stopped is not None:
        return None
    return replace(endless.judged, states=endless.figures.distinct)


def _fields(found: Found, layout: Layout) -> Iterator[list[int]]:
    """Give the bits of each field of the states that were found."""
    places = [(each.offset, (1 << each.width) - 1) for each in layout.slots]
    for state in found.states():
        yield [state >> offset & mask for offset, mask in places]


def _told_apart(
    program: Program,
    options: Options,
    native: Native,
    group: Group,
    watch: Watch,
    code: Code,
    whole: Result,
) -> Result:
    """Give the result with what is so of each claim that shared a bit: some of them are violated.

    The states are visited again, as far as they were, and only these are asked.
    """
    names = frozenset(each.name for each in code.bits.more_states + code.bits.more_steps)
    refinements = tuple(
        replace(each, compares_fairness=False)
        for each in program.module.refinements
        if each.name in names
    )
    claims = with_claims(program.module, names)
    bare = replace(claims, temporal=(), fair=(), refinements=refinements)
    less = replace(program, module=Typed(bare))
    limits = options.limits
    if whole.stopped is Reason.STOPPED:
        limits = replace(limits, depth=whole.figures.depth)
    asked = replace(options, limits=limits, keep_going=True, properties=names)
    found, _ = _explore(less, asked, native, group, watch)
    known = {
        each.name: each
        for each in found.properties
        if each.name in names and (isinstance(each.verdict, Violated) or found.stopped in BY_CHANCE)
    }
    properties = tuple(known.get(each.name, each) for each in whole.properties)
    holding = tuple(each for each in whole.untested if each.name not in known)
    return replace(whole, properties=properties, untested=holding)


def _noted(
    starts: Starts, reference: Reference, refining: Refining | None, initial: list[bytes]
) -> Iterator[bytes]:
    """Give the initial states in pieces, have each looked at, and list them as `initial`."""
    number, size = 0, reference.layout.words * 8
    for piece in starts.pieces():
        if refining is not None:
            for begin in range(0, len(piece), size):
                refining.look(number, piece[begin : begin + size])
                number += 1
        if piece:
            initial.append(piece)
        yield piece
