"""Search a spec on the Python tier with its accelerator, a compiled imitation of it.

`compiler/accelerator.py` builds one for a spec in which an iteration order may matter.  Only hunts
and the exhaustive search in memory, compressed or not, use it.

    tier_trial    first, a short search on the tier, which may make compiling needless
    search        the native search, and the return to the tier; why that is sound
    interpreted   run the accelerator's IR where the native engine needs Python
    tier_replay   confirm each trace on the tier
    tier_codec    translate between the states of the two
    held_search   keep a search's states from the cross-check until its result is accepted
"""
