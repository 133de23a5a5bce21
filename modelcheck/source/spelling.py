"""Spelling suggestions by closest match."""

from __future__ import annotations

from difflib import get_close_matches


def did_you_mean(word: str, candidates: list[str], *, any_case: bool = True) -> str | None:
    """Return a "did you mean" hint for the closest candidate, or `None` if none is close.

    With `any_case`, a candidate that differs only in case always counts as close.
    """
    close = get_close_matches(word, candidates, n=1) or [
        each for each in candidates if any_case and each.lower() == word.lower()
    ]
    return f"did you mean `{close[0]}`?" if close else None
