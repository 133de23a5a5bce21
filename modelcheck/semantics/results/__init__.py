"""Verdicts, proofs, certificates and vacuity results shared by all engines."""
