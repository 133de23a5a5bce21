"""`mc conform`: check logs against a spec.

A log becomes chains of partial steps (`modelcheck/logs/events.py`), and a search looks for a trace
that matches them.  `commands/conform.py` calls these in turn:

    reading/        read log files, and order their entries
    log_loader      read the logs, load the spec at their sizes (`growth`), and map the entries
    dispatch        choose the search
    search/general  the general search, on a `Model`; also for the partial traces of `mc replay`
    trail/          the search for long logs, on one mutable instance
    search/witness  replay the trace on the class, which `conforms` requires
    claims/         with `--claims`, find a trace that keeps the claims, or show that none does
    blame/          diagnose the blocked events; `explanation` words the result
    verdicts        start from inconclusive; `differs` needs an exhausted search, also at larger
                    sizes if the log may omit elements
    classify/       `mc classify LOG`, which needs no spec and no search
"""
