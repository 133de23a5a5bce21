"""Every private name is used in the module that defines it."""

from __future__ import annotations

import re
from collections import Counter
from pathlib import Path
from typing import Final

import modelcheck

SOURCE: Final = Path(modelcheck.__file__).parent
PRIVATE: Final = re.compile(r"^ *(?:def |class )?(_\w*[^\W_])(?:\(|: .*?=| = )", re.MULTILINE)


def unused_private_names(text: str) -> list[str]:
    """Return the private functions, classes and constants whose names occur only once in `text`."""
    mentions = Counter(re.findall(r"\w+", text))
    return [name for name in PRIVATE.findall(text) if mentions[name] == 1]


def test_a_name_that_occurs_once_is_unused() -> None:
    text = (
        "_A: Final = 5\n_B = _A\n\n\ndef _f() -> int:\n    return 5\n\n\nclass _C(int):\n    pass\n"
    )
    assert unused_private_names(text) == ["_B", "_f", "_C"]


def test_every_private_name_is_used() -> None:
    texts = {path: path.read_text("utf-8") for path in sorted(SOURCE.rglob("*.py"))}
    assert len(texts) > 700
    unused_by_file = {
        path.relative_to(SOURCE).as_posix(): unused_private_names(text)
        for path, text in texts.items()
    }
    assert not {path: names for path, names in unused_by_file.items() if names}
