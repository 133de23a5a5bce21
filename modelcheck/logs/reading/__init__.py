"""Readers of log files: JSON lines, the formats of Jepsen, and lines that the user parses."""
