"""Run an engine on a spec from start to verdict: search, liveness, vacuity and traces.

The searches themselves are in `engines/` and `liveness/`.  `testing/driving/`, in which a spec
drives an implementation, is unrelated.
"""
