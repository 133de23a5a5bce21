"""Apply the cross-check to the result of a search.

The top-level package `crosscheck/` has the live instance, and may import no engine.  This one
connects the two.  `proofs/prove/cross_check/` does the same for proofs.

    comparison        run the cross-check, and withdraw the verdicts that it contradicts
    engine_views      the engines, as the cross-check sees them
    new_interpreter/  repeat the traces and some random paths in a new process, if a spec on the
                      Python tier imports other code
"""
