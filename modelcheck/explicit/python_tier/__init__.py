"""The Python tier: run a spec class that was not lowered, with generic freezing and checks."""
