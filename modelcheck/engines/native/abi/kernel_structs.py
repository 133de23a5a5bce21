"""The memory layouts and constants that the BFS kernel, its driver and a spec's code share.

The search and worker contexts are arrays of 64-bit words, indexed by `SearchField` and
`WorkerField`.

State ids have 32 or 64 bits, chosen before the search, so the kernel has two forms.  With a full
hash table, a one-word state costs 15 or 21 bytes. 32 bits suffice if a state has at most 30 bits,
or if the memory limit holds at most 2^31 states.  From 43 GiB up, small searches therefore also pay
for wide ids.  The choice ignores the memory that is free at the moment, since the same command must
compile the same code.

Rejected: always 64 bits costs two fifths more memory, and always 32 stops large machines early. 40
or 48 bits slow the hottest loops.  Restarting with wider ids loses hours of search.
"""

from __future__ import annotations

from enum import IntEnum, auto, unique
from typing import Final, Literal, NamedTuple

from modelcheck.source.frozen import frozen

ACTION_ID_BITS: Final = 16
"""The width of an action id in a worker's buffers."""

MAX_ACTIONS: Final = (1 << ACTION_ID_BITS) - 1
"""The most actions in a spec. The id after the last action denotes an initial state."""


POSITION_BITS: Final = 32
"""The width of a position in a worker's buffers, which bounds their capacity."""

RAISED: Final = 63
"""In a result of `judge`: bail out to the Python engine. In that engine's answer: a claim raised.
"""

DEADLOCK: Final = 62
"""The bit that records the first non-final state without a successor."""

UNMATCHED: Final = DEADLOCK
"""In a result of `judge_step`, with `RAISED`: the Python engine need only check the refinements."""

REFINEMENT_ONLY: Final = 1 << RAISED - UNMATCHED | 1
"""Such a result, shifted right by `UNMATCHED`."""
BUFFER_FULL: Final = -1
"""A result of `expand`: the successors do not fit in the buffer."""
BAILED_OUT: Final = -2
"""A result of `expand`: the Python engine must expand the state."""

YIELD_SYMBOL: Final = "modelcheck.let_others_run"
"""The OS function that yields the CPU. The loader supplies its address."""

MASK_BITS: Final = 64
CACHE_LINE_WORDS: Final = 8
"""Words per cache line. Fields that different threads write are kept apart, to avoid false sharing.
"""

_CACHE_ENTRIES: Final = 1 << 13
"""Most duplicates follow closely, so a larger cache of recent successors gains little."""

_CACHE_WORDS: Final = 1 << 15
"""The most words in such a cache, which should stay in the processor's own caches."""


