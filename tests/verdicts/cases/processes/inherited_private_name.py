"""A subclass inherits a process that has a private name."""

from private_base import S


class V(S):
    pass
