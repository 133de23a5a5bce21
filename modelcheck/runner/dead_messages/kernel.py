"""The machine code that drops dead messages, and follows them through the graph of cores.

It is the same for every spec: the layout of the networks is data, in a context that `tables.py`
fills.  Cores, messages and edges are numbered by hash tables with linear probing, which compare
whole keys.  A core's row has four bitsets of messages after its key, one for each `Fact`.

    reduce(context, source, targets, count)   drop from each successor, and record its edge
    drop(context, state)                      drop from one state; return the number of its core
    propagate(context, fact, is_backward)     one pass over the edges; return whether a bit is new
    test_watched(context, start, stop)        return whether one of these cores ignores too little
    begin_round(context)                      clear `WATCHED`, and seed `REVIVES`

None of this is thread-safe, so the search has one worker.  `REVIVES` changes only between rounds,
so within a round, `drop` is a function of the state.
"""

from __future__ import annotations

from collections.abc import Generator
from contextlib import contextmanager
from enum import IntEnum, auto
from typing import Final

from modelcheck.engines.native import llvm
from modelcheck.engines.native.abi.kernel_structs import ACTION_ID_BITS, BAILED_OUT
from modelcheck.engines.native.llvm.dsl import U64, Array, Bool, FunctionBuilder, define_function

MAX_TESTED_STEPS: Final = 1024
"""A message is not ignored if the state with it alone has more successors."""
CONSUMES, HAS_REMOVED = 1, 2
"""The flags of an action: it is a consumer; it has removed an ignored message."""

_MAX_ROOM: Final = 1 << 30
_MULTIPLIER: Final = 0x9E3779B97F4A7C15


class Context(IntEnum):
    """The words of the context.  Those from `CORE_MASK` on are addresses."""

    WORDS = 0
    FACT_WORDS = auto()
    SLOT_COUNT = auto()
    HAS_TOO_MANY_MESSAGES = auto()
    CORE_MASK = auto()
    SLOTS = auto()
    ACTION_FLAGS = auto()
    EXPAND = auto()
    CORES = auto()
    MESSAGES = auto()
    """A message is the number of its slot, and then the words of its entry."""
    EDGES = auto()
    RESULT = auto()
    """This and the rest are buffers."""
    MESSAGE = auto()
    ALONE = auto()
    TARGETS = auto()
    ACTIONS = auto()


class Table(IntEnum):
    """The words of a hash table.  Its index has `2 * ROOM` numbers of 32 bits."""

    KEY_WORDS = 0
    ROW_WORDS = auto()
    COUNT = auto()
    ROOM = auto()
    ROWS = auto()
    INDEX = auto()
    REALLOC = auto()
    IS_OUT_OF_MEMORY = auto()


class Slot(IntEnum):
    """The words that describe one set of a state, in bits.  A bit vector has no `LENGTH_BITS`."""

    OFFSET = 0
    WIDTH = auto()
    LENGTH_BITS = auto()
    ENTRY_BITS = auto()


class Fact(IntEnum):
    """What is known of a message in a core."""

    TESTED = 0
    IGNORED = auto()
    WATCHED = auto()
    """It was dropped here in this round; after `propagate`, here or in an earlier core."""
    REVIVES = auto()


def kernel_ir() -> str:
    """Return the LLVM IR of the module."""
    module = llvm.Module("dead_messages")
    for name, arguments, emit in (
        ("get_bits", (64, 0, 0), _get_bits),
        ("flip_bits", (64, 0, 0, 0), _flip_bits),
        ("position", (64, 64), _position),
        ("add_message", (64, 64, 64), _add_message),
    ):
        define_function(module, name, arguments, emit, is_inlined=True)
    for name, arguments, emit in (
        ("grow", (64, 0), _grow),
        ("intern", (64, 64), _intern),
        ("test", (64, 0, 0), _test),
        ("keep_or_drop", (64, 0), _keep_or_drop),
        ("core_of", (64, 64), _core_of),
        ("drop", (64, 64), _drop),
        ("reduce", (64, 64, 64, 0), _reduce),
        ("propagate", (64, 0, 0), _propagate),
        ("test_watched", (64, 0, 0), _test_watched),
        ("begin_round", (64,), _begin_round),
    ):
        define_function(module, name, arguments, emit, is_public=True)
    return str(module)


# Words and bits


