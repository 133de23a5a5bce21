"""One click command per module: options, help text and output."""
