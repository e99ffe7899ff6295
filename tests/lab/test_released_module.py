"""The kernel module of 0.2.0 works with this service, and its unsafe forced close is never used."""
from holdfast_lab import config, kernel_module
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 1, "product": True}


def test_the_released_module_gates_writes_and_moves_no_directory(lab):
    node = lab.nodes[0]
    node.put("/root/released.ko", kernel_module.build_released(node.check("uname -r").strip(), "bf1209d"))
    node.put("/root/holder.py", config.LAB_DIR / "holder.py", mode=0o755)
    node.check("modprobe dm_mod && insmod /root/released.ko")
    LabCluster.ready(lab)
    assert " open " in node.check("dmsetup status --target holdfast-gate")
    assert "older than 0.3.0" in node.run("holdfast cluster check", timeout=90).out
    node.check("systemd-run --quiet --collect --unit holder /root/holder.py directory /mnt/records /run/holder")
    node.wait("the process is in the directory", "grep -q holds /run/holder", 30)
    node.check("holdfast --wait 60 group offline records", timeout=90)
    node.wait("the process was killed", "! systemctl is-active holder", 20)
    node.check("holdfast --wait 60 group online records", timeout=90)
