"""Broadcast algorithms as stackable components with one interface.

    from modelcheck.components.broadcast import FifoBroadcast, LazyReliableBroadcast

    fifo: FifoBroadcast[Process, Message]
    ...
    self.fifo = FifoBroadcast(Process, deliver=self.delivered, over=LazyReliableBroadcast)
    self.faults = CrashStopFaults(Process, 1, stop=self.fifo.crash)
    ...
    self.fifo.broadcast(p, m)

Algorithm numbers refer to C. Cachin, R. Guerraoui and L. Rodrigues, "Introduction to Reliable and
Secure Distributed Programming", Springer 2011.
"""

from __future__ import annotations

from modelcheck.components.broadcast.best_effort import BestEffortBroadcast
from modelcheck.components.broadcast.faults import CrashStopFaults
from modelcheck.components.broadcast.interface import Broadcast, BroadcastFactory, Layer
from modelcheck.components.broadcast.ordered import CausalBroadcast, FifoBroadcast
from modelcheck.components.broadcast.reliable import (
    EagerReliableBroadcast,
    LazyReliableBroadcast,
    UniformReliableBroadcast,
)
from modelcheck.components.broadcast.total_order import IsisBroadcast, SequencerBroadcast

__all__ = [
    "BestEffortBroadcast",
    "Broadcast",
    "BroadcastFactory",
    "CausalBroadcast",
    "CrashStopFaults",
    "EagerReliableBroadcast",
    "FifoBroadcast",
    "IsisBroadcast",
    "Layer",
    "LazyReliableBroadcast",
    "SequencerBroadcast",
    "UniformReliableBroadcast",
]
