"""Trace validation of long logs on one mutable state, with an undo trail.

Algorithm: race detection by vector clocks.

Source: Flanagan and Godefroid, POPL 2005.
"""
