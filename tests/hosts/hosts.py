"""A site of Debian hosts. Each host is a container with its own systemd and the Holdfast package.

All processes and mounts of a site belong to the namespaces of one process, which exits when its standard input closes.
They therefore also vanish if the test is killed. The network of that process has the LAN's bridge and the client, and no way out.
"""
from __future__ import annotations

import contextlib
import json
import os
import secrets
import select
import shlex
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Callable, Iterable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any, TypeVar

import host_image
from host_image import config
from support import Failure, patient, run, wait_for

NET = "192.0.2"
CLIENT_ADDRESS = f"{NET}.254"
ENVIRONMENT = ("env", "-i", "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin", "HOME=/root", "LANG=C.UTF-8")
#: These capabilities would reach the kernel that the containers share with the host.
DROPPED_CAPABILITIES = "-sys_time,-sys_module,-sys_rawio,-syslog,-wake_alarm,-audit_control,-audit_read,-mac_admin"
#: Longer than the default, because other tests load the machine.
HEARTBEAT_TIMEOUT_MS = 3000
Completed = subprocess.CompletedProcess[str]
T = TypeVar("T")

#: Process 1 of a site. Arguments: the site's directory, and the root of the image.
SITE_INIT = f"""
read -r pid _ </proc/self/stat
mount -t tmpfs tmpfs "$1/memory"
cd "$1/memory"
mkdir client upper work
mount -t overlay -o "lowerdir=$2,upperdir=upper,workdir=work" overlay client
cp -a /dev/null /dev/urandom client/dev
ip link set lo up
ip link add lan up address 02:00:00:00:00:fe type bridge
ip address add {CLIENT_ADDRESS}/24 dev lan
echo "$pid"
read -r _
"""


class Process:
    """Process 1 of a PID namespace. Its command prints the process id, and continues after a line on standard input."""

    def __init__(self, argv: Sequence[str | Path], log: Path) -> None:
        with log.open("a") as errors:
            self.parent = subprocess.Popen(argv, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True, start_new_session=True)
        line = self.parent.stdout.readline()
        if not line:
            raise Failure(f"Cannot start a container: exit {self.parent.wait()}\n{log.read_text()}")
        self.pid = int(line)
        self.pidfd = os.pidfd_open(self.pid)

    def has_exited(self) -> bool:
        return bool(select.select([self.pidfd], [], [], 0)[0])

    def kill(self) -> None:
        """Returns when the namespace is empty."""
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(self.pidfd, signal.SIGKILL)
        self.parent.communicate(timeout=patient(120))
        os.close(self.pidfd)


