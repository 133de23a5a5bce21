"""Histories: components that record a protocol's interface events and claim its guarantees.

    from modelcheck.guarantees import BroadcastHistory

    history: BroadcastHistory[Process, Message]
    ...
    self.history = BroadcastHistory(Process, promises=("no_duplication", "causal_order"))
    ...
    self.history.broadcast(p, m)
    self.history.deliver(p, m)

A spec imports these.  `conformance/classify/` decides the same guarantees on a log, without a spec.

The definitions follow C. Cachin, R. Guerraoui and L. Rodrigues, "Introduction to Reliable and
Secure Distributed Programming", Springer 2011.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from modelcheck.guarantees.broadcast import BroadcastGuarantee, BroadcastHistory, BroadcastPromise
from modelcheck.lang.deferred_exports import deferred_exports

if TYPE_CHECKING:
    from modelcheck.guarantees.byzantine import (
        ByzantineBroadcastHistory,
        ByzantineGuarantee,
        ByzantinePromise,
    )
    from modelcheck.guarantees.calls import CallGuarantee, CallHistory
    from modelcheck.guarantees.consensus import ConsensusGuarantee, ConsensusHistory
    from modelcheck.guarantees.multicast import MulticastHistory
else:
    __getattr__ = deferred_exports(
        __name__,
        {
            "byzantine": ("ByzantineBroadcastHistory", "ByzantineGuarantee", "ByzantinePromise"),
            "calls": ("CallGuarantee", "CallHistory"),
            "consensus": ("ConsensusGuarantee", "ConsensusHistory"),
            "multicast": ("MulticastHistory",),
        },
    )

__all__ = [
    "BroadcastGuarantee",
    "BroadcastHistory",
    "BroadcastPromise",
    "ByzantineBroadcastHistory",
    "ByzantineGuarantee",
    "ByzantinePromise",
    "CallGuarantee",
    "CallHistory",
    "ConsensusGuarantee",
    "ConsensusHistory",
    "MulticastHistory",
]

PUBLIC_NAMES = (*__all__,)
"""What can be imported by name.  A new name goes here, since `__all__` is frozen."""
