"""A function that raises, for another case."""


def check(n):
    if n > 1:
        raise ValueError
