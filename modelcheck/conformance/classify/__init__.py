"""Decide the guarantees of broadcast and consensus on a log, without a spec."""
