"""Render traces and state changes as text.

This is what a person reads.  `report/trace_formats/` writes files for other tools, and the
top-level `traces/` analyses a trace before it is rendered.
"""
