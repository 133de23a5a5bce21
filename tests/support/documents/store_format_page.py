"""Generate `docs/reference/store-format.md` from the docstrings of the code that writes a store."""

from __future__ import annotations

import inspect
import re

from modelcheck.engines.sharded import store
from modelcheck.engines.sharded.frontier import NodeLevels
from modelcheck.engines.sharded.messages import Tally
from modelcheck.engines.sharded.node import Node
from modelcheck.engines.sharded.record import SearchRecord
from modelcheck.engines.sharded.store import checkpoint, folder
from modelcheck.engines.sharded.store.checkpoint import StoreIdentity
from modelcheck.engines.sharded.visited import run, sorted_sets
from modelcheck.engines.sharded.visited.shard import Shard

_INTRODUCTION = f"""# The store format

<!-- `pytest tests/docs/test_store_format.py --update-golden`
generates this page from the docstrings in `modelcheck/engines/sharded`. -->

This is version {folder.FORMAT_VERSION} of the folder that
[`--store`](../how-to/scale.md) writes."""

_SECTIONS = {
    "The folder": [folder],
    "Compatibility": [store],
    "The index": [folder.encode_index, StoreIdentity.to_json, StoreIdentity.numbering],
    "Checkpoints": [checkpoint.checkpoint_to_json],
    "The search": [SearchRecord.to_json, Tally.to_json],
    "Shards": [Shard.snapshot, Node.snapshot, NodeLevels.snapshot],
    "Runs": [run, sorted_sets.emit_encode],
    "States": [checkpoint.layout_to_json, checkpoint._type_to_json],  # noqa: SLF001
}


def render_store_format_page() -> str:
    parts = [_INTRODUCTION]
    for heading, writers in _SECTIONS.items():
        parts += [f"## {heading}", *map(_description, writers)]
    parts += ["## The shard of a state", f"```python\n{_hash_source()}```"]
    return re.sub(r"\((MC\d{3})\)", r"([\1](../errors/\1.md))", "\n\n".join(parts)) + "\n"


def _description(writer) -> str:
    """Return a docstring without its summary and preconditions, which are about the code."""
    _, *paragraphs = inspect.getdoc(writer).split("\n\n")
    assert paragraphs, f"{writer} does not describe its format"
    return "\n\n".join(text for text in paragraphs if not text.startswith("Requires:"))


def _hash_source() -> str:
    """Return `shard_of` as a program that runs on its own."""
    imports = "from collections.abc import Sequence\nfrom typing import Final\n\n"
    names = ("SEED", "WORD_FACTOR", "FINAL_FACTOR", "_MASK")
    constants = "".join(f"{name}: Final = 0x{getattr(run, name):X}\n" for name in names)
    functions = map(inspect.getsource, (run.shard_of, run._fold))  # noqa: SLF001
    return "\n\n".join([imports + constants, *functions])
