"""Lemma inference for specs with lists: prefixes, positions and indexes.

`scopes` lists the terms and their sampled values, and `terms` groups them by type.  `templates`
guesses conclusions about them, `candidates` finds the premises of those, and `search` selects the
lemmas that a proof needs.  `clauses` prints them, and `samples` evaluates their terms.

The lemmas say that lists agree up to an index, that a record names a position, that a queue is a
segment of a list, or that items are members, distinct or sorted.  Others bound and add indexes.

A lemma may have two premises, or one at a fixed size: a flag, a tag, a label, `p in self.alive`, or
a comparison of elements.  `x.view == self.view` is a premise if the first name contains the second.
No template relates two messages.  `docs/reference/proofs.md` has the limits that a user meets.
"""
