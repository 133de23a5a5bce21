"""Read log files, and order their entries by line, vector clock, time, or call and return."""
