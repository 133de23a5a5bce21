"""`mc gate`: run every model in a folder, and compare it with its manifest (see `manifests/`).

`mc gate specs` checks every model as `mc check --keep-going` does. If the manifest has
`distinctStates`, or a summary page shows that count, it also searches without symmetry reduction.
Any difference from the manifest fails the gate. So does a limit that was reached, a spec without a
manifest, or a manifest without a spec. A run whose worker dies, as when memory runs out, is retried
once on its own.

The text report has one message for each spec that differs. It marks each difference as weaker or
stronger than the manifest, and ends with the command that accepts them. The other reports list each
difference separately.

A violation that the manifest does not expect comes first, with its trace. The counts and trace
lengths of that run are not compared, since the same fault changes them. The text report shows the
trace of each claim once for each file, unless you pass `--quiet`. Every report counts the slow
models that were skipped.

A mismatch stays in the report, with exit code 14, if a limit or Ctrl-C ends later work. If a limit
ends only the vacuity checks, the result is not cached. It is inconclusive if `untested` or
`vacuous` is to be compared or written.

A passing result is cached until one of its inputs changes. These are the source of the spec and its
imports, its path as given, the parameters, the manifest's expectations, the checker and Python.
Reinstalling the same release changes none of them, nor does moving a checkout that is named by a
relative path. A spec that may read anything else, such as an environment variable, is never cached.
`--fresh` and `MODELCHECK_CACHE=off` rerun everything. Entries are deleted after two weeks without
use.

When the gate passes on a folder, it prints a note for each check that could be lost unnoticed. That
is so if `leastSpecs`, `leastRuns`, `claims` or `untested` is missing, or if there are more specs or
runs than declared. It also notes two specs with identical source, and two models with identical
parameters.
"""
