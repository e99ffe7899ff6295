"""A group leaves a node that its clients cannot reach, and stays if no node is better. Clients are on network a."""
from __future__ import annotations

import contextlib
import itertools
import subprocess
import time

import pytest
from hfcluster import BUILD, Cluster, Node, Prober, boot_now, ip_in, run, wait_for
from scenario import PORT, holders, make_group, never_twice

GATEWAY = "10.99.1.253"
long = pytest.mark.long


def form(c: Cluster, networks: str) -> None:
    """Forms the cluster on the networks with these one-letter names."""
    first, holdfast = c.nodes[0], str(BUILD / "bin/holdfast")
    for node in c.nodes:
        addresses = [word for net in networks for word in ("--address", f"{net}={node.address[net]}")]
        if node is first:
            command = ["create", "--name", "test", "--node", node.name, *addresses, "--quorum", c.target.url]
        else:
            command = ["join", first.json("--config", str(first.config), "node", "add", node.name, *addresses)["token"]]
        node.exec(holdfast, "cluster", *command, "--dir", str(node.folder / "etc"), "--no-start")
        node.localise()
        node.start()
        wait_for(f"{node.name} is a member", node.is_member, 30)
    c.wait_members(c.nodes)


def set_host(c: Cluster, address: str, is_up: bool) -> None:
    """Adds or removes a host on the client network."""
    ip_in(c.switch, "addr", "add" if is_up else "del", address, "dev", "br-a", *(["nodad"] if is_up and ":" in address else []))


def await_gateway(c: Cluster, gateway: str) -> None:
    for node in c.nodes:
        wait_for(f"the gateway answers {node.name}", lambda: gateway in node.cli("db", "get", f"nodes/{node.number}").stdout, 15)


def await_owner(c: Cluster, owner: Node, timeout: float = 15) -> None:
    wait_for(f"the group is online on {owner.name}", lambda: c.group_online("web", owner) == owner.name, timeout)


@contextlib.contextmanager
def serving(nodes: int, networks: str = "ab", has_gateway: bool = True):
    """Yields a cluster in which n1 owns the quorum and the group `web`, and a client of that group."""
    with Cluster(nodes, start=False) as c:
        if has_gateway:
            set_host(c, f"{GATEWAY}/32", True)
            for node in c.nodes:
                ip_in(node.ns, "route", "add", "default", "via", GATEWAY)
        if "x" in networks:  # a direct cable
            ip_in(c.nodes[0].ns, "link", "add", "x", "type", "veth", "peer", "name", "x", "netns", c.nodes[1].ns)
            for node in c.nodes:
                node.address["x"] = f"10.99.9.{node.number}"
                node.sh(f"ip addr add {node.address['x']}/24 dev x; ip link set dev x up")
        form(c, networks)
        address = make_group(c, "web", 100)
        c.nodes[0].cli("group", "move", "web", "n1", check=False, hold=False)
        await_owner(c, c.nodes[0])
        assert c.nodes[0].json("quorum", "status")["owner_name"] == "n1"
        if has_gateway:
            await_gateway(c, GATEWAY)
        client = Prober(c, address, PORT, every=0.05)
        try:
            wait_for("the client is served", lambda: client.first_answer_after(0), 15)
            yield c, client
        finally:
            client.stop()


def outage_after(client: Prober, fault) -> float:
    """Returns the seconds from the start of the fault to the first answer after it."""
    begun = boot_now()
    fault()
    done = boot_now()
    return wait_for("the client is served again", lambda: client.first_answer_after(done), 10) - begun


def break_port(c: Cluster, node: Node, fault: str) -> None:
    if fault == "ifdown":
        node.sh("ip link set dev a down; ip addr flush dev a")
    elif fault == "cable":
        node.port("a", False)
    else:  # With the fault "only-arp", the detached port still answers ARP for the gateway.
        ip_in(c.switch, "link", "set", "dev", f"a{node.number}", "nomaster", "arp", "on" if fault == "only-arp" else "off")


def repair_port(c: Cluster, node: Node) -> None:
    ip_in(c.switch, "link", "set", "dev", f"a{node.number}", "master", "br-a", "arp", "on", "up")
    node.sh(f"ip link set dev a up; ip addr replace {node.address['a']}/24 dev a")


def warnings(node: Node) -> list[dict]:
    return [w for w in node.status()["warning_details"] if w["code"] == "connectivity-lost"]


def problems(node: Node) -> dict[str, list[dict]]:
    return {n["name"]: n["connectivity_problems"] for n in node.status()["nodes"] if n["connectivity_problems"]}


