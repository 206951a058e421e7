"""Makes packages of finished libraries, and has each of them tried."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from builder import c_archive, crates, engine, go, java, legal, npm, report, trial, wheel
from builder.platforms import Platform
from builder.progress import task
from builder.report import Package
from builder.tree import version

LANGUAGES = ("python", "free-threaded-python", "node", "c", "go", "java", "rust")
# The names of wheels, source packages and crates can change between two calls.
_WRITTEN = ("seafoam-*", "*.whl", "*.tar.gz", "*.crate", report.CHECKSUMS)


def assemble(
    libraries: Mapping[Platform, Path],
    free_threaded: Mapping[Platform, Path],
    languages: set[str],
    dist: Path,
    for_go: Mapping[Platform, Path] | None = None,
) -> list[Package]:
    """Write the packages into a folder, in the place of those that are there."""
    dist.mkdir(exist_ok=True)
    for old in [path for pattern in _WRITTEN for path in dist.glob(pattern)]:
        old.unlink(missing_ok=True)
    packages = []
    with task("packages") as progress:
        if "python" in languages or free_threaded:
            sources = wheel.sources(dist)
            packages.append(Package(sources, "python"))
            for each, folder in libraries.items() if "python" in languages else ():
                made = wheel.build(each, folder, sources, dist)
                packages.append(Package(made, "python", each))
            for each, folder in free_threaded.items():
                made = wheel.build(each, folder, sources, dist, wheel.FREE_THREADED)
                packages.append(Package(made, "free-threaded-python", each))
        if "node" in languages:
            main, addons = npm.build(libraries, dist)
            packages.append(Package(main, "node"))
            packages += [Package(path, "node", each) for each, path in addons.items()]
            if renamed := npm.renamed(dist):
                packages.append(Package(renamed, "node-renamed"))
        if "c" in languages:
            for each, folder in libraries.items():
                made = c_archive.build(each, folder, dist)
                packages.append(Package(made, "c", each))
        if for_go:
            packages.append(Package(go.build(for_go, dist), "go"))
        if "rust" in languages:
            packages += [Package(path, "rust") for path in crates.build(dist)]
        if libraries:
            whole = legal.of_binaries(libraries, *engine.CRATES)
            (dist / f"seafoam-{version()}.cdx.json").write_bytes(whole.bill)
            if "java" in languages:
                jar, repository = java.build(libraries, dist)
                packages += [Package(jar, "java"), Package(repository, "maven")]
        progress.outcome = f"{len(packages)} assembled"
    return packages


def tried(
    package: Package, packages: Sequence[Package], platforms: Collection[Platform]
) -> Package:
    """Return a package with the result of its trial. Sources and JavaScript alone have none.

    The crates have one trial together, which is listed with the last of them.
    """
    platform, path = package.platform, package.path
    if package.language == "go":
        result = trial.attempt(path.name, [path], lambda at: go.attempt(platforms, path, at))
    elif package.language == "java":
        result = trial.attempt(path.name, [path], lambda at: java.attempt(path, at))
    elif package.language == "rust":
        group = [each.path for each in packages if each.language == "rust"]
        if path != group[-1]:
            return package
        result = trial.attempt("crates", group, lambda at: crates.attempt(platforms, group, at))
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