def cache_entries(words: int) -> int:
    """Return the number of states in a worker's cache of recent successors."""
    return max(2, min(_CACHE_ENTRIES, _CACHE_WORDS // words))


class KernelStatus(IntEnum):
    """Why a kernel call returned."""

    DONE = 0
    """All work is done."""
    PAUSED = auto()
    """The call's budget is spent; resume at `CURRENT_STATE`."""
    STORE_FULL = auto()
    """The store needs room for `REQUIRED_CAPACITY` states; resume at `CURRENT_STATE`, `POSITION`.
    """
    BUFFER_FULL = auto()
    """The successors of `CURRENT_STATE` do not fit in a worker's buffer."""
    STATE_LIMIT_REACHED = auto()
    """The state at `POSITION` would exceed `STATE_LIMIT`."""
    EXPAND_BAILOUT = auto()
    """The Python engine must expand `CURRENT_STATE`."""
    FINAL_BAILOUT = auto()
    """`CURRENT_STATE` has no successor, and the Python engine must decide whether it is final."""
    CLAIM_BAILOUT = auto()
    """The Python engine must evaluate the claims on the step at `POSITION`, or on its target."""


@unique  # A group of fields must not run into the next cache line's.
class SearchField(IntEnum):
    """The fields of the search context, which all workers share.

    `FIRST_HITS` has, for each claim bit, the first state in which it was set; for step claims,
    `STEP_BEFORE` has the id of the source and `STEP_AFTER` the words of the target.
    `ALWAYS_ENABLED` has a bit for each action that was enabled in every non-final state so far.
    `DEADLOCK_CANDIDATES` has a byte per state: 1 if it has only steps of those actions, or
    self-loops.
    """

    STORE = 0
    PARENT_BITS = auto()
    PARENT_SAMPLES = auto()
    EXCLUDED_BITS = auto()
    TABLE = auto()
    BUCKETS = auto()
    CAPACITY = auto()
    STATE_LIMIT = auto()
    EXCLUDED_MASK = auto()
    FINAL_MASK = auto()
    FIRST_HITS = auto()
    STEP_BEFORE = auto()
    STEP_AFTER = auto()
    ACTION_COUNTS = auto()
    ACTION_SLOTS = auto()
    """The length of `ACTION_COUNTS`: the actions, and one more for initial states."""
    RANGE_START = auto()
    RESUME_POSITION = auto()
    RANGE_STOP = auto()
    CHUNK_SIZE = auto()
    PAUSE_AT = auto()
    DEADLOCK_CANDIDATES = auto()
    ALWAYS_ENABLED = auto()
    NO_SYMMETRY = auto()
    """Whether to skip canonicalisation, although the code supports symmetry reduction."""
    FACTS = auto()
    """The array of the liveness monitor, or 0 if the search is not monitored."""
    SUCCESSOR_HOOK = auto()
    """0, or a function `(context, state, successors, count)` that may change the successors.

    It returns `count`, or `BAILED_OUT`.
    """
    HOOK_CONTEXT = auto()
    LEVEL_END = auto()
    """The first id of the next level, or 0 if the search is not monitored."""
    MAX_LEVELS = auto()
    """How many more levels a call may begin.  0 unless one worker expands a whole level."""
    WIDE_LEVEL = auto()
    """A call begins no level of this many states or more."""
    LEVELS_UNTIL = auto()
    """The `GENERATED_COUNT` from which a call begins no level."""
    LEVEL_STARTS = auto()
    """The array that receives the first id of each level that a call begins."""
    LEVELS_BEGUN = auto()
    LEVEL_DISTINCT = auto()
    """The number of distinct states when the current level began."""
    STORED_COUNT = 5 * CACHE_LINE_WORDS
    EXCLUDED_COUNT = auto()
    GENERATED_COUNT = auto()
    STATE_BITS_HIT = auto()
    STEP_BITS_HIT = auto()
    STATUS = auto()
    CURRENT_STATE = auto()
    POSITION = auto()
    REQUIRED_CAPACITY = auto()
    WORKER = auto()
    PREFAULTED = auto()
    """The address up to which the pages of the store are committed, or about to be."""
    PREFAULT_LIMIT = auto()
    """The address up to which workers may touch them ahead of the states; 0 if not at all."""
    TICKET = 7 * CACHE_LINE_WORDS
    TURN = 8 * CACHE_LINE_WORDS
    HALT = 9 * CACHE_LINE_WORDS


SEARCH_CONTEXT_WORDS: Final = 10 * CACHE_LINE_WORDS


class WorkerField(IntEnum):
    """The fields of a worker's context: buffers for `CAPACITY` successors, `COUNT` of them in use.

    Positions from `START` on are processed. `CANDIDATES` lists those that may be new.
    """

    WORKER_ID = 0
    CAPACITY = auto()
    SUCCESSORS = auto()
    ACTIONS = auto()
    PARENTS = auto()
    HASHES = auto()
    STATE_BITS = auto()
    STEP_BITS = auto()
    CANDIDATES = auto()
    ACTION_COUNTS = auto()
    """How often each action occurs from `START` on."""
    SUCCESSOR_CACHE = auto()
    CANONICAL_CACHE = auto()
    START = auto()
    COUNT = auto()
    CANDIDATE_COUNT = auto()
    IS_PRE_EVALUATED = auto()
    """Whether the claim bits come from the Python engine."""


WORKER_CONTEXT_WORDS: Final = 2 * CACHE_LINE_WORDS


# --- Width of state ids (32 or 64 bits) and the hash-bucket layout that follows from it.
#
# A search uses 32-bit ids whenever they suffice, because a state costs little more, in memory and
# time, than its words and its share of the hash table.

BUCKET_BYTES: Final = 64
"""The size of a hash bucket: one cache line."""

_TAG_BYTES: Final = 16
"""The bytes of a bucket that hold the tags and the entry count. State ids fill the rest."""

PARENT_SAMPLE_SHIFT: Final = 8
"""The BFS tree has a sample for each id that is a multiple of two to this power."""

_TREE_BITS: Final = 4
"""An upper bound on the bits per state of the BFS tree."""


def bits_per_state(words: int) -> int:
    """Return the memory that a stored state takes, apart from its share of the hash table."""
    return words * 64 + _TREE_BITS


@frozen(slots=True)
class StateIdFormat:
    """The width of state ids."""

    bits: Literal[32, 64]

    @property
    def bytes(self) -> int:
        """The size of an id in bytes."""
        return self.bits // 8

    @property
    def no_parent(self) -> int:
        """The parent id of an initial state, which is also the maximum number of states."""
        return (1 << self.bits - 1) - 1

    @property
    def slots(self) -> int:
        """The number of ids in a full bucket."""
        return (BUCKET_BYTES - _TAG_BYTES) // self.bytes

    @property
    def first_slot(self) -> int:
        """The offset of a bucket's first id, in units of ids."""
        return _TAG_BYTES // self.bytes

    @property
    def max_load(self) -> int:
        """The mean number of states per bucket above which the table must grow."""
        return self.slots * 5 // 6

    def max_states(self, words: int, size: int) -> int:
        """Return how many states fit in `size` bytes, including their parents and the table."""
        bucket_bits = bits_per_state(words) * self.max_load + 8 * BUCKET_BYTES
        return 8 * size * self.max_load // bucket_bits


IDS_32: Final = StateIdFormat(32)
IDS_64: Final = StateIdFormat(64)


def state_id_format(words: int, used_bits: int, size: int) -> StateIdFormat:
    """Return the narrowest id format that does not limit the number of states.

    A state has `words` words, of which `used_bits` bits vary. `size` is the memory limit in bytes.
    """
    states = min(1 << used_bits, IDS_64.max_states(words, size))
    return IDS_32 if states <= IDS_32.no_parent else IDS_64


# --- Memory layout of the choice vector, which records a step's nondeterministic choices.
#
# 0        the length of the forced prefix; later choices take their first option
# 1        the number of choices made so far
# 2 ...    the selected option of each choice
# 64 ...   the number of options of each choice

PREFIX_LENGTH: Final = 0
CHOICE_COUNT: Final = 1
SELECTED_OFFSET: Final = 2
"""The offset of the selected options."""
MAX_CHOICES: Final = 62
"""The most choices in one step. With more, the step bails out to the Python engine."""
OPTION_COUNTS_OFFSET: Final = SELECTED_OFFSET + MAX_CHOICES
"""The offset of the option counts."""
CHOICE_VECTOR_WORDS: Final = OPTION_COUNTS_OFFSET + MAX_CHOICES
"""The number of words."""

PROGRESS_OFFSET: Final = CHOICE_VECTOR_WORDS
"""The offset of the progress word, in a vector that persists across calls."""
EXHAUSTED: Final = 2
"""The progress word is 0 before the first run, 1 after a run, and this after the last."""


# --- The parameters on which the BFS kernel is specialised.


class KernelConfig(NamedTuple):
    """Everything about a spec on which the kernel depends.

    With `has_canonical`, each successor is replaced by its orbit's representative. `has_judge_step`
    is false if no claim is about steps.  For `has_monitor`, see `codegen.monitor`.
    """

    words: int
    id_format: StateIdFormat
    has_canonical: bool = False
    has_judge_step: bool = False
    has_monitor: bool = False
