"""Memoise runs by what they read.  A read that is not recorded could give a false `holds`.

    bindings  enumerate the arguments of an action or a claim; the cache of runs
    views     refine that cache from whole fields to their entries

`state/attributes.py` refines it to the attributes of objects.  `step_cache.py` expands a state from
the cache, and calls `runs.py` on a miss.
"""
