"""Manifests: TOML files that list a spec's models and their expected results.

This package finds, parses and edits them, and runs no check.  `gate/` runs the checks, and compares
their results with a manifest.
"""
