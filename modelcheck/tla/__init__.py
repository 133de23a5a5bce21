"""`mc export`: translate a spec to TLA+; read the traces of TLC and Apalache.

A TLA+ action is a guard with simultaneous updates, so the export starts from the normal form.  To
stay readable, it keeps each helper call whose fields have not yet been written in the step
(`passes/normalisation/substitution.py`).  `expressions/` handles the differences between the
languages; loops, for example, become recursive operators.  Comments inside bodies are lost, and a
value that is used twice gets a name such as `network_2`.  `tests/campaigns/compare_with_tlc.py`
checks that TLC finds the same states and verdicts for the library.

Rejected: translating statements needs an `UNCHANGED` for each branch, and a chain of names for each
repeated assignment.  The fully inlined normal form is correct but unreadable.
"""
