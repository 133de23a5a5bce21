"""Benchmark harness: run the same models in modelcheck, TLC, SPIN and Rumur."""
