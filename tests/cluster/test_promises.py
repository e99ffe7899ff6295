"""Each promise of docs/internals/protocols/failover.md, after each way in which node n2 can leave."""
import signal

import pytest
from administration import create, start_all
from hfcluster import Cluster, wait_for

# name: (properties, first node, node while n2 is away, node after n2 is back, node after a restart of the cluster)
GROUPS = {
    "preferred": (["PreferredOwners=n2,n3"], "n2", "n3", "n3", "n2"),
    "failback": (["PreferredOwners=n2,n1", "AutoFailbackType=1"], "n2", "n1", "n2", "n2"),
    "db": (["PreferredOwners=n2,n3"], "n2", "n3", "n3", "n2"),
    "web": (["PreferredOwners=n2,n1", "Dependencies=db"], "n2", "n1", "n1", "n1"),
    "dns1": (["AntiAffinityClassNames=dns"], "n1", "n1", "n1", "n1"),
    "dns2": (["AntiAffinityClassNames=dns", "PreferredOwners=n2,n1"], "n2", "n3", "n3", "n2"),
    "failed": (["PreferredOwners=n2,n1", "FailoverThreshold=0"], "n2", "n1", "n1", "n1"),
}
AWAY, BACK, RESTARTED = 2, 3, 4


def set_up(cluster):
    n1, starts, script = cluster.nodes[0], cluster.folder / "starts", cluster.folder / "service"
    script.write_text(f"""#!/bin/sh
case $1 in
start) test $2 != db || sleep 1; echo $2 >>{starts}; touch /run/$2.runs;;
stop) rm -f /run/$2.runs;;
status) test -e /run/$2.runs || exit 3;;
esac
""")
    script.chmod(0o755)
    n1.cli("cluster", "set", "ClusterEnforcedAntiAffinity=1")
    for name, (properties, node, *_) in GROUPS.items():
        n1.cli("group", "create", name, "PersistentState=0", *properties)
        create(n1, name, name, "script", f"Script={script}", f"Arguments={name}", "RestartThreshold=0")
        n1.cli("group", "online", name, "--node", node)
    n1.cli("resource", "fail", "failed")
    wait_for("the group fails", lambda: n1.json("db", "get", "groups/failed").get("Failed"))
    starts.write_text("")
    return starts


def wait_placed(cluster, column, timeout):
    def misplaced():
        return {group["name"]: group["owner"] for group in cluster.nodes[0].status()["groups"]
                if (group["state_text"], group["owner"]) != ("Online", GROUPS[group["name"]][column])}

    try:
        wait_for("every group is on its node", lambda: not misplaced(), timeout, every=0.5)
    finally:
        print(misplaced())


@pytest.mark.parametrize("how", ["stop", *(pytest.param(how, marks=pytest.mark.long) for how in ("power cut", "drain", "shutdown", "blackout"))])
def test_promises(how):
    with Cluster(3, journals=True) as c:
        n1, n2, _ = c.nodes
        starts = set_up(c)
        if how in ("shutdown", "blackout"):
            if how == "shutdown":
                n1.cli("cluster", "shutdown", "--yes")
            for node in c.nodes:
                node.process.wait(30) if how == "shutdown" else node.signal_service(signal.SIGSTOP)
            for node in c.nodes:
                node.power_loss()
            start_all(c, [n1])
            n2.power_on()
            wait_placed(c, RESTARTED, 90)
        else:
            {"stop": n2.stop, "power cut": n2.power_loss, "drain": lambda: n1.cli("node", "pause", "n2", "--drain")}[how]()
            wait_placed(c, AWAY, 30)
            n1.cli("node", "resume", "n2") if how == "drain" else n2.power_on()
            wait_placed(c, BACK, 90)
        assert [name for name in starts.read_text().split() if name in ("db", "web")] == ["db", "web"]
        assert ("Departures" in n1.json("db", "get", "nodes/2")) == (how == "power cut")
