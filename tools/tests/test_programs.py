"""The check of the manuals' programs tells programs from fragments."""

import pytest
from checks import docs, programs


@pytest.mark.parametrize(
    ("language", "code", "expected"),
    [
        ("python", "from seafoam import blocking\n", True),
        ("python", "cluster.broadcast('a')\n", False),
        ("python", "# Excerpt from app.py\nimport seafoam\n", False),
        ("js", "import { createAdapter } from 'seafoam/socket.io'\n", True),
        ("js", "const { Cluster } = require('seafoam')\n", True),
        ("go", 'import "seafoam.internal/seafoam"\n', False),
        ("rust", "use seafoam_sim::Cluster;\n", False),
        ("sh", "import seafoam\n", False),
    ],
)
def test_a_program_imports_seafoam(language: str, code: str, expected: bool) -> None:
    assert docs.is_program(language, code) == expected


def test_a_manual_begins_with_a_program() -> None:
    page = "```sh\npip install .\n```\n\n```python\ncluster.leave()\n```\n"
    (complaint,) = programs.complaints("docs/reference/python.md", page)
    assert complaint.startswith("docs/reference/python.md:5: the first block")
    assert list(programs.complaints("docs/reference/groups.md", page)) == []


def test_signal_handlers_must_work_on_windows() -> None:
    page = "- item\n\n  ```python\n  loop.add_signal_handler(15, stop)\n  ```\n"
    (complaint,) = programs.complaints("docs/reference/groups.md", page)
    assert "Windows" in complaint
