"""Turn the calls of Maelstrom's broadcast workload into broadcasts and deliveries.

A history of Maelstrom or Jepsen has no deliveries.  It has clients, each of which stands for its
node, that call `broadcast` with a message, and `read` to get all the messages of the node.
`commands/classify/logs.py` calls `expand_jepsen_calls` before any event is extracted.

A read *delivers* the messages that its client has not read before:

    0 broadcast 7        0 broadcasts 7
    1 read [7]           1 delivers 7
    1 read [7 8]         1 (before a loss) delivers 8
    1 read [7]           nothing

A node can lose a message, but a delivery cannot be undone.  So a client delivers only what its last
read still has; otherwise the loss of 8 would pass.  The other deliveries go to an invented process
that counts as crashed, where `no_creation` and `uniform_agreement` still see them.

A *final read* is one that starts after the last broadcast has started, and returns.  If a client
has none, and no option excuses it, the guarantees against loss become `vacuous`.

Messages may be lists or maps, which are not hashable, so they are compared by `comparison_key`.

A broadcast counts if it is `:ok`, or if it timed out and some read has it.  `no_creation` compares
no times between clients.  `no_duplication` sees only a read that lists a message twice, and every
order is `vacuous`.

A client keeps its first number when Jepsen renumbers it after `:info`.  For other workloads, a
`@log.call` of a mapping may return several events, and each of Jepsen's numbers is then a process.

Tests: `tests/cli/test_classify_forms.py`.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from modelcheck.conformance.classify.consumers import matching
from modelcheck.conformance.classify.errors import check_names
from modelcheck.conformance.classify.extraction import Extractor, comparison_key
from modelcheck.conformance.classify.run import (
    ORDERS,
)
from modelcheck.conformance.request import ClassifyRequest
from modelcheck.logs.entries import Assumption, CallStatus, Entry, LogFile
from modelcheck.logs.errors import UncheckedValue, UnknownKey, entry_span
from modelcheck.source.diagnostic import ConfigError

_NEED_FINAL_READS: Final = ("validity", "at_least_once", "agreement", "uniform_agreement")
"""Without a client's final read, a message that it lacks may only have arrived later."""


def expand_jepsen_calls(
    files: Sequence[LogFile], request: ClassifyRequest, extractor: Extractor
) -> list[str]:
    """Turn a log of calls and returns into broadcast events, and leave other logs alone.

    Return the invented processes, which the caller must treat as crashed.  Raises: `ConfigError`.
    """
    call_log = next((file for file in files if file.is_history), None)
    if not call_log:
        return []
    names = sorted({*call_log.names()})
    if len(files) > 1:
        if "broadcast" in names:
            raise ConfigError(UnknownKey(f"`{call_log.path}` is a whole run", "classify it alone"))
        return []
    check_names("--broadcast", request.broadcast, "call", names)
    check_names("--deliver", request.deliver, "call", names)
    options_name_calls = bool(request.broadcast or request.deliver)
    uses_default_calls = "broadcast" in names and not request.mapping
    if options_name_calls or uses_default_calls:
        return _expand_calls(call_log, extractor, request)
    return []


def _expand_calls(file: LogFile, extractor: Extractor, request: ClassifyRequest) -> list[str]:
    """Replace the broadcasts and reads in `file` by events, and add its clients to `extractor`.

    Return the invented processes.
    Raises: `ConfigError` if a call that should deliver is not a `read` of a list.
    """
    send_names = request.broadcast or ("broadcast",)
    read_names = request.deliver or ("read",)
    # A client whose calls all failed or are ignored is still a process, and owes deliveries.  So
    # include `aborted`, the calls that failed with an error.  `position` orders calls by their
    # start.
    calls = sorted([*file.entries, *file.aborted], key=lambda entry: entry.position)
    _join_clients(calls, file)
    extractor.processes.update(call.process for call in calls)

    workload = _Workload(calls, send_names, read_names, request.ignored)
    # In a history, `--message-key` is a path that starts at the call's `value`.
    key = "value" if request.message_key else "message"
    others = [call for call in file.entries if call.name not in (*send_names, *read_names)]
    file.entries[:] = [*others, *workload.events(key)]

    extractor.undecidable |= dict.fromkeys(ORDERS, "a read returns a set, which has no order")
    excused = matching([*request.crashed, *request.senders], extractor.processes)
    if unfinished := extractor.processes - workload.finished_clients() - excused:
        reason = f"client {min(unfinished)} has no final read; --crashed excuses it"
        extractor.undecidable |= dict.fromkeys(_NEED_FINAL_READS, reason)
    # All real clients were added above, so the rest are those named "(before a loss)".
    return sorted(set(file.processes()) - extractor.processes)


