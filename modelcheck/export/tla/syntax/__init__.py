"""TLA+ syntax: terms, definitions and layout."""
