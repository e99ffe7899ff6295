"""Related groups and parallel groups, with programs that log their starts and stops."""
import json

import pytest
from administration import create, local, wait_warning
from hfcluster import Cluster, wait_for

pytestmark = pytest.mark.long


class Services:
    """Each start and stop takes a second, so that a wrong order shows in the log."""

    def __init__(self, cluster):
        self.cluster, self.log, self.script = cluster, cluster.folder / "order", cluster.folder / "service"
        self.script.write_text(f"""#!/bin/sh
node=n$(ip -4 -br address show dev a | cut -d/ -f1 | cut -d. -f4)
case $1 in
start) test ! -e /run/$2.broken || exit 1
       echo "starting $2 $node" >>{self.log}; sleep 1; touch /run/$2.runs; echo "started $2 $node" >>{self.log};;
stop) test -e /run/$2.runs || exit 0
      echo "stopping $2 $node" >>{self.log}; sleep 1; rm /run/$2.runs; echo "stopped $2 $node" >>{self.log};;
status) test -e /run/$2.runs || exit 3;;
esac
""")
        self.script.chmod(0o755)
        self.log.write_text("")

    def add(self, name, *properties, node=None):
        n1 = self.cluster.nodes[0]
        n1.cli("group", "create", name, "PersistentState=0", *properties)
        create(n1, name, name, "script", f"Script={self.script}", f"Arguments={name}", "RestartThreshold=0")
        n1.cli("group", "online", name, *(["--node", node] if node else []))

    def await_owners(self, seen_by, timeout=60, **owners):
        wait_for(f"the groups are online on {owners}",
                 lambda: all(self.cluster.group_online(group, seen_by) == owner for group, owner in owners.items()), timeout, every=0.3)

    def take(self, *names):
        """Returns the log lines of these services since the last call."""
        lines = self.log.read_text().splitlines()
        self.log.write_text("")
        return [line for line in lines if line.split()[1] in names]


def start(name, node):
    return [f"starting {name} {node}", f"started {name} {node}"]


def stop(name, node):
    return [f"stopping {name} {node}", f"stopped {name} {node}"]


def test_sap_central_services():
    with Cluster(2, journals=True) as c:
        n1, n2 = c.nodes
        services = Services(c)
        services.add("ascs", node="n1")
        services.add("ers", "PreferApartFrom=ascs")
        services.await_owners(n1, ascs="n1", ers="n2")
        services.take()

        n1.cli("group", "move", "ascs", "n2", "--yes")
        services.await_owners(n1, 120, ascs="n2", ers="n1")
        assert services.take("ascs", "ers") == stop("ascs", "n1") + start("ascs", "n2") + stop("ers", "n2") + start("ers", "n1")

        n2.power_loss()
        services.await_owners(n1, ascs="n1", ers="n1")
        wait_warning(n1, "should run apart")
        assert "PreferApartFrom" in n1.cli("why", "group", "ers").stdout
        assert services.take("ascs", "ers") == start("ascs", "n1")

        n2.power_on()
        services.await_owners(n1, 120, ascs="n1", ers="n2")
        assert services.take("ascs", "ers") == stop("ers", "n1") + start("ers", "n2")


def test_application_requires_database():
    with Cluster(3, journals=True) as c:
        n1, n2, n3 = c.nodes
        services = Services(c)
        services.add("db", "PreferredOwners=n2,n3", node="n3")
        services.add("app", "Requires=db", node="n1")
        services.take()

        assert "group 'app' would restart" in n1.cli("whatif", "--move", "db=n2").stdout
        n1.cli("group", "move", "db", "n2", "--yes")
        services.await_owners(n1, db="n2", app="n1")
        assert services.take("db", "app") == stop("app", "n1") + stop("db", "n3") + start("db", "n2") + start("app", "n1")

        n2.power_loss()
        services.await_owners(n1, db="n3", app="n1")
        wait_for("the application has restarted", lambda: "started app n1" in services.log.read_text())
        order = services.take("db", "app")
        assert sorted(order[:-2]) == sorted(stop("app", "n1") + start("db", "n3")) and order[-2:] == start("app", "n1")

        n2.power_on()
        c.wait_members(c.nodes, 60)
        services.add("backup", "SameNodeAs=db")
        services.await_owners(n1, db="n3", app="n1", backup="n3")
        assert "n1" in local(n1, "group", "drill", "backup").stdout
        assert services.take("db", "app") == []

        n3.stop()
        services.await_owners(n1, db="n2", app="n1", backup="n2")
        assert services.take("db", "app") == stop("app", "n1") + stop("db", "n3") + start("db", "n2") + start("app", "n1")

        n1.cli("cluster", "shutdown", "--yes")
        assert services.take("db", "app") == stop("app", "n1") + stop("db", "n2")


def test_parallel_group(tmp_path):
    with Cluster(3, journals=True) as c:
        n1, n2, n3 = c.nodes
        services = Services(c)
        services.add("cache", "Parallel=1")
        assert sorted(services.take("cache")) == sorted(line for node in c.nodes for line in start("cache", node.name))
        services.add("app", "Requires=cache", "PreferredOwners=n2,n3", node="n2")
        assert [group["group"] for group in json.loads(local(n1, "group", "drill", "--json").stdout)["groups"]] == ["app", "cache"]
        services.take()

        n2.sh("touch /run/cache.broken")
        n1.cli("resource", "fail", "cache@n2")
        services.await_owners(n1, app="n3")
        assert all(line.endswith("n2") for line in services.take("cache"))
        assert "cache@n2" in n1.cli("why", "group", "cache").stdout

        n2.power_loss()
        c.wait_members([n1, n3])
        n2.power_on()
        c.wait_members(c.nodes, 60)
        services.await_owners(n1, **{"cache@n2": "n2", "app": "n3"})
        assert services.take("cache", "app") == start("cache", "n2")

        exported = n1.json("cluster", "export")
        assert list(exported["groups"]) == list(exported["resources"]) == ["app", "cache"]
        exported["resources"]["cache"]["PossibleOwners"] = ["n1", "n2"]
        (tmp_path / "file").write_text(json.dumps(exported))
        n1.cli("apply", str(tmp_path / "file"), "--yes")
        wait_for("the instance is deleted", lambda: "cache@n3" not in [group["name"] for group in n1.json("group", "list")])
        services.await_owners(n1, app="n2")
        assert [line for line in services.take("cache", "app") if line.endswith("n3")] == stop("app", "n3") + stop("cache", "n3")

        (tmp_path / "database").write_text(n1.cli("db", "export").stdout)
        n1.cli("db", "import", str(tmp_path / "database"))
        n1.cli("node", "pause", "n2", "--drain")
        services.await_owners(n1, **{"cache@n2": "n2", "app": "n1"})
        services.take()

        n1.cli("group", "offline", "cache")
        assert [line for line in services.take("cache", "app") if line.endswith("n1")] == stop("app", "n1") + stop("cache", "n1")
        n1.cli("group", "offline", "app")
        n1.cli("group", "delete", "cache", "--force", "--yes")
        assert [group["name"] for group in n1.json("group", "list")] == ["app"]
