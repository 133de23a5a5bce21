"""`mc classify`: decide which guarantees a spec or a logged run has.

`command` checks the histories of specs (`guarantees/`).  `logs` judges logs, with
`conformance/classify/`.
"""
