"""Generate and parse the pages of the manual and the reports."""
