"""Broadcast algorithms as stackable components with one interface.

    from modelcheck.components.broadcast import FifoBroadcast, LazyReliableBroadcast

    group: Broadcast[Process, Message]
    ...
    self.group = FifoBroadcast(Process, deliver=self.delivered, over=LazyReliableBroadcast)
    self.faults = CrashStopFaults(Process, 1, stop=self.group.crash)
    ...
    self.group.broadcast(p, m)

`over` is the class of the layer below, which reports call `lower`.  `functools.partial` passes
arguments to it, and so replaces deeper layers.  For example, `FifoBroadcast` with
`over=partial(SequencerBroadcast, sequencer=LEADER)` gives total and causal order.

Processes are crash-stop: none recovers, and none is Byzantine.  With more crashes than a layer
tolerates, it stops delivering, and `validity` is violated.  The layers' actions are weakly fair.

A message is any immutable value.  It is an evaluation error for a process to broadcast the same one
twice, except in `FifoBroadcast` and `CausalBroadcast`, which number their messages.

Every stack is compiled, and `mc prove --for-all` encodes every layer.  The FIFO, causal and
total-order layers have unbounded counters, so `mc export` takes only small models.  At a fixed
size, `mc bmc` and `mc prove` infer bounds, but are slow even for two processes and one message.

Symmetry reduction applies to all layers but `IsisBroadcast`.  If the states have a cycle, liveness
gains from it only with seven or more processes.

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
