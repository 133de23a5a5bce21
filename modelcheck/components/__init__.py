"""Ready-made parts of a spec: links, faults, a failure detector, a clock, locks and queues.

A *component* is one layer of a protocol. It is a class with its own state, actions and claims,
which you use as a field of a spec or of another component. Import one from `modelcheck.components`,
declare the field, and construct it in `@init`:

```python
links: PerfectLinks[Process, Message]
faults: CrashFaults[Process]


@init
def start(self) -> None:
    self.links = PerfectLinks(Process, deliver=self.arrived)
    self.faults = CrashFaults(1, stop=self.links.lose_some)
```

You make a request by calling a method, as in `self.links.send(p, q, m)`. The component answers
through the callbacks that you gave its constructor. Both `mc` and type checkers check their
signatures.

A component's fields and actions become those of the spec, so the layering adds no states or steps.
Reports and `breaks` use qualified names, such as `links.receive`. Any code may read a component's
fields, but the spec is compiled only if the component alone modifies them.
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
