"""`mc explore`: step through a model by hand, and search from the current state.

The Python stepping API shares this package.

    position           a trace as an immutable list over `Model`
    page_view, render  render a position with the components of the HTML report
    goals              run the checker from a given state
    marks              find the steps after which a violation is unavoidable
    server/            loopback HTTP, the validated calls, and the workers that run the spec

`traces/disabled_actions.py` finds the disabled actions and the values of claims in a state.
`commands/check/state_graph.py` builds the state graph and its projections, and `cli/watch_mode.py`
checks again when a file changes.

The trace is in the page's URL, so reloading loses nothing. The part after `#` also works in a later
run, which has another port and token. After an edit of the spec, the steps that have become
impossible stay in the URL until the trace changes, so they return if the edit is reverted. An
invalid spec does not end the command: the page shows the diagnostic until the next save.
Ctrl-C ends it with exit code 0.

An action has a step for each binding of its parameters and each result of its `oneof` calls. Steps
are listed 50 to a page, and the filter keeps those that contain every word. A disabled action is
listed once for each process, with the arguments that pass the most guards. A violated claim does
not end the trace, but it ends a random walk, as does a state that no step changes. Temporal claims
have no bar, and a lemma has one only if it is false somewhere in the trace.

For a temporal claim, "Take me to" appends a lasso. Its loop is drawn until the trace changes, or is
no longer a counterexample.

The limits are:

    showing a state   10 s and 2 GiB   MC901 or MC902, and the page stays at the previous state
    "Take me to"      30 s             "not found within", although a path may exist
    marks             3 s              the remaining steps are undecided
    loading a file    32 MiB           a larger one must be passed on the command line

Except on Windows, the page names the line at which the spec's code was stopped. "Go on without"
leaves that action out, and turns the marks off, until the next save. A save also cancels a search,
and stops a step that does not end.
"""
