"""Generate the reference pages on histories, broadcast layers, mapping files and `--allow`."""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from types import ModuleType
from typing import Final, get_args

from modelcheck import guarantees, logs
from modelcheck.components import broadcast as layers
from modelcheck.conformance.classify.assumptions import ALLOWANCES
from modelcheck.conformance.mapping import by_name, conversion, mapper
from modelcheck.guarantees.history import _VOCABULARY, History
from modelcheck.report.classification import _HIERARCHIES
from modelcheck.runner.history_covers import _TRIVIAL_UNLESS_REACHED
from support.documents.docstrings import (
    bullet,
    definition,
    members,
    module_docstring,
    section,
    signature,
)

_PROMISES: Final = {
    guarantees.BroadcastHistory: guarantees.BroadcastPromise,
    guarantees.MulticastHistory: guarantees.BroadcastPromise,
    guarantees.ByzantineBroadcastHistory: guarantees.ByzantinePromise,
    guarantees.ConsensusHistory: guarantees.ConsensusGuarantee,
    guarantees.CallHistory: guarantees.CallGuarantee,
}
_LAYERS: Final = (
    layers.BestEffortBroadcast,
    layers.EagerReliableBroadcast,
    layers.LazyReliableBroadcast,
    layers.UniformReliableBroadcast,
    layers.FifoBroadcast,
    layers.CausalBroadcast,
    layers.SequencerBroadcast,
    layers.IsisBroadcast,
    layers.CrashStopFaults,
)


def definitions_page() -> str:
    untested = [
        (_names(names) if names else "all", reason)
        for names, reason in _TRIVIAL_UNLESS_REACHED.values()
    ]
    levels = [
        (f"`{kind}`", level.name, _names(level.guarantees), level.negation or f"not {level.name}")
        for kind, hierarchies in _HIERARCHIES.items()
        for hierarchy in hierarchies
        for level in hierarchy
    ]
    return _page(
        "Definitions of the guarantees",
        "`modelcheck.guarantees`",
        "[Standard guarantees](guarantees.md) shows how to use a history.",
        _docstring(guarantees).rpartition("\n\n")[2],
        *(block for cls in _PROMISES for block in _history(cls)),
        "## What all histories share",
        _class_docstring(History).partition("\n\n")[2],
        "## When a guarantee is trivial",
        _table(("guarantees", "hold trivially if"), untested),
        "## The names that `mc classify` gives",
        "A name has the strongest level that holds, and then the weakest that is violated.",
        _table(("history", "level", "adds", "if violated"), levels),
    )


def layers_page() -> str:
    return _page(
        "Broadcast layers",
        "`modelcheck.components.broadcast`",
        "[examples/chat](../../examples/chat/README.md) stacks them, and writes a new one.",
        _docstring(layers),
        section(layers.Broadcast),
        *(block for cls in _LAYERS for block in _constructed_class(cls)),
        "## `Layer`",
        _class_docstring(layers.Layer),
    )


def mapping_page() -> str:
    methods = (logs.Log.event, logs.Log.call, logs.Log.parser)
    return _page(
        "Mapping logs to a spec",
        "docstrings",
        "[Check logs against a spec](../how-to/conformance.md) is the guide, and"
        " [examples/logs](../../examples/logs/README.md) has mappings to copy.",
        f"A mapping file imports {_names(logs.PUBLIC_NAMES)} from `modelcheck.logs`.",
        *_constructed_class(logs.Log),
        ast.get_docstring(definition(logs.Log.__init__)),
        *(section(method, level=3) for method in methods),
        *map(section, (logs.step, logs.sees, logs.Step)),
        "## Mapping by name",
        _docstring(by_name),
        "## Values",
        _docstring(conversion),
        "## Identifiers",
        _docstring(mapper),
    )


_ASSUMPTION_EXAMPLES: Final = {
    "retries": "`event=broadcast message=1`, twice from one sender",
    "unordered-members": "`process=w1 event=deliver message=2` and `process=w2 event=deliver"
    " message=1`, in one group and without times",
    "untested": "`--promises fifo_order`, with only one message",
    "idle": "`process=w2 event=started` is the only line of `w2`, with `--group 'w*'`",
    "no-self-delivery": "`process=a event=broadcast message=1`, which only `b` delivers",
    "skipped-lines": "`event=redeliver message=1`",
    "cut-lines": '`{"event": "deliver", "mess` at the end of a file',
    "equal-messages": "`event=broadcast message=ping`, for two different pings",
    "renaming": "`event=deliver message=2 topic=retry`, where other deliveries keep their topic."
    "  Or Jepsen's client 2 of five times out, and goes on as client 7",
    "near-misses": "`already got 7`, with `--deliver 'got {message}'`",
    "extra-matches": "`got 7 and got 8`, with `--deliver 'got {message}'`",
    "lists": '`{"event": "deliver", "message": [1, 2]}`',
}


def assumptions_page() -> str:
    rows = [
        (f"`{name}`", _ASSUMPTION_EXAMPLES[name], *allowance)
        for name, allowance in ALLOWANCES.items()
    ]
    return _page(
        "What `--allow` accepts",
        "the table `ALLOWANCES`",
        "[`mc classify --strict`](../how-to/classify-logs.md#run-it-in-ci) exits with 14 if a pass"
        " would rest on an assumption.\nIf the assumption is true of your log, name it in"
        " `--allow`. If it is false, allowing it can hide a violation.",
        _table(("name", "example", "you declare", "or instead"), rows),
    )


PAGES: Final = {
    "guarantee-definitions.md": definitions_page,
    "broadcast-layers.md": layers_page,
    "logs-api.md": mapping_page,
    "log-assumptions.md": assumptions_page,
}


def _history(cls: type) -> Iterator[str]:
    """Yield a history's own guarantees, its events, its docstring and its methods for lemmas."""
    heading, call, docstring = _constructed_class(cls)
    summary, _, details = docstring.partition("\n\n")
    documented = {name.partition("(")[0]: (name, text) for name, text in members(cls)}
    promised = [name for name in get_args(_PROMISES[cls]) if name in documented]
    events = [each for each in documented.values() if each[1].startswith("Record that")]
    yield from (heading, call, summary)
    yield _table(("promise", "definition"), [(f"`{n}`", documented[n][1]) for n in promised])
    yield from ("The events are:", "".join(bullet(*event) for event in events), details)
    if methods := [each for name, each in documented.items() if name in _VOCABULARY]:
        yield "Lemmas may call these methods:"
        yield "".join(bullet(name, " ".join(text.split())) for name, text in methods)


def _constructed_class(cls: type) -> tuple[str, str, str]:
    """Return a class's heading, the call that constructs it, and its docstring."""
    call = signature(definition(cls.__init__)).replace("__init__", cls.__name__)
    return f"## `{cls.__name__}`", f"`{call}`", _class_docstring(cls)


def _class_docstring(cls: type) -> str:
    return ast.get_docstring(definition(cls))


def _docstring(module: ModuleType) -> str:
    return module_docstring(Path(module.__file__))


def _names(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def _table(header: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return "\n".join(f"| {' | '.join(row)} |" for row in (header, ["---"] * len(header), *rows))


def _page(title: str, source: str, *blocks: str) -> str:
    command = "pytest tests/docs/test_guarantee_pages.py --update-golden"
    head = (f"# {title}", f"<!-- `{command}` generates this page from {source}. -->")
    return "\n\n".join(block.strip("\n") for block in (*head, *blocks)) + "\n"
