"""Run-time support for specs on the Python tier, shared by the front end and the engine."""
