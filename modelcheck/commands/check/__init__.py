"""`mc check` and `mc bmc`.  Start with `steps.check_class`, which shows a whole check.

command          go through the files, specs and variants of a request
siblings         divide a request among the specs of one file
steps            the steps of one check, in order
plan             the claims, options and resources of a search
watched_search   the search, with what runs beside it: `growth`, `hunt_watch` and
                 `dead_message_watch`
restart          search again with compressed states, if memory is full
profile/         why a state space is large
state_graph      `--graph`
history_notes    guarantees that hold without being exercised
"""
