"""Describe the expanded processes of a spec, and their queries, as the user wrote them."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from os.path import realpath
from typing import TYPE_CHECKING, Any

from modelcheck.compiler.checks.alias_analysis import ALIAS_DIAGNOSTICS
from modelcheck.ir import types as ty
from modelcheck.ir.module import Typed
from modelcheck.ir.processes import BUNDLED_COMPONENTS, Process, WaitingPlace
from modelcheck.ir.type_relations import frame_types, nested_types
from modelcheck.ir.values import local_query, written_name
from modelcheck.lang.processes import FAULTS, ProcessLayout, Site, identifiers_of, processes_of
from modelcheck.loader.errors import checks
from modelcheck.loader.errors.checks import SharedFields, UnorderedLoopEarlyExit
from modelcheck.loader.syntax.parser import parse
from modelcheck.loader.syntax.traversal import all_names, of_type, walk
from modelcheck.source.quoting import with_original_names
from modelcheck.source.span import is_generated

if TYPE_CHECKING:
    from modelcheck.compiler.loaded_spec import LoadedSpec
    from modelcheck.loader.spec_file import LoadedFile
    from modelcheck.source.diagnostic import Diagnostic


def with_processes(spec: LoadedSpec) -> LoadedSpec:
    """Return the spec with `Module.processes` filled in."""
    processes = tuple(_describe(spec, layout) for layout in processes_of(spec.spec_class))
    module = Typed(replace(spec.module, processes=processes))
    return replace(spec, module=module) if processes else spec


def with_saved_locals(diagnostics: Sequence[Diagnostic], module: Typed) -> tuple[Diagnostic, ...]:
    """Keep one diagnostic about sharing in the field of each process, and name its local."""
    fields = {f"self.{field.name}": field.type for field in module.fields}
    for process in (name for name in fields if frame_types(fields[name])):
        found = [
            x
            for x in diagnostics
            if isinstance(x, ALIAS_DIAGNOSTICS) and process in vars(x).values()
        ]
        if not found:
            continue
        note = next((x for x in found if isinstance(x, SharedFields)), found[0])
        owner = next((x for x in fields if x != process and x in vars(note).values()), process)
        # The analysis names only the field, so these are all the locals whose types fit.
        slots = (slot for frame in frame_types(fields[process]) for slot in frame.fields)
        related = [x for x, type_ in slots if _object_kinds(type_) & _object_kinds(fields[owner])]
        written = dict.fromkeys(written_name(x) for x in related if local_query(x)[0])
        local = "` or `".join(written) or process
        names: dict[str, Any] = {key: local for key, text in vars(note).items() if text == process}
        if isinstance(note, SharedFields) and owner != process:
            names = {"name": local, "other": owner, "is_saved": True}
        elif isinstance(note, checks.SharedEntries):
            local = next((name for name in written if f"`{name}`" in note.where), local)
            note = checks.SavedTwice(local, line=note.line, span=note.span)
            names = {}
        diagnostics = [*(x for x in diagnostics if x not in found), replace(note, **names)]
    return tuple(diagnostics)


def as_held_object(sharing: Diagnostic) -> Diagnostic:
    """Return the note for a saved reference that would compile if no iteration order mattered."""
    what = "a field's object"
    if isinstance(sharing, SharedFields) and sharing.is_saved:
        what = f"`{sharing.name}`, an object of `{sharing.other}`,"
    hint = "look the object up again after each `yield`; keep or pass only its key"
    return checks.NoAccelerator(f"holding {what} across a `yield`", hint, span=sharing.span)


def _object_kinds(type_: ty.Type) -> set[str]:
    """Return the names of the mutable classes and kinds of container within a type."""
    return {getattr(x, "name", type(x).__name__) for x in nested_types(type_) if ty.is_mutable(x)}


def with_written_queries(diagnostic: Diagnostic, file: LoadedFile) -> Diagnostic:
    """Return the diagnostic with `self.p.at("a")` wherever it quotes `self._p_at_a()`."""
    texts: dict[str, Any] = {
        key: x for key, x in vars(diagnostic).items() if isinstance(x, str) and "._" in x
    }
    modules = file.local_modules() if texts else ()
    written = dict(x for module in modules for x in _queries(module.tree, module.source.text))
    for code in sorted(written, key=len, reverse=True):
        texts = {key: text.replace(code, written[code]) for key, text in texts.items()}
    return replace(diagnostic, **texts) if written else diagnostic


def with_written_names(diagnostic: Diagnostic, file: LoadedFile) -> Diagnostic:
    """Return the diagnostic with `x` wherever it quotes a local that the expansion calls `x_2`."""
    if isinstance(diagnostic, UnorderedLoopEarlyExit):
        diagnostic = _with_written_exit(diagnostic, file)
    texts: dict[str, Any] = {
        key: x for key, x in vars(diagnostic).items() if isinstance(x, str) and "_" in x
    }
    modules = file.local_modules() if texts else ()
    names = {*all_names(*(module.tree for module in modules))}
    written = {word for module in modules for word in module.source.words}
    changed: dict[str, Any] = {
        key: with_original_names(text, names, written) for key, text in texts.items()
    }
    return diagnostic if changed == texts else replace(diagnostic, **changed)


def _with_written_exit(note: UnorderedLoopEarlyExit, file: LoadedFile) -> Diagnostic:
    """Name the statement behind a generated `break`, and a saved local without its frame."""
    sources = (x.source for x in file.local_modules() if x.source.path == note.span.path)
    kinds: tuple[type[ast.stmt], ...] = ast.Raise, ast.Return, ast.Continue, ast.Break
    exits = {
        it.lineno: type(it).__name__.lower() for source in sources for it in source.find(*kinds)
    }
    word = exits.get(note.span.line, note.word)
    names = "|".join(layout.name for spec in file.specs for layout in processes_of(spec.cls))
    frame = rf"^(self\.)?({names})(\[\w+\])?\.(call\d+__)?"
    return replace(note, word=word, sort=re.sub(frame, "", note.sort) if names else note.sort)


def _queries(tree: ast.Module, text: str) -> Iterator[tuple[str, str]]:
    """Yield the code of each query in an expanded tree, with the call that it stands for."""
    for node in ast.walk(tree):
        match node:
            case ast.Call(first) | ast.BoolOp(values=[first, *_]) if is_generated(
                first
            ) and not is_generated(node):
                call = ast.parse(f"({ast.get_source_segment(text, node)})", mode="eval").body
                if isinstance(call, ast.Call) and "._" in ast.unparse(node):
                    yield ast.unparse(node), ast.unparse(call)
                    tests = node.values if isinstance(node, ast.BoolOp) else []
                    for test, label in zip(tests, call.args, strict=False):
                        yield ast.unparse(test), ast.unparse(ast.Call(call.func, [label], []))
            case _:
                pass


def _describe(spec: LoadedSpec, layout: ProcessLayout) -> Process:
    modules = spec.file.all_modules()  # A base spec may be in another folder.
    sources = {module.source.path: module.source for module in modules}
    paths = {realpath(str(x.namespace.get("__file__"))): x.source.path for x in modules}
    path = paths[""] = paths[realpath(layout.file)]

    def sites(chain: tuple[Site, ...]) -> tuple[tuple[str, int], ...]:
        every = ((paths.get(site.file, site.file), site.line) for site in chain)
        return tuple(x for x in every if not x[0].startswith(BUNDLED_COMPONENTS))

    places = tuple(
        WaitingPlace(
            location.frame.__name__,
            location.label,
            location.action,
            sites(location.chain) or ((path, layout.line),) * bool(location.action),
            location.action is None or location.is_unfair or location.is_idle,
        )
        for location in layout.locations
    )
    own = identifiers_of(spec.spec_class, layout) or ()
    shares_identifiers = any(
        identifier in own
        for other in processes_of(spec.spec_class)
        if other is not layout
        for identifier in identifiers_of(spec.spec_class, other) or ()
    )
    identifiers = "".join(
        ast.unparse(argument)
        for node in of_type(walk(parse(sources[path])), ast.FunctionDef)
        if node.lineno == layout.line
        for decorator in node.decorator_list
        if isinstance(decorator, ast.Call)
        for argument in decorator.args
    )
    name, parameter = layout.name, layout.parameter
    faults = tuple((FAULTS[option], f"{name}_{option}") for option in layout.faults)
    return Process(
        name,
        parameter,
        path,
        layout.line,
        places,
        identifiers,
        shares_identifiers,
        faults,
        layout.is_server,
    )
