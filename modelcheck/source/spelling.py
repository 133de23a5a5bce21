"""Spelling suggestions by closest match."""

from __future__ import annotations

from difflib import get_close_matches


def did_you_mean(word: str, known: list[str], *, any_case: bool = True) -> str | None:
    """Give the advice to write the closest of `known`, or `None` if none is close.

    With `any_case`, a name that differs in capitals only is close, however many there are.
    """
    close = get_close_matches(word, known, n=1) or [
        each for each in known if any_case and each.lower() == word.lower()
    ]
    return f"did you mean `{close[0]}`?" if close else None
