"""Lemma inference for specs with lists: prefixes, positions and indexes.

`scopes` lists the terms and their sampled values, and `terms` groups them by type.  `templates`
guesses conclusions about them, `candidates` finds the premises of those, and `search` selects the
lemmas that a proof needs.
"""