class _Workload:
    """The broadcasts that did not fail, and the reads that returned.  It never changes."""

    def __init__(
        self,
        calls: list[Entry],
        send_names: Sequence[str],
        read_names: Sequence[str],
        ignored: Sequence[str],
    ) -> None:
        """Index the `calls`, which must be in the order of their starts."""
        self._calls = calls
        self._sends: set[Entry] = set()
        self._results: dict[Entry, list[object]] = {}
        """The messages of each read."""
        self._last_reads: dict[str, Entry] = {}
        """The latest read of each client."""
        self._visible: dict[str, object] = {}
        """The messages that any read has, by `comparison_key`."""
        for call in calls:
            if matching(ignored, [call.name]):
                continue
            if call.name in send_names and call.outcome is not CallStatus.FAILED:
                self._sends.add(call)
            if call.name in read_names and call.outcome is CallStatus.RETURNED:
                self._results[call] = messages = _result(call)
                self._last_reads[call.process] = call
                self._visible |= {comparison_key(message): message for message in messages}

    def events(self, key: str) -> Iterator[Entry]:
        """Yield the events of the calls in their order, each with its message under `key`."""
        kept = {client: self._copies(read) for client, read in self._last_reads.items()}
        delivered: defaultdict[str, Counter[str]] = defaultdict(Counter)
        for call in self._calls:
            client, value = call.process, call.fields.get("value")
            # A broadcast that timed out took effect only if some read shows it.
            has_effect = (
                call.outcome is CallStatus.RETURNED or comparison_key(value) in self._visible
            )
            if call in self._sends and has_effect:
                yield Entry(*call.origin, client, "broadcast", {key: value})
            new_copies = self._copies(call) - delivered[client]
            delivered[client].update(new_copies)
            for text in new_copies.elements():
                receiver = client if text in kept[client] else f"{client} (before a loss)"
                yield Entry(*call.origin, receiver, "deliver", {key: self._visible[text]})

    def _copies(self, call: Entry) -> Counter[str]:
        """Count the messages that a call read.  One that it lists twice is delivered twice."""
        return Counter(map(comparison_key, self._results.get(call, ())))

    def finished_clients(self) -> set[str]:
        """Return the clients that start a read after the last broadcast has started."""
        last_send = max((send.position for send in self._sends), default=-1)
        return {client for client, read in self._last_reads.items() if read.position > last_send}


def _result(read: Entry) -> list[object]:
    """Return the messages that a call read.

    Whatever `--deliver` names, only `read` is known to return all the messages of its node.
    """
    result = read.call and read.call.result
    if read.name == "read" and (result is None or isinstance(result, list)):
        return result or []  # Go sends an empty slice as null.
    problem, advice = "it is no `read` of all messages", "give its events with `--map`"
    raise ConfigError(UncheckedValue(read.name, problem, advice, span=entry_span(read)))


def _join_clients(calls: list[Entry], file: LogFile) -> None:
    """Undo Jepsen's renaming: after a timeout, client p of n goes on as p + n, at the same node.

    A history does not record n.  We take the least n for which each client p >= n starts after
    p - n has ended in a timeout, and record that guess as an assumption.

    `calls` must be in the order of their starts.  They are renamed in place, or left alone if no n
    fits.  A call that timed out has the outcome `OPEN`.
    """
    last_calls = {call.process: call for call in calls}
    if not all(map(str.isdecimal, last_calls)):
        return
    timeouts = {
        int(client): call.position
        for client, call in last_calls.items()
        if call.outcome is CallStatus.OPEN
    }

    def fits(call: Entry, count: int) -> bool:
        predecessor = int(call.process) - count
        return predecessor < 0 or timeouts.get(predecessor, math.inf) < call.position

    for count in range(1, len(last_calls)):
        if all(fits(call, count) for call in calls):
            file.assume(Assumption(f"clients p and p + {count} share a node", allowance="renaming"))
            for call in calls:
                call.process = str(int(call.process) % count)
            return
