"""A name in a real name server (BIND), which takes signed updates only."""
from __future__ import annotations

import pytest
from hfcluster import wait_for
from name_server import SERVER, asked, bind
from scenario import online_on


@pytest.fixture
def name_server(three):
    with bind(three) as key:
        yield key


def test_a_name_follows_its_group(three, name_server):
    first = three.nodes[0]
    first.cli("group", "create", "db")
    for number in 1, 2:
        first.cli("resource", "create", f"ip{number}", "--group", "db", "--type", "ip-address", f"Address=10.99.1.{120 + number}", "Network=a")
    first.cli("resource", "create", "name", "--group", "db", "--type", "network-name", "Name=db.cluster.test", f"DnsServer={SERVER}",
              f"KeyFile={name_server}", "RequireDNS=1", "Dependencies=ip1,ip2")
    first.cli("resource", "create", "program", "--group", "db", "--type", "generic-program", "UseNetworkName=1", "Dependencies=name",
              f"CommandLine=sh -c 'hostname >{three.folder}/host; exec sleep 1000'")
    first.cli("group", "online", "db")
    owner = online_on(three, "db", first, 30)
    assert asked(three, "db.cluster.test") == {"10.99.1.121", "10.99.1.122"}
    assert asked(three, "10.99.1.121", "PTR") == {"db.cluster.test."}
    assert (three.folder / "host").read_text() == "db\n"
    assert three.node(owner).exec("hostname").stdout != "db\n", "the machine keeps its own"
    # One address less: the name knows.
    first.cli("group", "offline", "db")
    first.cli("resource", "set", "name", "Dependencies=ip1")
    first.cli("group", "online", "db")
    online_on(three, "db", first, 30)
    assert asked(three, "db.cluster.test") == {"10.99.1.121"}


def test_a_name_server_that_refuses(three, name_server):
    """Nobody loses a service over it, unless that was asked for."""
    hosts = three.folder / "hosts"
    hosts.write_text("127.0.0.1 localhost\n")
    first = three.nodes[0]
    first.cli("group", "create", "db")
    first.cli("resource", "create", "ip", "--group", "db", "--type", "ip-address", "Address=10.99.1.121", "Network=a")
    first.cli("resource", "create", "name", "--group", "db", "--type", "network-name", "Name=db.cluster.test", f"DnsServer={SERVER}",
              f"HostsFile={hosts}", "Dependencies=ip")
    first.cli("group", "online", "db")
    online_on(three, "db", first, 30)
    message = lambda: next(r["message"] for r in first.status()["resources"] if r["name"] == "name")  # noqa: E731
    assert "REFUSED" in str(first.status()["warnings"])
    assert hosts.read_text() == "127.0.0.1 localhost\n10.99.1.121 db.cluster.test db  # holdfast: name\n"
    first.cli("group", "offline", "db")
    first.cli("resource", "set", "name", "RequireDNS=1", "RestartAction=0")
    first.cli("group", "online", "db", check=False)
    state = lambda: next(r["state_text"] for r in first.status()["resources"] if r["name"] == "name")  # noqa: E731
    wait_for("it fails", lambda: state() == "Failed", 30)
    assert "did not accept db.cluster.test" in message()


def test_a_name_leaves_nothing_behind(three, name_server):
    """Renamed, with another address, deleted: what no resource stands for any more is gone, on every node that had it."""
    hosts = three.folder / "hosts"
    hosts.write_text("127.0.0.1 localhost\n")
    first = three.nodes[0]

    def names(kind: str, *of: str) -> list[set[str]]:
        return [asked(three, name, kind) for name in of]

    def settle(what: str, name: str, address: str, *gone: tuple[str, str]) -> None:
        first.cli("group", "online", "db")
        online_on(three, "db", first, 30)
        assert names("A", name) == [{address}] and names("PTR", address) == [{f"{name}."}], what
        for old_name, old_address in gone:
            wait_for(f"{what}: {old_name} is gone", lambda: not asked(three, old_name), 20)  # noqa: B023
            wait_for(f"{what}: {old_address} is gone", lambda: not asked(three, old_address, "PTR"), 20)  # noqa: B023
        short = name.split(".")[0]
        wait_for(f"{what}: the hosts file", lambda: hosts.read_text() == f"127.0.0.1 localhost\n{address} {name} {short}  # holdfast: name\n", 20)

    first.cli("group", "create", "db")
    first.cli("resource", "create", "ip", "--group", "db", "--type", "ip-address", "Address=10.99.1.121", "Network=a")
    first.cli("resource", "create", "name", "--group", "db", "--type", "network-name", "Name=db.cluster.test", f"DnsServer={SERVER}",
              f"KeyFile={name_server}", "RequireDNS=1", f"HostsFile={hosts}", "Dependencies=ip")
    settle("made", "db.cluster.test", "10.99.1.121")
    first.cli("group", "offline", "db")
    assert names("A", "db.cluster.test") == [{"10.99.1.121"}], "the name goes where the group goes"
    first.cli("resource", "set", "ip", "Address=10.99.1.122")
    settle("another address", "db.cluster.test", "10.99.1.122", ("nobody.cluster.test", "10.99.1.121"))
    first.cli("group", "offline", "db")
    first.cli("resource", "set", "name", "Name=shop.cluster.test")
    first.cli("resource", "set", "ip", "Address=10.99.1.123")
    settle("renamed", "shop.cluster.test", "10.99.1.123", ("db.cluster.test", "10.99.1.122"))
    # Made anew under another name of its own, with the same records: they stay.
    first.cli("group", "offline", "db")
    first.cli("resource", "delete", "name")
    first.cli("resource", "create", "name2", "--group", "db", "--type", "network-name", "Name=shop.cluster.test", f"DnsServer={SERVER}",
              f"KeyFile={name_server}", "RequireDNS=1", f"HostsFile={hosts}", "Dependencies=ip")
    first.cli("group", "online", "db")
    online_on(three, "db", first, 30)
    wait_for("the entry of the first one is gone", lambda: hosts.read_text().count("shop.cluster.test") == 1, 20)
    assert names("A", "shop.cluster.test") == [{"10.99.1.123"}] and names("PTR", "10.99.1.123") == [{"shop.cluster.test."}]
    # The whole group goes, after every service has started anew.
    first.cli("group", "offline", "db")
    for node in three.nodes:
        node.stop()
        node.start()
        three.wait_members(three.nodes, 60)
    first.cli("group", "delete", "db", "--force", "--yes")
    wait_for("nothing is left", lambda: not asked(three, "shop.cluster.test") and not asked(three, "10.99.1.123", "PTR"), 20)
    wait_for("nor in the hosts file", lambda: hosts.read_text() == "127.0.0.1 localhost\n", 20)


