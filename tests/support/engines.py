"""Both engines on one program: what compiled code says, as the class would say it."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from modelcheck.commands.common import loader
from modelcheck.explicit.cpython.program import Program
from modelcheck.explicit.engines.native import NativeOptions, explore
from modelcheck.explicit.engines.reference import Options
from modelcheck.explicit.jit.cache import default_cache
from modelcheck.explicit.jit.compiler import OptLevel
from modelcheck.frontend.loader.loader import load_spec_file
from modelcheck.frontend.pipeline import lower
from modelcheck.ir.digest import digest_of
from modelcheck.semantics.results.verdict import NO_SYMMETRY, Result
from support.spec_library import spec_of
from support.thoroughness import IS_FULL

_PROJECT: Final = Path(__file__).parents[2]


def program_of(path: Path, name: str, **parameters: str) -> Program:
    """Give what the class of a spec runs; files of the project are opened once."""
    if path.is_relative_to(_PROJECT):
        return loader.program_of(spec_of(path, name, *parameters.items()))
    return loader.program_of(lower(load_spec_file(path, parameters), name))


def means(
    workers: int = 1, *, is_symmetric: bool = True, care: OptLevel | None = None
) -> NativeOptions:
    """Tell how to explore; what is compiled is kept, as `mc check` does.

    Most specs share a kernel, and many tests a spec.
    """
    return NativeOptions(workers, is_symmetric, default_cache(), care)


def one_of(program: Program) -> tuple[OptLevel, ...]:
    """Give one way to compile a spec, the slow one for one in three.

    That is enough where many specs are alike; where all is compared, it gives both.
    """
    if IS_FULL:
        return OptLevel.QUICK, OptLevel.FULL
    return (OptLevel.QUICK if int(digest_of(program.module), 16) % 3 else OptLevel.FULL,)


def natively(
    program: Program,
    options: Options,
    workers: int,
    cares: Sequence[OptLevel] = (OptLevel.QUICK, OptLevel.FULL),
) -> Result:
    """Give what compiled code finds without symmetry, under the other engine's name.

    That is the same with whichever of `cares` it is compiled.
    """
    found, *others = (
        explore(program, options, means(workers, is_symmetric=False, care=care)) for care in cares
    )
    assert all(other == found for other in others)
    assert found.engine == "native"
    assert found.symmetry == NO_SYMMETRY
    return replace(found, engine="python", note=None)
