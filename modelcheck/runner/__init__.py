"""Steps that all commands share: loading specs, selecting an engine, deriving exit codes.

request            the frozen request of a command
spec_runner        call a command's function for each spec, in a child process if need be
side_by_side       start later files, classes or variants on idle cores
spec_loading       load a spec; `restarted` decides on a restart with object graphs, with paths,
                   or with copies of a default's members
speculation        compile again if a state breaks a presumption of the compiler
search             one exhaustive search, and the cross-check of its result
engine_selection   choose among `drivers/`, which run an engine and rebuild its traces
accelerator/       search a compiled imitation of a spec whose iteration orders matter
dead_messages/     `--drop-dead-messages`
hunt/              `--hunt`
cross_check/       compare a result with a live instance of the class
exit_status        derive the exit code
"""
