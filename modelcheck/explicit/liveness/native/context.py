"""Field offsets of the struct shared by the liveness kernel and its driver.

States are those of a search, by their numbers there.  Nodes are pairs of a state and of what an
automaton still owes; none is nearer to a start than one with a smaller number.
"""

from __future__ import annotations

from enum import IntEnum, auto
from typing import Final

LETTER: Final = 16
"""The bits of a letter: one for each condition that is true at a moment."""

BUCHI_STATE_BITS: Final = 8
"""The bits of a state of the automaton."""

NODE: Final = 32
"""The bits of a node's number."""

NO_NODE: Final = (1 << NODE) - 1
"""What stands for the node before one in which runs begin, and for a zone that is not looked at."""


SCC_REJECTED: Final = 0
"""A part in which no loop is accepted and fair."""
SCC_ACCEPTING: Final = 1
"""A part in which a loop through all ways is."""
SCC_UNDECIDED: Final = 2
"""A part in which one may be that stays away from steps that strong sets ask for."""


class LivenessField(IntEnum):
    """The places of what is looked at."""

    HEADS = 0
    """For each state the number of its first way; one more, for the end of the last."""
    WAYS = auto()
    """For each way the state that it leads to."""
    OUT = auto()
    """Room for the successors of a state."""
    ACTIONS = auto()
    ROOM = auto()
    STILL = auto()
    """For each state the letter of a moment to which no step led."""
    MOVED = auto()
    """For each way the letter of the moment after it, if `LOOKS_BACK`; else that is `STILL`."""
    LOOKS_BACK = auto()
    SEEN = auto()
    """A bit for each condition that is true at some moment."""
    ASKED = auto()
    """The conditions: for each its number, and the values of its parameters."""
    CONDITIONS = auto()
    """How many there are."""
    FIRST = auto()
    """The automaton: for what is owed and a letter, the number of the first transition."""
    OWES = auto()
    """What is owed after a transition."""
    BEARS = auto()
    """The marks that a transition bears."""
    RESTS = auto()
    """For what is owed and a letter, whether that moment may repeat for ever."""
    HOPES = auto()
    """For what is owed, 1 if a loop could bear all marks there."""
    STATES = auto()
    """How many states there are."""
    EXPANDED = auto()
    """Of how many the steps are known: runs stay among these."""
    NODES = auto()
    """How many nodes there are."""
    NUMBERS = auto()
    """For what is owed and a state, one more than the node's number."""
    STATE = auto()
    """For each node its state, and what it owes; and the node by which it was reached first."""
    OWING = auto()
    PARENT = auto()
    NEXT = auto()
    """The node that is to be explored next."""
    PAUSE_AT = auto()
    """How many are to be explored, at most, before the call ends."""
    SETS = auto()
    """A bit for each fair set that is heeded."""
    TABLE = auto()
    """The fair sets: for each what it is of, and the values of its parameters."""
    COUNT = auto()
    """How many there are."""
    NAMES = auto()
    """A bit for each method and action to which runs are fair that end."""
    RAISED = auto()
    """Not 0 once a step was met of which the class has to be asked whether runs are fair to it."""
    BLOCKING = auto()
    """A bit for those to which they were not where the automaton accepts them."""
    ZONE = auto()
    """For each node the number of the zone that it is in: nodes of others are not seen."""
    ORDER = auto()
    """For each node when it was found, from 1 on; 0 for not yet, `NO_NODE` once its part is."""
    LOW = auto()
    WAITING = auto()
    PATH = auto()
    """The nodes on the way to the one at hand, and for each what was looked at last."""
    AT_WAY = auto()
    AT_TRANSITION = auto()
    MEMBERS = auto()
    """The nodes of the parts that were found, one part after the other."""
    LISTED = auto()
    """How many there are."""
    BEGINS = auto()
    """Where each part begins and ends among these."""
    BOUNDS = auto()
    PARTS = auto()
    """How many parts there are."""
    NEAREST = auto()
    """The node of each part with the smallest number."""
    ASKING = auto()
    """For each part that is `SCC_UNDECIDED` the strong sets that it must stay away from."""
    VERDICTS = auto()
    """For each part whether a loop in it is accepted and fair."""
    ZONES = auto()
    """For each part the zone that it became, and the last number that was given to one."""
    LAST_ZONE = auto()
    WANTED = auto()
    """The marks that a loop must bear."""
    WEAK = auto()
    """Those of the heeded sets that are weakly fair."""
    MARKS = auto()
    """Of a part: the marks that its ways bear, the sets that they are in, and the sets that are
    possible in all, and in some, of its states."""
    TAKEN = auto()
    ALWAYS = auto()
    EVER = auto()
    FAULTS = auto()
    """For each node on a shortest way one more than the fewest faults still to come, else 0."""
    IS_FAULT = auto()
    """For each action whether it is one."""
    BEGIN = auto()
    """The nodes that the next step of a shortest way may lead to."""
    END = auto()
    FAULT_EDGES = auto()
    """For each edge whether its action is a fault; null unless faults are in no fairness set."""


CONTEXT_WORDS: Final = 64
"""How many numbers there are."""
