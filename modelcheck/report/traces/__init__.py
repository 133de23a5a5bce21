"""Render traces and state changes as text."""
