"""Read log files, and order their entries by line, vector clock, time, or call and return.

`mc conform` and `mc classify` share this.  The type of an entry, and the names that a mapping file
imports, are in the public package `modelcheck.logs`.
"""
