"""What the packages of every platform contain, and that those of this machine work."""

import base64
import email
import hashlib
import json
import shutil
import subprocess
import sys
import tarfile
import time
import zipfile
from pathlib import Path, PurePosixPath
from types import SimpleNamespace

import pytest
from builder import (
    bill,
    binaries,
    cli,
    command,
    crates,
    engine,
    go_engine,
    launcher,
    names,
    npm,
    report,
    sizes,
    tools,
    trial,
    workspace,
)
from builder.assembly import LANGUAGES, assemble
from builder.c_library import Places, entries, remove, write
from builder.platforms import PLATFORMS, Platform, choose, own
from builder.problem import ProblemError
from builder.report import Package
from builder.runner import Runner
from builder.tree import TREE, python_version, version
from builder.wheel import FREE_THREADED, STABLE, Abi, stem

NAME = f"seafoam-{version()}"
PYTHON_NAME = stem()
NAMES = names.read()
# NOTICE-rust.html is there too, unless the compiler comes from a distribution.
LEGAL = {"LICENSE", "NOTICE", "seafoam.cdx.json"}
NPM = {
    "linux-x64": {"os": ["linux"], "cpu": ["x64"], "libc": ["glibc"]},
    "linux-arm64": {"os": ["linux"], "cpu": ["arm64"], "libc": ["glibc"]},
    "linux-x64-musl": {"os": ["linux"], "cpu": ["x64"], "libc": ["musl"]},
    "linux-arm64-musl": {"os": ["linux"], "cpu": ["arm64"], "libc": ["musl"]},
    "macos-arm64": {"os": ["darwin"], "cpu": ["arm64"]},
    "macos-x64": {"os": ["darwin"], "cpu": ["x64"]},
    "windows-x64": {"os": ["win32"], "cpu": ["x64"]},
}
TAGS = {
    "linux-x64": "manylinux2014_x86_64.manylinux_2_17_x86_64",
    "linux-arm64": "manylinux2014_aarch64.manylinux_2_17_aarch64",
    "linux-x64-musl": "musllinux_1_2_x86_64",
    "linux-arm64-musl": "musllinux_1_2_aarch64",
    "macos-arm64": "macosx_11_0_arm64",
    "macos-x64": "macosx_11_0_x86_64",
    "windows-x64": "win_amd64",
}
SHARED = {
    "linux": [f"lib/libseafoam.so.{version()}", "lib/libseafoam.so", "lib/libseafoam.so.0"],
    "macos": ["lib/libseafoam.0.dylib", "lib/libseafoam.dylib"],
    "windows": ["bin/seafoam.dll", "lib/libseafoam.dll.a", "lib/seafoam.lib"],
}
PROGRAM = {"linux": "seafoam", "macos": "seafoam", "windows": "seafoam.exe"}
everywhere = pytest.mark.parametrize("platform", PLATFORMS, ids=lambda each: each.name)


def command_of(platform: Platform) -> str:
    return f"{'program' if platform.system == 'windows' else 'launcher'} of {platform.name}"


