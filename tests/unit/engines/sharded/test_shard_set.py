"""Sharded sets, compared with Python sets."""

import ctypes
import errno
import json
import os
import pickle
import random
import struct
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.fuzzing import fuzz_spec_count

pytest.importorskip("llvmlite")

from modelcheck.engines.sharded.visited.run import DamagedRunError, shard_of
from modelcheck.engines.sharded.visited.run_io import Buffer
from modelcheck.engines.sharded.visited.shard import snapshot_extents
from modelcheck.engines.sharded.visited.shard_set import ShardSet, batch_states
from modelcheck.engines.sharded.visited.storage import SEGMENT_NAME, Storage

EXAMPLES = fuzz_spec_count(25)
AMPLE = 1 << 26
ALL_ONES = (1 << 64) - 1


def pack(states):
    return b"".join(struct.pack(f"<{len(state)}Q", *state) for state in states)


def add_bytes(shards, states):
    """Add concatenated states, as thread 0."""
    count, rest = divmod(len(states), 8 * shards.words)
    assert not rest
    aligned = Buffer(len(states))
    ctypes.memmove(aligned.address, states, len(states))
    shards.add(0, aligned.address, count)


def snapshot_counts(snapshot):
    """Return the included and excluded states of the levels that are not empty, by depth."""
    sizes = [extent.states for extent in snapshot_extents(snapshot)]
    return {
        depth: tuple(0 if run is None else sizes[run] for run in runs)
        for depth, *runs in snapshot["levels"]
    }


def unpack(words, address, count):
    return list(struct.iter_unpack(f"<{words}Q", ctypes.string_at(address, 8 * words * count)))


def read(shards, shard, depth, *blocks, excluded=False):
    stream = shards.read_level(shard, depth, *blocks, excluded=excluded)
    return [state for block in stream for state in unpack(shards.words, *block)]


def one_shard(folder, words=1, budget=0, threads=1):
    return ShardSet(words, 1, [0], Storage(folder), budget, threads)


def numbers(values):
    return pack((each,) for each in values)


def is_excluded(state):
    return state[-1] % 5 == 1


class Nodes:
    """Sets that divide three shards among them."""

    SHARDS = 3

    def __init__(self, folder, words, count, budget):
        self.sets = [
            ShardSet(words, self.SHARDS, range(i, self.SHARDS, count), Storage(folder), budget, 2)
            for i in range(count)
        ]

    def owner(self, shard):
        return self.sets[shard % len(self.sets)]

    def exchange(self, *, drain=True):
        for each in self.sets:
            for shard, runs in each.spill(drain=drain).items():
                assert self.owner(shard).receive(shard, runs) == sum(map(batch_states, runs))

    def snapshot(self):
        self.exchange()
        records = {}
        for each in self.sets:
            records |= each.snapshot()
            each.close()
        return {shard: json.loads(json.dumps(record)) for shard, record in records.items()}

    def close_level(self, shard, depth):
        owner, seen = self.owner(shard), []

        def classify(address, count, flags):
            states = unpack(owner.words, address, count)
            seen.extend(states)
            ctypes.memmove(flags, bytes(map(is_excluded, states)), count)

        return owner.close_level(shard, depth, classify), seen


@st.composite
def universes(draw):
    """Draw states that share most of their bits, as those of a model do."""
    words = draw(st.sampled_from([1, 1, 2, 3, 13]))
    masks = st.sampled_from([0, 1, 0xFFF, 0xF << 30, 0x81 << 56 | 0x33, ALL_ONES])
    varying = draw(st.lists(masks, min_size=words, max_size=words))
    base = draw(st.sampled_from([0, ALL_ONES]))
    rng = random.Random(draw(st.integers(0, 999)))  # noqa: S311
    states = [tuple(base ^ rng.getrandbits(64) & mask for mask in varying) for _ in range(1200)]
    return rng, [(0,) * words, (ALL_ONES,) * words] * 20 + states


