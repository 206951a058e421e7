"""Archives whose bytes depend only on the files in them: without times and owners."""

import gzip
import io
import tarfile
import zipfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Entry:
    """One file: bytes, or a symbolic link."""

    content: bytes = b""
    link: str | None = None
    executable: bool = False


def write(archive: Path, files: Mapping[str, Entry]) -> None:
    """Write a `.zip`, which has no links, or a `.tar.gz`. A path begins without a slash."""
    if archive.suffix == ".zip":
        _zip(archive, files)
    else:
        _tar(archive, files)


def _zip(archive: Path, files: Mapping[str, Entry]) -> None:
    with zipfile.ZipFile(archive, "w", zipfile.ZIP_DEFLATED, compresslevel=9) as out:
        for path, entry in sorted(files.items()):
            out.writestr(zipfile.ZipInfo(path), entry.content, zipfile.ZIP_DEFLATED)


def _tar(archive: Path, files: Mapping[str, Entry]) -> None:
    with (
        archive.open("wb") as file,
        gzip.GzipFile("", "wb", fileobj=file, mtime=0) as packed,
        tarfile.open(fileobj=packed, mode="w") as out,
    ):
        for path, entry in sorted(files.items()):
            member = tarfile.TarInfo(path)
            member.mode = 0o755 if entry.executable else 0o644
            if entry.link is None:
                member.size = len(entry.content)
            else:
                member.type = tarfile.SYMTYPE
                member.linkname = entry.link
            out.addfile(member, io.BytesIO(entry.content))
