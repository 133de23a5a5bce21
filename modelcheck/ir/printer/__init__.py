"""Pretty-print the IR."""
