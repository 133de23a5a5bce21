"""Storage of visited states."""
