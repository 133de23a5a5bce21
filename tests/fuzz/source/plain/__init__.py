"""A template-based generator of specs in plain Python: no bounds, and few annotations."""
