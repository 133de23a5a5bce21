"""Field offsets of the struct shared by the liveness kernel and its driver.

States have their ids from the safety search. A product node pairs a state with a Büchi state; nodes
are numbered in BFS order.
"""

from __future__ import annotations

from enum import IntEnum, auto
from typing import Final

LETTER: Final = 16
"""The width of a letter, which has one bit per atomic proposition."""

BUCHI_STATE_BITS: Final = 8
"""The width of a Büchi state."""

NODE: Final = 32
"""The width of a node id."""

NO_NODE: Final = (1 << NODE) - 1
"""The parent of an initial node, and the subgraph id of a node that is ignored."""


SCC_REJECTED: Final = 0
"""An SCC without a fair accepting cycle."""
SCC_ACCEPTING: Final = 1
"""An SCC in which a cycle through all edges is fair and accepting."""
SCC_UNDECIDED: Final = 2
"""An SCC that may have one that avoids the states where some strong constraints are enabled."""


class LivenessField(IntEnum):
    """The fields of the liveness context."""

    HEADS = 0
    """The first edge of each state, and the end of the last state's edges."""
    WAYS = auto()
    """The target state of each edge."""
    OUT = auto()
    """A buffer for the successors of one state."""
    ACTIONS = auto()
    ROOM = auto()
    STILL = auto()
    """The letter of each state at an initial or stuttering position."""
    MOVED = auto()
    """The letter after each edge, if `IS_STEP_DEPENDENT`; otherwise `STATE_LABELS` applies."""
    LOOKS_BACK = auto()
    SEEN = auto()
    """The mask of the propositions that hold at some position."""
    ASKED = auto()
    """The claim table of the propositions."""
    CONDITIONS = auto()
    """The number of propositions."""
    FIRST = auto()
    """The first Büchi transition for each Büchi state and letter."""
    OWES = auto()
    """The target of each Büchi transition."""
    BEARS = auto()
    """The acceptance mask of each Büchi transition."""
    RESTS = auto()
    """For each Büchi state and letter, whether stuttering is accepted."""
    HOPES = auto()
    """For each Büchi state, 1 if it lies on an accepting cycle of the automaton."""
    STATES = auto()
    """The number of stored states."""
    EXPANDED = auto()
    """The number of expanded states. Lassos stay among these."""
    NODES = auto()
    """The number of product nodes."""
    NUMBERS = auto()
    """For each Büchi state and state, the node id plus one, or 0."""
    STATE = auto()
    """The state of each node. The next two fields have its Büchi state and its BFS parent."""
    OWING = auto()
    PARENT = auto()
    NEXT = auto()
    """The next node to expand."""
    PAUSE_AT = auto()
    """The node at which the product BFS returns to the driver."""
    SETS = auto()
    """The mask of the active fairness constraints."""
    TABLE = auto()
    """The claim table of the active fairness constraints."""
    COUNT = auto()
    """The number of entries in that table."""
    NAMES = auto()
    """The mask of the fair actions and methods that must be disabled where a lasso stutters."""
    RAISED = auto()
    """Non-zero once a fairness predicate has bailed out."""
    BLOCKING = auto()
    """The mask of those `FAIR_NAMES` that ruled out stuttering in an accepting node."""
    ZONE = auto()
    """The id of each node's subgraph. An SCC decomposition sees only one subgraph."""
    ORDER = auto()
    """Each node's DFS index, from 1; 0 if unvisited, `NO_NODE` once its SCC is complete."""
    LOW = auto()
    WAITING = auto()
    PATH = auto()
    """The DFS path. The next two fields have the current edge and transition at each depth."""
    AT_WAY = auto()
    AT_TRANSITION = auto()
    MEMBERS = auto()
    """The nodes of the SCCs found so far, one SCC after another."""
    LISTED = auto()
    """The number of entries in `SCC_MEMBERS`."""
    BEGINS = auto()
    """The start of each SCC in `SCC_MEMBERS`. The next field has its end."""
    BOUNDS = auto()
    PARTS = auto()
    """The number of SCCs."""
    NEAREST = auto()
    """The least node of each SCC."""
    ASKING = auto()
    """For each `SCC_UNDECIDED` SCC, the strong constraints that a cycle must not enable."""
    VERDICTS = auto()
    """The classification of each SCC."""
    ZONES = auto()
    """The subgraph id of each SCC. The next field has the last id that was assigned."""
    LAST_ZONE = auto()
    WANTED = auto()
    """The mask of all acceptance sets."""
    WEAK = auto()
    """The mask of the active constraints that are weak."""
    MARKS = auto()
    """This and the next three fields summarise an SCC: the acceptance sets of its edges, the
    constraints that they take, and those enabled in all and in some of its states.
    """
    TAKEN = auto()
    ALWAYS = auto()
    EVER = auto()
    FAULTS = auto()
    """For each node on a shortest stem, the fewest remaining faults plus one; otherwise 0."""
    IS_FAULT = auto()
    """For each action, whether it is a fault."""
    BEGIN = auto()
    """The range of nodes of the next BFS level, with `LEVEL_END`."""
    END = auto()
    FAULT_EDGES = auto()
    """For each edge whether its action is a fault; null unless faults are in no fairness set."""


CONTEXT_WORDS: Final = 64
"""The size of the context in words."""
