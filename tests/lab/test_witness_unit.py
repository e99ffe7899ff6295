"""Witnesses on two nodes and a LUN of the Linux target, with holdfast-witness in its systemd unit."""

from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True}


def test_the_witness_on_a_node_survives_a_power_cut_and_outlasts_holdfastd(lab):
    cluster = LabCluster.formed(lab)
    first, second = cluster.nodes

    def all_are_current():
        return [witness["state"] for witness in cluster.status(second)["quorum"]["witnesses"]] == ["current"] * 3

    first.check(f"holdfast --yes quorum set node:{first.name} node:{second.name} {cluster.quorum}", timeout=120)
    cluster.wait("all witnesses are current", all_are_current)
    assert first.check("stat -c %u /proc/$(systemctl show -P MainPID holdfast-witness)").strip() != "0"
    first.check("holdfast group create g")
    first.check("holdfast resource create p --group g --type generic-program 'CommandLine=/bin/sleep 100000'")
    first.check(f"holdfast group online g --node {first.name}", timeout=90)

    first.power_cut()
    assert cluster.wait_owner(second, "g", other_than=first) is second
    first.boot()
    cluster.wait_member(first)
    cluster.wait("the witness has kept its data", all_are_current)

    lab.storage.power_cut()
    first.check("systemctl stop holdfastd", timeout=90)
    second.check("holdfast db set apps/shop Written=yes", timeout=60)
    assert cluster.wait_owner(second, "g") is second
