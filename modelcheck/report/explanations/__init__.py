"""Explain in text why a claim is violated or an action is disabled."""
