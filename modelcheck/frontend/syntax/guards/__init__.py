"""Analyses of the guards at the start of a method, which give its parameters their domains."""
