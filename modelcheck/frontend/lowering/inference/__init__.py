"""Infer the types that annotations leave open, by lowering a spec until they are stable."""
