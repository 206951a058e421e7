"""Makes packages of finished libraries, and has each of them tried."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from builder import bill, c_archive, engine, go, java, npm, report, trial, wheel
from builder.platforms import Platform
from builder.progress import task
from builder.report import Package
from builder.tree import version

LANGUAGES = ("python", "free-threaded-python", "node", "c", "go", "java")


def assemble(
    libraries: Mapping[Platform, Path],
    free_threaded: Mapping[Platform, Path],
    languages: set[str],
    dist: Path,
    for_go: Mapping[Platform, Path] | None = None,
) -> list[Package]:
    """Write the packages into a folder, in the place of those that are there."""
    dist.mkdir(exist_ok=True)
    for old in [*dist.glob("seafoam-*"), dist / report.CHECKSUMS]:
        old.unlink(missing_ok=True)
    packages = []
    with task("packages") as progress:
        bills = {each: bill.write([each], engine.compiler(each)) for each in libraries}
        if "python" in languages or free_threaded:
            sources = wheel.sources(dist)
            packages.append(Package(sources, "python"))
            for each, folder in libraries.items() if "python" in languages else ():
                made = wheel.build(each, folder, sources, bills[each], dist)
                packages.append(Package(made, "python", each))
            for each, folder in free_threaded.items():
                made = wheel.build(each, folder, sources, bills[each], dist, wheel.FREE_THREADED)
                packages.append(Package(made, "free-threaded-python", each))
        if "node" in languages:
            main, addons = npm.build(libraries, dist)
            packages.append(Package(main, "node"))
            packages += [Package(path, "node", each) for each, path in addons.items()]
        if "c" in languages:
            for each, folder in libraries.items():
                made = c_archive.build(each, folder, bills[each], dist)
                packages.append(Package(made, "c", each))
        if for_go:
            packages.append(Package(go.build(for_go, dist), "go"))
        if libraries:
            whole = bill.write(libraries, engine.compiler(next(iter(libraries))))
            (dist / f"seafoam-{version()}.cdx.json").write_text(whole)
            if "java" in languages:
                jar, repository = java.build(libraries, whole, dist)
                packages += [Package(jar, "java"), Package(repository, "maven")]
        progress.outcome = f"{len(packages)} assembled"
    return packages


def tried(
    package: Package, packages: Sequence[Package], platforms: Collection[Platform]
) -> Package:
    """Return a package with the result of its trial. Sources and JavaScript alone have none."""
    platform, path = package.platform, package.path
    if package.language == "go":
        result = trial.attempt(path.name, [path], lambda at: go.attempt(platforms, path, at))
    elif package.language == "java":
        result = trial.attempt(path.name, [path], lambda at: java.attempt(path, at))
    elif platform is None:
        return package
    elif package.language == "node":
        (main,) = (each.path for each in packages if each.language == "node" and not each.platform)
        files = (main, path)
        result = trial.attempt(path.name, files, lambda at: trial.node(platform, files, at))
    elif package.language == "python":
        result = trial.attempt(path.name, [path], lambda at: trial.python(platform, path, at))
    elif package.language == "free-threaded-python":
        result = trial.attempt(
            path.name, [path], lambda at: trial.free_threaded_python(platform, path, at)
        )
    else:
        result = trial.attempt(path.name, [path], lambda at: trial.c(platform, path, at))
    return replace(package, trial=result)