@pytest.fixture(scope="module")
def dist(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """All packages of all platforms, with small files in the place of the libraries."""
    folder = tmp_path_factory.mktemp("all")
    libraries = {}
    for platform in PLATFORMS:
        built = folder / "built" / platform.name
        built.mkdir(parents=True)
        for purpose, name in platform.libraries.items():
            (built / name).write_text(f"{purpose} of {platform.name}")
        for language in launcher.PLACES:
            (built / f"launcher-{language}").write_text(f"launcher of {platform.name}")
        (built / "seafoam.lib").touch()
        libraries[platform] = built
    made = assemble(libraries, libraries, set(LANGUAGES) - {"go", "java"}, folder / "dist")
    report.write(folder / "dist", made)
    return folder / "dist"


def test_there_is_every_package_and_nothing_else(dist: Path) -> None:
    expected = {
        f"{PYTHON_NAME}.tar.gz",
        f"{NAME}.tgz",
        f"{NAME}.cdx.json",
        "README.md",
        "SHA256SUMS",
        *(f"{crates.published(crate)}-{version()}.crate" for crate in workspace.PUBLISHED),
    }
    if renamed := npm.renamed(dist):
        expected.add(renamed.name)
    for platform in PLATFORMS:
        ending = "zip" if platform.system == "windows" else "tar.gz"
        expected |= {
            f"{PYTHON_NAME}-cp315-abi3-{TAGS[platform.name]}.whl",
            f"{PYTHON_NAME}-cp315-cp315t-{TAGS[platform.name]}.whl",
            f"seafoam-{platform.npm}-{version()}.tgz",
            f"seafoam-c-{version()}-{platform.name}.{ending}",
        }
    assert {path.name for path in dist.iterdir()} == expected
    check = ["sha256sum", "--check", "--strict", "SHA256SUMS"]
    said = subprocess.run(check, cwd=dist, capture_output=True, text=True, check=True).stdout
    assert said.count(": OK\n") == len(expected) - 1
    page = (dist / "README.md").read_text()
    assert all(f"`{name}`" in page for name in expected if name.startswith("seafoam"))
    assert all(f"{key} (`{value}`)" in page for key, value in names.placeholders().items())


@everywhere
@pytest.mark.parametrize("abi", [STABLE, FREE_THREADED], ids=lambda each: each.tag)
def test_wheel(dist: Path, platform: Platform, abi: Abi) -> None:
    with zipfile.ZipFile(dist / f"{PYTHON_NAME}-{abi.tag}-{TAGS[platform.name]}.whl") as wheel:
        files = {name: wheel.read(name) for name in wheel.namelist()}
        modes = {entry.filename: entry.external_attr >> 16 for entry in wheel.infolist()}
    program = f"{PYTHON_NAME}.data/scripts/{PROGRAM[platform.system]}"
    assert files[program].decode() == command_of(platform)
    assert modes[program] == 0o100755
    on_unix = {"cp315-abi3": "_native.abi3.so", "cp315-cp315t": "_native.so"}[abi.tag]
    module = "_native.pyd" if platform.system == "windows" else on_unix
    assert files[f"seafoam/{module}"].decode() == f"python of {platform.name}"
    package = TREE / "py" / "python" / "seafoam"
    assert files["seafoam/blocking.py"] == (package / "blocking.py").read_bytes()
    assert files["seafoam/py.typed"] == b""
    about = email.message_from_bytes(files[f"{PYTHON_NAME}.dist-info/METADATA"])
    assert (about["Name"], about["Version"]) == (NAMES.python, python_version())
    assert about["Project-URL"] == f"Repository, {NAMES.repository}"
    licences = f"{PYTHON_NAME}.dist-info/licenses/"
    carried = {name.removeprefix(licences) for name in files if name.startswith(licences)}
    assert set(about.get_all("License-File", ())) == carried >= {"LICENSE", "NOTICE"}
    assert about["Requires-Python"] == ">=3.15"
    tags = email.message_from_bytes(files[f"{PYTHON_NAME}.dist-info/WHEEL"]).get_all("Tag")
    assert tags == [f"{abi.tag}-{tag}" for tag in TAGS[platform.name].split(".")]

    record = files.pop(f"{PYTHON_NAME}.dist-info/RECORD").decode().splitlines()
    listed = dict(line.split(",", 1) for line in record)
    assert listed.pop(f"{PYTHON_NAME}.dist-info/RECORD") == ","
    for name, content in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(content).digest()).decode().rstrip("=")
        assert listed.pop(name) == f"sha256={digest},{len(content)}"
    assert not listed


def unpacked(archive: Path) -> dict[str, bytes | str]:
    """Return the files of an archive without its first folder; of a link, its target."""
    files: dict[str, bytes | str] = {}
    if archive.suffix in (".zip", ".whl"):
        with zipfile.ZipFile(archive) as zipped:
            return {name.partition("/")[2]: zipped.read(name) for name in zipped.namelist()}
    with tarfile.open(archive) as packed:
        for member in packed:
            content = None if member.issym() else packed.extractfile(member)
            name = str(PurePosixPath(*PurePosixPath(member.name).parts[1:]))
            files[name] = content.read() if content else member.linkname
    return files


@everywhere
def test_npm_package(dist: Path, platform: Platform) -> None:
    files = unpacked(dist / f"seafoam-{platform.npm}-{version()}.tgz")
    addon = f"seafoam.{platform.npm}.node"
    program = PROGRAM[platform.system]
    assert set(files) - {"NOTICE-rust.html"} == {
        "package.json",
        "README.md",
        addon,
        program,
        *LEGAL,
    }
    assert files[addon] == f"node of {platform.name}".encode()
    assert files[program] == command_of(platform).encode()
    about = json.loads(files["package.json"])
    assert (about["name"], about["version"]) == (f"{NAMES.npm_scope}/{platform.npm}", version())
    assert about["repository"]["url"] == f"git+{NAMES.repository}.git"
    assert "private" not in about
    assert {key: about[key] for key in ("os", "cpu", "libc") if key in about} == NPM[platform.name]


