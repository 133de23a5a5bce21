"""The compiler: lower a loaded spec class to typed IR without running any method.

    pipeline         the driver, with the one loop of attempts
    options          all that decides a spec's IR, apart from its file; the `LoadedSpec` keeps them
    retries          the options of the next attempt, which depend only on the attempts so far
    lowering/        type-check the methods, and translate them
    references/      replace references to mutable objects by their places
    value_semantics  run `checks/`, which report code on which the engines could disagree
    bound_checks     lower the bounds that IR types cannot express
    tiers            add the loader's lints to any diagnostics; reject the spec, or choose its tier
    python_tier/     declare a spec without an IR
    hidden_limits    complete the list of the code that does not compile
    accelerator      an IR for a spec that only iteration orders keep on the Python tier
    release_history  what exists only for the files and programs of earlier releases

An attempt is `Compiled`, `Limited` (valid code that does not compile) or `Rejected`, unless it is
`Aborted` for a retry.  `hidden_limits` and `accelerator` start from a `Limited` and its draft of
the IR.  Speculation, restarts and proofs are outside the loop, and call the compiler again with
other options.
"""
