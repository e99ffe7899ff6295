"""What would keep a node from taking a group is known before it has to."""
from __future__ import annotations

import json

from hfcluster import Cluster, Node, ip_in, run, wait_for
from scenario import make_group


def warnings(node: Node) -> str:
    return "\n".join(node.status()["warnings"])


def drill(node: Node, group: str) -> tuple[int, dict]:
    """Exit status, and the answer of each node."""
    done = node.cli("--config", str(node.config), "group", "drill", group, check=False)
    return done.returncode, {line.split()[0]: " ".join(line.split()[1:]) for line in done.stdout.splitlines()[2:]}


def test_a_node_that_could_not_take_a_group_is_named_and_avoided():
    with Cluster(3) as c:
        n1, n2, n3 = c.nodes
        address = make_group(c, "web", 77)
        n1.cli("group", "move", "web", "n1", check=False, hold=False)  # it may be there
        assert drill(n1, "web") == (0, {"n1": "owner", "n2": "yes", "n3": "yes"})
        ip_in(n2.ns, "addr", "add", f"{address}/24", "dev", "b")  # as somebody has configured it for good
        status, said = drill(n1, "web")
        assert status == 1 and said["n3"] == "yes"
        assert "is configured on this node outside Holdfast" in said["n2"]
        # The timers of all nodes run at the same moment.
        weekly = [n.cli("--config", str(n.config), "group", "drill", "--scheduled").stdout for n in c.nodes]
        assert [text for text in weekly if text] == [weekly[0]] and "node n2 could not take group 'web'" in weekly[0], weekly
        wait_for("the status says so", lambda: "node 'n2' cannot run 'web': address" in warnings(n1), 30)
        n1.power_loss()
        wait_for("another node takes it", lambda: c.group_online("web", n3) == "n3", 15)
        ip_in(n2.ns, "addr", "del", f"{address}/24", "dev", "b")
        wait_for("it is forgotten", lambda: "cannot run" not in warnings(n3), 40)


def test_a_node_whose_disk_is_full_says_so_and_takes_groups():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        make_group(c, "web", 77)
        n2.stop()
        state = n2.folder / "state"
        run("mount", "-t", "tmpfs", "-o", "size=64k", "none", str(state))
        try:
            (state / "full").write_bytes(b"x" * (64 << 10))
            n2.start()
            c.wait_members(c.nodes)
            wait_for("the status says so", lambda: f"node 'n2': the file system of {state} is full" in warnings(n1), 30)
            n1.power_loss()
            wait_for("it takes the group", lambda: c.group_online("web", n2) == "n2", 15)
            n2.stop()
        finally:
            run("umount", "-l", str(state))


def test_the_check_finds_nothing_in_a_sound_cluster_and_names_what_is_planted():
    with Cluster(3) as c:
        n1, n2, n3 = c.nodes
        address = make_group(c, "web", 77)
        n1.cli("group", "move", "web", "n1")

        def check() -> tuple[int, dict]:
            done = n1.cli("--config", str(n1.config), "cluster", "check", "--json", "--html", str(c.folder / "report.html"), check=False)
            return done.returncode, json.loads(done.stdout)

        status, report = check()
        assert (status, report["findings"]) == (0, [])
        n2.block(n3, nets=("b",))
        ip_in(n3.ns, "addr", "add", f"{address}/24", "dev", "b")

        def found() -> set[tuple[str, str]]:
            status, report = check()
            assert status == 1
            return {(finding["node"], finding["item"]) for finding in report["findings"]}

        wait_for("both are named", lambda: found() == {("n2", "networks"), ("n3", "takeover")}, 20)
        assert "no heartbeats from n3" in (c.folder / "report.html").read_text()
        n3.stop()
        wait_for("a node that is down", lambda: found() == {("n3", "service")}, 20)
