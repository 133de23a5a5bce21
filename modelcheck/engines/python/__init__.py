"""The Python engine: run a spec's class for its states, successors, claims and fairness.

The modules here serve compiled specs too, for replay and wherever the native engine needs CPython.
`tier/` adds what a spec without an IR needs.
"""