def test_main_npm_package_chooses_among_all_platforms(dist: Path) -> None:
    about = json.loads(unpacked(dist / f"{NAME}.tgz")["package.json"])
    wanted = {f"{NAMES.npm_scope}/{platform.npm}": version() for platform in PLATFORMS}
    assert about["optionalDependencies"] == wanted
    assert about["bin"] == {"seafoam": "bin/seafoam.js"}


@everywhere
def test_c_archive(dist: Path, platform: Platform) -> None:
    (archive,) = dist.glob(f"seafoam-c-{version()}-{platform.name}.[tz]*")
    files = unpacked(archive)
    headers = {
        f"include/{path.relative_to(TREE / 'include')}" for path in (TREE / "include").rglob("*.h*")
    }
    build_files = {
        "lib/pkgconfig/seafoam.pc",
        "lib/pkgconfig/seafoam-static.pc",
        "lib/cmake/seafoam/seafoamConfig.cmake",
        "lib/cmake/seafoam/seafoamConfigVersion.cmake",
    }
    shared, program = SHARED[platform.system], f"bin/{PROGRAM[platform.system]}"
    rest = {"lib/libseafoam.a", "README.md", program, *LEGAL}
    assert set(files) - {"NOTICE-rust.html"} == headers | build_files | set(shared) | rest
    assert files[shared[0]] == f"shared of {platform.name}".encode()
    assert files[program] == f"program of {platform.name}".encode()
    for name in build_files:
        text = files[name]
        assert isinstance(text, bytes)
        # What is left of a template; @rpath is a word of macOS.
        assert b"@" not in text.replace(b"@rpath", b"")
    config = files["lib/cmake/seafoam/seafoamConfig.cmake"]
    assert isinstance(config, bytes)
    assert PurePosixPath(shared[0]).name.encode() in config


def test_bill_of_materials(dist: Path) -> None:
    text = (dist / f"{NAME}.cdx.json").read_text()
    document = json.loads(text)
    assert (document["bomFormat"], document["specVersion"]) == ("CycloneDX", "1.5")
    components = {each["name"]: each for each in document["components"]}
    assert {"tokio", "ring", "rustix", "windows-sys", "std", "musl", "mingw-w64"} <= set(components)
    # No macros, and no dependencies of tests, builds or the simulator's own command.
    assert not {"proptest", "cbindgen", "cc", "syn", "plotters"} & set(components)
    for name, each in components.items():
        assert each["licenses"][0]["expression"]
        if each["purl"].startswith("pkg:cargo/") and name not in workspace.SHIPPED:
            assert each["purl"].endswith(f"/{name}@{each['version']}")
            assert len(each["hashes"][0]["content"]) == 64
    known = {each["bom-ref"] for each in document["components"]}
    assert {ref for each in document["dependencies"] for ref in each["dependsOn"]} == known
    assert "file:" not in text


def test_every_package_has_its_licence_notices_and_bill(dist: Path) -> None:
    archives = [path for path in dist.iterdir() if path.suffix not in ("", ".md", ".json")]
    assert len(archives) >= 4 * len(PLATFORMS) + 2 + len(workspace.PUBLISHED)
    for archive in archives:
        files = {PurePosixPath(name).name: it for name, it in unpacked(archive).items()}
        assert files["LICENSE"] == (TREE / "LICENSE").read_bytes(), archive.name
        notice = files["NOTICE"]
        assert isinstance(notice, bytes)
        titles = " ".join(notice.decode().split())
        listed = bill.third_party_crates(json.loads(files["seafoam.cdx.json"]))
        assert listed
        assert [crate for crate in listed if crate not in titles] == [], archive.name


def test_a_wheel_that_is_built_from_the_sources_has_the_notices(dist: Path, tmp_path: Path) -> None:
    shutil.unpack_archive(dist / f"{PYTHON_NAME}.tar.gz", tmp_path)
    words = [tools.program("maturin"), "pep517", "write-dist-info"]
    command.output([*words, f"--metadata-directory={tmp_path}"], cwd=tmp_path / PYTHON_NAME)
    about = email.message_from_bytes((tmp_path / f"{PYTHON_NAME}.dist-info/METADATA").read_bytes())
    assert {"LICENSE", "NOTICE"} <= set(about.get_all("License-File", ()))


