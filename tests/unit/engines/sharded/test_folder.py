"""A store folder keeps its last checkpoint, and refuses what it cannot resume without a change."""

from __future__ import annotations

import errno
import hashlib
import json
import os
import signal
from dataclasses import replace
from itertools import count
from pathlib import Path

import pytest
from support.engines import load_program

from modelcheck.engines.native.abi.state_layout import state_layout
from modelcheck.engines.native.capacities.bounded_module import Extents
from modelcheck.engines.sharded.store import checkpoint as checkpoint_module
from modelcheck.engines.sharded.store import folder as folder_module
from modelcheck.engines.sharded.store.checkpoint import Checkpoint, store_identity
from modelcheck.engines.sharded.store.errors import DamagedData, StoreError
from modelcheck.engines.sharded.store.folder import StoreFolder, decode_index, encode_index
from modelcheck.host.interrupts import latch_interrupts

COMMIT = Path(__file__).parents[4] / "specs" / "two_phase_commit.py"
FIRST, SECOND = (f"0123456789abcdef-{n}.seg" for n in (1, 2))


def identity(properties=None, *, is_symmetric=True, **parameters):
    module = load_program(COMMIT, "TwoPhaseCommit", **parameters).module
    return store_identity(module, properties, is_symmetric=is_symmetric)


def new_checkpoint(folder, depth, name):
    """Write the segment `name`, and return a checkpoint that lists it."""
    (folder.segments / name).write_bytes(b"states")
    return Checkpoint(
        extents=Extents({"count": (-1, 1 << 60)}, {"log": 3}, {"wire": 5}),
        layout=state_layout(identity().module),
        shard_count=2,
        depth=depth,
        search={"generated": 1 << 70, "error": "naïve\n\u2028"},
        shards={0: {"runs": [name]}, 1: {"runs": []}},
        files=frozenset({name}),
    )


def contents(path):
    """Return the bytes and modification time of everything under `path`."""
    return {
        each: (each.is_file() and each.read_bytes(), each.stat().st_mtime_ns)
        for each in (path, *path.rglob("*"))
    }


def load(path, searched=None, max_depth=None):
    with StoreFolder.open(path, searched or identity()) as folder:
        return folder.load(max_depth)


def refusal(path, searched=None, max_depth=None):
    """Return the code and message with which `path` is refused, and check that it is untouched."""
    before = contents(path)
    with pytest.raises(StoreError) as raised:
        load(path, searched, max_depth)
    assert contents(path) == before
    [diagnostic] = raised.value.diagnostics
    return f"{diagnostic.code} {diagnostic.message}"


def edit_index(store, change):
    content = decode_index((store / "store.json").read_bytes())
    change(content)
    (store / "store.json").write_bytes(encode_index(content))


@pytest.fixture
def store(tmp_path):
    """A store with a checkpoint at depth 4, and a segment written after it."""
    path = tmp_path / "store"
    with StoreFolder.open(path, identity()) as folder:
        folder.commit(new_checkpoint(folder, 4, FIRST))
    (path / "segments" / SECOND).write_bytes(b"uncommitted")
    return path


def test_a_checkpoint_is_loaded_as_it_was_committed(tmp_path):
    with StoreFolder.open(tmp_path / "a" / "b", identity()) as folder:
        assert folder.load() is None
        folder.commit(checkpoint := new_checkpoint(folder, 4, FIRST))
    assert load(tmp_path / "a" / "b") == checkpoint


def test_the_index_is_json_with_the_checksum_of_its_second_line(store):
    data = (store / "store.json").read_bytes()
    index = json.loads(data)
    assert (index["format"], index["version"]) == ("modelcheck-store", 1)
    assert index["sha256"] == hashlib.sha256(data.split(b"\n")[1]).hexdigest()
    assert index["content"]["identity"]["parameters"] == {"ResourceManager": "3"}


def test_a_checkpoint_of_another_build_is_marked(store, monkeypatch):
    monkeypatch.setattr(checkpoint_module, "source_digest", lambda: "later")
    assert not load(store).is_from_this_build


def test_only_unlisted_segments_are_deleted(store):
    users = [store / "notes.txt", store / SECOND, store / "segments" / "mine.seg"]
    for each in users:
        each.write_text("mine")
    with StoreFolder.open(store, identity()) as folder:
        folder.load()
        assert {each.name for each in folder.segments.iterdir()} == {FIRST, "mine.seg"}
        folder.commit(new_checkpoint(folder, 5, SECOND))
        assert {each.name for each in folder.segments.iterdir()} == {SECOND, "mine.seg"}
        new_checkpoint(folder, 6, FIRST)
    assert {each.name for each in folder.segments.iterdir()} == {SECOND, "mine.seg"}
    assert [each.read_text() for each in users] == ["mine"] * 3


@pytest.mark.thorough
def test_a_store_of_another_search_is_refused(store):
    renamed = replace(identity(), module=replace(identity().module, name="Other"))
    edited = replace(identity(), module=replace(identity().module, claims=()))
    prefix = f"MC700 the store `{store}` holds another search: "
    for other, difference in [
        (renamed, "it is of `TwoPhaseCommit`, not `Other`"),
        (identity(ResourceManager="2"), "it has `ResourceManager=3`, not `ResourceManager=2`"),
        (identity(frozenset({"deadlock"})), "it checks every claim"),
        (identity(is_symmetric=False), "it uses symmetry reduction"),
        (edited, "`TwoPhaseCommit` has changed since it was saved"),
    ]:
        assert refusal(store, other) == prefix + difference
    assert refusal(store, max_depth=3) == prefix + "it has already searched beyond depth 3"
    assert load(store, max_depth=4).depth == 4


