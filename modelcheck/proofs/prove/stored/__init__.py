"""Stored proofs: write certificates, and check certificates and manifests again.

`mc prove SPEC --certificate proof.json` saves the solver queries of a proof.
`mc prove --recheck proof.json` verifies them without the proof search, and any SMT-LIB 2 solver can
answer them.

A recheck trusts what a proof does, since it executes the spec's file and reuses the encoding.  It
also trusts that the obligations constitute a proof.  It does not rely on the proof search, or on
the z3 build that wrote the certificate.  An explicit-state search only decides side conditions,
such as that the order of a dict or set hides no error (MC409).

**Certify `evaluation` too if you use another solver.**  Without it, the obligations show the claims
only until a field leaves its bounds.  While `evaluation` is not proved, a certificate may also omit
a proved claim, which a note then names.
"""
