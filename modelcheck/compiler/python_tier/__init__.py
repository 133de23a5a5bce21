"""The front end of the Python tier: describe a spec class without lowering its methods.

The result is a module with declarations only (`has_bodies` is false).  Its fields have the type
`OPAQUE`, and reading a body or taking a digest raises, so an analysis must skip it explicitly.  For
such a program, `TransitionSystem(program)` returns the subclass in `engines/python/tier/system.py`.

    declare                   execute the file again, instrumented; build a `SpecDescription`
    observations              whether the spec may observe a dict's order or an object's identity
    installed_sources         read installed pure-Python packages for that analysis
    late_sources              read the modules that only functions import
    input_guard, input_reads  refuse a clock or randomness that a step calls, unless it is only
                              logged or added to a library's statistic
    thread_guard              refuse a step that waits for a thread or leaves one; notice locks
    constant_comparisons      warn of comparisons of unrelated types in claims
    effects                   find side effects, and the searches that stop at a match

This package takes no step of a search; `engines/python/tier/` does.  What both need is in
`tier_runtime/`, whose `control.py` gives the instrumented code its canonical set order and its
iteration limit.
"""
