"""Test that a spec behaves as the search assumes, and find the line to blame if it does not.

    comparison     compare two expansions of a state; mirrors
    address_audit  test that steps do not depend on the addresses of objects
    cache_audit    test that a change in a library only fills a cache
    rejections     find the line to blame for a run that misbehaves

`steps.py`, `expansion.py`, `runs.py` and `claims.py` decide when to test.
"""
