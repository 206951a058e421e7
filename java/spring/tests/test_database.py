"""An application whose arbiter is the database that it migrates."""

import pytest

from conftest import MIGRATION, Orders

TOOLS = {
    "flyway": {"spring.flyway.enabled": "true"},
    "liquibase": {
        "spring.liquibase.enabled": "true",
        "spring.liquibase.analytics-enabled": "false",
        "spring.liquibase.change-log": f"classpath:{MIGRATION}",
    },
    "scripts": {
        "spring.sql.init.mode": "always",
        "spring.sql.init.schema-locations": f"classpath:{MIGRATION}",
    },
}


@pytest.mark.parametrize("tool", TOOLS)
def test_the_cluster_starts_after_the_migrations(orders: Orders, tool: str) -> None:
    output = orders.run(TOOLS[tool])
    assert "migrated before the cluster: true" in output, output
    assert "claimed: true" in output, output


@pytest.mark.parametrize("profile", ["early-callback", "late-callback"])
def test_a_migration_can_depend_on_the_cluster(orders: Orders, profile: str) -> None:
    baseline = {"spring.flyway.baseline-on-migrate": "true", "spring.flyway.baseline-version": "0"}
    output = orders.run({**TOOLS["flyway"], **baseline, "spring.profiles.active": profile})
    assert "claimed: true" in output, output
    assert "starts before the database migrations" in output
    assert "migrated before the cluster: false" in output
    assert output.count("callback afterEachMigrate.") == 1


def test_a_failed_migration_leaves_no_table(orders: Orders) -> None:
    orders.database.ask("CREATE TABLE orders (id int)")
    assert 'relation "orders" already exists' in orders.run(TOOLS["scripts"])
    assert orders.database.ask("SELECT to_regclass('seafoam_records')") == ""


@pytest.mark.parametrize("authority", ["ca", "stranger"])
def test_the_server_is_verified_as_the_pool_demands(orders: Orders, authority: str) -> None:
    orders.database.servers.certificate("stranger", issuer=None)
    prefix = "spring.datasource.hikari.data-source-properties"
    output = orders.run(
        {
            "spring.main.lazy-initialization": "true",  # so that only seafoam connects
            f"{prefix}.sslmode": "verify-full",
            f"{prefix}.sslrootcert": f"{orders.database.servers.directory}/{authority}.crt",
        }
    )
    is_trusted = authority == "ca"
    assert ("claimed: true" if is_trusted else "SSL error") in output, output
    assert bool(orders.database.ask("SELECT to_regclass('seafoam_records')")) == is_trusted
