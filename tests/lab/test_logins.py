"""A node repeats the NVMe connections of its boot while a data disk is absent. test_array_outages.py covers iSCSI."""
import subprocess
import time

import pytest
from holdfast_lab.cluster import LabCluster
from holdfast_lab.nvme import NQN, NVMET, SUBSYSTEM, host_id

LAB = {"nodes": 1, "product": True, "nvme": True, "luns": (64, 64)}
#: The node checks its disks every 2 s, and makes its first attempt at the next check.
FIRST_ATTEMPT = 15


@pytest.fixture(scope="module")
def cluster(lab, tmp_path_factory):
    (node,) = lab.nodes
    folder = tmp_path_factory.mktemp("packages")
    subprocess.run(["apt-get", "download", "nvme-cli", "libnvme1*"], cwd=folder, check=True, capture_output=True)
    for package in folder.glob("*.deb"):
        node.put("/tmp/package.deb", package)
        node.check("dpkg-deb --fsys-tarfile /tmp/package.deb | tar -x --keep-directory-symlink -C /", timeout=120)
    node.put("/etc/nvme/discovery.conf", f"--transport=tcp --traddr={lab.storage.portal} --trsvcid=4420\n")
    node.check(f"echo {host_id(node)} >/etc/nvme/hostid && nvme gen-hostnqn >/etc/nvme/hostnqn && modprobe nvme-tcp && "
               "systemctl enable --now nvmf-autoconnect", timeout=120)
    made = LabCluster.formed(lab)
    node.check("holdfast group create data PersistentState=0 && "
               f"holdfast resource create disk --group data --type physical-disk Device={lab.storage.identity(1)}", timeout=60)
    return made


def has_disk(cluster):
    return cluster.nodes[0].run(f"grep -qx {cluster.lab.storage.identity(1)} /sys/block/nvme*/wwid").rc == 0


def disconnect(cluster):
    cluster.wait("the disk is present", lambda: has_disk(cluster))
    cluster.nodes[0].check(f"nvme disconnect -n {NQN}", timeout=60)


def failed_logins(cluster):
    return [warning["text"] for warning in cluster.status(cluster.nodes[0])["warning_details"] if warning["code"] == "login-failed"]


def test_the_connection_is_repeated_until_the_target_answers(cluster):
    storage = cluster.lab.storage
    cluster.wait("the disk is present", lambda: has_disk(cluster))
    storage.check(f"rm {NVMET}/ports/1/subsystems/{NQN}")
    cluster.nodes[0].check(f"nvme disconnect -n {NQN}", timeout=60)
    (text,) = cluster.wait("the status names the login", lambda: failed_logins(cluster))
    print(text)
    assert "the disk of 'disk'" in text and "NVMe" in text
    storage.check(f"ln -s {SUBSYSTEM} {NVMET}/ports/1/subsystems/")
    cluster.wait("the disk returns", lambda: has_disk(cluster) and not failed_logins(cluster), 60)


def test_not_in_node_maintenance(cluster):
    (node,) = cluster.nodes
    node.check(f"holdfast --yes node maintenance {node.name} --for 10m", timeout=60)
    disconnect(cluster)
    time.sleep(FIRST_ATTEMPT)
    assert not has_disk(cluster)
    node.check(f"holdfast node maintenance {node.name} --off", timeout=60)
    cluster.wait("the disk returns", lambda: has_disk(cluster), FIRST_ATTEMPT)


def test_not_if_it_is_switched_off(cluster):
    (node,) = cluster.nodes
    node.check("printf '[storage]\\nrepeat_logins = false\\n' >>/etc/holdfast/holdfast.toml && systemctl restart holdfastd", timeout=120)
    cluster.wait_member(node)
    disconnect(cluster)
    time.sleep(FIRST_ATTEMPT)
    assert not has_disk(cluster)
