"""Steps that all commands share: loading specs, selecting an engine, deriving exit codes.

    request            the frozen request of a command
    spec_runner        call a command's function for each spec, in a child process if need be
    side_by_side       start later files, classes or variants on idle cores
    spec_loading       load a spec; `restarted` decides on a restart with object graphs, with paths,
                       or with copies of a default's members
    speculation        compile again if a state breaks a presumption of the compiler
    engine_selection   choose among `drivers/`, which run an engine and rebuild its traces
    tier_trial         a short search on the Python tier, before `accelerated_search`
    dead_messages/     `--drop-dead-messages`
    hunt/              `--hunt`
    cross_check        compare with a live instance, through `drivers/cross_check_views.py`
    new_interpreter/   repeat the traces and some random paths in a new process, if a spec on the
                       Python tier imports other code
    exit_status        derive the exit code

Only hunts and the exhaustive search in memory, compressed or not, use an accelerator.
"""
