"""The text report of each command."""
