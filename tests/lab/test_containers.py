"""Containers that units and programs have Docker and Podman start: they move, are held and end with the resource.

Their processes are in no control group of the resource. Each container writes a line into a file of its node whenever it runs.
"""

from __future__ import annotations

import io
import re
import tarfile

import pytest
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 2, "product": True, "node_memory": 1024}
DOCKER = '{"bridge": "none", "iptables": false, "storage-driver": "vfs"}'
STARTS = 600.0  # seconds: Docker is slow to start several at once on an emulated machine that is busy
PODMAN = '[storage]\ndriver = "vfs"\nrunroot = "/run/containers/storage"\ngraphroot = "/srv/podman"\n'


def run(engine: str, name: str, options: str = "") -> str:
    # The machines have no apparmor_parser, without which Docker cannot load its profile.
    unconfined = "--security-opt=apparmor=unconfined " if engine == "docker" else ""
    # It waits by itself: four that start a `sleep` each time leave an emulated processor nothing for the engines.
    return (f"/usr/bin/{engine} run {unconfined}--rm --network none -v /srv/life:/life {options} tiny "
            f"sh -c 'trap exit TERM; while :; do echo >>/life/{name}; read -t 0.5 <>/life/.silent; done'")  # fmt: skip


UNITS = {
    "docker": run("docker", "docker", "--name docker"),
    "nameless": run("docker", "nameless"),
    "podman": run("podman", "podman", "--name podman"),
}
RESOURCES = {name: f"systemd-unit Unit={name}-test" for name in UNITS} | {
    "program": f'generic-program "CommandLine={run("docker", "program", "--name program")}"',
}


def image() -> bytes:
    """As small as can be: `docker import` takes any archive of files."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as tar:
        tar.add("/bin/busybox", "bin/busybox")
        link = tarfile.TarInfo("bin/sh")
        link.type, link.linkname = tarfile.SYMTYPE, "busybox"
        tar.addfile(link)
    return out.getvalue()


@pytest.fixture(scope="module")
def cluster(lab):
    archive = image()

    def prepare(node) -> None:
        node.put("/etc/docker/daemon.json", DOCKER)
        node.put("/etc/containers/storage.conf", PODMAN)
        node.put("/srv/tiny.tar", archive)
        for name, command in UNITS.items():
            node.put(f"/lib/systemd/system/{name}-test.service", f"[Service]\nExecStart={command}\n")
        node.check("mkdir -p /srv/life; mkfifo /srv/life/.silent; systemctl daemon-reload; systemctl start docker && docker import /srv/tiny.tar tiny && "
                   "podman import /srv/tiny.tar tiny", timeout=300)

    lab.each(prepare)
    made = LabCluster.formed(lab)
    first = made.nodes[0]
    first.check("holdfast group create web")
    for name, what in RESOURCES.items():
        first.check(f"holdfast resource create {name} --group web --type {what}")
    first.check("holdfast --wait 240 group online web", timeout=300)
    return made


def living(node) -> set[str]:
    """Which containers run there now."""
    sizes = "cd /srv/life && wc -c *"
    text = node.check(f"{sizes}; sleep 3; echo; {sizes}", timeout=60)
    before, after = ({line.split()[1]: line.split()[0] for line in part.splitlines()} for part in text.split("\n\n"))
    return {name for name in after if after[name] != before.get(name)} - {"total"}


def test_they_move_with_their_resources(cluster):
    owner, other = cluster.owner_and_other("web")
    cluster.wait("all run", lambda: living(owner) == set(RESOURCES), STARTS)
    assert not [warning for warning in cluster.status(owner).get("warnings", []) if "resource" in warning]
    cluster.wait("only the unnamed container has a note",
                 lambda: re.findall(r"Note: Resource '(\w+)': Holdfast has guessed", owner.check("holdfast status")) == ["nameless"], STARTS)
    other.check(f"holdfast --wait 240 group move --no-hold web {other.name}", timeout=300)
    assert living(owner) == set()
    cluster.wait("all run on the other node", lambda: living(other) == set(RESOURCES), STARTS)


def test_they_end_with_a_node_that_is_cut_off(cluster):
    owner, other = cluster.owner_and_other("web")
    for net in ("front", "back"):
        owner.silent_loss(net)
    cluster.wait("the first of them runs on the other node", lambda: living(other), STARTS)
    assert living(owner) == set()
    cluster.wait("all run there", lambda: living(other) == set(RESOURCES), STARTS)
    assert living(owner) == set()
    for net in ("front", "back"):
        owner.silent_heal(net)
    cluster.wait_all()


def test_they_end_with_a_killed_monitor(cluster):
    owner, _ = cluster.owner_and_other("web")
    containers = "docker ps -q --no-trunc; podman ps -q --no-trunc"
    before = set(owner.check(containers, timeout=60).split())
    assert len(before) == len(RESOURCES)
    owner.check("kill -KILL $(pidof holdfast-monitor)")
    cluster.wait("others run in their place", lambda: len(set(owner.check(containers, timeout=60).split()) - before) == len(RESOURCES), STARTS)
    assert not before & set(owner.check(containers, timeout=60).split())
    assert living(owner) == set(RESOURCES)
