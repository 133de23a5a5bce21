"""Run-time support for specs on the Python tier, shared by the front end and the engine.

`compiler/python_tier/` instruments a spec and describes it, and `engines/python/tier/` runs it.
This package lies below both.  It has that description, and the hooks that instrumented code calls.
"""
