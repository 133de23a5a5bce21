"""Components that any spec can use: links, a failure detector, a clock, faults, locks and queues.

    from modelcheck.components import PerfectLinks

    links: PerfectLinks[Process, Message]
    ...
    self.links = PerfectLinks(Process, deliver=self.delivered)

Requests are methods: `self.links.send(p, q, m)`.  Indications are methods of the one who uses
the component, named when it is made.  A component costs no states: its fields are fields of
the spec.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.components.clocks import Clock
from modelcheck.components.detectors import FailureDetector
from modelcheck.components.faults import ByzantineFaults, CrashFaults
from modelcheck.components.links import FairLossLinks, FifoLinks, PeerLinks, PerfectLinks
from modelcheck.lang.deferred_exports import deferred_exports

_SYNC = ("Condition", "Event", "Lock", "Queue", "QueueEmpty", "QueueFull", "Semaphore")
_EVENT_LOOP = ("EventLoop",)

if TYPE_CHECKING:
    from modelcheck.components.event_loop import EventLoop as EventLoop
    from modelcheck.components.sync import Condition as Condition
    from modelcheck.components.sync import Event as Event
    from modelcheck.components.sync import Lock as Lock
    from modelcheck.components.sync import Queue as Queue
    from modelcheck.components.sync import QueueEmpty as QueueEmpty
    from modelcheck.components.sync import QueueFull as QueueFull
    from modelcheck.components.sync import Semaphore as Semaphore
else:
    __getattr__ = deferred_exports(__name__, {"sync": _SYNC, "event_loop": _EVENT_LOOP})

__all__ = [
    "ByzantineFaults",
    "Clock",
    "CrashFaults",
    "FailureDetector",
    "FairLossLinks",
    "FifoLinks",
    "PeerLinks",
    "PerfectLinks",
]

PUBLIC_NAMES = (*__all__, *_SYNC, *_EVENT_LOOP)
"""What can be imported by name.  A new name goes here, since `__all__` is frozen."""
