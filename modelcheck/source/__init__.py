"""Source text, spans, diagnostics and their rendering, and the exceptions that carry them."""
