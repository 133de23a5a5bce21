"""Generate the site's page for each spec of the library, with the renderer of `mc doc`.

A variant is shown as its source. `mc doc` shows its normal form, but compiling every variant for
that takes twice as long as all the rest.
"""

from __future__ import annotations

import ast
import hashlib
import json
import os
import textwrap
from dataclasses import replace
from pathlib import Path
from typing import Final

import modelcheck
from modelcheck.commands.doc import VariantDoc, build_spec_doc, spec_page
from modelcheck.compiler.pipeline import lower
from modelcheck.compiler.processes import with_processes
from modelcheck.loader.spec_file import SpecClass, load_spec_file
from modelcheck.manifests.discovery import discover
from modelcheck.runner.spec_loading import find_variants, variant_parameters

ROOT: Final = Path(__file__).resolve().parents[1]
SPECS: Final = ROOT / "specs"
_CACHE: Final = ROOT / "build" / "protocol_pages.json"


def protocol_pages() -> dict[Path, str]:
    """Return the Markdown for each spec file, from the last build if no source has changed."""
    digest = _digest_sources()
    try:
        pages: dict[str, str] = json.loads(_CACHE.read_bytes())[digest]
    except (OSError, ValueError, KeyError):
        pages = {str(path): protocol_page(path) for path in discover(SPECS).specs}
        _CACHE.parent.mkdir(exist_ok=True)
        _CACHE.write_text(json.dumps({digest: pages}), encoding="utf-8")
    return {Path(path): page for path, page in pages.items()}


def _digest_sources() -> str:
    digest = hashlib.sha256(Path(__file__).read_bytes())
    for folder in (SPECS, Path(modelcheck.__file__).parent):
        for path in sorted(folder.rglob("*.py")):
            digest.update(bytes(path) + path.read_bytes())
    return digest.hexdigest()


def protocol_page(path: Path) -> str:
    """Return the page of one spec file, with paths relative to the repository."""
    file = load_spec_file(path, {})
    main = file.main_spec()
    loaded = with_processes(lower(file, main.name))
    doc = build_spec_doc(str(path), replace(file, specs=(main,)), main, (), lambda *_: loaded)
    lines = path.read_text(encoding="utf-8").splitlines()
    variants = tuple(_variant_doc(variant, lines) for variant in find_variants(file, main))
    return spec_page(replace(doc, variants=variants)).replace(f"{ROOT}{os.sep}", "")


def _variant_doc(variant: SpecClass, lines: list[str]) -> VariantDoc:
    """Describe a variant by the source of its body, without the docstring."""
    node, doc = variant.node, ast.get_docstring(variant.node) or ""
    start = node.body[0].end_lineno if doc else node.lineno
    body = textwrap.dedent("\n".join(lines[start : node.end_lineno])).strip()
    parameters = tuple(variant_parameters(variant).items())
    return VariantDoc(
        variant.name, doc, variant.breaks, parameters, (), (), methods=(body,) if body else ()
    )