def generation(node: Node) -> int:
    return node.json("group", "show", "web")["generation"]


def assert_stays(node: Node, seconds: float) -> None:
    before, until = generation(node), time.monotonic() + seconds
    while time.monotonic() < until:
        group = node.json("group", "show", "web")
        assert (group["generation"], group["state_text"]) == (before, "Online")
        time.sleep(0.5)


STANDARD = {("ifdown", 2, "a"), ("uplink", 2, "ab")}


@pytest.mark.parametrize("fault, nodes, networks", [
    pytest.param(*case, marks=[] if case in STANDARD else [long])
    for case in itertools.product(("ifdown", "cable", "uplink", "only-arp"), (2, 3), ("a", "ab"))])
def test_clients_are_served_after_the_owner_is_cut_off(fault, nodes, networks, record_property):
    with serving(nodes, networks, has_gateway=nodes == 2) as (c, client):
        n1, n2 = c.nodes[:2]
        epoch = n2.status()["epoch"]
        record_property("outage", f"{outage_after(client, lambda: break_port(c, n1, fault)):.1f} s")
        assert c.owner_of("web", n2) != "n1"
        assert networks == "a" or n2.status()["epoch"] == epoch, "the members have changed"
        if fault in ("uplink", "only-arp") and networks == "ab":
            assert [w["node"] for w in warnings(n2)] == ["n1"]
            assert "node 'n1' has poor connectivity" in n2.cli("why", "group", "web").stdout
            assert n2.json("group", "show", "web")["owner_cause"] == "connectivity"
        repair_port(c, n1)
        c.wait_members(c.nodes)
        assert holders(c, "10.99.1.100") == [c.owner_of("web", n2)]


@long
def test_a_second_pulled_cable_moves_the_group_despite_the_failover_threshold():
    with serving(2) as (c, client):
        for node in c.nodes:
            outage_after(client, lambda: break_port(c, node, "cable"))
            repair_port(c, node)
            wait_for("the node is ready again", lambda: not problems(node) and not node.status()["warnings"], 30)
        await_owner(c, c.nodes[0])


@long
@pytest.mark.parametrize("has_quorum", [True, False])
def test_the_survivor_on_a_direct_cable_takes_over(has_quorum, record_property):
    with serving(2, "x") as (c, client):
        n1, n2 = c.nodes
        if not has_quorum:
            n1.cli("quorum", "move", "n2")

        def cut_power():
            n1.power_loss()
            ip_in(n1.ns, "link", "set", "dev", "x", "down")

        record_property("outage", f"{outage_after(client, cut_power):.1f} s")
        assert "NO-CARRIER" in ip_in(n2.ns, "link", "show", "dev", "x").stdout
        await_owner(c, n2)


@long
def test_one_node_continues_if_both_lose_their_only_link():
    with Cluster(2, start=False) as c:
        form(c, "a")
        n1, n2 = c.nodes
        n1.start_app()
        run("ip", "-n", c.switch, "-batch", "-", input="link set dev a1 down\nlink set dev a2 down\n")
        wait_for("one node has left", lambda: sorted(n.status()["phase"] for n in c.nodes) == ["joining", "member"], 15)
        survivor = n1 if n1.is_member() else n2
        wait_for("the group runs", lambda: c.group_online("app", survivor) == survivor.name, 15)


@long
@pytest.mark.parametrize("nodes", [2, 3])
def test_nothing_moves_if_the_gateway_fails_for_all_nodes(nodes):
    with serving(nodes) as (c, _):
        n1, n2 = c.nodes[:2]
        before = generation(n1)
        published = n1.json("resource", "show", "web-srv")["published"]
        set_host(c, f"{GATEWAY}/32", False)
        for restarts in (False, True):
            if restarts:  # The gateway has never answered the new process.
                n2.stop()
                n2.start()
            wait_for("all nodes report the gateway", lambda: len(problems(n1)) == nodes, 30)
            assert_stays(n1, 3)
            assert [(w["code"], GATEWAY in w["text"]) for w in n1.status()["warning_details"]] == [("connectivity-lost", True)]
        assert "the group stays" in n1.cli("why", "group", "web").stdout
        metrics = c.folder / "metrics"
        exporter = subprocess.Popen([*n1.inside, BUILD / "bin/holdfast-metrics", "--socket", n1.socket, "--file", metrics, "--every", "1"])
        wait_for("the metric shows it", lambda: metrics.exists() and 'holdfast_node_connectivity_problems{node="n2"} 1' in metrics.read_text())
        exporter.terminate()
        exporter.wait()
        set_host(c, f"{GATEWAY}/32", True)
        wait_for("the warning ends", lambda: not warnings(n1), 30)
        assert generation(n1) == before
        assert n1.json("resource", "show", "web-srv")["published"] == published, "the program was restarted"


