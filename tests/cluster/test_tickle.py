"""Clients with open connections notice a failover. Without a tickle ACK, a waiting client would wait for ever."""
import signal

import pytest
from echo_group import EchoGroup, logged
from hfcluster import ip_in, wait_for

V4, V6, PLAIN = "10.99.1.100", "fd99::100", "10.99.1.101"
FIREWALL = """table inet filter { chain input {
  type filter hook input priority 0; policy drop
  ct state invalid drop; ct state established,related accept
  meta l4proto { udp, icmpv6 } accept; tcp dport { 7420, 8000 } accept; iifname san accept; tcp sport 7420 accept
}; }"""


def wait_for_reconnect(*clients, times=1):
    wait_for("the clients have reconnected", lambda: all(len(logged(client, "served")) == times + 1 for client in clients), 30)


def test_waiting_clients_reconnect_after_a_power_cut(three):
    group = EchoGroup(three, {"v4": [f"Address={V4}"], "v6": [f"Address={V6}/64"], "plain": [f"Address={PLAIN}", "TickleAcks=0"]})
    for node in three.nodes:
        node.exec("nft", "-f", "-", input=FIREWALL)
    with group.client("waiting", PLAIN) as plain, group.client("waiting", V4, 3) as v4, group.client("waiting", V6, 2) as v6:
        group.wait_until_shared(5)
        group.cut_power(group.owner())
        wait_for_reconnect(v4, v6)
        assert min(logged(v4, "noticed") + logged(v6, "noticed")) > logged(group.log, "listening")[1]
        owner = group.owner()
        wait_for("both addresses have an event", lambda: owner.log.read_text().count("> CLIENTS ") == 2)
        step = owner.json("postmortem")["steps"][-1]
        assert step["name"] == "clients" and "3 connections" in step["text"] and "2 connections" in step["text"]
        assert not logged(plain, "noticed")
        assert "10.99.1.254" not in owner.cli("db", "export").stdout


@pytest.mark.long
def test_a_move_reaches_the_clients_of_a_service_that_stops_after_its_address(three):
    """An NFS server behaves in this way. The target joins late, and the group moves again before the last round."""
    n1, n2, n3 = three.nodes
    n3.stop()
    group = EchoGroup(three, {"v4": [f"Address={V4}"]}, addresses_start_last=True)
    first = group.owner()
    with group.client("waiting", V4, 2) as client:
        group.wait_until_shared(2)
        n3.start()
        three.wait_members(three.nodes)
        group.wait_until_shared(2)
        n1.cli("group", "move", "echo", n3.name)
        wait_for_reconnect(client)
        wait_for("the new connections are shared", lambda: first.status()["counters"]["client-connections"] == 4)
        n1.cli("group", "move", "echo", (n2 if first is n1 else n1).name)
        wait_for_reconnect(client, times=2)


@pytest.mark.long
def test_clients_of_a_link_local_address_reconnect(three):
    ip_in(three.switch, "addr", "add", "fe80::254/64", "dev", "br-a", "nodad")
    group = EchoGroup(three, {"local": ["Address=fe80::100/64"]})
    with group.client("waiting", "fe80::100%br-a") as client:
        group.wait_until_shared(1)
        group.cut_power(group.owner())
        wait_for_reconnect(client)


@pytest.mark.long
def test_live_connections_survive_a_tickle_ack(three):
    group = EchoGroup(three, {"v4": [f"Address={V4}"]})
    owner = group.owner()
    with group.client("waiting", V4) as waiting, group.client("writing", V4) as writing:
        group.wait_until_shared(2)
        for value in (0, 1):
            owner.cli("resource", "set", "v4", f"TickleAcks={value}")
        wait_for("the connections are tickled", lambda: "CLIENTS v4" in owner.log.read_text())
        with group.client("waiting", V4):
            group.wait_until_shared(3)
        assert not logged(waiting, "noticed") and not logged(writing, "noticed")


@pytest.mark.long
def test_an_isolated_owner_that_returns_leaves_the_list_for_the_slow_successor(three):
    group = EchoGroup(three, {"v4": [f"Address={V4}"]})
    owner = group.owner()
    gate = three.folder / "gate"
    gate.touch()
    owner.cli("resource", "create", "slow", "--group", "echo", "--type", "generic-program", "WaitForReady=1",
              f"CommandLine=/bin/sh -c 'until test -e {gate}; do sleep 0.05; done; systemd-notify --ready; exec sleep 1000'")
    owner.cli("group", "online", "echo")
    gate.unlink()
    with group.client("waiting", V4) as client:
        group.wait_until_shared(1)
        owner.signal_service(signal.SIGSTOP)
        owner.port("a", False)
        wait_for("the service runs elsewhere", lambda: len(logged(group.log, "listening")) == 2, 30)
        wait_for("the old owner has lost the address", lambda: not owner.has_address(V4))
        owner.port("a", True)
        owner.signal_service(signal.SIGCONT)
        three.wait_members(three.nodes, 60)
        assert not logged(client, "noticed")
        gate.touch()
        wait_for_reconnect(client)