def _copy(code: FunctionBuilder, target: Array, source: Array, words: U64) -> None:
    with code.for_range(0, words) as word:
        target[word] = source[word]


def _are_equal(code: FunctionBuilder, left: Array, right: Array, words: U64) -> Bool:
    difference = code.variable(0)
    with code.for_range(0, words) as word:
        difference.set(difference.get() | (left[word] ^ right[word]))
    return difference.get().equals(0)


def _get_bits(code: FunctionBuilder, words: Array, offset: U64, width: U64) -> None:
    """Return 1 to 64 bits."""
    shift = offset & 63
    bits = code.variable(words[offset >> 6] >> shift)
    with code.when(shift + width > 64):  # noqa: PLR2004
        bits.set(bits.get() | words[(offset >> 6) + 1] << code.u64(64) - shift)
    code.ret(bits.get() & code.u64(-1) >> code.u64(64) - width)


def _flip_bits(code: FunctionBuilder, words: Array, offset: U64, width: U64, bits: U64) -> None:
    word, shift = offset >> 6, offset & 63
    words[word] = words[word] ^ bits << shift
    with code.when(shift + width > 64):  # noqa: PLR2004
        words[word + 1] = words[word + 1] ^ bits >> code.u64(64) - shift
    code.ret(0)


@contextmanager
def _for_each_word(code: FunctionBuilder, width: U64) -> Generator[tuple[U64, U64]]:
    """Emit a loop over the words of `width` bits; yield the index and the width of each."""
    with code.for_range(0, (width + 63) >> 6) as word:
        left = width - word * 64
        yield word, code.select(left < 64, left, 64)  # noqa: PLR2004


def _has(bitset: Array, bit: U64) -> Bool:
    return (bitset[bit >> 6] >> (bit & 63) & 1).differs(0)


def _add(code: FunctionBuilder, bitset: Array, bit: U64) -> None:
    bitset[bit >> 6] = bitset[bit >> 6] | code.u64(1) << (bit & 63)


# Hash tables


def _row(table: Array, number: U64) -> Array:
    return table.load_array(Table.ROWS).offset(number * table[Table.ROW_WORDS])


def _position(code: FunctionBuilder, table: Array, key: Array) -> None:
    """Return where the index has the key's number plus 1, or else a 0."""
    words, mask = table[Table.KEY_WORDS], table[Table.ROOM] * 2 - 1
    index, position = table.load_array(Table.INDEX, 32), code.variable(1)
    with code.for_range(0, words) as word:
        position.set((position.get() ^ key[word]).product_folded(_MULTIPLIER))
    position.set(position.get().product_folded(_MULTIPLIER) & mask)
    with code.loop() as probes:
        entry = index[position.get()]
        probes.break_if(entry.equals(0))
        probes.break_if(_are_equal(code, _row(table, entry - 1), key, words))
        position.set((position.get() + 1) & mask)
    code.ret(position.get())


def _grow(code: FunctionBuilder, table: Array, room: U64) -> None:
    """Make room for a power of two of rows.  A failure leaves the table as it is, but flagged."""
    for field, size in (Table.ROWS, room * table[Table.ROW_WORDS] * 8), (Table.INDEX, room * 8):
        address = code.variable(0)
        with code.when(room <= _MAX_ROOM):
            address.set(code.call_address(table[Table.REALLOC], table[field], size))
        with code.when(address.get().equals(0)):
            table[Table.IS_OUT_OF_MEMORY] = 1
            code.ret(0)
        table[field] = address.get()
    table[Table.ROOM] = room
    with code.for_range(0, room) as word:
        table.load_array(Table.INDEX)[word] = 0
    with code.for_range(0, table[Table.COUNT]) as number:
        position = code.call("position", table, _row(table, number))
        table.load_array(Table.INDEX, 32)[position] = number + 1
    code.ret(0)


def _intern(code: FunctionBuilder, table: Array, key: Array) -> None:
    """Return the number of a key, which gets a zeroed row if it is new; 0 if memory is full."""
    number = table[Table.COUNT]
    with code.when(number.equals(table[Table.ROOM])):
        code.call("grow", table, number * 2)
        with code.when(table[Table.IS_OUT_OF_MEMORY].differs(0)):
            code.ret(0)
    index, position = table.load_array(Table.INDEX, 32), code.call("position", table, key)
    with code.when(index[position].differs(0)):
        code.ret(index[position] - 1)
    row = _row(table, number)
    with code.for_range(table[Table.KEY_WORDS], table[Table.ROW_WORDS]) as word:
        row[word] = 0
    _copy(code, row, key, table[Table.KEY_WORDS])
    index[position] = table[Table.COUNT] = number + 1
    code.ret(number)


