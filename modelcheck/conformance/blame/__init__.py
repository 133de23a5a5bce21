"""Fault localisation: find the logged event that is at fault, and why no step explains it.

For calls, the blame goes to the earliest return that no order gets past, and `allowed` lists the
results that would have fitted. With `--split`, events are numbered within the key that the report
names.

Otherwise several processes may be blocked. A wrong value is blamed before a false guard. Among
false guards, it is the event whose deletion, or replacement by a similar enabled step, unblocks
most of the others. The choice never affects the verdict.

A line that is missing, or wrong but still a valid step, shows only at a later event, perhaps of
another process. `help` then names the step that would have enabled that event, if a single one
does.
"""
