"""A node without the right checkpoint.key is not ready for a resource with checkpointed files, and does not keep its group."""
import pytest
from hfcluster import Cluster, wait_for


def start_app(c):
    n1 = c.nodes[0]
    (c.folder / "settings").write_text("port = 5432\n")
    n1.start_app(f"CheckpointFiles={c.folder}/settings", "RestartThreshold=0")
    n1.cli("group", "set", "app", "PreferredOwners=" + ",".join(node.name for node in c.nodes))
    n1.cli("group", "move", "app", "n1")
    wait_for("the files are stored", lambda: n1.json("checkpoint", "list")[0]["versions"])
    return c.nodes[1].folder / "etc/tls/checkpoint.key"


def problems_of_n2(c):
    return [problem["why"] for problem in c.nodes[0].json("node", "show", "n2")["obstacles"] if problem["resource"] == "app"]


def test_a_planned_move_goes_back():
    with Cluster(2) as c:
        n1 = c.nodes[0]
        start_app(c).write_text("ab" * 32 + "\n")
        assert "encrypted with key" in n1.cli("--config", str(n1.config), "group", "drill", check=False).stdout
        done = n1.cli("group", "move", "app", "n2", "--force", check=False)
        assert done.returncode == 1 and "encrypted with key" in done.stderr and c.group_online("app", n1) == "n1", done


@pytest.mark.long
def test_the_status_follows_the_key_file():
    with Cluster(2) as c:
        key = start_app(c)
        right = key.read_text()
        for damage, cause in (lambda: key.write_text("ab" * 32 + "\n"), "encrypted with key"), (key.unlink, "checkpoint.key"):
            damage()
            assert cause in wait_for("n2 is not ready", lambda: problems_of_n2(c), 20)[0]
            assert c.nodes[0].status()["health"]["services"][0]["state"] != "protected"
            key.write_text(right)
            wait_for("n2 is ready", lambda: not problems_of_n2(c), 20)


@pytest.mark.long
def test_the_third_node_takes_over():
    with Cluster(3) as c:
        start_app(c).write_text("ab" * 32 + "\n")
        c.nodes[0].power_loss()
        wait_for("n3 runs the group", lambda: c.group_online("app", c.nodes[2]) == "n3", 40)


@pytest.mark.long
def test_the_last_node_starts_the_group_when_it_gets_the_key():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        key = start_app(c)
        right = key.read_text()
        key.write_text("ab" * 32 + "\n")
        n1.power_loss()
        wait_for("the start has failed", lambda: n2.json("group", "show", "app")["state_text"] == "Failed" and n2.json("node", "show", "n2")["obstacles"], 40)
        key.write_text(right)
        wait_for("n2 runs the group", lambda: c.group_online("app", n2) == "n2", 30)
