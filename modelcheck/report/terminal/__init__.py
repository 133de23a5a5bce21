"""Terminal output: rows, tables, colors and progress."""
