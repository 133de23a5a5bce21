"""Command implementations: each maps a frozen request to a result, and prints nothing."""
