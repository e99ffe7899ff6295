"""PostgreSQL, set up by the guides, outlives an array that boots late or pauses."""
import json
import time

import pytest
from first_cluster import ADDRESS, UNIT, admit_client
from holdfast_lab import config
from holdfast_lab.cluster import Client, LabCluster
from manual import MANUAL_CLUSTER, MANUAL_SETUP, PINGS, Reader

LAB = {"nodes": 2, "servers": True, "storage_nets": ("front", "back"), "luns": (64, 512), "node_memory": 1536}
GUIDES = (
    ("first-cluster.md", (PINGS,)),
    (MANUAL_SETUP, MANUAL_CLUSTER),
    ("storage.md", ("Pauses of the array",)),
    (MANUAL_SETUP, ("Prepare the nodes for PostgreSQL", "Move PostgreSQL to the shared disk")),
)
#: Seconds that the status may lag behind an emulated machine.
STATUS_DELAY = 20


@pytest.fixture(scope="module")
def cluster(lab, deb):
    for node in lab.nodes:
        node.put(f"/root/{deb.name}", deb)
    reader = Reader(lab)
    for page, sections in GUIDES:
        for section in sections:
            reader.follow(page, section)
            if section == "Create the cluster":  # On a busy host, frequent heartbeats leave an emulated machine no time for its services.
                lab.nodes[0].check("holdfast cluster set HeartbeatIntervalMs=250", timeout=60)
    made = LabCluster(lab)
    made.address = ADDRESS
    admit_client(lab, owner(made))
    return made


def owner(cluster):
    """The guides call the nodes n1 and n2."""
    def online():
        (group,) = cluster.status(cluster.nodes[0])["groups"]
        return group["state_text"] == "Online" and cluster.nodes[int(group["owner"][1:]) - 1]

    return cluster.wait("the group is online", online, 300)


def writer(cluster, tmp_path, figures, what):
    # A client that reconnects every second would fill the server with waiting sessions during a pause.
    return Client(cluster, tmp_path / "acknowledged", figures, what, "postgres_client.py", 5432, ["--io-timeout", "30"])


def failed_logins(cluster, node):
    return [warning["text"] for warning in cluster.status(node)["warning_details"] if warning["code"] == "login-failed"]


def test_the_array_boots_five_minutes_after_the_servers(lab, cluster, tmp_path, figures):
    with writer(cluster, tmp_path, figures, "power failure of all machines") as client:
        for machine in lab.machines:
            machine.power_cut()
        array_starts = time.monotonic() + 300
        lab.start(lab.nodes, timeout=400)
        for node in lab.nodes:
            node.wait("the logins of the boot have failed", "systemctl is-failed open-iscsi", 300, 5)
            (text, *_) = cluster.wait("the status names the login", lambda: failed_logins(cluster, node))  # noqa: B023
            assert "the quorum LUN" in text and lab.storage.iqn in text
            assert "unknown from this node" in node.check("holdfast status")
        time.sleep(max(0, array_starts - time.monotonic()))
        lab.storage.boot()
        returned = time.monotonic()
        owner(cluster)
        seconds = time.monotonic() - returned
        figures(f"the group was online {seconds:.0f} s after the array")
        assert seconds < config.patient(90)
        client.progress()
    assert "mpath" in owner(cluster).check("lsblk --inverse --output TYPE $(findmnt --noheadings --output SOURCE /srv/db)")
    for node in lab.nodes:
        cluster.wait("the warning ends", lambda: not failed_logins(cluster, node))  # noqa: B023
    Reader(lab).follow("first-cluster.md", PINGS)  # The lab's target forgets its settings at a boot.


def running(node):
    """Returns the process id of PostgreSQL, and whether the file system and the address are present. Does not touch the disk."""
    pid, mounts, addresses = node.check(f"systemctl show --value -p MainPID {UNIT}; grep -c ' /srv/db ' /proc/mounts; "
                                        "ip -o address | grep -c 10.77.1.80/; true").split()
    return {"systemd-unit": int(pid), "filesystem": int(mounts), "ip-address": int(addresses)}


def pause(cluster, seconds):
    """Pauses the array, and compares the status on each node with the machines."""
    wrong_since = {}
    cluster.lab.storage.freeze()
    try:
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            facts = [running(node) for node in cluster.nodes]
            wrong = {}
            for node in cluster.nodes:
                status = cluster.status(node)
                for resource in status["resources"]:
                    if resource["type"] not in facts[0]:
                        continue
                    runs = any(fact[resource["type"]] for fact in facts)
                    if resource["state_text"] in ("Unknown", "Offline" if runs else "Online"):
                        key = node.name, resource["name"]
                        wrong[key] = wrong_since.get(key, time.monotonic())
                        assert time.monotonic() - wrong[key] < config.patient(STATUS_DELAY), f"{facts}\n{json.dumps(status, indent=1)}"
            wrong_since = wrong
            time.sleep(max(0, min(3, end - time.monotonic())))
    finally:
        cluster.lab.storage.thaw()


def test_the_array_pauses(cluster, tmp_path, figures):
    node = owner(cluster)
    for each in cluster.nodes:
        each.wait("multipath queues writes", "test $(multipath -ll | grep -c queue_if_no_path) = 2", 120)
    before = running(node)
    with writer(cluster, tmp_path, figures, "pauses of the array") as client:
        for _ in range(2):
            pause(cluster, 60)
            client.progress(200)
            assert owner(cluster) is node and running(node) == before
            assert not any(resource["restarts"] for resource in cluster.status(node)["resources"])
        pause(cluster, 600)
        returned = time.monotonic()
        owner(cluster)
        client.progress()
        figures(f"PostgreSQL served again {time.monotonic() - returned:.0f} s after the long pause")
