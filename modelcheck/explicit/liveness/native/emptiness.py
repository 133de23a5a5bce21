"""Driver of the native SCC-based Büchi emptiness check under fairness.

The states are those of a search that has seen all of them.  The ways between them are written
once; what is true at each moment, and the nodes, for every formula anew.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import Any, Final, TypeAlias

from modelcheck.explicit.abi.errors import NeedsReferenceEngine
from modelcheck.explicit.abi.search_context import ACTION, RAISED
from modelcheck.explicit.codegen.llvm.binding import LLVMObject
from modelcheck.explicit.kernel.hash_table import NOT_FOUND
from modelcheck.explicit.liveness.automata.fair_scc import sample
from modelcheck.explicit.liveness.automata.fairness import FairnessMasks
from modelcheck.explicit.liveness.automata.graph import StateLasso
from modelcheck.explicit.liveness.automata.lasso import lasso_in_scc
from modelcheck.explicit.liveness.automata.stems import StemDag, bfs_level_starts
from modelcheck.explicit.liveness.native.buchi_tables import BuchiTables
from modelcheck.explicit.liveness.native.context import (
    BUCHI_STATE_BITS,
    CONTEXT_WORDS,
    LETTER,
    NO_NODE,
    NODE,
    SCC_ACCEPTING,
    SCC_UNDECIDED,
    LivenessField,
)
from modelcheck.explicit.search.interface import SearchResult
from modelcheck.explicit.store.memory import Region
from modelcheck.explicit.store.worker_buffers import U64Array

_ROOM: Final = 1 << 14
"""The most steps that a state may have here."""
_PIECE: Final = 1 << 18
"""How many states or nodes are looked at in a call."""
_SHORT: Final = 1 << 14
"""So many nodes are looked at sooner than another thread could begin."""

_UNSIGNED: Final = {
    8: ctypes.c_uint8,
    16: ctypes.c_uint16,
    32: ctypes.c_uint32,
    64: ctypes.c_uint64,
}


Call: TypeAlias = Callable[[Callable[[], int]], int]
"""Makes a call of compiled code that can be interrupted."""


@dataclass(frozen=True, eq=False)
class Functions:
    """The functions of `build`, over addresses and numbers."""

    engine: LLVMObject  # of llvmlite, which has no types: it owns the code
    link: Callable[[int, int, int, int], int]
    label: Callable[[int, int, int, int], int]
    survey: Callable[[int, int, int, int], int]
    enter: Callable[[int, int, int, int], int]
    roam: Callable[[int, int], int]
    predecessor: Callable[[int, int, int], int]
    approach: Callable[[int, int, int, int], int]
    begin: Callable[[int], int]
    end: Callable[[int, int, int], int]
    split: Callable[[int, int, int, int, int], int]
    weigh: Callable[[int, int, int, int], int]
    strike: Callable[[int, int, int, int, int], int]
    possible: Callable[[int, int, int], int]
    taken: Callable[[int, int, int], int]


def _call_strategy(nodes: int, call: Call) -> Call:
    """Give what makes a call that looks at so many nodes; few need no other thread."""
    return call if nodes > _SHORT else _called


def _called(function: Callable[[], int]) -> int:
    """Make a call that is over before anybody would interrupt it."""
    return function()


class MappedArray:
    """Numbers of some width in memory of their own, which is used as far as it is written."""

    def __init__(self, width: int, count: int) -> None:
        """Take the address space, for zeros."""
        self._region = Region(max(1, count) * width // 8)
        self.address = self._region.address
        self.numbers: ctypes.Array[Any] = (_UNSIGNED[width] * max(1, count)).from_address(
            self.address
        )

    def __getitem__(self, at: int) -> int:
        """Give one of them."""
        return self.numbers[at]

    def fill(self, values: Sequence[int]) -> None:
        """Write these numbers."""
        self.numbers[: len(values)] = values


class StateGraph:
    """The ways between the states of a search."""

    def __init__(self, found: SearchResult) -> None:
        """Take the memory for them: there are at most as many as steps were generated."""
        arrays, generated = found.arrays, found.generated
        self.arrays, self._expanded = arrays, found.expanded
        self.web = U64Array(CONTEXT_WORDS)
        states, width = arrays.stored, arrays.indexes.bits
        self.heads = MappedArray(64, states + 1)
        self.ways = MappedArray(width, generated)
        self._out = MappedArray(64, _ROOM * arrays.words)
        self._actions = MappedArray(ACTION, _ROOM)
        self.moved = MappedArray(LETTER, generated)
        self.still = MappedArray(LETTER, states)
        for place, column in (
            (LivenessField.HEADS, self.heads),
            (LivenessField.WAYS, self.ways),
            (LivenessField.OUT, self._out),
            (LivenessField.ACTIONS, self._actions),
            (LivenessField.MOVED, self.moved),
            (LivenessField.STILL, self.still),
        ):
            self.web[place] = column.address
        self.web[LivenessField.ROOM], self.web[LivenessField.STATES] = _ROOM, states
        self.web[LivenessField.EXPANDED] = found.expanded
        self._table = self._asked = MappedArray(64, 0)
        self._generated = generated
        self._fault_edges: MappedArray | None = None

    def is_within(self, state: int) -> bool:
        """Tell whether a run may go through a state: see `Ways.is_within`."""
        return state < self._expanded and not self.arrays.is_outside(state)

    def is_excluded(self, before: int, after: int) -> bool:
        """Return whether only faults take this step, and faults are in no fairness set."""
        if self._fault_edges is None or not self.web[LivenessField.FAULT_EDGES]:
            return False
        edges = range(self.heads[before], self.heads[before + 1])
        return all(self._fault_edges[each] for each in edges if self.ways[each] == after)

    def heed(
        self, entries: Sequence[Sequence[int]], names: int, *, excludes_faults: bool = False
    ) -> None:
        """Let fair sets be known by their numbers, as `taken` reads them; see `NAMES`."""
        self._table = self._listed(entries, LivenessField.TABLE, LivenessField.COUNT)
        self.web[LivenessField.NAMES] = names
        faults = self._fault_edges if excludes_faults else None
        self.web[LivenessField.FAULT_EDGES] = 0 if faults is None else faults.address

    def check(self) -> None:
        """Check that all steps were known to be fair or not.  Raises: `NeedsReferenceEngine`."""
        if self.web[LivenessField.RAISED]:
            raise NeedsReferenceEngine

    def ask(self, entries: Sequence[Sequence[int]]) -> None:
        """Let conditions be known by their numbers, as `still` and `moved` read them."""
        self._asked = self._listed(entries, LivenessField.ASKED, LivenessField.CONDITIONS)

    def _listed(
        self, entries: Sequence[Sequence[int]], place: LivenessField, count: LivenessField
    ) -> MappedArray:
        """Write a list for the functions of `steps.compile_moments`, and give its memory."""
        numbers = [*chain.from_iterable(entries)]
        table = MappedArray(64, len(numbers))
        table.fill(numbers)
        self.web[place], self.web[count] = table.address, len(entries)
        return table

    def write(self, functions: Functions, call: Call, is_fault: Sequence[bool] = ()) -> None:
        """Write the ways.  Raises: `NeedsReferenceEngine` where a state is left to the class.

        `is_fault` has a flag for each action, if `heed` will have to exclude faults.
        """
        flags = MappedArray(8, len(is_fault))
        if any(is_fault):
            flags.fill(is_fault)
            self._fault_edges = MappedArray(8, self._generated)
            self.web[LivenessField.IS_FAULT] = flags.address
            self.web[LivenessField.FAULT_EDGES] = self._fault_edges.address
        self._in_pieces(functions.link, call)

    def label(self, functions: Functions, call: Call) -> None:
        """Write what is true at each moment.  Raises: as `write`."""
        self._in_pieces(functions.label, call)

    def seen(self, functions: Functions, call: Call) -> int:
        """Give a bit for each condition that is true at some moment that was labelled."""
        self.web[LivenessField.SEEN] = self.web[LivenessField.EVER] = self.web[
            LivenessField.SETS
        ] = 0
        self._in_pieces(functions.survey, call)
        return self.web[LivenessField.SEEN]

    def stepping(self, sets: int, functions: Functions, call: Call) -> int:
        """Give a bit for each of so many fair sets that some step is in."""
        self.web[LivenessField.SEEN] = self.web[LivenessField.EVER] = 0
        self.web[LivenessField.SETS] = (1 << sets) - 1
        self._in_pieces(functions.survey, call)
        return self.web[LivenessField.EVER]

    def _in_pieces(self, function: Callable[[int, int, int, int], int], call: Call) -> None:
        places, web, states = self.arrays.context_address, self.web.address, self.arrays.stored
        for begin in range(0, states, _PIECE):
            end = min(begin + _PIECE, states)
            if call(partial(function, places, web, begin, end)) != end:
                raise NeedsReferenceEngine


class NativeFairnessLabels:
    """The fair sets that steps are in: see `FairSteps`.  Requires: the web has those heeded."""

    def __init__(self, links: StateGraph, functions: Functions) -> None:
        """Ask these functions of the states that are linked."""
        self._functions, self._links = functions, links
        self._places, self._web = links.arrays.context_address, links.web.address
        self._store, self._size = links.arrays.states_address, links.arrays.words * 8

    def taken(self, before: int, after: int) -> int:
        """Give a bit for each fair set that this step is in.  Raises: `NeedsReferenceEngine`."""
        first, then = (self._store + each * self._size for each in (before, after))
        taken = self._functions.taken(self._web, first, then)
        if taken >> RAISED:
            raise NeedsReferenceEngine
        return 0 if self._links.is_excluded(before, after) else taken

    def possible(self, state: int) -> int:
        """Give a bit for each heeded set of which a step begins here."""
        return self._functions.possible(self._places, self._web, state)


class NativeProduct:
    """The nodes of a formula: see `fields`."""

    def __init__(self, links: StateGraph, tables: BuchiTables, sets: int) -> None:
        """Take the memory for them; `sets` says how many fair sets there are."""
        self._links, self._tables = links, tables
        self._places, self.web = links.arrays.context_address, links.web
        most = min(tables.owed * links.arrays.stored, NO_NODE - 1)
        self._columns = {
            place: MappedArray(width, count)
            for place, width, count in (
                (LivenessField.FIRST, NODE, len(tables.first)),
                (LivenessField.OWES, BUCHI_STATE_BITS, len(tables.owes)),
                (LivenessField.BEARS, 64, len(tables.bears)),
                (LivenessField.RESTS, 8, len(tables.rests)),
                (LivenessField.HOPES, 8, len(tables.hopes)),
                (LivenessField.NUMBERS, NODE, tables.owed * links.arrays.stored),
                *((each, NODE, most) for each in _EACH_NODE),
                (LivenessField.OWING, BUCHI_STATE_BITS, most),
                (LivenessField.AT_WAY, 64, most),
                # Parts of parts are listed after them, once for each set that takes nodes away.
                (LivenessField.MEMBERS, NODE, most * (2 + sets)),
                *((each, NODE, most) for each in _EACH_PART),
                (LivenessField.ASKING, 64, most),
                (LivenessField.VERDICTS, 8, most),
            )
        }
        for place, column in self._columns.items():
            self.web[place] = column.address
        for place, values in (
            (LivenessField.FIRST, tables.first),
            (LivenessField.OWES, tables.owes),
            (LivenessField.BEARS, tables.bears),
            (LivenessField.RESTS, tables.rests),
            (LivenessField.HOPES, tables.hopes),
        ):
            self._columns[place].fill(values)
        for place in (
            LivenessField.NODES,
            LivenessField.NEXT,
            LivenessField.SETS,
            LivenessField.WEAK,
        ):
            self.web[place] = 0
        self.web[LivenessField.WANTED] = tables.marks

    def _at(self, place: LivenessField, number: int) -> int:
        return self._columns[place][number]

    def explore(self, starts: Iterable[int], functions: Functions, call: Call) -> None:
        """Find all nodes, from those on in which runs begin."""
        web, first = self.web, self._tables.first
        for start in starts:
            row = self._links.still[start]
            for transition in range(first[row], first[row + 1]):
                functions.enter(web.address, start, self._tables.owes[transition], NO_NODE)
        while web[LivenessField.NEXT] < web[LivenessField.NODES]:
            web[LivenessField.PAUSE_AT] = web[LivenessField.NEXT] + _PIECE
            call(partial(functions.roam, self._places, web.address))

    def find(self, fair: FairnessMasks, functions: Functions, call: Call) -> StateLasso | None:
        """Give a run that is accepted, and fair to these sets; see `find_lasso`."""
        self.web[LivenessField.SETS], self.web[LivenessField.WEAK] = fair.sets, fair.weak
        end = self._end(0, functions, call)
        if end != NOT_FOUND:
            states, after = [self.state(each) for each in self.stem(end)], self._levels(end)[-1]
            ends = list[int]()
            while end < after:
                ends.append(end)
                end = self._end(end + 1, functions, _called)
            return StateLasso(tuple(states), len(states) - 1, tuple(ends))
        found = self._nearest_part(fair, functions, call)
        if found is None:
            return None
        return lasso_in_scc(_CycleView(self), fair, *found)

    def fair_states(
        self, fair: FairnessMasks, size: int, functions: Functions, call: Call
    ) -> list[int] | None:
        """Return up to `size` states in which a run of `find` may stay, without building it."""
        self.web[LivenessField.SETS], self.web[LivenessField.WEAK] = fair.sets, fair.weak
        end = self._end(0, functions, call)
        if end != NOT_FOUND:
            return [self.state(end)]
        found = self._nearest_part(fair, functions, call)
        return None if found is None else [*map(self.state, sample(found[1], size))]

    def bad_prefix(
        self, starts: Iterable[int], functions: Functions, call: Call
    ) -> list[int] | None:
        """Return a shortest bad prefix without its last step: see `Finder`."""
        tables, universal = self._tables, self._tables.universal
        if universal is None:
            return None
        for start in starts:
            row = self._links.still[start]
            if universal in tables.owes[tables.first[row] : tables.first[row + 1]]:
                return [start]
        search = partial(functions.predecessor, self._places, self.web.address, universal)
        node = call(search) % (NOT_FOUND + 1)
        return None if node == NOT_FOUND else [self.state(each) for each in self.stem(node)]

    def _end(self, first: int, functions: Functions, call: Call) -> int:
        """Give the next node in which a run may end, from the `first` on, or `NOT_FOUND`."""
        end = partial(functions.end, self._places, self.web.address, first)
        return call(end) % (NOT_FOUND + 1)

    def _levels(self, last: int) -> list[int]:
        """Give the first node of each level up to that of `last`, and of the one after it."""
        parents = self._columns[LivenessField.PARENT]
        return bfs_level_starts(
            lambda node: -1 if parents[node] == NO_NODE else parents[node],
            self.web[LivenessField.NODES],
            last,
        )

    def way_in(
        self, run: StateLasso, is_fault: Sequence[bool], functions: Functions, call: Call
    ) -> StemDag:
        """Give the ways into the loop of a run, or to its end; some actions are faults."""
        web, begins = self.web, self._levels(run.ends[0])
        faults, actions = MappedArray(NODE, begins[-1]), MappedArray(8, len(is_fault))
        actions.fill(is_fault)
        web[LivenessField.FAULTS], web[LivenessField.IS_FAULT] = faults.address, actions.address
        for end in run.ends:
            faults.numbers[end] = 1
        for level in reversed(range(len(begins) - 2)):
            begin, web[LivenessField.BEGIN], web[LivenessField.END] = begins[level : level + 3]
            approach = partial(
                functions.approach, self._places, web.address, begin, web[LivenessField.BEGIN]
            )
            _call_strategy(web[LivenessField.BEGIN] - begin, call)(approach)
        return StemDag(_CycleView(self), begins, faults.__getitem__)

    def state(self, node: int) -> int:
        """Give the state of a node."""
        return self._at(LivenessField.STATE, node)

    def ways(self, node: int) -> Iterator[tuple[int, int]]:
        """Give the nodes that a step leads to, and the marks on each way."""
        state, owed = self.state(node), self._at(LivenessField.OWING, node)
        links, tables = self._links, self._tables
        looks_back, conditions = (
            self.web[LivenessField.LOOKS_BACK],
            self.web[LivenessField.CONDITIONS],
        )
        for way in range(links.heads[state], links.heads[state + 1]):
            after = links.ways[way]
            if not links.is_within(after):
                continue
            letter = links.moved[way] if looks_back else links.still[after]
            row = owed << conditions | letter
            for transition in range(tables.first[row], tables.first[row + 1]):
                place = tables.owes[transition] * links.arrays.stored + after
                yield self._at(LivenessField.NUMBERS, place) - 1, tables.bears[transition]

    def stem(self, node: int) -> list[int]:
        """Give the nodes on a shortest way from a start to this one."""
        nodes = [node]
        while (parent := self._at(LivenessField.PARENT, nodes[-1])) != NO_NODE:
            nodes.append(parent)
        return nodes[::-1]

    def _nearest_part(
        self, fair: FairnessMasks, functions: Functions, call: Call
    ) -> tuple[int, frozenset[int]] | None:
        """Give the nearest node on an accepted fair loop, and a part that one may go all around."""
        web, address = self.web, self.web.address
        for place in (LivenessField.PARTS, LivenessField.LISTED, LivenessField.LAST_ZONE):
            web[place] = 0
        functions.begin(address)
        best: tuple[int, frozenset[int]] | None = None

        def look_in(zone: int, begin: int, end: int) -> None:
            nonlocal best
            soon = _call_strategy(end - begin, call)
            parts, listed = web[LivenessField.PARTS], web[LivenessField.LISTED]
            soon(partial(functions.split, self._places, address, zone, begin, end))
            until = web[LivenessField.PARTS]
            soon(partial(functions.weigh, self._places, address, parts, until))
            verdicts = bytes(self._columns[LivenessField.VERDICTS].numbers[parts:until])
            for part, verdict in enumerate(verdicts, parts):
                nearest = self._at(LivenessField.NEAREST, part)
                if verdict not in {SCC_ACCEPTING, SCC_UNDECIDED} or (
                    best is not None and best[0] <= nearest
                ):
                    continue
                first, last = (
                    self._at(LivenessField.BEGINS, part),
                    self._at(LivenessField.BOUNDS, part),
                )
                if verdict == SCC_ACCEPTING:
                    members = self._columns[LivenessField.MEMBERS].numbers[first:last]
                    best = nearest, frozenset(members)
                    continue
                asking = self._at(LivenessField.ASKING, part)
                strike = partial(functions.strike, self._places, address, first, last, asking)
                _call_strategy(last - first, call)(strike)
                look_in(self._at(LivenessField.ZONES, part), first, last)
            web[LivenessField.PARTS], web[LivenessField.LISTED] = parts, listed

        look_in(0, 0, web[LivenessField.NODES])
        return best


_EACH_NODE: Final = (
    *(
        LivenessField.STATE,
        LivenessField.PARENT,
        LivenessField.ZONE,
        LivenessField.ORDER,
        LivenessField.LOW,
        LivenessField.WAITING,
        LivenessField.PATH,
    ),
    LivenessField.AT_TRANSITION,
)
_EACH_PART: Final = (
    LivenessField.BEGINS,
    LivenessField.BOUNDS,
    LivenessField.NEAREST,
    LivenessField.ZONES,
)


class _CycleView:
    """The nodes as `lasso_in_scc` asks for them."""

    def __init__(self, nodes: NativeProduct) -> None:
        self.marks = nodes.web[LivenessField.WANTED]
        self._nodes = nodes
        self._known: dict[int, list[tuple[int, int]]] = {}

    def state(self, node: int) -> int:
        return self._nodes.state(node)

    def stem(self, node: int) -> list[int]:
        return self._nodes.stem(node)

    def ways(self, node: int) -> list[int]:
        return [target for target, _ in self._on(node)]

    def borne(self, node: int) -> list[int]:
        return [marks for _, marks in self._on(node)]

    def _on(self, node: int) -> list[tuple[int, int]]:
        """Give the nodes that a step leads to, and the marks on each way."""
        known = self._known.get(node)
        if known is None:
            known = self._known[node] = [*self._nodes.ways(node)]
        return known
