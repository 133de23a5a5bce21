"""The partial order of a log: by line, vector clock, time, or call and return."""
