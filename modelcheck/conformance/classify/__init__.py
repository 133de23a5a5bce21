"""Decide the guarantees of broadcast and consensus on a log, without a spec.

`commands/classify/logs.py` drives this, for `mc classify LOG`.  The public package `guarantees/`
states the same guarantees as claims of a spec, which a search decides.
"""
