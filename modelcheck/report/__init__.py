"""Render results as text, JSON, HTML, Markdown, CI formats and trace formats.

The results themselves are in `results/`, and the top-level `formats.py` says which command offers
which format.
"""
