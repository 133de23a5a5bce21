"""Markdown pages: spec documentation and verification summaries."""
