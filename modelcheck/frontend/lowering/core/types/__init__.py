"""Conversions between types, and the diagnostics for types that do not match."""
