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
"""
