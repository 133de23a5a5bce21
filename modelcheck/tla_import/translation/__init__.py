"""Translate a resolved TLA+ model to Python syntax trees.  Start reading at `module.py`.

| stage | modules |
|---|---|
| analyse the tree | `analyses`; `view` and `totality` for VIEW; `instances` for ENABLED |
| read actions as guarded commands | `steps` |
| infer types, and declare their classes | `inference`, `declarations`, `generics` |
| emit methods and their bodies | `module`, `statements`, `temporal`, `loops` |
| emit expressions | `expressions`, `sets`, `functions`, `ordering`, `helpers` |
| name, tidy and print | `scope`, `output`, `narrowing`, `idioms`, `syntax`, `prelude` |

In these modules, "the compiler" is the one that later compiles the generated spec.  Many special
cases exist only to keep the spec within the subset of Python that it accepts.

In these cases, the spec follows TLC:

- A path that omits a variable, a CASE without a match, and an index out of range all raise.
- Under a disjunction in an action or in `Init`, an `Assert` or a CASE without a match is evaluated
  in every branch until all variables have a value.  Later, and in claims, both stop at the first
  true branch.  Any other error after a true branch may go unnoticed if the branches assign nothing.

A recursive action becomes a `while` loop.  A Boolean that shares a place with integers becomes a
member of the enum `Truth`, since `True == 1` in Python.
"""
