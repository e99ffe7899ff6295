"""The hosts before and after `holdfast setup`. Interrupted and uninterrupted runs must have this same result."""
import json

from holdfast_lab import servers

SERVERS = {"servers": True, "product": True, "storage_nets": ("front", "back"), "node_memory": 1536, "clock_divisor": 6}


def prepare_servers(lab, nodes):
    """Leaves the nodes as the installation of the packages does."""
    servers.allow_ssh(lab, nodes)
    servers.install_module(lab, nodes)
    lab.each(lambda node: node.check("systemctl enable --no-reload multipathd && systemctl start multipathd", timeout=300), nodes)


def check_cluster(lab, names):
    """Checks the cluster of the first nodes, which uses LUN 0 and LUN 1."""
    nodes = lab.nodes[:len(names)]
    status = json.loads(nodes[0].check("holdfast --json status", timeout=120))
    assert [(node["id"], node["name"], node["state_text"]) for node in status["nodes"]] == [(at, name, "Up") for at, name in enumerate(names, 1)]
    witnesses = [f"node:{name}" for name in names] + [f"/dev/disk/by-id/wwn-0x{lab.storage.luns[0].naa}"]
    assert sorted(witness["device"] for witness in status["quorum"]["witnesses"]) == sorted(witnesses[:3])
    for node, listed in zip(nodes, status["nodes"]):
        assert listed["addresses"] == [f"{net}={node.ip(net)}" for net in ("front", "back")]
        assert {"watchdog", "write-gate"} <= set(listed["protection_codes"])
        node.check("systemctl is-enabled holdfastd && grep -rx softdog /etc/modules-load.d", timeout=120)
        assert node.check(f"iscsiadm -m node -T {lab.storage.iqn}").count("node.startup = automatic") == 2
        assert [line.split()[3] for line in node.check("iscsiadm -m session").splitlines()] == [lab.storage.iqn] * 2
        node.wait("multipath has all paths", "test $(multipathd show maps raw format %N | grep -cx 2) = 2", 300, 5)
        maps = node.check("multipathd show maps raw format '%w %N %Q'", timeout=120)
        assert sorted(line.split() for line in maps.splitlines()) == sorted([f"3{lun.naa}", "2", "on"] for lun in lab.storage.luns[:2])
