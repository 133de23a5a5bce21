"""Command implementations: each maps a frozen request to a result, and prints nothing.

`cli/subcommands/` parses their options and prints their results.  `api/` offers some of them to
programs, and `runner/` has the steps that they share.
"""
