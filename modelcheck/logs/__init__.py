"""Logs of implementations: readers, the order of their entries, and their mapping to actions."""