# Dropping


def _facts(context: Array, core: U64, fact: Fact | U64) -> Array:
    start = context[Context.WORDS] + context[Context.FACT_WORDS] * fact
    return _row(context.load_array(Context.CORES), core).offset(start)


def _add_message(code: FunctionBuilder, context: Array, state: Array, message: Array) -> None:
    """Add a message to a state.  It must follow the others of its set in their order."""
    slot = context.load_array(Context.SLOTS).offset(message[0] * len(Slot))
    offset, length_bits = slot[Slot.OFFSET], slot[Slot.LENGTH_BITS]
    with code.when(length_bits.equals(0)):
        _add(code, state, offset + message[1])
        code.ret(0)
    length = code.call("get_bits", state, offset, length_bits)
    code.call("flip_bits", state, offset, length_bits, length ^ (length + 1))
    start = offset + length_bits + length * slot[Slot.ENTRY_BITS]
    with _for_each_word(code, slot[Slot.ENTRY_BITS]) as (word, width):
        code.call("flip_bits", state, start + word * 64, width, message[word + 1])
    code.ret(0)


def _test(code: FunctionBuilder, context: Array, core: U64, number: U64) -> None:
    """Record whether a core ignores a message.  If `expand` gives no steps, it does not."""
    words, flags = context[Context.WORDS], context.load_array(Context.ACTION_FLAGS)
    empty, alone = _row(context.load_array(Context.CORES), core), context.load_array(Context.ALONE)
    targets = context.load_array(Context.TARGETS)
    actions = context.load_array(Context.ACTIONS, ACTION_ID_BITS)
    _add(code, _facts(context, core, Fact.TESTED), number)
    _copy(code, alone, empty, words)
    code.call("add_message", context, alone, _row(context.load_array(Context.MESSAGES), number))
    capacity = code.u64(MAX_TESTED_STEPS)
    count = code.call_address(context[Context.EXPAND], alone, targets, actions, capacity)
    is_removed = code.variable(0)
    with code.for_range(0, code.select(count > capacity, 0, count)) as step:
        action, target = actions[step], targets.offset(step * words)
        with code.when((flags[action] & CONSUMES).differs(0)):
            removes = _are_equal(code, target, empty, words)
            with code.when((removes | _are_equal(code, target, alone, words)).as_u64().equals(0)):
                code.ret(0)
            flags[action] = flags[action] | code.select(removes, HAS_REMOVED, 0)
            is_removed.set(is_removed.get() | removes.as_u64())
    with code.when(is_removed.get().differs(0)):
        _add(code, _facts(context, core, Fact.IGNORED), number)
    code.ret(0)


def _keep_or_drop(code: FunctionBuilder, context: Array, core: U64) -> None:
    """Add the message in the buffer to the result, unless it is taken to be dead."""
    message = context.load_array(Context.MESSAGE)
    number = code.call("intern", context.load_array(Context.MESSAGES), message)
    with code.when(number >= context[Context.FACT_WORDS] * 64):
        context[Context.HAS_TOO_MANY_MESSAGES] = 1
        code.ret(0)
    with code.when(_has(_facts(context, core, Fact.REVIVES), number).as_u64().equals(0)):
        with code.when(_has(_facts(context, core, Fact.TESTED), number).as_u64().equals(0)):
            code.call("test", context, core, number)
        with code.when(_has(_facts(context, core, Fact.IGNORED), number)):
            _add(code, _facts(context, core, Fact.WATCHED), number)
            code.ret(0)
    code.ret(code.call("add_message", context, context.load_array(Context.RESULT), message))


def _core_of(code: FunctionBuilder, context: Array, state: Array) -> None:
    """Put the core of a state in the result, and return its number."""
    result, mask = context.load_array(Context.RESULT), context.load_array(Context.CORE_MASK)
    with code.for_range(0, context[Context.WORDS]) as word:
        result[word] = state[word] & mask[word]
    code.ret(code.call("intern", context.load_array(Context.CORES), result))


