"""Released kernel modules work with this service, and the unsafe forced close of 0.2.0 is never used."""
import pytest
from holdfast_lab import config, kernel_module
from holdfast_lab.cluster import LabCluster

COMMITS = {"0.2.0": "bf1209d", "0.4.0": "15d1d2f"}


@pytest.fixture(scope="module", params=COMMITS)
def release(request) -> str:
    return request.param


@pytest.fixture(scope="module")
def lab_options(release):
    """Depends on the release, so each release gets a new machine."""
    return {"nodes": 1, "product": True}


def test_the_released_module_gates_writes_and_frees_a_directory(release, lab):
    node = lab.nodes[0]
    node.put("/root/released.ko", kernel_module.build_released(node.check("uname -r").strip(), COMMITS[release]))
    node.put("/root/holder.py", config.LAB_DIR / "holder.py", mode=0o755)
    node.check("modprobe dm_mod && insmod /root/released.ko")
    LabCluster.ready(lab)
    assert " open " in node.check("dmsetup status --target holdfast-gate")
    assert ("older than 0.3.0" in node.run("holdfast cluster check", timeout=90).out) == (release == "0.2.0")
    node.check("systemd-run --quiet --collect --unit holder /root/holder.py directory /mnt/records /run/holder")
    node.wait("the process is in the directory", "grep -q holds /run/holder", 30)
    node.check("holdfast --wait 60 group offline records", timeout=90)
    if release == "0.2.0":  # Later modules may move the process out of the directory instead.
        node.wait("the process was killed", "! systemctl is-active holder", 20)
    node.check("! mountpoint -q /mnt/records")
    node.check("holdfast --wait 60 group online records", timeout=90)