class Shell:
    """Runs bash scripts as root. A script stops at its first failed command."""

    name: str

    def enter(self) -> list[str]:
        raise NotImplementedError

    def argv(self, script: str) -> list[str]:
        return [*self.enter(), *ENVIRONMENT, "bash", "-ec", script]

    def run(self, script: str, stdin: str = "", timeout: float = 300) -> Completed:
        return run(*self.argv(script), check=False, input=stdin, timeout=patient(timeout))

    def sh(self, script: str, stdin: str = "", timeout: float = 300) -> str:
        """Returns the standard output, stripped. Raises Failure if the script fails."""
        done = self.run(script, stdin, timeout)
        if done.returncode != 0:
            raise Failure(f"{self.name}# {script}\nexit {done.returncode}\n{done.stdout[-4000:]}{done.stderr[-4000:]}")
        return done.stdout.strip()

    def start(self, script: str) -> subprocess.Popen[str]:
        """Runs the script in the background. communicate() returns its output, including standard error."""
        return subprocess.Popen(self.argv(script), stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def write(self, path: str, text: str, mode: str = "644") -> None:
        self.sh(f'file={shlex.quote(path)}; mkdir -p "${{file%/*}}"; cat >"$file"; chmod {mode} "$file"', text)


class Client(Shell):
    """A machine on the LAN outside the cluster. It has the programs of a host, but no systemd and no /proc."""

    name = "client"

    def __init__(self, site: Site) -> None:
        self.site = site

    def enter(self) -> list[str]:
        return [*self.site.enter(), "chroot", f"{self.site.directory}/memory/client"]


class Host(Shell):
    def __init__(self, site: Site, name: str, number: int) -> None:
        self.site, self.name, self.number = site, name, number
        self.address = f"{NET}.{number}"
        self.cgroup = site.cgroup / name
        self.init: Process | None = None

    def enter(self) -> list[str]:
        if not self.init:
            raise Failure(f"Cannot run a command on {self.name}: its power is off")
        return [*join_cgroup(self.cgroup / "init.scope"), "nsenter", f"--target={self.init.pid}", "--all",
                "setpriv", "--bounding-set", DROPPED_CAPABILITIES]

    def json(self, arguments: str) -> Any:
        """Returns the output of `holdfast ARGUMENTS --json`, also if the exit status reports a problem."""
        done = self.run(f"holdfast {arguments} --json")
        if not done.stdout:
            raise Failure(f"{self.name}# holdfast {arguments} --json\nexit {done.returncode}\n{done.stderr}")
        return json.loads(done.stdout)

    def status(self) -> dict[str, Any]:
        return self.json("status")

    def power_on(self) -> None:
        """Returns when systemd has finished the boot. The files are as the last power cut left them."""
        site, log = self.site, self.site.directory / f"{self.name}.log"
        self.cgroup.mkdir()
        self.init = init = Process(
            [*site.enter(), *join_cgroup(self.cgroup), "env", f"DROPPED_CAPABILITIES={DROPPED_CAPABILITIES}",
             "unshare", "--mount", "--net", "--pid", "--uts", "--ipc", "--cgroup", "--fork", Path(__file__).with_name("boot.sh"),
             site.image / "root", site.directory / "memory" / self.name, self.name, site.shared, *site.disks], log)
        run("nsenter", f"--target={site.init.pid}", "--net", "ip", "link", "add", self.name, "up", "master", "lan", "type", "veth",
            "peer", "name", "eth0", "address", f"02:00:00:00:00:{self.number:02x}", "netns", str(init.pid))
        run("nsenter", f"--target={init.pid}", "--net", "ip", "-batch", "-",
            input=f"link set eth0 up\naddress add {self.address}/24 dev eth0\nroute add default via {CLIENT_ADDRESS}\n")
        print(file=init.parent.stdin, flush=True)

        def has_booted() -> bool:
            if init.has_exited():
                raise RuntimeError(f"Cannot boot {self.name}: {log.read_text()}")
            return self.run("systemctl is-system-running --wait").stdout.strip() in ("running", "degraded")

        wait_for(f"{self.name} boots", has_booted, 120, 0.2)

    def power_cut(self) -> None:
        """Unlike a real power cut, this keeps the data that the host has not synced."""
        if self.init:
            # The link goes first, so that the peers see no closed connection. It is gone already if the host has powered itself off.
            run("nsenter", f"--target={self.site.init.pid}", "--net", "ip", "link", "delete", self.name, check=False)
            self.init.kill()
            self.init = None
        remove_cgroup(self.cgroup)


def join_cgroup(cgroup: Path) -> list[str]:
    """Returns a prefix for a command. The 0 stands for the writing process."""
    return ["sh", "-c", 'echo 0 >"$0/cgroup.procs" && exec "$@"', str(cgroup)]


def remove_cgroup(cgroup: Path) -> None:
    if cgroup.exists():
        wait_for(f"{cgroup} is empty", lambda: run("find", cgroup, "-depth", "-type", "d", "-delete"), 60, 0.1)


def in_parallel(hosts: Iterable[Host], action: Callable[[Host], T]) -> list[T]:
    with ThreadPoolExecutor() as pool:
        return list(pool.map(action, hosts))


class Site:
    """A context manager for the nodes n1, n2, ... at 192.0.2.11 and up, and a client.

    With `cluster`, the nodes form a cluster with file witnesses. An even number of nodes gets the extra host `witness` for that.
    `packages` maps names of hosts to .deb files that replace the package under test.
    """

    def __init__(self, nodes: int = 2, cluster: bool = True, packages: Mapping[str, Path] | None = None) -> None:
        self.name = f"holdfast-hosts-{secrets.token_hex(4)}"
        self.cgroup = Path(run("findmnt", "-n", "-t", "cgroup2", "-o", "TARGET").stdout.split()[0]) / self.name
        self.nodes = [Host(self, f"n{number}", 10 + number) for number in range(1, nodes + 1)]
        self.witness = Host(self, "witness", 10) if cluster and nodes % 2 == 0 else None
        self.hosts = self.nodes + ([self.witness] if self.witness else [])
        self.client = Client(self)
        self.disks: list[str] = []
        self.failed = False  # If set, the journals are kept.
        self._has_cluster, self._packages = cluster, packages or {}
        self._cleanup = contextlib.ExitStack()

    def __enter__(self) -> Site:
        try:
            self._create()
            in_parallel(self.hosts, self._install)
            if self._has_cluster:
                self._form_cluster()
        except BaseException as error:
            self.__exit__(type(error))
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        with self._cleanup:
            if kind or self.failed:
                self._keep_journals()

    def enter(self) -> list[str]:
        return ["nsenter", f"--target={self.init.pid}", "--mount", "--net", "--pid"]

    def node(self, name: str) -> Host:
        return {node.name: node for node in self.nodes}[name]

    def running_nodes(self) -> list[Host]:
        return [node for node in self.nodes if node.init]

    def each(self, script: str) -> list[str]:
        """Runs the script on all running nodes at once."""
        return in_parallel(self.running_nodes(), lambda node: node.sh(script))

    def status(self) -> dict[str, Any]:
        return self.running_nodes()[0].status()

    def add_disk(self, megabytes: int = 512) -> str:
        """Returns the path of a new block device with an empty ext4 file system. All hosts see it, and nothing fences it."""
        with tempfile.NamedTemporaryFile(dir=self.directory) as file:
            file.truncate(megabytes << 20)
            run("mkfs.ext4", "-q", file.name)
            device = run("losetup", "--find", "--show", file.name).stdout.strip()
        # The kernel delays the detachment until the last user has closed the device.
        self._cleanup.callback(os.close, os.open(device, os.O_RDONLY))
        run("losetup", "--detach", device)
        self.disks.append(device)
        number = os.stat(device).st_rdev
        in_parallel([host for host in self.hosts if host.init], lambda host: host.sh(f"mknod -m 660 {device} b {os.major(number)} {os.minor(number)}"))
        return device

    def _create(self) -> None:
        self.image = host_image.image()
        self.directory = Path(self._cleanup.enter_context(tempfile.TemporaryDirectory(prefix=f"{self.name}-")))
        self.shared = self.directory / "shared"  # Each host sees it read-only as /mnt.
        self.shared.mkdir(0o755)
        (self.directory / "memory").mkdir()
        (self.shared / "hosts").write_text("127.0.0.1 localhost\n" + "".join(f"{host.address} {host.name}\n" for host in self.hosts))
        self.cgroup.mkdir()
        self._cleanup.callback(remove_cgroup, self.cgroup)
        self.init = Process(["unshare", "--mount", "--net", "--pid", "--fork", "sh", "-ec", SITE_INIT, "site", self.directory, self.image / "root"],
                            self.directory / "site.log")
        self._cleanup.callback(self.init.kill)
        for host in self.hosts:
            self._cleanup.callback(host.power_cut)

    def _install(self, host: Host) -> None:
        shutil.copyfile(self._packages.get(host.name) or host_image.package(), self.shared / f"{host.name}.deb")
        host.power_on()
        host.sh(f"dpkg --install /mnt/{host.name}.deb")
        (self.shared / f"{host.name}.deb").unlink()

    def _form_cluster(self) -> None:
        first, *others = self.nodes
        first.sh(f"holdfast cluster create --name prod --node {first.name} --address lan={first.address} --quorum node:{first.name}")
        first.sh(f"holdfast cluster set HeartbeatTimeoutMs={HEARTBEAT_TIMEOUT_MS}")
        for node in others:
            node.sh(first.sh(f"holdfast node add {node.name} --address lan={node.address} | grep -o 'holdfast cluster join .*'"))
        devices = [f"node:{node.name}" for node in self.nodes]
        if self.witness:
            self.witness.sh("systemctl enable --now holdfast-witness")
            token = self.witness.json(f"witness token --address {self.witness.address}")["token"]
            devices.append(first.json(f"witness join {token}")["device"])
        if others:
            first.sh(f"holdfast quorum set --yes {shlex.join(devices)}")
            self.await_witnesses()

    def await_witnesses(self) -> None:
        """Waits until the cluster can lose a host."""
        wait_for("all witnesses are current", lambda: {witness["state"] for witness in self.status()["quorum"]["witnesses"]} == {"current"}, 90, 0.3)

    def _keep_journals(self) -> None:
        target = config.ARTIFACTS / self.name
        target.mkdir(parents=True)
        for host in self.hosts:
            if host.init:
                (target / f"{host.name}.log").write_text(host.run("journalctl --merge -o short-precise").stdout)
        print(f"The journals are in {target}")