def test_the_same_libraries_make_the_same_packages(dist: Path, tmp_path: Path) -> None:
    platform = own()
    built = dist.parent / "built" / platform.name
    again = assemble({platform: built}, {}, {"python", "c"}, tmp_path / "dist")
    for package in again:
        if package.platform:
            assert package.path.read_bytes() == (dist / package.path.name).read_bytes()


def test_wrong_platforms_get_the_accepted_ones() -> None:
    with pytest.raises(ProblemError) as error:
        choose(["linux-x64", "windows"])
    assert str(error.value) == (
        "There is no platform windows. Did you mean windows-x64? Accepted are: linux-x64, "
        "linux-arm64, linux-x64-musl, linux-arm64-musl, macos-arm64, macos-x64, windows-x64, host."
    )
    assert choose([]) == PLATFORMS
    assert choose(["windows-x64,linux-x64"]) == (PLATFORMS[0], PLATFORMS[-1])


@pytest.mark.parametrize("system", ["linux", "macos", "windows"])
def test_uninstall_leaves_what_others_installed(system: str, tmp_path: Path) -> None:
    platform = next(each for each in PLATFORMS if each.system == system)
    built = tmp_path / "built"
    built.mkdir()
    for name in [*platform.libraries.values(), "seafoam.lib"]:
        (built / name).touch()
    root, places = tmp_path / "root", Places.under("/usr [1]")
    others = {root / "usr [1]/lib/libsea.so", root / "usr [1]/include/seafoam/own.h"}
    for path in others:
        path.parent.mkdir(parents=True)
        path.touch()
    write(entries(platform.system, platform.musl, built, places), str(root))
    assert len(remove(places, str(root))) > 15
    assert {path for path in root.rglob("*") if not path.is_dir()} == others


@pytest.fixture(scope="module")
def packages(tmp_path_factory: pytest.TempPathFactory) -> list[Package]:
    """This machine's packages, of the libraries that the build of the tests has made."""
    folder = tmp_path_factory.mktemp("host")
    platform = own()
    release = command.output(["cargo", "metadata", "--no-deps", "--format-version=1"], cwd=TREE)
    target = Path(json.loads(release)["target_directory"])
    built = {
        "shared": target / "release" / "libseafoam.so",
        "static": target / "release" / "libseafoam.a",
        "program": target / "debug" / "seafoam",
        "python": TREE / "py" / "python" / "seafoam" / "_native.abi3.so",
        "node": TREE / "node" / f"seafoam.{platform.npm}.node",
    }
    for purpose, path in built.items():
        shutil.copy(path, folder / platform.libraries[purpose])
    for language in launcher.PLACES:  # these libraries do not contain the command
        shutil.copy(built["program"], launcher.program(platform, folder, language))
    return assemble({platform: folder}, {}, {"python", "node", "c"}, folder / "dist")


@pytest.mark.parametrize("language", ["python", "node", "c"])
def test_two_nodes_meet(packages: list[Package], language: str, tmp_path: Path) -> None:
    platform = own()
    (path,) = (each.path for each in packages if each.platform and each.language == language)
    if language == "node":
        (main,) = (each.path for each in packages if each.language == "node" and not each.platform)
        said = trial.node(platform, (main, path), tmp_path)
    elif language == "python":
        said = trial.python(platform, path, tmp_path)
    else:
        said = trial.c(platform, path, tmp_path)
    assert "noticed the kill" in said


@pytest.mark.parametrize("excess", [0, 1])
def test_large_files_are_reported(tmp_path: Path, excess: int) -> None:
    (platform,) = (each for each in PLATFORMS if each.name == sizes.PLATFORM)
    (tmp_path / "libseafoam.so").write_bytes(bytes(sizes.LIBRARY_BYTES + excess))
    (tmp_path / "a.whl").write_bytes(bytes(sizes.PACKAGE_BYTES["python"] + excess))
    made = [Package(tmp_path / "a.whl", "python", platform)]
    assert len(sizes.problems(made, {platform: tmp_path})) == 2 * excess


def test_functions_of_the_header_are_found() -> None:
    names = binaries.functions()
    assert {"seafoam_version", "seafoam_cluster_start", "seafoam_events_next"} <= names
    assert not any(name.endswith("_fn") for name in names)


