"""Stores of earlier releases resume, and decode as `docs/reference/store-format.md` says.

The folders in `version_1/` were saved in the middle of a level, before the layout widened. Never
regenerate them; a new format gets a new folder.
"""

from __future__ import annotations

import json
import re
import shutil
import struct
from dataclasses import replace
from itertools import product
from pathlib import Path
from zlib import crc32

import pytest
import zstandard
from support.engines import load_program, native_options

from modelcheck.engines.native.capacities import bounded_module
from modelcheck.engines.options import Options
from modelcheck.runner.drivers import native

FOLDER = Path(__file__).parent / "version_1"
PAGE = Path(__file__).parents[3] / "docs" / "reference" / "store-format.md"

DISTINCT = {"plain": 6**3 * 2, "symmetric": 56 * 2}
"""A worker has 6 states, three workers form 56 multisets, and 2 bonuses meet the constraint."""


def search(store, *, is_symmetric):
    settings = replace(native_options(is_symmetric=is_symmetric), store=store)
    program = load_program(FOLDER / "workshop.py", "Workshop")
    return native.explore(program, Options(keep_going=True), settings)


def answer(result):
    """Return the counts, and each verdict with the length of its trace."""
    traces = [getattr(each.verdict, "trace", None) for each in result.properties]
    verdicts = [(each.name, type(each.verdict)) for each in result.properties]
    return result.statistics, verdicts, [each and len(each.steps) for each in traces]


@pytest.mark.thorough
@pytest.mark.parametrize(
    ("name", "has_other_layout"), [("plain", False), ("symmetric", False), ("plain", True)]
)
def test_a_store_of_version_1_resumes(tmp_path, monkeypatch, name, has_other_layout):
    is_symmetric = name == "symmetric"
    expected = search(None, is_symmetric=is_symmetric)
    if has_other_layout:  # as in a release that chooses other capacities
        monkeypatch.setattr(bounded_module, "_SPARE_BITS", (13,))
    result = search(shutil.copytree(FOLDER / name, tmp_path / name), is_symmetric=is_symmetric)
    assert 0 < result.sharding.resumed.distinct < result.statistics.distinct == DISTINCT[name]
    assert answer(result) == answer(expected)


def read_run(store, shard, number):
    """Yield the states of a run of one-word states."""
    file, offset, blocks, _, checksum = shard["runs"][number]
    data = (store / "segments" / shard["files"][file]).read_bytes()
    index = data[offset : offset + 48 * blocks]
    assert crc32(index) == checksum
    for start, size, states, checksum, _, last in struct.iter_unpack("<6Q", index):
        assert crc32(data[start : start + size]) == checksum
        block = zstandard.decompress(data[start : start + size])
        state, position = 0, states
        for control in block[:states]:
            skipped, length = divmod(control, 16)
            state += int.from_bytes(block[position : position + length], "little") << 8 * skipped
            position += length
            yield state
        assert (state, block[position:]) == (last, bytes(8))


def test_the_documentation_suffices_to_decode_a_store():
    store, names = FOLDER / "plain", {}
    exec(re.search(r"```python\n(.*?)```", PAGE.read_text("utf-8"), re.DOTALL)[1], names)  # noqa: S102
    saved = json.loads((store / "store.json").read_bytes())["content"]["checkpoint"]
    found = set()
    for number, shard in enumerate(saved["shards"]):
        for depth, included, _ in shard["levels"]:
            for state in read_run(store, shard, included):
                assert names["shard_of"]([state], len(saved["shards"])) == number
                progress, tired, bonus = (
                    state >> each["offset"] & (1 << each["width"]) - 1
                    for each in saved["layout"]["fields"]
                )
                assert (progress & 0b111, bonus) == (0b111, 0)  # the presence bits come first
                found.add((depth, *(progress >> 3 + 2 * n & 3 for n in range(3)), tired))
    # Each step adds one to the progress of a worker, or tires one.
    assert found == {
        (sum(progress) + tired.bit_count(), *progress, tired)
        for *progress, tired in product(range(3), range(3), range(3), range(8))
        if sum(progress) + tired.bit_count() <= saved["search"]["depth"]
    }