@pytest.mark.parametrize(
    "name",
    ["notes.txt", ".env", "src/a.py", "lock", "store.json", "store.json.new", f"segments/{FIRST}"],
)
def test_a_folder_with_other_files_is_refused(tmp_path, name):
    (tmp_path / name).parent.mkdir(exist_ok=True)
    (tmp_path / name).write_text("{}")
    assert refusal(tmp_path).startswith("MC701")
    assert refusal(tmp_path / name).endswith("it is not a folder")


@pytest.mark.parametrize("staged", [b"", bytes(512), encode_index({})[:40]], ids=len)
def test_other_stores_empty_folders_and_an_interrupted_creation_are_tolerated(tmp_path, staged):
    for name in ("lost+found", "gate"):
        (tmp_path / name).mkdir()
    load(tmp_path / "variants" / "Broken" / "without-lemmas")
    for folder in (tmp_path, tmp_path / "variants" / "Broken"):
        (folder / "lock").touch()
        (folder / "store.json.new").write_bytes(staged)
    assert load(tmp_path) is None


def test_a_store_in_use_is_refused_until_it_is_closed(store, monkeypatch):
    monkeypatch.setattr(folder_module, "LOCK_TIMEOUT_S", 0)
    with StoreFolder.open(store, identity()):
        assert refusal(store).startswith("MC702")
    assert load(store).depth == 4


def test_a_read_only_store_is_refused(store, monkeypatch):
    monkeypatch.setattr(os, "access", lambda *_: False)  # root may write whatever the mode
    assert refusal(store) == f"MC703 the store `{store}` cannot be used: it is read-only"


def test_a_later_format_is_refused(store):
    index = store / "store.json"
    index.write_bytes(index.read_bytes().replace(b'"version": 1', b'"version": 2'))
    assert refusal(store).startswith("MC705")


def test_another_numbering_of_the_claims_is_refused(store):
    edit_index(store, lambda content: content["numbering"]["state_claims"].reverse())
    assert refusal(store).startswith("MC705")


def test_every_flipped_bit_and_truncation_of_the_index_is_detected():
    data = encode_index({"depth": 4})
    flipped = (
        data[:n] + bytes([data[n] ^ 1 << bit]) + data[n + 1 :]
        for n in range(len(data))
        for bit in range(8)
    )
    for each in (*flipped, *(data[:n] for n in range(len(data) - 1))):
        with pytest.raises((DamagedData, folder_module.UnknownVersion)):
            decode_index(each)


@pytest.mark.parametrize("name", ["store.json", f"segments/{FIRST}"])
@pytest.mark.parametrize("damage", [Path.unlink, lambda path: os.truncate(path, 3)])
def test_a_missing_or_truncated_file_is_named(store, name, damage):
    damage(store / name)
    assert refusal(store).startswith(f"MC704 the store `{store}` is damaged at `{name}`")


@pytest.mark.parametrize(
    "change",
    [
        lambda content: content.pop("identity"),
        lambda content: content["checkpoint"].update(layout=[]),
        lambda content: content["checkpoint"].update(files={"../lock": 0}),
    ],
)
def test_malformed_content_with_a_valid_checksum_is_damage(store, change):
    edit_index(store, change)
    assert refusal(store).startswith("MC704")


@pytest.mark.thorough
def test_a_failure_at_any_step_of_a_commit_leaves_a_complete_checkpoint(store, monkeypatch):
    def fail_at(step):
        steps = count()

        def failing(function):
            def call(*arguments):
                if next(steps) == step:
                    raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
                return function(*arguments)

            return call

        return failing

    depths = []
    for step in range(4):  # sync the segments' folder, sync the index, rename it, sync its folder
        with monkeypatch.context() as patch, StoreFolder.open(store, identity()) as folder:
            folder.load()
            failing = fail_at(step)
            patch.setattr(os, "fsync", failing(os.fsync))
            patch.setattr(Path, "replace", failing(Path.replace))
            with pytest.raises(StoreError, match="cannot be written: no space left on device"):
                folder.commit(new_checkpoint(folder, 5, SECOND))
        depths.append(load(store).depth)
    assert depths == [4, 4, 4, 5]
    assert {each.name for each in store.iterdir()} == {"lock", "segments", "store.json"}


def test_errors_of_other_files_are_not_blamed_on_the_store(store):
    with pytest.raises(FileNotFoundError), StoreFolder.open(store, identity()):
        (store.parent / "absent").read_text()
    with pytest.raises(OSError, match="No route"), StoreFolder.open(store, identity()):
        raise OSError(errno.EHOSTUNREACH, "No route to host")


def test_sigterm_acts_like_ctrl_c_while_the_store_is_open(store):
    with latch_interrupts() as latch, latch.deferred(), StoreFolder.open(store, identity()):
        signal.raise_signal(signal.SIGTERM)
        assert latch.is_set
    assert signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
