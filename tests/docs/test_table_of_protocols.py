"""The table of protocols in README.md says what the specs and their manifests do.

`python benchmarks/protocols.py --write` writes it anew, with the seconds, which are not compared.
"""

from __future__ import annotations

from protocols import README, known, replaced, table
from support.spec_library import main, spec_of


def test_the_table_of_protocols_is_up_to_date() -> None:
    text = README.read_text(encoding="utf-8")
    made = table(known(text), lambda path: spec_of(path, main(path)).module)
    assert replaced(text, made) == text, "python benchmarks/protocols.py --write"