@pytest.mark.parametrize("offset", [4096, 4100])
def test_a_misaligned_library_for_macos_is_rejected(
    offset: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    binary = SimpleNamespace(
        libraries=[SimpleNamespace(name="@rpath/libseafoam.0.dylib")],
        exported_functions=[SimpleNamespace(name=name) for name in binaries.functions()],
        build_version=SimpleNamespace(minos=binaries.MACOS.split(".")),
        symbol_command=SimpleNamespace(strings_offset=offset),
        code_signature=None,
    )
    monkeypatch.setitem(sys.modules, "lief", SimpleNamespace(parse=lambda _: binary))
    found = list(binaries.problems(choose(["macos-x64"])[0], tmp_path, ["shared"]))
    assert ["misaligned" in each for each in found] == ([True] if offset == 4100 else [])


@pytest.mark.parametrize("needed", [["libc.so.6"], ["libc.so.6", "libgcc_s.so.1"]])
def test_only_libraries_use_the_unwinder_of_the_system(
    needed: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    exported = {"PyInit__native", "napi_register_module_v1", *binaries.functions()}
    binary = SimpleNamespace(
        libraries=needed,
        imported_symbols=[],
        exported_functions=[SimpleNamespace(name=name) for name in exported],
    )
    # The library that reads binaries is not among the developers' tools.
    monkeypatch.setitem(sys.modules, "lief", SimpleNamespace(parse=lambda _: binary))
    found = list(binaries.problems(choose(["linux-x64"])[0], tmp_path))
    for_go = list(binaries.problems(choose(["linux-x64"])[0], tmp_path, ["shared"], False))
    if "libgcc_s.so.1" in needed:
        lack = "needs libgcc_s.so.1, which images with glibc alone lack"
        assert (found, for_go) == ([f"seafoam {lack}"], [f"libseafoam.so {lack}"])
    else:
        assert (len(found), for_go) == (3, [])
        assert all("a thread that ends inside of it would crash" in each for each in found)


@pytest.mark.parametrize("platform", PLATFORMS, ids=lambda each: each.name)
def test_go_has_a_build_of_its_own_only_for_glibc(
    platform: Platform, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(engine, "follow", lambda _, recipe: recipe.folder)
    monkeypatch.setattr(go_engine, "_link_object", lambda *_: None)
    is_own = go_engine.build(platform) != engine.build(platform)
    assert is_own == (platform.name in ("linux-x64", "linux-arm64"))


def runs(pid: str) -> bool:
    """Return whether a process exists and has not ended."""
    try:
        return bool(Path(f"/proc/{pid}/cmdline").read_bytes())
    except OSError:
        return False


def test_a_trial_that_hangs_ends_with_all_its_programs(tmp_path: Path) -> None:
    started = tmp_path / "started"
    hangs = Runner(("sh", "-c", f"echo $$ >>{started}; exec sleep 600"), "natively")
    with pytest.raises(ProblemError, match=r"did not end within 2\.0 s"):
        trial.isolated(hangs, tmp_path / "log", "pair.py", timeout_s=2)
    pids = started.read_text().split()
    assert len(pids) == 2
    deadline = time.monotonic() + 30
    while any(map(runs, pids)):
        assert time.monotonic() < deadline, "a program still runs"
        time.sleep(0.01)


def test_a_missing_program_is_reported_before_anything_is_compiled(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    said: dict[str, str] = {}

    def build(platform: Platform) -> Path:
        said[platform.name] = capsys.readouterr().err
        raise ProblemError("it does not compile")

    monkeypatch.setattr(tools, "install", lambda: None)
    monkeypatch.setattr(engine, "build", build)
    monkeypatch.setenv("PATH", "")
    assert cli.main(["linux-x64", "windows-x64"]) == 1
    assert list(said) == ["linux-x64"]
    assert "left out windows-x64: x86_64-w64-mingw32-gcc is not installed" in said["linux-x64"]
    told = capsys.readouterr().err
    assert "linux-x64: it does not compile" in told
    assert "apt install mingw-w64" in told


def test_a_trial_runs_again_if_its_package_or_its_program_has_changed(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    package, program = tmp_path / "package", tmp_path / "meet.py"
    monkeypatch.setattr(trial, "BUILT", tmp_path / "built")
    monkeypatch.setattr(trial, "PROGRAMS", tmp_path)
    runs: list[Path] = []

    def runs_with(package_text: str, program_text: str) -> int:
        package.write_text(package_text)
        program.write_text(program_text)
        trial.attempt("package", [package], lambda folder: runs.append(folder) or "met")
        return len(runs)

    texts = [("a", "b"), ("a", "b"), ("changed", "b"), ("changed", "changed")]
    assert [runs_with(*each) for each in texts] == [1, 1, 2, 3]
