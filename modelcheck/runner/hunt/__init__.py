"""Hunt for violations in a model that is too large to exhaust.

    driver            select the engine, shorten the traces and build the result
    native_jobs       run jobs on threads as if in order; answer the kernel's questions with the
                      Python engine; widen
    accelerated_jobs  run jobs on an accelerator

`engines/hunt/jobs.py` has the strategies and their schedule.  `engines/hunt/walks.py` runs the
walking strategies on a `Model`, and `engines/native/kernel/hunt.py` has all strategies in one
kernel, which calls a spec's code through addresses.  `commands/check/hunt_watch.py` runs jobs
whenever a long search reports progress, on that search's code.
"""
