"""Runs the blocks of docs/reference/postgres.md with real tools and a real server.

Each test runs twice: the migration creates the tables, or it finds those that a node has created.
"""

import os
import re
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from program import PROGRAM, TOP, environment

from stores import PASSWORD, Postgres, servers

HERE = Path(__file__).resolve().parent
ORDERS = "CREATE TABLE orders (id int PRIMARY KEY);"


def blocks(heading: str) -> list[str]:
    """Return the code blocks of a section of the page."""
    page = (TOP / "docs/reference/postgres.md").read_text("utf-8")
    section = page.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    return re.findall(r"(?ms)^```\w+\n(.*?)^```", section)


@dataclass
class Project:
    """The directory and the database of an application."""

    directory: Path
    database: Postgres
    node_is_first: bool

    def run(self, script: str, *, fails: bool = False) -> str:
        """Run shell commands, and return their output."""
        variables = environment(
            PATH=f"{PROGRAM.parent}:{os.environ['PATH']}",
            PGHOST="127.0.0.1",
            PGPORT=str(self.database.port),
            PGDATABASE="shop",
            PGCLIENTENCODING="UTF8",
            PGUSER="shop",
            PGPASSWORD=PASSWORD,
            DATABASE_URL=self.database.url(),
            SEAFOAM_CLUSTER_NAME="shop",
            SEAFOAM_ARBITER=self.database.url(),
            SEAFOAM_PEERS_ENABLED="false",
            MAVEN_OPTS=f"-XX:TieredStopAtLevel=1 -Dmaven.repo.local={TOP}/.tools/maven",
            CHECKPOINT_DISABLE="1",  # Prisma's telemetry
        )
        done = subprocess.run(
            ["sh", "-ec", script],
            cwd=self.directory,
            env=variables,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=600,
            check=False,
        )
        assert (done.returncode != 0) == fails, done.stdout + done.stderr
        return done.stdout + done.stderr

    def write(self, name: str, text: str) -> None:
        """Append to a file, which is created if it is missing."""
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open("a") as file:
            file.write(text)

    def edit(self, files: str, pattern: str, new: str) -> None:
        """Replace a regular expression in the only file that a glob matches."""
        (path,) = self.directory.glob(files)
        text, count = re.subn(pattern, new, path.read_text())
        assert count == 1, text
        path.write_text(text)

    def wins_claim(self) -> bool:
        """Start a node, and return whether it is the first to claim a name."""
        return "WINNER" in self.run("seafoam once order -- echo WINNER").splitlines()

    def migrate(self, script: str) -> None:
        """Apply the migration. It must leave tables that work, and keep earlier claims."""
        self.run(script)
        assert self.database.ask("SELECT to_regclass('seafoam_records')")
        assert self.wins_claim() != self.node_is_first
        assert "uses rows" in self.run("seafoam store")


@pytest.fixture(params=[False, True], ids=["migration first", "node first"])
def project(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Project]:
    with servers() as running:
        yield Project(tmp_path, Postgres(running).create(), request.param)


def test_flyway(project: Project) -> None:
    create, baseline = blocks("Flyway")
    shutil.copy(HERE / "flyway" / "pom.xml", project.directory)
    project.write("src/main/resources/db/migration/V1__orders.sql", ORDERS)
    url = f"jdbc:postgresql://127.0.0.1:{project.database.port}/shop"
    project.write("shop.conf", f"flyway.url={url}\nflyway.user=shop\nflyway.password={PASSWORD}\n")
    project.run(create)
    migrate = "mvn -B -q -Dflyway.configFiles=shop.conf flyway:migrate flyway:validate"
    if project.node_is_first:
        assert project.wins_claim()
        assert "Found non-empty schema(s)" in project.run(migrate, fails=True)
        project.write("shop.conf", baseline)
    project.migrate(migrate)
    assert project.database.ask("SELECT to_regclass('orders')")


def test_alembic(project: Project) -> None:
    create, upgrade, configure = blocks("Alembic")
    project.run("alembic init alembic")
    project.edit("alembic.ini", r"driver://.*", "postgresql+psycopg://")
    models = "import sqlalchemy\ntarget_metadata = sqlalchemy.MetaData()"
    project.edit("alembic/env.py", "target_metadata = None", models)
    if project.node_is_first:
        assert project.wins_claim()
    project.run(create)
    project.edit("alembic/versions/*_seafoam.py", r"(?s)def upgrade.*?pass\n", upgrade)
    project.migrate("alembic upgrade head")

    assert "remove_table" in project.run("alembic check", fails=True)
    project.edit("alembic/env.py", r"context.configure\(\s*connection[^)]*\)", configure)
    project.run("alembic check; alembic revision --autogenerate; alembic upgrade head")
    assert not project.wins_claim()


def test_django(project: Project) -> None:
    create, operations = blocks("Django")
    project.run("django-admin startproject config .; python manage.py startapp shop")
    databases = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "shop"}}
    project.write("config/settings.py", f"INSTALLED_APPS += ['shop']\nDATABASES = {databases}\n")
    if project.node_is_first:
        assert project.wins_claim()
    project.run(create)
    migration = "shop/migrations/*_seafoam.py"
    project.edit(migration, r"operations = \[\s*\]", operations)
    project.edit(migration, "(?=from django)", "from pathlib import Path\n")
    project.migrate("python manage.py migrate")

    for command in ("makemigrations --check", "flush --no-input", "migrate shop zero"):
        project.run(f"python manage.py {command}")
    assert not project.wins_claim()


def test_prisma(project: Project) -> None:
    create, model = blocks("Prisma")
    shutil.copytree(HERE / "prisma", project.directory, dirs_exist_ok=True)
    project.write("prisma/migrations/0_orders/migration.sql", ORDERS)
    project.write("prisma/migrations/migration_lock.toml", 'provider = "postgresql"\n')
    project.database.ask("ALTER ROLE shop CREATEDB")  # for the shadow database
    project.run("mv schema.prisma prisma; npm install --ignore-scripts --no-audit --no-fund")
    project.run("npx prisma migrate deploy")
    if project.node_is_first:
        assert project.wins_claim()
    project.migrate(create)

    push = "npx prisma db push --skip-generate"
    assert "drop the `seafoam_records` table" in project.run(push, fails=True)
    project.write("prisma/schema.prisma", model)
    assert "already in sync" in project.run(push)
    assert "Already in sync" in project.run("npx prisma migrate dev --skip-generate")
    assert not project.wins_claim()
