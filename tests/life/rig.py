"""The machines of the life test: the cluster of tests/cluster, with a private /srv and /var/lib on each node that survive a power cut."""
from __future__ import annotations

import contextlib
import pathlib
import re
import signal
import subprocess
import sys
from collections.abc import Iterator

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "cluster"))
from hfcluster import BUILD, NETS, ROOT, ip_in, run, without_hold  # noqa: E402, F401
from machines import Machines  # noqa: E402
from name_server import bind  # noqa: E402
from support import Failure, patient, wait_for  # noqa: E402, F401
from witnesses import WitnessCluster, WitnessNode  # noqa: E402

SERVICE = pathlib.Path(__file__).resolve().with_name("service.sh")
SERVICES = ("s1", "s2", "s3", "s4", "s5")
FILES = tuple(f"/srv/files/{service}.{suffix}" for service in SERVICES for suffix in ("conf", "data"))
HOSTS_FILE = "/srv/hosts"


class Machine(WitnessNode):
    def __init__(self, *arguments) -> None:
        super().__init__(*arguments)
        self.powered = True
        self.isolated = False
        self.cut_links: set[str] = set()
        #: A second address on the storage network, for renumbering.
        self.spare_address = f"10.99.3.{100 + self.number}"
        ip_in(self.ns, "addr", "add", f"{self.spare_address}/24", "dev", "san")
        for directory in "files", "broken", "unhealthy":
            self.path(f"/srv/{directory}").mkdir(parents=True)
        self.path("/srv/node").write_text(f"{self.name}\n")
        self.path(HOSTS_FILE).write_text("127.0.0.1 localhost\n")
        for file in FILES:
            self.path(file).write_text(f"installed-on-{self.name}")
        (self.folder / "var-lib").mkdir()
        (self.folder / "mounts").write_text('mount --bind "$HERE/srv" /srv && mount --bind "$HERE/var-lib" /var/lib\n')
        self._address_monitor: subprocess.Popen | None = None

    def removed_addresses(self) -> list[str]:
        """Returns each address that was removed since the first call, oldest first. A power cut interrupts the list until the next call."""
        log = self.folder / "addresses.log"
        if not self._address_monitor or self._address_monitor.poll() is not None:
            with log.open("a") as output:
                self._address_monitor = subprocess.Popen([*self.in_network, "ip", "-4", "-o", "monitor", "address"], stdout=output)
        return re.findall(r"^Deleted .*? inet ([\d.]+)/", log.read_text(), re.MULTILINE)

    def path(self, name: str) -> pathlib.Path:
        """Returns the host's path of a file below this node's /srv."""
        if not name.startswith("/srv/") or ".." in name:
            raise ValueError(f"Cannot use the path '{name}': it is not below /srv")
        return self.folder / name.lstrip("/")

    @property
    def inside(self) -> list[str]:
        return [str(self.cluster.folder / "bin/in-node"), self.name]

    @property
    def in_network(self) -> list[str]:
        """A cheaper prefix than `inside`, for commands that need none of the node's files."""
        return ["nsenter", f"--net=/run/netns/{self.ns}"]

    @property
    def daemon_pid(self) -> int | None:
        process = self.process
        return process.pid if process and process.poll() is None else None

    def begin(self, *words: str) -> subprocess.Popen:
        """Starts a holdfast command on this node."""
        return subprocess.Popen([*self.inside, str(self.build / "bin/holdfast"), "--config", str(self.config), "--json", "--yes",
                                 *without_hold(self.build, words)],
                                stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))

    def cut_power(self) -> None:
        self.power_loss()
        self.powered = False

    def boot(self) -> None:
        """Boots the machine. Links that were cut stay cut."""
        self.kill_all()
        Machines.new_boot_id(self)
        for net in NETS:
            ip_in(self.ns, "addr", "flush", "dev", net)
            ip_in(self.ns, "addr", "add", f"{self.address[net]}/24", "dev", net)
            self.port(net, net not in self.cut_links)
        ip_in(self.ns, "addr", "add", f"{self.spare_address}/24", "dev", "san")
        run("rm", "-rf", self.folder / "run")
        self.powered = True
        if self.config.exists():
            self.start()


class Rig(WitnessCluster):
    node_type = Machine
    nodes: list[Machine]
    has_broken_witness = False
    dns_key: pathlib.Path

    @property
    def service_log(self) -> pathlib.Path:
        return self.folder / "services.log"


class Interruption:
    """Makes a signal unwind the stack, which removes the namespaces. No signal interrupts that removal."""

    SIGNALS = (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
    is_deferred = False
    received: int | None = None

    @classmethod
    def handle(cls, number: int, _: object = None) -> None:
        cls.received = number
        if not cls.is_deferred:
            cls.is_deferred = True
            sys.exit(f"Stopped by {signal.Signals(number).name}")

    @classmethod
    def defer(cls) -> None:
        cls.is_deferred = True
        signal.pthread_sigmask(signal.SIG_BLOCK, cls.SIGNALS)  # The programs that clean up inherit the mask.

    @classmethod
    def resume(cls) -> None:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, cls.SIGNALS)
        cls.is_deferred = False
        if cls.received:
            cls.handle(cls.received)


def clean_up_on_signals() -> None:
    for number in Interruption.SIGNALS:
        signal.signal(number, Interruption.handle)


@contextlib.contextmanager
def new_rig(nodes: int) -> Iterator[Rig]:
    with contextlib.ExitStack() as stack:
        stack.callback(Interruption.resume)
        rig = stack.enter_context(Rig(nodes, quorum="lun", outside=3, start=False))
        stack.enter_context(Machines(rig))
        stack.callback(Interruption.defer)
        rig.service_log.touch()
        rig.form()
        rig.dns_key = stack.enter_context(bind(rig))
        yield rig
