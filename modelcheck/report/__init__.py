"""Render results as text, JSON, HTML, Markdown, CI formats and trace formats."""
