"""Emit operations on states of one word, or of a width that is known only at run time."""

from __future__ import annotations

from collections.abc import Callable, Generator
from contextlib import contextmanager

from modelcheck.engines.native.llvm.dsl import U64, Array, Bool, FunctionBuilder
from modelcheck.engines.sharded.visited.run import FINAL_FACTOR, SEED, WORD_FACTOR
from modelcheck.source.frozen import frozen


@frozen(eq=False)
class States:
    """Emits code for arrays of states, which are ordered as tuples of their words."""

    code: FunctionBuilder
    words: U64
    is_one_word: bool

    def at(self, states: Array, index: int | U64) -> Array:
        return states.offset(self.words * index)

    @contextmanager
    def each_word(self) -> Generator[U64]:
        """Emit a loop over the word indexes of a state."""
        if self.is_one_word:
            yield self.code.u64(0)
        else:
            with self.code.for_range(0, self.words) as word:
                yield word

    def copy(self, source: Array, target: Array) -> None:
        with self.each_word() as word:
            target[word] = source[word]

    def deciding_words(self, one: Array, other: Array) -> tuple[U64, U64]:
        """Return the first pair of words that differ, or the last pair."""
        if self.is_one_word:
            return one[0], other[0]
        word = self.code.variable(0)
        with self.code.loop() as loop:
            loop.break_if(one[word.get()].differs(other[word.get()]))
            loop.break_if((word.get() + 1).equals(self.words))
            word.set(word.get() + 1)
        return one[word.get()], other[word.get()]

    def is_less(self, one: Array, other: Array) -> Bool:
        left, right = self.deciding_words(one, other)
        return left < right

    def is_equal(self, one: Array, other: Array) -> Bool:
        left, right = self.deciding_words(one, other)
        return left.equals(right)

    def hash(self, state: Array) -> U64:
        """Emit the hash of `run.shard_of`. Its high bits are the same throughout a shard."""
        total, seed = self.code.variable(0), self.code.variable(SEED)
        with self.each_word() as word:
            total.set(total.get() + (state[word] ^ seed.get()).product_folded(WORD_FACTOR))
            seed.set(seed.get() + SEED)
        return total.get().product_folded(FINAL_FACTOR)

    def lower_bound(self, key_at: Callable[[U64], Array], start: U64, stop: U64, key: Array) -> U64:
        """Return the first index from `start` whose key is at least `key`, by galloping search."""
        code = self.code
        low, high, step = code.variable(start), code.variable(start), code.variable(1)
        with code.loop() as loop:
            loop.break_if(high.get() >= stop)
            found, wanted = self.deciding_words(key_at(high.get()), key)
            loop.break_if(found >= wanted)
            low.set(high.get() + 1)
            high.set(self.minimum(high.get() + step.get(), stop))
            step.set(step.get() * 2)
        with code.loop() as loop:
            loop.break_if(low.get() >= high.get())
            middle = (low.get() + high.get()) >> 1
            is_before = self.is_less(key_at(middle), key)
            low.set(code.select(is_before, middle + 1, low.get()))
            high.set(code.select(is_before, high.get(), middle))
        return low.get()

    def minimum(self, one: U64, other: int | U64) -> U64:
        return self.code.select(one < other, one, other)


def home_index(hash_: U64, size: U64) -> U64:
    """Map the low half of a hash, which is independent of the shard, to `range(size)`."""
    return (hash_ << 32).high_product(size)
