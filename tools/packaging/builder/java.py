"""The jar for Java, which contains the libraries of all platforms, and a repository for Maven."""

import hashlib
import shutil
import sys
import zipfile
from collections.abc import Mapping
from pathlib import Path
from xml.sax.saxutils import escape

from builder import archive, command, legal, names, starter, trial
from builder.archive import Entry
from builder.platforms import Platform, own
from builder.problem import ImpossibleError, ProblemError
from builder.runner import Runner
from builder.tree import BUILT, TREE, version

REPOSITORY = "seafoam-maven"
_SOURCES = TREE / "java" / "src" / "main" / "java"


def jdk() -> Path:
    """Return the folder of a JDK that is new enough."""
    return Path(command.output([sys.executable, str(TREE / "tools" / "jdk.py")]).strip())


def lacking() -> str:
    """Return why this machine cannot build the jar, or an empty string if it can."""
    try:
        jdk()
    except ProblemError as error:
        return str(error).splitlines()[-1]
    return ""


def build(
    libraries: Mapping[Platform, Path], dist: Path, *, has_starter: bool = True
) -> tuple[Path, Path]:
    """Write the jar, and an archive of a repository with it and the Spring Boot starter."""
    work = BUILT / "java"
    words = ["make", "-C", str(TREE / "java"), "classes", "javadoc", f"OUT={work}"]
    command.run(words, log=command.log_file("java"))
    natives = {
        f"seafoam/native/{platform.name}/{name}": Entry((folder / name).read_bytes())
        for platform, folder in libraries.items()
        for name in [platform.libraries["shared"]]
    }
    carried = legal.of_binaries(libraries, "seafoam-ffi")
    about = {f"META-INF/licenses/{name}": Entry(it) for name, it in carried.licences.items()}
    about["META-INF/sbom/cdx.json"] = Entry(carried.bill)
    parts = {
        ".jar": _jar({**_files(work / "classes"), **natives, **about}, work),
        "-sources.jar": _jar(_files(_SOURCES, work / "generated"), work),
        "-javadoc.jar": _jar(_files(work / "javadoc"), work),
        ".pom": _pom("pom.xml.in"),
    }
    group, placeholder = names.read().maven_group, names.PLACEHOLDERS.maven_group
    files = {_stem(group) + ending: content for ending, content in parts.items()}
    if group != placeholder:
        files[f"{_stem(placeholder)}.pom"] = _pom("relocation.xml.in")
    jar, repository = dist / f"seafoam-{version()}.jar", dist / f"{REPOSITORY}-{version()}.zip"
    jar.write_bytes(parts[".jar"])
    if has_starter:
        made, stem = starter.build(jar, jdk()), _stem(group, starter.ARTIFACT)
        files |= {
            f"{stem}.jar": _jar(_files(made.classes), work),
            f"{stem}-sources.jar": _jar(_files(made.sources), work),
            f"{stem}-javadoc.jar": _jar(_files(made.javadoc), work),
            f"{stem}.pom": starter.pom(parts[".pom"].decode()),
        }
    # Maven Central requires both checksums.
    files |= {
        f"{path}.{kind}": hashlib.new(kind, content, usedforsecurity=False).hexdigest().encode()
        for path, content in files.items()
        for kind in ("md5", "sha1")
    }
    archive.write(repository, {path: Entry(content) for path, content in files.items()})
    return jar, repository


def _stem(group: str, artifact: str = "seafoam") -> str:
    return f"{REPOSITORY}/{group.replace('.', '/')}/{artifact}/{version()}/{artifact}-{version()}"


def _pom(template: str) -> bytes:
    chosen = names.read()
    text = (TREE / "tools" / "packaging" / "java" / template).read_text(encoding="utf-8")
    for mark, value in {
        "VERSION": version(),
        "GROUP": chosen.maven_group,
        "REPOSITORY": chosen.repository,
        "DEVELOPER": chosen.developer,
    }.items():
        text = text.replace(f"@{mark}@", escape(value))
    return text.encode()


def _files(*folders: Path) -> dict[str, Entry]:
    return {
        path.relative_to(folder).as_posix(): Entry(path.read_bytes())
        for folder in folders
        for path in folder.rglob("*")
        if path.is_file()
    }


def _jar(files: Mapping[str, Entry], work: Path) -> bytes:
    manifest = ("Manifest-Version: 1.0", f"Implementation-Version: {version()}", "")
    # The manifest must be the first entry, and `archive` sorts them.
    about = {
        "META-INF/MANIFEST.MF": Entry("\r\n".join(manifest).encode()),
        "META-INF/licenses/LICENSE": Entry((TREE / "LICENSE").read_bytes()),
    }
    archive.write(work / "jar.zip", {**files, **about})
    return (work / "jar.zip").read_bytes()


def runner(home: Path, *words: str) -> Runner:
    """Return what runs Java with these arguments, and unpacks the library into a folder."""
    java = (str(jdk() / "bin" / "java"), "-XX:TieredStopAtLevel=1", f"-Duser.home={home}")
    return Runner((*java, *words), "natively", {"SEAFOAM_LIBRARY": ""})


def attempt(jar: Path, folder: Path) -> str:
    """Use the jar on the class path and as a module, on the platform of this machine."""
    with zipfile.ZipFile(jar) as files:
        if not any(f"/{own().name}/" in name for name in files.namelist()):
            raise ImpossibleError("The jar is tried on the platform of this machine only")
    log = command.log_file("try-java")
    hello = str(shutil.copy(TREE / "examples" / "java" / "Hello.java", folder))
    trial.greet(runner(folder, "--enable-native-access=ALL-UNNAMED", "-cp", str(jar), hello), log)
    as_module = ("--enable-native-access=seafoam", "-p", str(jar), "--add-modules=seafoam")
    said = trial.meet(runner(folder, *as_module, str(trial.PROGRAMS / "Meet.java")), log)
    return f"{own().name} natively, on the class path and as a module; {said}"
