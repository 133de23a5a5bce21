"""Describe one state of a model: its disabled actions and the values of its claims."""