@pytest.mark.thorough
@settings(max_examples=EXAMPLES, deadline=None)
@given(universes(), st.lists(st.sampled_from([0, 1, 30, 900]), min_size=2, max_size=6))
def test_levels_are_set_differences_across_nodes_budgets_and_restarts(universe, sizes):
    rng, states = universe
    with tempfile.TemporaryDirectory() as folder:

        def start():
            budget = rng.choice([0, 1 << 16, AMPLE])
            return Nodes(Path(folder), len(states[0]), rng.randint(1, 3), budget)

        def maybe_restart(nodes):
            if rng.random() > 0.1:
                return nodes
            records, nodes = nodes.snapshot(), start()
            for each in nodes.sets:
                each.restore(records)
            return nodes

        nodes, visited, levels = start(), set(), {}
        for depth, size in enumerate(sizes, -1):
            candidates = set()
            for _ in range(2):
                batch = rng.choices(states, k=size)
                add_bytes(rng.choice(nodes.sets), pack(batch))
                candidates.update(batch)
                nodes.exchange(drain=False)
                nodes = maybe_restart(nodes)
            nodes.exchange()
            new = [(state, shard_of(state, Nodes.SHARDS)) for state in sorted(candidates - visited)]
            visited |= candidates
            for shard in range(Nodes.SHARDS):
                level = levels[shard, depth] = [state for state, home in new if home == shard]
                excluded = sum(map(is_excluded, level))
                assert nodes.close_level(shard, depth) == ((len(level) - excluded, excluded), level)
                nodes = maybe_restart(nodes)
        for (shard, depth), level in levels.items():
            for excluded in (False, True):
                expected = [state for state in level if is_excluded(state) == excluded]
                assert read(nodes.owner(shard), shard, depth, excluded=excluded) == expected


