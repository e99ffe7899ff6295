"""Each service, set up by its guide, serves a client after a power cut of its owner."""
import pytest
from services import MariaDB, Nginx, PostgreSQL, Writer


@pytest.mark.parametrize("kind", [PostgreSQL, pytest.param(MariaDB, marks=pytest.mark.long)])
def test_a_database_keeps_its_acknowledged_rows(site, kind):
    database = kind(site).protect()
    with Writer(database) as writer:
        site.node("n1").power_cut()
        writer.await_row()
    assert database.owner().name == "n2"
    assert writer.outages() and not writer.lost()


@pytest.mark.long
def test_nginx_survives_the_loss_of_either_node(site):
    web = Nginx(site).protect()
    for owner, standby in site.nodes, reversed(site.nodes):
        assert web.page() == owner.name
        owner.power_cut()
        web.await_served()
        assert web.page() == standby.name
        owner.power_on()
        site.await_witnesses()
        web.await_protected()
