"""The server of `mc explore`: HTTP on loopback, in front of worker processes that run the spec.

The page keeps its trace in the URL, and every call carries that whole trace, as the names of its
steps.  The server runs no code of the spec.  It limits the time and memory of its workers from
outside, and replaces one after a save, a crash or an exceeded limit.  A worker holds only a cache,
so killing it loses nothing.  Reloading, cancelling and recovering are then one mechanism, and the
back button and several tabs need no support.

The server has threads, so it cannot fork.  Each new worker imports the package again, which is most
of the time of a reload.

Rejected:

- Limits inside the worker.  A watchdog thread cannot stop a loop in a C function, such as
  `sum(range(10**15))`, and interrupted code may leave its caches inconsistent.
- Reloading in the same process.  A spec can change the modules that it imports.
- A web framework.  One page and a few JSON calls on loopback need only the standard library.
"""
