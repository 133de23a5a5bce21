"""The engines: exhaustive search and random simulation, in Python and in native code."""
