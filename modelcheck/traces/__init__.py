"""Analyse traces: rebuild them, record their events, and explain them and their last states.

`event_recorder.py` records the events of each step, by which `semantics/guarantees.py` explains a
violated guarantee.  `exception_recorder.py` records the exceptions that steps catch,
`object_tracker.py` follows the objects of a graph through the steps, and
`awaited_objects.py` finds who holds the lock that blocks a process.

What is found here is rendered as text by `report/traces/`, and exported by `report/trace_formats/`.
The type `Trace` is in `semantics/trace.py`.
"""
