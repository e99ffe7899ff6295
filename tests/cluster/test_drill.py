"""Faults are planted on a standby, one at a time, and the fire drill names each. Those of units and disks: tests/lab/test_host.py."""
from __future__ import annotations

import json

import pytest
from hfcluster import Cluster, ip_in, wait_for
from standby import FAULTS, planted, shop
from support import ROOT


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


def test_a_new_address_that_another_machine_has_needs_force(two):
    n1, n2 = two.nodes
    create = ("resource", "create", "vip", "--group", "vip", "--type", "ip-address")
    template = str(ROOT / "packaging/templates/address.toml")
    n1.cli("group", "create", "vip")
    assert "has it" in n1.cli(*create, "Address=10.99.1.254/24", check=False).stderr
    assert "has it" in n1.cli("group", "create", "t", "--template", template, "Address=10.99.1.254", "Unit=t", "--yes", check=False).stderr
    assert "--force" not in n1.cli(*create, f"Address={n2.address['a']}", check=False).stderr
    n1.cli(*create, "Address=10.99.1.90")
    n1.cli("group", "online", "vip")
    for node in two.nodes:
        node.cli("resource", "set", "vip", "Address=10.99.1.90")
    assert "has it" in n1.cli("resource", "set", "vip", "Address=10.99.1.254", check=False).stderr
    assert "no network interface 'frnt'" in n1.cli("resource", "set", "vip", "Network=frnt", "--dry-run").stderr
    assert "no network interface" not in n1.cli("resource", "set", "vip", "Network=a", "--dry-run").stderr
    assert "no address in the subnet" in n1.cli("resource", "set", "vip", "Address=10.99.9.90", "--dry-run").stderr
    assert "no address in the subnet" not in n1.cli("resource", "set", "vip", "Address=10.99.9.90", "Network=a", "--dry-run").stderr
    ip_in(two.switch, "addr", "add", "10.99.9.254/24", "dev", "br-a")
    assert "has it" in n1.cli("resource", "set", "vip", "Address=10.99.9.254", "Network=a", check=False).stderr
    n1.cli("group", "offline", "vip")
    n1.cli("resource", "set", "vip", "Address=10.99.1.254", "--force")
    n1.cli("group", "delete", "vip", "--force", "--yes")


def test_a_number_is_no_user_of_a_program(two):
    two.nodes[0].cli("resource", "set", "program", "User=4711")
    assert "there is no user '4711'" in found(two)
    two.nodes[0].cli("resource", "set", "program", "User=daemon")
