"""Replay paths in a new interpreter, where no other branch of the search has left anything behind.

    replay          in the search's process: what to replay, and which differences count
    interpreter     in the new one: import the spec once, and follow each path in a fork
    first_instance  the instance that follows them, with the original defaults
    traces          a path of that interpreter as a trace for reports

`crosscheck/paths.py` chooses and follows the paths.
"""