def _drop(code: FunctionBuilder, context: Array, state: Array) -> None:
    core, message = code.call("core_of", context, state), context.load_array(Context.MESSAGE)
    with code.for_range(0, context[Context.SLOT_COUNT]) as number:
        slot = context.load_array(Context.SLOTS).offset(number * len(Slot))
        offset, length_bits = slot[Slot.OFFSET], slot[Slot.LENGTH_BITS]
        with code.for_range(0, context.load_array(Context.MESSAGES)[Table.KEY_WORDS]) as word:
            message[word] = 0
        message[0] = number
        with (
            code.when(length_bits.equals(0)),
            _for_each_word(code, slot[Slot.WIDTH]) as (word, width),
            code.for_each_set_bit(code.call("get_bits", state, offset + word * 64, width)) as bit,
        ):
            message[1] = word * 64 + bit
            code.call("keep_or_drop", context, core)
        with (
            code.when(length_bits.differs(0)),
            code.for_range(0, code.call("get_bits", state, offset, length_bits)) as entry,
        ):
            start = offset + length_bits + entry * slot[Slot.ENTRY_BITS]
            with _for_each_word(code, slot[Slot.ENTRY_BITS]) as (word, width):
                message[word + 1] = code.call("get_bits", state, start + word * 64, width)
            code.call("keep_or_drop", context, core)
    _copy(code, state, context.load_array(Context.RESULT), context[Context.WORDS])
    code.ret(core)


def _reduce(code: FunctionBuilder, context: Array, source: Array, out: Array, count: U64) -> None:
    """Return `count`; or `BAILED_OUT` if a table has failed, which leaves the targets invalid."""
    before, edge = code.call("core_of", context, source), code.alloca_array(1)
    with code.for_range(0, count) as step:
        after = code.call("drop", context, out.offset(step * context[Context.WORDS]))
        with code.when(after.differs(before)):
            edge[0] = before << 32 | after
            code.call("intern", context.load_array(Context.EDGES), edge)
    failures = context[Context.HAS_TOO_MANY_MESSAGES]
    for table in Context.CORES, Context.MESSAGES, Context.EDGES:
        failures |= context.load_array(table)[Table.IS_OUT_OF_MEMORY]
    code.ret(code.select(failures.differs(0), BAILED_OUT, count))


# Between the rounds


def _propagate(code: FunctionBuilder, context: Array, fact: U64, is_backward: U64) -> None:
    # The edges are in breadth-first order, so a few passes in the right direction suffice.
    edges, news = context.load_array(Context.EDGES), code.variable(0)
    count, backward = edges[Table.COUNT], is_backward.differs(0)
    with code.for_range(0, count) as number:
        edge = _row(edges, code.select(backward, count - 1 - number, number))[0]
        before, after = edge >> 32, edge & 0xFFFF_FFFF
        source = _facts(context, code.select(backward, after, before), fact)
        target = _facts(context, code.select(backward, before, after), fact)
        with code.for_range(0, context[Context.FACT_WORDS]) as word:
            news.set(news.get() | source[word] & target[word].inverted())
            target[word] = target[word] | source[word]
    code.ret(news.get().differs(0).as_u64())


def _test_watched(code: FunctionBuilder, context: Array, start: U64, stop: U64) -> None:
    revived = code.variable(0)
    with (
        code.for_range(start, stop) as core,
        code.for_range(0, context[Context.FACT_WORDS]) as word,
    ):
        watched = _facts(context, core, Fact.WATCHED)[word]
        untested = watched & _facts(context, core, Fact.TESTED)[word].inverted()
        with code.for_each_set_bit(untested) as bit:
            code.call("test", context, core, word * 64 + bit)
        ignored = _facts(context, core, Fact.IGNORED)[word]
        revived.set(revived.get() | watched & ignored.inverted())
    code.ret(revived.get().differs(0).as_u64())


def _begin_round(code: FunctionBuilder, context: Array) -> None:
    with (
        code.for_range(0, context.load_array(Context.CORES)[Table.COUNT]) as core,
        code.for_range(0, context[Context.FACT_WORDS]) as word,
    ):
        tested, ignored, watched, revives = (_facts(context, core, fact) for fact in Fact)
        revives[word] = revives[word] | tested[word] & ignored[word].inverted()
        watched[word] = 0
    code.ret(0)
