"""Faults are planted on a standby, one at a time, and the fire drill names each. Those of units and disks: tests/lab/test_host.py."""
from __future__ import annotations

import json

import pytest
from hfcluster import Cluster, ip_in, wait_for
from standby import FAULTS, planted, shop


@pytest.fixture(scope="module")
def two():
    with shop(2) as cluster:
        yield cluster


def found(two: Cluster) -> str:
    n1 = two.nodes[0]
    said = json.loads(n1.cli("--config", str(n1.config), "group", "drill", "shop", "--json", check=False).stdout)
    return "; ".join(why for node in said["groups"][0]["nodes"] for why in node["why"])


@pytest.mark.parametrize("fault", FAULTS)
def test_it_names(two, fault):
    plant, said, mend = FAULTS[fault]
    wait_for("a sound standby raises no alarm", lambda: found(two) == "", 10)
    with planted(two.nodes[1], plant, mend):
        assert said in found(two)


def test_it_names_an_address_that_another_machine_has_taken(two):
    ip_in(two.switch, "addr", "add", "10.99.1.78/24", "dev", "br-a")
    assert "address 10.99.1.78 is in use by" in found(two)
    ip_in(two.switch, "addr", "del", "10.99.1.78/24", "dev", "br-a")
    assert found(two) == ""


def test_a_number_is_no_user_of_a_program(two):
    two.nodes[0].cli("resource", "set", "program", "User=4711")
    assert "there is no user '4711'" in found(two)
    two.nodes[0].cli("resource", "set", "program", "User=daemon")