@long
def test_a_gateway_that_has_never_answered_is_ignored():
    with serving(2, has_gateway=False) as (c, _):
        n1 = c.nodes[0]
        ip_in(n1.ns, "route", "add", "default", "via", GATEWAY)
        assert_stays(n1, 8)
        assert not problems(n1)


@long
def test_an_ipv6_gateway_is_probed_by_neighbour_discovery():
    with serving(2, has_gateway=False) as (c, _):
        n1, n2 = c.nodes
        set_host(c, "fe80::99/64", True)
        for node in c.nodes:
            node.sh(f"ip addr add fd99::{node.number}/64 dev a nodad; ip route add default via fe80::99 dev a")
        await_gateway(c, "fe80::99")
        break_port(c, n1, "uplink")
        await_owner(c, n2)
        assert "gateway fe80::99 does not answer" in warnings(n2)[0]["text"]


@long
@pytest.mark.parametrize("hosts", [("10.77.0.1", "10.77.0.2"), ("fd77::1", "fd77::2")])
def test_one_answer_from_the_probe_hosts_is_enough(hosts):
    with serving(2) as (c, _):
        n1, n2 = c.nodes
        set_host(c, "fd99::fe/64", True)
        for host in hosts:
            set_host(c, host, True)
        for node in c.nodes:
            node.sh(f"ip addr add fd99::{node.number}/64 dev a nodad; ip route add default via fd99::fe")
        refused = n1.cli("resource", "set", "web-ip", "ProbeHosts=router.example", check=False)
        assert refused.returncode != 0 and "router.example" in refused.stderr
        n1.cli("resource", "set", "web-ip", f"ProbeHosts={','.join(hosts)}")
        ip_in(n1.ns, "route", "add", "blackhole", hosts[0])
        set_host(c, hosts[0] + ("/128" if ":" in hosts[0] else "/32"), False)
        assert_stays(n1, 8)
        assert not n1.status()["warnings"]
        family = "ip6" if ":" in hosts[1] else "ip"
        n1.exec("nft", "-f", "-", input=f"table inet cut {{\n chain in {{\n type filter hook input priority 0;\n {family} saddr {hosts[1]} drop\n }}\n}}\n")
        await_owner(c, n2)
        assert hosts[1] in warnings(n2)[0]["text"]
        never_twice(c, "10.99.1.100")


@long
def test_a_health_program_moves_the_group_only_to_a_healthy_node():
    with serving(2, has_gateway=False) as (c, _):
        n1, n2 = c.nodes
        (c.folder / "web-n1").write_text("exit 3")
        (c.folder / "web-n2").write_text("sleep 86399; true")
        before = generation(n1)
        n1.cli("group", "set", "web", f"HealthProgram=sh {c.folder}/$HOLDFAST_GROUP-$HOLDFAST_NODE", "HealthInterval=1")
        found = wait_for("both nodes report a failure", lambda: len(problems(n1)) == 2 and problems(n1), 30)
        assert "status 3" in found["n1"][0]["why"] and "after 1 s" in found["n2"][0]["why"]
        assert generation(n1) == before
        pids = ",".join(run("ip", "netns", "pids", n2.ns).stdout.split())
        assert run("ps", "-o", "args=", "-p", pids, check=False).stdout.count("sleep 86399") <= 1, "hung programs accumulate"
        (c.folder / "web-n1").write_text("no-such-command")
        wait_for("the cause is named", lambda: "a command was not found" in str(problems(n1)), 30)
        (c.folder / "web-n2").write_text("true")
        await_owner(c, n2, 30)
        n1.cli("group", "set", "web", "HealthProgram=")
        wait_for("the warning ends", lambda: not warnings(n1), 15)


@long
def test_an_owner_that_is_no_longer_a_possible_owner_still_checks_its_group():
    with serving(2, has_gateway=False) as (c, _):
        n1, n2 = c.nodes
        n1.cli("resource", "set", "web-srv", "PossibleOwners=n2")
        assert_stays(n1, 1)
        n1.cli("group", "set", "web", "HealthProgram=test $HOLDFAST_NODE != n1", "HealthInterval=1")
        await_owner(c, n2, 30)
