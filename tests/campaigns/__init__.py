"""Long-running differential tests, run as scripts with `PYTHONPATH=tests`."""
