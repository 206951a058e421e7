#!/usr/bin/env python3
"""Render the reference of each language into the site, with the usual generator of that language.

    tools/references.py [LANGUAGE]...

`make docs` calls it after the pages are built.
"""

import html
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

TREE = Path(__file__).resolve().parents[1]
OUT = TREE / "build" / "site" / "html" / "references"
TOOLS = TREE / ".tools"
TARGET = Path(os.environ.get("CARGO_TARGET_DIR", TREE / "target"))
_PDOC = "pdoc==16.0.0"
_TYPEDOC = ("typedoc@0.28.20", "typescript@6.0.3", "@types/node@26.6.13")
_DOXYFILE = """
PROJECT_NAME = "seafoam for C and C++"
INPUT = include/seafoam.h include/seafoam docs/c.dox
HTML_OUTPUT = "{out}"
GENERATE_LATEX = NO
EXTRACT_ALL = YES
EXCLUDE_SYMBOLS = seafoam::detail
JAVADOC_AUTOBRIEF = YES
HAVE_DOT = NO
QUIET = YES
WARN_IF_DOC_ERROR = NO
"""
_HEAD = '<!doctype html><meta charset="utf-8"><meta name="viewport" content="width=device-width">'


def run(*words: str | Path, directory: Path = TREE, given: str = "") -> str:
    """Run a program, and return its output."""
    return subprocess.check_output(words, cwd=directory, input=given, text=True)


def python(out: Path) -> None:
    """Render the package with pdoc, which imports it and the frameworks of its integrations."""
    run(sys.executable, "tools/run_tests.py", "--only", "builds/setup", "--only", "builds/bindings")
    own, prefix = TREE / ".venv" / "bin" / "python", TOOLS / "pdoc"
    if not prefix.exists():
        run(own, "-m", "pip", "install", "--quiet", "--target", prefix, _PDOC)
    public = (TREE / "py" / "python" / "seafoam").glob("[a-z]*.py")
    modules = ["seafoam", *sorted(f"seafoam.{path.stem}" for path in public)]
    run(own, "-m", "pdoc", "--no-show-source", "-o", out, *modules, directory=prefix)
    # pdoc's navigation has only the modules that the package exports, and so no integrations.
    links = "".join(f'<li><a href="{it.replace(".", "/")}.html">{it}</a>' for it in modules)
    start = f"{_HEAD}<title>seafoam for Python</title><h1>seafoam for Python</h1><ul>{links}</ul>"
    (out / "index.html").write_text(start, encoding="utf-8")


def rust(out: Path) -> None:
    """Render the library, and the crate whose types it exports."""
    run("cargo", "doc", "--quiet", "--locked", "--no-deps", "-p", "seafoam", "-p", "seafoam-proto")
    shutil.copytree(TARGET / "doc", out)
    start = '<!doctype html><meta http-equiv="refresh" content="0; url=seafoam/index.html">'
    (out / "index.html").write_text(start, encoding="utf-8")


def java(out: Path) -> None:
    """Render the Javadoc."""
    run("make", "--no-print-directory", "-C", "java", "javadoc")
    shutil.copytree(TARGET / "java" / "javadoc", out)


def node(out: Path) -> None:
    """Render the declarations with TypeDoc, which needs another TypeScript than the package."""
    prefix = TOOLS / "typedoc"
    run("npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix", prefix, *_TYPEDOC)
    options = {"types": ["node"], "lib": ["esnext"]}
    project = json.dumps({"compilerOptions": options, "files": ["seafoam/index.d.ts"]})
    (prefix / "tsconfig.json").write_text(project, encoding="utf-8")
    shutil.copytree(TREE / "node" / "types", prefix / "seafoam" / "types", dirs_exist_ok=True)
    shutil.copy(TREE / "node" / "index.d.ts", prefix / "seafoam")
    words = ["--name", "seafoam for Node", "--readme", "none", "--disableSources"]
    typedoc = prefix / "node_modules" / ".bin" / "typedoc"
    run(typedoc, *words, "--out", out, "seafoam/index.d.ts", directory=prefix)


def go(out: Path) -> None:
    """Write what `go doc` prints."""
    text = html.escape(run("go", "doc", "-all", directory=TREE / "go"))
    style = "<style>pre { white-space: pre-wrap; tab-size: 4 }</style>"
    head = f"{_HEAD}<title>seafoam for Go</title>{style}"
    out.mkdir()
    (out / "index.html").write_text(f"{head}<pre>{text}</pre>", encoding="utf-8")


def c(out: Path) -> None:
    """Render the headers with Doxygen."""
    doxygen = shutil.which("doxygen") or TOOLS / "doxygen" / "bin" / "doxygen"
    if not Path(doxygen).exists() and shutil.which("micromamba"):
        words = ["--yes", "--quiet", "--override-channels", "--channel", "conda-forge"]
        run("micromamba", "create", *words, "--prefix", TOOLS / "doxygen", "doxygen")
    run(doxygen, "-", given=_DOXYFILE.format(out=out))


LANGUAGES: dict[str, Callable[[Path], None]] = {
    "Python": python,
    "Node": node,
    "Go": go,
    "Java": java,
    "C": c,
    "Rust": rust,
}


def main(*chosen: str) -> int:
    """Render the references, and return 1 if one is missing."""
    if unknown := set(chosen) - set(LANGUAGES):
        sys.exit(f"unknown language {min(unknown)!r}: choose from {', '.join(LANGUAGES)}")
    OUT.mkdir(parents=True, exist_ok=True)
    missing = 0
    for name in chosen or LANGUAGES:
        print(f"docs: the reference for {name}", flush=True)
        shutil.rmtree(OUT / name.lower(), ignore_errors=True)
        try:
            LANGUAGES[name](OUT / name.lower())
        except (FileNotFoundError, subprocess.CalledProcessError) as error:
            print(f"docs: the reference for {name} is missing: {error}", file=sys.stderr)
            missing = 1
    return missing


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
