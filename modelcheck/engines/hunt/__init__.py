"""The hunt for deep bugs: its jobs, and the strategies that the Python engine can run.

`runner/hunt/` runs the jobs, and builds the result.
"""
