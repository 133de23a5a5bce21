"""The intermediate representation: types, values, expressions, statements, modules.

Much of the source imports it by module: `ex` is `expr`, `ty` is `types`, `st` is `stmt` and `val`
is `values`.  Nodes and record types are immutable, so a pure query on one can keep its result there
(`@memoised`, in `source/frozen.py`).  A store's digest includes the names of the node classes
(`digest.py`).
"""
