"""Runs a cluster from the programs in $HOLDFAST_BUILD. toolchain.sh calls this file, because its build has no test programs."""
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
from hfcluster import Cluster, wait_for  # noqa: E402
from scenario import holders, online_on  # noqa: E402

ADDRESS = "10.99.1.100"


def test_a_group_moves_and_fails_over():
    with Cluster(2) as cluster:
        n1, n2 = cluster.nodes
        n1.cli("group", "create", "web")
        n1.cli("resource", "create", "ip", "--group", "web", "--type", "ip-address", f"Address={ADDRESS}", "PrefixLength=24", "Network=a")
        n1.cli("resource", "create", "program", "--group", "web", "--type", "generic-program", "CommandLine=/bin/sleep 1000", "Dependencies=ip")
        n1.cli("group", "online", "web")
        if online_on(cluster, "web", n1) == "n1":
            n1.cli("group", "move", "web", "n2")
        wait_for("the group runs on n2", lambda: cluster.group_online("web", n1) == "n2", 30)
        # With an old glibc, Holdfast itself closes the descriptors of holdfastd in a new monitor.
        inherited = [os.readlink(path) for pid in n2.monitor_pids() for path in pathlib.Path(f"/proc/{pid}/fd").iterdir()]
        assert inherited and not [name for name in inherited if "replica" in name]
        n2.kill_service_and_monitors()
        wait_for("the group runs on n1", lambda: cluster.group_online("web", n1) == "n1", 60)
        wait_for("only n1 has the address", lambda: holders(cluster, ADDRESS) == ["n1"], 30)