def test_a_machine_that_leaves_forgets_the_names(three):
    hosts = three.folder / "hosts"
    hosts.write_text("127.0.0.1 localhost\n")
    first, _, last = three.nodes
    first.cli("group", "create", "db")
    first.cli("resource", "create", "ip", "--group", "db", "--type", "ip-address", "Address=10.99.1.121", "Network=a")
    first.cli("resource", "create", "name", "--group", "db", "--type", "network-name", "Name=db.cluster.test", f"DnsServer={SERVER}",
              "UpdateTimeout=1000", f"HostsFile={hosts}", "Dependencies=ip")
    first.cli("group", "online", "db")
    online_on(three, "db", first, 60)
    assert "db.cluster.test" in hosts.read_text()
    last.stop()
    online_on(three, "db", first, 60)  # The nodes share the file, so a new owner must have written it first.
    said = last.cli("cluster", "destroy", "--yes", "--config", str(last.config)).stdout
    assert f"db.cluster.test in {hosts}" in said, said
    assert hosts.read_text() == "127.0.0.1 localhost\n"


@pytest.mark.long
def test_records_converge_on_the_configuration(three, name_server):
    first = three.nodes[0]

    def converges(name, *addresses):
        wait_for(f"{name} has {addresses}", lambda: asked(three, name) == {f"10.99.1.{last}" for last in addresses}, 60)

    def rename(name):
        first.cli("resource", "set", "name", f"Name={name}")
        first.cli("resource", "restart", "name")

    def withdrawals():
        return first.json("db", "list", "cluster").get("cluster/DnsWithdrawals")

    first.cli("group", "create", "db")
    for number in 1, 2:
        first.cli("resource", "create", f"ip{number}", "--group", "db", "--type", "ip-address", f"Address=10.99.1.{120 + number}", "Network=a")
    first.cli("resource", "create", "name", "--group", "db", "--type", "network-name", "Name=db.cluster.test", f"DnsServer={SERVER}",
              f"KeyFile={name_server}", "UpdateTimeout=2000", "Dependencies=ip1|ip2")
    converges("db.cluster.test", 121, 122)
    assert "also stop" not in first.cli("resource", "offline", "ip1").stdout
    converges("db.cluster.test", 122)
    first.cli("resource", "set", "ip1", "Address=10.99.1.123")
    first.cli("resource", "online", "ip1")
    converges("db.cluster.test", 122, 123)

    rename("DB.cluster.test")
    wait_for("no withdrawal is left", lambda: not withdrawals(), 60)
    assert len(asked(three, "db.cluster.test")) == 2

    # The DNS server is unreachable during a rename, and every node restarts before it returns.
    for node in three.nodes:
        node.sh("nft 'add table inet dns; add chain inet dns out { type filter hook output priority 0; }; add rule inet dns out th dport 53 reject'")
    rename("shop.cluster.test")
    assert "is not registered" in str(first.status()["warnings"])
    wait_for("the withdrawal is stored", withdrawals)
    for node in three.nodes:
        node.stop()
        node.start()
        three.wait_members(three.nodes, 60)
    for node in three.nodes:
        node.sh("nft delete table inet dns")
    converges("shop.cluster.test", 122, 123)
    converges("db.cluster.test")
    wait_for("the warning is gone", lambda: "is not registered" not in str(first.status()["warnings"]) and not withdrawals(), 60)
