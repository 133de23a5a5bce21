"""Run a spec's class in CPython: states, successors, claims and fairness."""
