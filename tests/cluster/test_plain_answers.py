"""The texts that an administrator reads after a typo or a failure."""
from __future__ import annotations

import pathlib
import re

from hfcluster import Cluster, ip_in, wait_for

TEMPLATE = pathlib.Path(__file__).parents[2] / "packaging/templates/postgresql.toml"
WWN = "6001405a29669255cbad6c3a4a7f935f"


def test_typos_are_named(tmp_path):
    (tmp_path / "versions/15").mkdir(parents=True)
    template = tmp_path / "postgresql.toml"
    template.write_text(TEMPLATE.read_text().replace('"/usr/lib/postgresql"', f'"{tmp_path}/versions"'))
    with Cluster(1) as cluster:
        node = cluster.nodes[0]
        create = ("group", "create", "db", "--yes", "--template", str(template), "Version=51", f"Device=0x{WWN}")
        assert "Replace 'Adress'" in node.cli(*create, "Adress=192.0.2.80", check=False).stderr
        warnings = node.cli(*create, "Address=192.0.2.80").stderr
        assert f"No node sees disk naa.{WWN}" in warnings and "Version=51 is not installed" in warnings
        disk = next(it for it in node.json("disk", "list")["disks"] if it["resource"] == "db-disk")
        assert (disk["identity"], disk["nodes"], disk["empty"]) == (f"naa.{WWN}", [], False)
        assert "no attached disk" in node.cli("resource", "set", "db-disk", f"Device={WWN[-6:]}", check=False).stderr
        why = node.cli("why", "group", "db").stdout
        assert why.startswith("Group 'db' is offline on purpose") and why.count("holdfast group online db") == 1, why
        assert not re.search(r"Owner \d|PersistentState", why), why
        assert "holdfast why group db" in node.cli("why", "db", check=False).stderr
        assert "its group 'db'" in node.cli("group", "online", "db-disk", check=False).stderr
        node.cli("resource", "online", "db-disk", check=False)
        wait_for("the failure", lambda: node.json("why", "group", "db")["state"] == "Failed")
        why = node.cli("why", "group", "db").stdout
        assert why.count("Check the WWN") == 1 and re.search(r"n1 +no ", why), why


def test_epochs_need_verbose_and_a_failure_appears_once():
    with Cluster(2) as cluster:
        cluster.nodes[0].start_app()
        owner = cluster.node(cluster.group_online("app", cluster.nodes[0]))
        other = next(node for node in cluster.nodes if node is not owner)
        owner.cli("resource", "fail", "app")
        for node in owner, other:
            wait_for("the restart", lambda: re.search(r"(?s)app: Failed.*app: Online\b", node.cli("events").stdout))
            assert node.cli("events").stdout.count("app: Failed") == 1
        owner.power_loss()
        wait_for("the failover", lambda: cluster.group_online("app", other) == other.name)
        for verb in "events", "postmortem":
            text = other.cli(verb).stdout
            assert f"{owner.name} was not heard" in text and not re.search(r"epoch|\d us\b", text), text
            assert "epoch" in other.cli(verb, "--verbose").stdout


def test_the_packet_size_to_a_node_outside_the_cluster_is_checked():
    with Cluster(2) as cluster:
        n1, n2 = cluster.nodes
        n2.stop()
        cluster.wait_members([n1])
        ip_in(n1.ns, "link", "set", "dev", "a", "mtu", "9000")
        report = n1.cli("--config", str(n1.config), "cluster", "check", "--json", check=False, timeout=200).stdout
        assert "1500 bytes do not reach n2 on network 'a'" in report
