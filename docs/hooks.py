"""MkDocs hooks that make the links of the repository work on the site too.

GitHub shows a page for a link to any file or folder. MkDocs has only the files of `docs/`, so the
folders and the other files that the manual links to, directly or not, get a generated page.
A link to a spec of the library leads to its page in `protocols/`, which links to the source.
Each former page of `redirects.toml` gets an HTML file that leads to its new place.
"""

from __future__ import annotations

import json
import os
import re
import tomllib
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from protocol_pages import protocol_pages

DOCS: Final = Path(__file__).resolve().parent
ROOT: Final = DOCS.parent

_OUTSIDE: Final = "repository"
"""The folder of the site for what is not in `docs/`."""
_PROTOCOLS: Final = "protocols"
"""The folder of the site for the pages of the specs."""
_UNSEARCHED: Final = (f"{_PROTOCOLS}/", f"{_OUTSIDE}/specs/", f"{_OUTSIDE}/reports/data/")
"""These pages repeat the same few terms so often that they would bury the manual's."""
_LINK: Final = re.compile(
    r"^```.*?^```$|`[^`\n]*`(?!\]\()|(?P<code>`[^`\n]*`)?\]\((?P<target>[\w./-]+)(?=[)#])",
    re.MULTILINE | re.DOTALL,
)
"""Matches code as well, without a `target`, so that nothing in it is taken for a link."""
_MERMAID: Final = re.compile(r"^```mermaid$.*?^```$", re.MULTILINE | re.DOTALL)
_REDIRECT: Final = """<!doctype html>
<meta charset="utf-8">
<title>Moved</title>
<meta http-equiv="refresh" content="0; url={url}">
<a href="{url}">This page has moved.</a>
"""
_DIAGRAMS: Final = {
    ROOT / "reports/counterexample.md": (
        "![Two agreements cross, and the receivers deliver in different orders]"
        "(../docs/pictures/overtaken.png)\n\n"
        "*The output has a Mermaid diagram here. This is the same trace with `--report html`.*"
    ),
}
"""What replaces the Mermaid diagram of a page: GitHub draws those, but the site cannot.

A diagram on any other page fails the build, with the page as a `KeyError`.
"""


def on_files(files: Files, config: MkDocsConfig) -> Files:
    """Add a page for each spec, and for each target of a link that is not on the site yet."""
    protocols = protocol_pages()
    pending = [*protocols, *(DOCS / file.src_uri for file in files.documentation_pages())]
    for path, text in protocols.items():
        name = f"`{path.relative_to(ROOT).as_posix()}`"
        linked = text.replace(f"from {name}.", f"from [{name}](../{_site_uri(path)}).")
        files.append(File.generated(config, _protocol_uri(path), content=linked))
    for old, new in tomllib.loads((DOCS / "redirects.toml").read_text("utf-8")).items():
        pending.append(ROOT / new)
        files.append(_redirect(config, Path(old), ROOT / new))
    seen: set[Path] = set()
    while pending:
        path = pending.pop()
        if path in seen or not path.exists():  # MkDocs reports a dangling link.
            continue
        seen.add(path)
        file = files.get_file_from_path(_site_uri(path))
        if file is None and path.suffix == ".svg":
            files.append(File.generated(config, _site_uri(path), abs_src_path=str(path)))
        elif file is None or file.is_documentation_page():
            text, targets = _relink(path, protocols)
            pending += targets
            if file is None:
                files.append(File.generated(config, _site_uri(path), content=text))
            else:
                file.content_string = text
    return files


def on_page_markdown(markdown: str, **_: object) -> str:
    """Rewrite the syntax that Python-Markdown lacks."""
    markdown = re.sub(r'(?m)^(```\w+) title="(.+)"$', r"`\2`:\n\n\1", markdown)
    return re.sub(r"(?m)^\|.*", lambda row: re.sub(r"`[^`]*`", _unescape_bars, row[0]), markdown)


def on_post_build(config: MkDocsConfig) -> None:
    """Remove the specs from the search index; MkDocs has no setting for that."""
    path = Path(config.site_dir, "search", "search_index.json")
    index = json.loads(path.read_bytes())
    index["docs"] = [each for each in index["docs"] if not each["location"].startswith(_UNSEARCHED)]
    path.write_text(json.dumps(index), encoding="utf-8")


def _redirect(config: MkDocsConfig, old: Path, target: Path) -> File:
    url = Path(os.path.relpath(_site_uri(target), old.parent)).with_suffix(".html").as_posix()
    uri = old.with_suffix(".html").as_posix()
    return File.generated(config, uri, content=_REDIRECT.format(url=url))


def _unescape_bars(code: re.Match[str]) -> str:
    return code[0].replace(r"\|", "|")


def _site_uri(path: Path) -> str:
    """Return the place of a file or folder of the repository among the site's sources."""
    is_inside = path.is_relative_to(DOCS)
    uri = path.relative_to(DOCS) if is_inside else _OUTSIDE / path.relative_to(ROOT)
    if path.is_dir():
        return (uri / "README.md").as_posix()
    return uri.as_posix() + ("" if is_inside or path.suffix in {".md", ".svg"} else ".md")


def _protocol_uri(spec: Path) -> str:
    return f"{_PROTOCOLS}/{spec.stem}.md"


def _relink(path: Path, protocols: Mapping[Path, str]) -> tuple[str, list[Path]]:
    """Return the Markdown for `path` with links to the site, and the targets of those links."""
    folder, targets = path if path.is_dir() else path.parent, list[Path]()

    def replace(match: re.Match[str]) -> str:
        if not match["target"] or not (target := (folder / match["target"]).resolve()).exists():
            return match[0]
        targets.append(target)
        code, uri = match["code"] or "", _site_uri(target)
        if target in protocols:
            is_variant = f"\n### {code}\n" in protocols[target]
            uri = _protocol_uri(target) + (f"#{code.strip('`').lower()}" if is_variant else "")
        return f"{code}]({Path(os.path.relpath(uri, Path(_site_uri(path)).parent)).as_posix()}"

    return _LINK.sub(replace, _markdown(path)), targets


def _markdown(path: Path) -> str:
    """Return a page itself, a source file as a listing, or a folder's README or contents."""
    if (path / "README.md").is_file():
        path /= "README.md"
    if path.suffix == ".md":
        return _MERMAID.sub(lambda _: _DIAGRAMS[path], path.read_text(encoding="utf-8"))
    title = f"# `{path.relative_to(ROOT).as_posix()}`\n\n"
    if path.is_file():
        return f"{title}```{path.suffix[1:]}\n{path.read_text(encoding='utf-8')}```\n"
    children = (child for child in sorted(path.iterdir()) if not child.name.startswith(("_", ".")))
    return title + "".join(f"- {_entry(child)}\n" for child in children)


def _entry(path: Path) -> str:
    if path.suffix != ".md":
        return f"`{path.name}`"
    heading = path.read_text(encoding="utf-8").partition("\n")[0].removeprefix("# ")
    return f"[{heading}]({path.name})"
