"""The entries and events of logs, and the language of the files that map them to actions.

A mapping file imports `Log`, `Step`, `step`, `sees` and `ANY` from here.

This public package reads no files.  `conformance/reading/` parses them to entries, and
`conformance/mapping/` applies a mapping.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

__all__ = ["ANY", "Log", "Step", "sees", "step"]

PUBLIC_NAMES = (*__all__,)
"""What can be imported by name.  A new name goes here, since `__all__` is frozen."""

if TYPE_CHECKING:
    from modelcheck.logs.events import ANY
    from modelcheck.logs.mapping import Log, Step, sees, step
else:

    def __getattr__(name: str) -> object:
        """Import a public name on first access."""
        from importlib import import_module

        if name in PUBLIC_NAMES:
            module = "events" if name == "ANY" else "mapping"
            return getattr(import_module(f"{__name__}.{module}"), name)
        message = f"module {__name__!r} has no attribute {name!r}"
        raise AttributeError(message)