@pytest.mark.thorough
@pytest.mark.parametrize(("words", "count"), [(1, 40_000), (40, 2_000)])
@pytest.mark.parametrize("budget", [0, AMPLE])
def test_threads_fill_levels_of_many_runs_and_blocks(tmp_path, words, count, budget):
    rng = random.Random(0)  # noqa: S311
    shards, visited = one_shard(tmp_path, words, budget, threads=2), set()
    for depth in range(2):
        values = [rng.choices(range(2 * count), k=count // 2) for _ in range(2)]
        batches = [[(7,) * (words - 1) + (each * 0x10001,) for each in part] for part in values]
        buffers = [ctypes.create_string_buffer(pack(each)) for each in batches]
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(shards.add, (0, 1), map(ctypes.addressof, buffers), [count // 2] * 2))
        expected = sorted({*batches[0], *batches[1]} - visited)
        visited.update(expected)
        assert shards.close_level(0, depth) == (len(expected), 0)
        assert shards.level_blocks(0, depth) > 1
        assert read(shards, 0, depth, 0, 1) + read(shards, 0, depth, 1) == expected


class CountingStorage(Storage):
    blocks_read = 0

    def read(self, run, numbers):
        for block in super().read(run, numbers):
            self.blocks_read += 1
            yield block


@pytest.mark.thorough
@pytest.mark.parametrize(("words", "width"), [(1, 20), (64, 64)])
def test_a_narrow_level_reads_few_blocks_of_a_deep_search(tmp_path, words, width):
    """The levels interleave, so their key ranges alone would not let any be skipped."""
    storage, depths = CountingStorage(tmp_path), 135
    shards = ShardSet(words, 1, [0], storage, 0, 1)

    def states(values):
        return pack((each,) * words for each in values)

    for depth in range(depths):
        add_bytes(shards, states([depth // 2, *range(depth, depths * width, depths)]))
        assert shards.close_level(0, depth) == (width, 0)
    storage.blocks_read = 0
    add_bytes(shards, states([depths * 3 + 1, depths * width]))
    assert shards.close_level(0, depths) == (1, 0)
    assert storage.blocks_read <= 12
    assert read(shards, 0, 5) == [(each,) * words for each in range(5, depths * width, depths)]
    assert {each.name for each in tmp_path.iterdir()} == shards.live_files()
    assert len(shards.live_files()) <= 8


def test_the_hash_of_the_stored_format_does_not_change():
    states = [(0,), (1,), (ALL_ONES,), (1, 2), (2, 1), (0,) * 13]
    assert [shard_of(each, 1000) for each in states] == [293, 969, 603, 19, 386, 247]


@pytest.mark.thorough
def test_runs_stay_in_memory_until_the_budget_is_reached(tmp_path):
    rng = random.Random(0)  # noqa: S311
    budget = 1 << 20
    shards = ShardSet(1, 4, range(4), Storage(tmp_path), budget, 1)
    for depth in range(20):
        add_bytes(shards, rng.randbytes(80_000))
        assert shards.memory_bytes <= budget
        assert sum(shards.close_level(each, depth).included for each in range(4)) == 10_000
        if depth == 0:
            assert not list(tmp_path.iterdir())
    assert shards.disk_bytes == sum(each.stat().st_size for each in tmp_path.iterdir()) > 0
    shards.close()
    assert not list(tmp_path.iterdir())


def test_without_a_folder_the_budget_is_a_limit():
    shards = one_shard(None, budget=1 << 18)
    with pytest.raises(MemoryError):
        add_bytes(shards, random.Random(0).randbytes(1 << 19))  # noqa: S311


@pytest.fixture
def saved(tmp_path):
    """A set with a level and candidates, and its snapshot."""
    shards = one_shard(tmp_path)
    add_bytes(shards, numbers(range(0, 50, 2)))
    shards.close_level(0, 0)
    add_bytes(shards, numbers(range(10)))
    return shards, shards.snapshot()


def test_later_work_leaves_the_files_of_a_snapshot_alone(tmp_path, saved):
    shards, records = saved
    before = {each.name: each.read_bytes() for each in tmp_path.iterdir()}
    assert set(before) == set(records[0]["files"]) == shards.live_files()
    assert all(map(SEGMENT_NAME.fullmatch, before))
    assert snapshot_counts(records[0]) == {0: (25, 0)}
    for _ in range(2):
        assert shards.close_level(0, 1) == (5, 0)
        shards.restore(records)
    shards.close()
    assert {each.name: each.read_bytes() for each in tmp_path.iterdir()} == before


def test_restoring_finds_any_damaged_byte_and_any_missing_part(tmp_path, saved):
    shards, records = saved
    for path in list(tmp_path.iterdir()):
        good = path.read_bytes()
        flipped = [good[:i] + bytes([good[i] ^ 4]) + good[i + 1 :] for i in range(len(good))]
        for content in [*flipped, good[:-1], b"", None]:
            path.unlink() if content is None else path.write_bytes(content)
            with pytest.raises(DamagedRunError) as caught:
                shards.restore(records)
            assert pickle.loads(pickle.dumps(caught.value)).path == path  # noqa: S301
        path.write_bytes(good)


@pytest.mark.parametrize(
    "change",
    [{"words": 2}, {"version": 0}, {"shard": [0, 2]}, {"visited": []}, {"runs": []}, None],
)
def test_a_wrong_or_missing_record_is_refused(saved, change):
    shards, records = saved
    with pytest.raises(DamagedRunError):
        shards.restore({} if change is None else {0: records[0] | change})


def test_damage_during_a_search_stops_the_level(tmp_path, saved):
    shards, records = saved
    path = tmp_path / records[0]["files"][0]
    path.write_bytes(bytes(path.stat().st_size))
    with pytest.raises(DamagedRunError, match="checksum"):
        shards.close_level(0, 1)


def test_a_damaged_or_misdirected_batch_is_refused():
    sender, receiver = (ShardSet(1, 3, each, Storage(None), AMPLE, 1) for each in ([0], [1, 2]))
    add_bytes(sender, numbers(range(20)))
    batches = sender.spill()
    [good] = batches[1]
    flipped = [good[:i] + bytes([good[i] ^ 1]) + good[i + 1 :] for i in range(len(good))]
    for batch in [*flipped, good[:-1], good + b"\0", b"", *batches[2]]:
        with pytest.raises(DamagedRunError):
            receiver.receive(1, [batch])


def test_a_snapshot_is_refused_while_foreign_candidates_are_pending(tmp_path):
    shards = ShardSet(1, 2, [0], Storage(tmp_path), AMPLE, 1)
    add_bytes(shards, numbers(range(20)))
    with pytest.raises(RuntimeError, match="other nodes"):
        shards.snapshot()


def test_an_interrupted_level_is_not_taken_for_complete(saved):
    shards, _ = saved

    def classify(*_):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt):
        shards.close_level(0, 1, classify)
    for call in (shards.snapshot, shards.spill, lambda: shards.close_level(0, 1)):
        with pytest.raises(RuntimeError, match="may have been lost"):
            call()
    shards.discard_candidates()
    assert not shards.has_candidates(0)
    add_bytes(shards, numbers([2, 3]))
    assert shards.close_level(0, 1) == (1, 0)


def test_a_full_disk_names_the_file_and_keeps_the_last_snapshot(tmp_path, saved, monkeypatch):
    shards, records = saved

    def fail(_):
        raise OSError(errno.ENOSPC, "No space left on device")

    add_bytes(shards, numbers([99]))
    monkeypatch.setattr(os, "fsync", fail)
    with pytest.raises(OSError, match=r"\.seg") as caught:
        shards.snapshot()
    assert caught.value.errno == errno.ENOSPC
    shards.restore(records)
    assert {each.name for each in tmp_path.iterdir()} == set(records[0]["files"])
    assert shards.close_level(0, 1) == (5, 0)
