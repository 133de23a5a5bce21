"""Check a one-process spec that is written on a few lines, without the cross-check."""

from __future__ import annotations

import io
import json
from contextlib import redirect_stdout
from pathlib import Path
from textwrap import indent
from typing import Final

from modelcheck.cli.main import run

_HEADER: Final = """\
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from modelcheck import Spec, Steps, action, final, invariant, oneof, process, require
"""
_MEMBERS: Final = (
    "n: int = 0;@invariant;def ok(self): return self.n != 1;@final;def ends(self): return True"
)


def outcome(folder: Path, body: str, members: str = "", before: str = "", after: str = "") -> str:
    """Return the codes of the rejection, or the names of the violated claims.

    In each part, `;` ends a line. The process is `p`, and the claim `ok` says that `n` is never 1.
    """
    body, members, before, after = (
        part.replace(";", "\n") for part in (body, f"{_MEMBERS};{members}", before, after)
    )
    members += f"\n@process\ndef p(self) -> Steps:\n{indent(body, ' ')}"
    path = folder / "spec.py"
    path.write_text(f"{_HEADER}{before}\nclass S(Spec):\n{indent(members, ' ')}\n{after}\n")
    flags = ["--keep-going", "--json", "--engine=python", "--cross-check=off"]
    with redirect_stdout(io.StringIO()) as output:
        run(["check", str(path), *flags])
    report = json.loads(output.getvalue())
    if "properties" not in report:
        return " ".join(sorted({finding["code"] for finding in report["findings"]}))
    return " ".join(sorted(x["name"] for x in report["properties"] if x["verdict"] == "violated"))
