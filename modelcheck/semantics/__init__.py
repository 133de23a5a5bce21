"""The semantics of the IR: the interpreter, LTL, traces and result types."""
