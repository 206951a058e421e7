"""The standard library that is built from a distribution's sources."""

import subprocess

import pytest
from builder import standard_library, toolchain
from builder.platforms import choose


@pytest.mark.timeout(1200)
def test_it_allows_link_time_optimisation(tmp_path):
    system = toolchain._of_the_system() or pytest.skip("the distribution's Rust is not installed")
    (platform,) = choose(["linux-arm64"])
    rust = standard_library.add(system, platform)
    (tmp_path / "empty.rs").touch()
    # A static library needs no linker for the platform.
    options = ["--target", platform.triple, "--crate-type=staticlib", "-Clto=fat", "-O"]
    subprocess.run([rust.rustc, *rust.flags, *options, "empty.rs"], check=True, cwd=tmp_path)
    assert (tmp_path / "libempty.a").is_file()
