"""The Python API: `check()` and its result types.  Each check runs in a child process."""
