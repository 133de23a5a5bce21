"""Golden-file comparison against `tests/golden`."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path

_FOLDER = Path(__file__).parents[1] / "golden"


@dataclass(frozen=True)
class Golden:
    """Compares text with a golden file, or rewrites the file if `update` is set."""

    update: bool

    def __call__(self, name: str, text: str) -> None:
        path = _FOLDER / name
        if self.update:
            path.write_text(text, encoding="utf-8")
        assert path.exists(), f"no {name} yet: run with --update-golden, then read it"
        assert text == path.read_text(encoding="utf-8")
