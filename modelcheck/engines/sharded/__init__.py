"""Sharded BFS with delayed duplicate detection, on disk and across machines.

With `--store` or `--cluster`, the search is level-synchronous over a fixed number of shards, from
its first state.  A shard is the unit of memory, disk, checkpoints and distribution.  A sorted,
compressed run serves as a spill, as a batch for another node and as part of a checkpoint.  Files
are never modified, so a checkpoint is an atomically replaced list of them, and any node can restore
any shard.  Recovery from a lost node is the same code as resuming.

    coordinator    the level loop, limits, widening, checkpoints and recovery; it alone has the
                   spec, and runs the slow path
    stored_levels  presents the levels and the rebuilt paths to the code that builds traces
    cluster        call a method on all nodes, and exchange batches; one local node implements it
    ray/           the same interface on Ray actors
    node           compiles LLVM IR, expands its shards and judges their new states, in time slices
    visited/       sets of states as sorted, compressed runs; knows nothing of specs
    store/         the store folder: identity, lock and atomic commit

`commands/check/plan.py` and `gate/runner.py` choose the folder of each search.  This package is
imported only when it is needed.

The search is slower than the one in memory, even when everything fits.  States have no ids, so the
search for lassos does not run sharded.  The number of shards limits the number of nodes.

Rejected:

- Starting in memory and handing over: the hand-over would run when memory is shortest, and
  checkpoints would need a second format.  `commands/check/restart.py` starts again instead.  It
  keeps the first search's IR with its presumptions, since some specs compile only with them.  If
  one then fails, the first result stands.
- Fingerprints: a collision could hide a state.  Sorted full states compress well, and hashes do
  not.
- Parent pointers would take more space than the compressed states.  Rebuilding the counterexamples
  costs at most one more expansion of the levels above them.
- Our own transport and failure detection: Ray provides them, with scheduling and authentication.
"""
