"""One click command per module: options, help text and output.

The work of each command is in `commands/`.
"""
