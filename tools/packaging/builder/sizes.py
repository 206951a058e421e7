"""Limits for the sizes of what users download and load. One platform stands for all."""

import os
from collections.abc import Mapping, Sequence
from pathlib import Path

from builder.platforms import Platform
from builder.report import Package

PLATFORM = "linux-x64"
# About 3 % above the sizes in docs/internals/measurements.md.
PACKAGE_BYTES = {"python": 8_050_000, "free-threaded-python": 8_050_000, "node": 7_850_000}
LIBRARY_BYTES = 12_150_000


def problems(packages: Sequence[Package], libraries: Mapping[Platform, Path]) -> dict[str, str]:
    """Describe each file that is too large, unless the caller has changed the optimisation."""
    if any(name.startswith("CARGO_PROFILE_DIST_") for name in os.environ):
        return {}
    limits = {
        folder / platform.libraries["shared"]: LIBRARY_BYTES
        for platform, folder in libraries.items()
        if platform.name == PLATFORM
    }
    limits |= {
        package.path: PACKAGE_BYTES[package.language]
        for package in packages
        if package.platform and package.platform.name == PLATFORM
        if package.language in PACKAGE_BYTES
    }
    return {
        f"the size of {path.name}": f"{size:,} bytes, but builder/sizes.py allows {limit:,}"
        for path, limit in limits.items()
        if (size := path.stat().st_size) > limit
    }
