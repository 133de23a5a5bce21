"""Manifests: TOML files that list a spec's models and their expected results."""
