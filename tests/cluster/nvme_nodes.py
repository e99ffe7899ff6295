"""Clusters whose nodes see the namespaces of nvme_target.py as disks with native multipath. tests/lab/test_nvme.py has the real driver."""
from __future__ import annotations

import json
import pathlib
import subprocess
import uuid

from hfcluster import Cluster, Node, run
from nvme_target import NAMESPACE_BYTES, OK, SUBSYSTEM, Choices, Command, NvmeTarget, identity

QUORUM, DATA = "/dev/nvme0n1", "/dev/nvme0n2"
TWO_PORTALS = ("10.99.3.254", "10.99.2.254")
#: Runs in the node's directory, with two loop devices and the host id.
#: A loop device provides the device node and the size of each namespace.
PRIVATE_DEVICES = """
mkdir -p dev && mount -t tmpfs none dev && mkdir -p dev/disk/by-id dev/shm && cp -a /dev/null /dev/zero /dev/urandom /dev/fd dev
for n in 1 2; do cp -a "$1" dev/nvme0n$n; ln -s ../../nvme0n$n "dev/disk/by-id/nvme-$(cat block/nvme0n$n/wwid)"; shift; done
ln -s "$1" dev/nvme-host && ln -s "$PWD/../driver.sock" dev/nvme-target
mkdir dev/.etc dev/.work && echo "$PWD/../driver.so" >dev/.etc/ld.so.preload
mount -t overlay none -o lowerdir=/etc,upperdir=dev/.etc,workdir=dev/.work /etc
mount --move dev /dev && mount --bind block /sys/block && echo ready && exec sleep infinity
"""


def host_id(number: int) -> str:
    return str(uuid.UUID(int=0xa << 124 | number))


def write_attributes(directory: pathlib.Path, **attributes: object) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    for name, value in attributes.items():
        (directory / name).write_text(f"{value}\n")


class NvmeNode(Node):
    def __init__(self, cluster: NvmeCluster, number: int, build: pathlib.Path | None = None) -> None:
        super().__init__(cluster, number, build)
        self.host = host_id(number)
        self.loops: list[str] = []
        block = self.folder / "block"
        for index, address in enumerate(cluster.choices.portals):
            self.set_controller(index, transport="tcp", address=f"traddr={address},trsvcid=4420", subsysnqn=SUBSYSTEM, hostid=self.host,
                                hostnqn=f"nqn.2026-12.example.holdfast:{self.name}", state="live", kato=5, fast_io_fail_tmo=30)
        for namespace in (1, 2):
            common = {"wwid": f"uuid.{identity(namespace)}", "nsid": namespace, "inflight": "0 0"}
            write_attributes(block / f"nvme0n{namespace}", hidden=0, size=NAMESPACE_BYTES // 512, **common)
            (block / f"nvme0n{namespace}/device").symlink_to(self.folder / "subsystem")
            for index in range(len(cluster.choices.portals)):
                write_attributes(block / f"nvme0c{index}n{namespace}", hidden=1, **common)
                (block / f"nvme0c{index}n{namespace}/device").symlink_to(self.folder / f"subsystem/nvme{index}")

    def set_controller(self, index: int, **attributes: object) -> None:
        write_attributes(self.folder / f"subsystem/nvme{index}", **attributes)

    def start_journal(self) -> None:
        """The process that holds the private mounts takes the place of the journal."""
        while len(self.loops) < 2:
            image = self.folder / f"loop{len(self.loops)}"
            run("truncate", "-s", str(NAMESPACE_BYTES), str(image))
            self.loops.append(run("losetup", "--find", "--show", str(image)).stdout.strip())
        self.journald = subprocess.Popen(["ip", "netns", "exec", self.ns, "unshare", "-m", "sh", "-ec", PRIVATE_DEVICES, "sh", *self.loops, self.host],
                                         cwd=self.folder, stdout=subprocess.PIPE)
        with self.journald.stdout as output:
            assert output.readline() == b"ready\n"

    def holdfast(self, *argv: str) -> subprocess.CompletedProcess:
        """Runs a command that needs no holdfastd."""
        return self.exec(str(self.build / "bin/holdfast"), *argv, check=False, timeout=90)

    def probe(self, *options: str) -> dict:
        return json.loads(self.holdfast("disk", "probe", "--json", "--yes", *options, DATA).stdout)[0]["probe"]

    def create(self, quorum: str = QUORUM, *options: str) -> subprocess.CompletedProcess:
        return self.holdfast("cluster", "create", "--name", "test", "--node", self.name, "--address", f"a={self.address['a']}",
                             "--address", f"b={self.address['b']}", "--quorum", quorum, "--dir", str(self.folder / "etc"), "--no-start", *options)

    def as_root(self, *argv: str) -> subprocess.CompletedProcess:
        """Runs a command that reads holdfast.toml, and confirms it."""
        return self.cli("--config", str(self.config), *argv, "--yes", check=False, timeout=90)

    def write(self, data: bytes) -> bool:
        """Writes to the data disk at 1 MiB, as a file system of this node would."""
        return self.cluster.nvme.execute(Command(self.host, 0, False, 0x01, 2, len(data), (2048,)), data)[0] == OK


class NvmeCluster(Cluster):
    """`quorum` is "nvme", "iscsi", or empty for nodes without a cluster. The other keywords are fields of Choices."""

    node_type = NvmeNode

    def __init__(self, nodes: int, quorum: str = "nvme", builds: dict[int, pathlib.Path] | None = None, **choices: object) -> None:
        super().__init__(nodes, start=False, builds=builds, journals=True)
        self.quorum, self.choices = quorum, Choices(**choices)
        self.nvme: NvmeTarget | None = None

    def make(self) -> None:
        run("cc", "-shared", "-fPIC", "-o", str(self.folder / "driver.so"), str(pathlib.Path(__file__).with_name("nvme_driver.c")))
        super().make()
        self.nvme = NvmeTarget(self.switch, self.folder / "driver.sock", self.choices)
        if not self.quorum:
            return
        created = self.nodes[0].create(QUORUM if self.quorum == "nvme" else self.target.url)
        assert created.returncode == 0, created.stderr
        self.start_and_join()

    def start_disk(self) -> subprocess.CompletedProcess:
        """Starts the group "db" with the data disk on n1."""
        first = self.nodes[0]
        first.cli("group", "create", "db", "PersistentState=0")
        first.cli("resource", "create", "disk", "--group", "db", "--type", "physical-disk", f"Device={DATA}")
        return first.cli("group", "online", "db", "--node", "n1", check=False)

    def close(self) -> None:
        for node in self.nodes:
            node.kill_all()
            for loop in node.loops:
                run("blockdev", "--setrw", loop)
                run("losetup", "--detach", loop)
        if self.nvme:
            self.nvme.close()
        super().close()
