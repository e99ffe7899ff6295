"""Clusters of real holdfastd processes, each in a network namespace of its own, for tests and benchmarks.

A cluster is: a "switch" namespace with one bridge per network, tgtd serving the quorum LUN in it, and one namespace a
node with one interface per network. Everything is made and removed here; processes are ended by their pid.
The outside world (clients) is the switch namespace, which has an address on every network.
"""
from __future__ import annotations

import functools
import itertools
import json
import os
import pathlib
import secrets
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1]))
from support import PATIENCE, ROOT, Failure, run, wait_for  # noqa: E402, F401

BUILD = pathlib.Path(os.environ.get("HOLDFAST_BUILD", ROOT / "build/release"))
NETS = ("a", "b", "san")  # san carries only the quorum LUN


def ip_in(ns: str, *argv: str, check: bool = True) -> subprocess.CompletedProcess:
    return run("ip", "-n", ns, *argv, check=check)


@functools.cache
def knows_no_hold(build: pathlib.Path) -> bool:
    return "--no-hold" in run(build / "bin/holdfast", "group", "move", "--help").stdout


def without_hold(build: pathlib.Path, words: tuple[str, ...]) -> tuple[str, ...]:
    """Adds --no-hold to a command that moves groups, if the release has this option."""
    for at, verb in enumerate(itertools.pairwise(words), 2):
        if verb in (("group", "move"), ("node", "pause"), ("node", "stop"), ("cluster", "patch")) and knows_no_hold(build):
            return (*words[:at], "--no-hold", *words[at:])
    return words


class Target:
    """tgtd with one LUN, in a namespace. Forgets every reservation when it restarts."""

    def __init__(self, ns: str, address: str, folder: pathlib.Path, megabytes: int = 64, second: str = ""):
        """`second`: another address at which it listens."""
        self.ns, self.address, self.folder = ns, address, folder
        self.portals = [address, second] if second else [address]
        self.port = 3260
        # A private control socket lets the targets of several tests run at once.
        self.inside = ["ip", "netns", "exec", ns, "env", f"TGT_IPC_SOCKET={folder}/tgtd.socket"]
        self.iqn = "iqn.2026-11.org.holdfast.test:quorum"
        self.image = folder / "quorum.img"
        with open(self.image, "wb") as f:
            f.truncate(megabytes << 20)
        self.process: subprocess.Popen | None = None

    @property
    def url(self) -> str:
        return f"iscsi://{','.join(f'{portal}:{self.port}' for portal in self.portals)}/{self.iqn}/1"

    def adm(self, *argv: str) -> None:
        run(*self.inside, "tgtadm", "--lld", "iscsi", *argv)

    def start(self) -> None:
        os.makedirs("/run/tgtd", exist_ok=True)
        self.process = subprocess.Popen(
            [*self.inside, "tgtd", "-f", "-p", str(self.folder / "tgtd.pid"),
             "--iscsi", ",".join(f"portal={portal}:{self.port}" for portal in self.portals)],
            stdout=subprocess.DEVNULL, stderr=open(self.folder / "tgtd.log", "a"))
        wait_for("tgtd answers", lambda: run(*self.inside, "tgtadm", "--op", "show", "--mode", "system", check=False).returncode == 0)
        self.adm("--op", "new", "--mode", "target", "--tid", "1", "-T", self.iqn)
        self.adm("--op", "new", "--mode", "logicalunit", "--tid", "1", "--lun", "1", "-b", str(self.image))
        self.adm("--op", "bind", "--mode", "target", "--tid", "1", "-I", "ALL")

    def add_lun(self, number: int, megabytes: int, content: bytes = b"") -> str:
        """One more, until tgtd restarts. Returns its URL."""
        image = self.folder / f"lun{number}.img"
        with open(image, "wb") as f:
            f.write(content)
            f.truncate(megabytes << 20)
        self.adm("--op", "new", "--mode", "logicalunit", "--tid", "1", "--lun", str(number), "-b", str(image))
        return f"iscsi://{self.address}:{self.port}/{self.iqn}/{number}"

    def remove_lun(self, number: int) -> None:
        def removed() -> bool:
            self.adm("--op", "delete", "--mode", "logicalunit", "--tid", "1", "--lun", str(number))
            return True

        wait_for("tgtd removes the LUN, which it refuses while a command for it is under way", removed)

    def stop(self) -> None:
        if self.process:
            self.process.send_signal(signal.SIGCONT)
            self.process.kill()  # it ignores SIGTERM while a target exists
            self.process.wait()
            self.process = None
        for leftover in self.folder.glob("tgtd.socket*"):
            leftover.unlink(missing_ok=True)

    def restart(self) -> None:
        self.stop()
        self.start()

    def freeze(self) -> None:
        self.process.send_signal(signal.SIGSTOP)

    def thaw(self) -> None:
        self.process.send_signal(signal.SIGCONT)


JOURNAL = """
mount -t tmpfs none /run && mkdir -p /run/systemd/journal /run/log/journal /run/lock
dd if=/dev/urandom bs=16 count=1 2>/dev/null | od -An -tx1 | tr -d ' \\n' >/run/machine-id
mount -t tmpfs none /srv
mount --bind /run/machine-id /etc/machine-id && mount -t cgroup2 none /sys/fs/cgroup
exec /lib/systemd/systemd-journald
"""


# One for the service, as systemd makes it. The /sys of a network namespace has none.
CONTROL_GROUP = """
[ -e /sys/fs/cgroup/cgroup.procs ] || mount -t cgroup2 none /sys/fs/cgroup || exit
mkdir -p "/sys/fs/cgroup/$0" && echo $$ >"/sys/fs/cgroup/$0/cgroup.procs" && exec "$@"
"""


class Node:
    def __init__(self, cluster: "Cluster", number: int, build: pathlib.Path | None = None):
        self.cluster, self.number, self.name = cluster, number, f"n{number}"
        self.ns = f"{cluster.prefix}-{self.name}"
        self.folder = cluster.folder / self.name
        self.folder.mkdir()
        self.build = build or BUILD
        self.process: subprocess.Popen | None = None
        self.journald: subprocess.Popen | None = None
        self.address = {net: f"10.99.{i + 1}.{number}" for i, net in enumerate(NETS)}
        run("ip", "netns", "add", self.ns)
        ip_in(self.ns, "link", "set", "dev", "lo", "up")
        for net in NETS:
            port = f"{net}{number}"
            ip_in(cluster.switch, "link", "add", port, "type", "veth", "peer", "name", net, "netns", self.ns)
            ip_in(cluster.switch, "link", "set", "dev", port, "master", f"br-{net}", "up")
            ip_in(self.ns, "addr", "add", f"{self.address[net]}/24", "dev", net)
            ip_in(self.ns, "link", "set", "dev", net, "up")

    # -- configuration and life --

    @property
    def config(self) -> pathlib.Path:
        return self.folder / "etc/holdfast.toml"

    @property
    def socket(self) -> pathlib.Path:
        return self.folder / "run/holdfast.sock"

    @property
    def log(self) -> pathlib.Path:
        return self.folder / "log"

    def localise(self) -> None:
        """Points the configuration at this build and at this node's own folders."""
        replace = {
            "tls": f'"{self.folder}/etc/tls"', "state": f'"{self.folder}/state"', "runtime": f'"{self.folder}/run"',
            "plugins": json.dumps([f"{self.build}/lib/holdfast/resources", *self.cluster.plugins]),
            "monitor": f'"{self.build}/bin/holdfast-monitor"', "level": '"debug"'}
        out = []
        for line in self.config.read_text().splitlines():
            name = line.split("=")[0].strip()
            out.append(f"{name} = {replace[name]}" if name in replace else line)
        self.config.write_text("\n".join(out) + "\n")

    def start_journal(self) -> None:
        """A journal of its own; what runs in this node from now on sees it."""
        self.journald = subprocess.Popen(["ip", "netns", "exec", self.ns, "unshare", "-m", "--propagation", "private", "sh", "-c", JOURNAL],
                                         stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_for("journald answers", lambda: self.exec("journalctl", "--sync", check=False).returncode == 0)

    @property
    def inside(self) -> list[str]:
        """What a command begins with to run in this node."""
        return ["nsenter", "-t", str(self.journald.pid), "-m", "-n"] if self.journald else ["ip", "netns", "exec", self.ns]

    def exec(self, *argv: str, **kw) -> subprocess.CompletedProcess:
        return run(*self.inside, *argv, **kw)

    def sh(self, script: str) -> str:
        return self.exec("sh", "-ec", script).stdout.strip()

    def start(self, earlier_crashes: int = 0) -> None:
        """A kill by a test does not count as a crash. `earlier_crashes` needs a killed holdfastd, whose start is repeated in the record."""
        assert self.process is None
        starts = self.folder / "run/starts"
        if earlier_crashes:
            starts.write_text(starts.read_text() * earlier_crashes)
        else:
            starts.unlink(missing_ok=True)
        groups = ["sh", "-c", CONTROL_GROUP, self.ns] if self.cluster.control_groups else []
        (self.folder / "run").mkdir(exist_ok=True)  # This directory and the umask are those of holdfastd.service.
        self.process = subprocess.Popen([*self.inside, *groups, str(self.build / "bin/holdfastd"), "--config", str(self.config)],
                                        stdout=open(self.log, "a"), stderr=subprocess.STDOUT, start_new_session=True, umask=0o077)

    def runs(self, program: pathlib.Path) -> bool:
        """Whether a process of this node has `program` in its command line."""
        pids = run("ip", "netns", "pids", self.ns).stdout.split()
        return bool(pids) and str(program) in run("ps", "-ww", "-o", "args=", "-p", ",".join(pids), check=False).stdout

    def monitor_pids(self) -> list[int]:
        """The resource monitors of this node: processes of its namespace by that name."""
        out = []
        for pid in run("ip", "netns", "pids", self.ns, check=False).stdout.split():
            try:
                if pathlib.Path(f"/proc/{pid}/comm").read_text().strip() == "holdfast-monito":
                    out.append(int(pid))
            except OSError:
                pass
        return out

    def signal_service(self, number: int) -> None:
        self.process.send_signal(number)

    def kill_service(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def kill_service_and_monitors(self) -> None:
        """SIGKILL to both, and to nothing else: what they ran stays for the kernel to end."""
        monitors = self.monitor_pids()
        self.kill_service()
        for pid in monitors:
            run("kill", "-9", str(pid), check=False)

    def kill_all(self) -> None:
        """SIGKILL to every process of the namespace, as a power loss does."""
        while True:
            found = run("ip", "netns", "pids", self.ns, check=False).stdout.split()
            for number in (signal.SIGSTOP, signal.SIGKILL):  # A monitor would react to the death of holdfastd.
                for pid in found:
                    try:
                        os.kill(int(pid), number)
                    except ProcessLookupError:
                        pass
            if self.process:  # it may not have entered the namespace yet
                self.process.kill()
                self.process.wait()
                self.process = None
            elif not found:
                return
            time.sleep(0.002)

    def power_loss(self) -> None:
        """Switch ports down and every process dead; the addresses it had are gone with it."""
        if self.process:  # it would tell the others on one network that its addresses have failed on another
            self.signal_service(signal.SIGSTOP)
        for net in NETS:
            self.port(net, False)
        self.kill_all()
        for net in NETS:
            ip_in(self.ns, "addr", "flush", "dev", net, check=False)

    def remove_control_groups(self) -> None:
        if self.cluster.control_groups:
            own = ["-regex", f".*/{self.ns}\\(/.*\\)?"]
            wait_for("its control groups are empty", lambda: run("find", "/sys/fs/cgroup", "-depth", *own, "-type", "d", "-delete"))

    def power_on(self) -> None:
        self.remove_control_groups()
        for net in NETS:
            ip_in(self.ns, "addr", "replace", f"{self.address[net]}/24", "dev", net)
            self.port(net, True)
        shutil.rmtree(self.folder / "run", ignore_errors=True)
        if self.journald and self.journald.poll() is not None:
            self.start_journal()
        self.start()

    def stop(self, timeout: float = 60) -> None:
        """Orderly: SIGTERM, as systemctl stop does."""
        if self.process:
            self.process.terminate()
            self.process.wait(timeout=timeout * PATIENCE)
            self.process = None

    # -- network faults --

    def port(self, net: str, up: bool) -> None:
        """The switch port: carrier loss."""
        ip_in(self.cluster.switch, "link", "set", "dev", f"{net}{self.number}", "up" if up else "down")

    def block(self, *others: "Node", nets=("a", "b")) -> None:
        """Silently drops what comes from the others on these networks."""
        rules = "".join(f"    ip saddr {other.address[net]} drop\n" for other in others for net in nets)
        text = "table inet cut {\n  chain in {\n    type filter hook input priority 0;\n" + rules + "  }\n}\n"
        run("ip", "netns", "exec", self.ns, "nft", "-f", "-", input=text)

    def block_portal(self, address: str) -> None:
        """Silently drops all that would go to one portal of the quorum, or come from it."""
        text = (f"table inet path {{\n  chain in {{\n    type filter hook input priority 0;\n    ip saddr {address} drop\n  }}\n"
                f"  chain out {{\n    type filter hook output priority 0;\n    ip daddr {address} drop\n  }}\n}}\n")
        run("ip", "netns", "exec", self.ns, "nft", "-f", "-", input=text)

    def unblock_portal(self) -> None:
        run("ip", "netns", "exec", self.ns, "nft", "delete", "table", "inet", "path", check=False)

    def unblock(self) -> None:
        run("ip", "netns", "exec", self.ns, "nft", "delete", "table", "inet", "cut", check=False)

    def has_address(self, address: str) -> bool:
        return f" {address}/" in ip_in(self.ns, "-4", "-o", "addr", check=False).stdout

    # -- the cluster as this node sees it --

    def cli(self, *argv: str, check: bool = True, timeout: float = 90, hold: bool | None = None) -> subprocess.CompletedProcess:
        """`hold`: a move waits until the group has run for 10 s. By default, only a command that may fail does so."""
        if hold is False or (hold is None and check):
            argv = without_hold(self.build, argv)
        return self.exec(str(self.build / "bin/holdfast"), "--socket", str(self.socket), *argv, check=check, timeout=timeout)

    def json(self, *argv: str, timeout: float = 30) -> dict:
        return json.loads(self.cli(*argv, "--json", timeout=timeout).stdout)

    def status(self) -> dict:
        return self.json("cluster", "status", timeout=10)

    def start_app(self, *properties: str) -> None:
        """A group of its own for a program that only sleeps."""
        self.cli("group", "create", "app")
        self.cli("resource", "create", "app", "--group", "app", "--type", "generic-program", "CommandLine=/bin/sleep 1000000", *properties)
        self.cli("group", "online", "app")

    def is_member(self) -> bool:
        return self.status()["phase"] == "member"


class Writer:
    """Changes a value again and again while the context lasts: to 1, 2, 3 and so on. `took`: the seconds of each acknowledged change."""

    def __init__(self, node: Node, pause: float = 0) -> None:
        self.node, self.pause, self.stop = node, pause, threading.Event()
        self.took: list[float] = []
        self.pool = ThreadPoolExecutor(1)

    def run(self) -> None:
        while not self.stop.wait(self.pause):
            begun = time.monotonic()
            self.node.cli("db", "set", "apps/shop", f"Number={len(self.took) + 1}")
            self.took.append(time.monotonic() - begun)

    def __enter__(self) -> Writer:
        self.task = self.pool.submit(self.run)
        return self

    def __exit__(self, *_) -> None:
        """Raises the error of a failed change."""
        self.stop.set()
        self.pool.shutdown()
        self.task.result()


class Cluster:
    """Use as a context manager. `Cluster(3)` gives three nodes that form one cluster, all members."""

    node_type = Node

    def __init__(self, nodes: int, start: bool = True, builds: dict[int, pathlib.Path] | None = None, plugins: list[str] | None = None,
                 control_groups: bool = False, journals: bool = False, second_portal: bool = False, target: bool = True):
        """`plugins`: folders of resource types beside those of the build. `control_groups`: each service has its own, as on a real machine.
        `journals`: each node has its own, and its own /srv. `second_portal`: the quorum LUN is reached on network b as well.
        `target`: start tgtd."""
        self.prefix = f"hf{secrets.token_hex(4)}"
        self.switch = f"{self.prefix}-sw"
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="holdfast-cluster-"))
        self.nodes: list[Node] = []
        self.target: Target | None = None
        self.count, self.start_now, self.builds, self.plugins = nodes, start, builds or {}, plugins or []
        self.failed, self.control_groups, self.journals = False, control_groups, journals
        self.second_portal = "10.99.2.254" if second_portal else ""
        self.has_target = target

    def __enter__(self) -> "Cluster":
        try:
            self.make()
        except BaseException:
            self.failed = True
            self.close()
            raise
        return self

    def __exit__(self, kind, value, trace) -> None:
        self.failed = self.failed or kind is not None
        self.close()

    def make(self) -> None:
        run("ip", "netns", "add", self.switch)
        ip_in(self.switch, "link", "set", "dev", "lo", "up")
        # A switch does not ask a packet filter; where the host's bridges do, it costs more than the heartbeat itself.
        run("ip", "netns", "exec", self.switch, "sysctl", "-qw", "net.bridge.bridge-nf-call-iptables=0",
            "net.bridge.bridge-nf-call-ip6tables=0", "net.bridge.bridge-nf-call-arptables=0", check=False)
        for i, net in enumerate(NETS):
            # Without its own MAC address, a bridge can take that of a new port, which makes the ARP entries of the nodes stale.
            ip_in(self.switch, "link", "add", f"br-{net}", "address", f"02:00:0a:63:{i + 1:02x}:fe", "type", "bridge")
            ip_in(self.switch, "link", "set", "dev", f"br-{net}", "up")
            ip_in(self.switch, "addr", "add", f"10.99.{i + 1}.254/24", "dev", f"br-{net}")
        if self.has_target:
            self.target = Target(self.switch, "10.99.3.254", self.folder, second=self.second_portal)
            self.target.start()
        for number in range(1, self.count + 1):
            self.nodes.append(self.node_type(self, number, self.builds.get(number)))
            if self.journals:
                self.nodes[-1].start_journal()
        if self.start_now:
            self.form()

    def quorum_options(self) -> list[str]:
        return ["--quorum", self.target.url]

    def form(self) -> None:
        first = self.nodes[0]
        first.exec(str(first.build / "bin/holdfast"), "cluster", "create", "--name", "test", "--node", first.name,
                   "--address", f"a={first.address['a']}", "--address", f"b={first.address['b']}", *self.quorum_options(),
                   "--dir", str(first.folder / "etc"), "--no-start")
        self.start_and_join()

    def start_and_join(self) -> None:
        """Starts n1, on which the cluster has been created, and joins the other nodes."""
        first = self.nodes[0]
        first.localise()
        first.start()
        wait_for("n1 forms", first.is_member, 30)
        for node in self.nodes[1:]:
            self.join(node)
        self.wait_members(self.nodes)

    def join(self, node: Node, through: Node | None = None) -> None:
        """`through`: where its token is made; the first node if nothing is said."""
        first = through or self.nodes[0]
        token = first.json("--config", str(first.config), "node", "add", node.name, "--address", f"a={node.address['a']}", "--address",
                           f"b={node.address['b']}")["token"]
        node.exec(str(node.build / "bin/holdfast"), "cluster", "join", token, "--dir", str(node.folder / "etc"), "--no-start")
        node.localise()
        node.start()

    def upgrade(self, node: Node, build: pathlib.Path) -> None:
        """As an administrator does it: one node at a time, and the next one when this one is a member again."""
        node.stop()
        self.wait_members([n for n in self.nodes if n is not node], 30)
        node.build = build
        node.localise()
        node.start()
        self.wait_members(self.nodes, 40)

    def wait_members(self, nodes: list[Node], timeout: float = 30) -> dict:
        """Waits until exactly these nodes are one view, and each of them says so."""
        wanted = sorted(n.name for n in nodes)

        def agreed():
            epochs = set()
            for n in nodes:
                s = n.status()
                up = sorted(x["name"] for x in s["nodes"] if x["state_text"] in ("Up", "Paused"))
                if s["phase"] != "member" or up != wanted:
                    return False
                epochs.add(s["epoch"])
            return len(epochs) == 1

        wait_for(f"{wanted} are one view", agreed, timeout)
        return nodes[0].status()

    def node(self, name: str) -> Node:
        return next(n for n in self.nodes if n.name == name)

    def partition(self, *parts: list[Node]) -> None:
        for part in parts:
            others = [n for p in parts if p is not part for n in p]
            for node in part:
                node.unblock()
                node.block(*others)

    def heal(self) -> None:
        for node in self.nodes:
            node.unblock()

    def owner_of(self, group: str, seen_by: Node) -> str:
        return next(g for g in seen_by.status()["groups"] if g["name"] == group)["owner"]

    def group_online(self, group: str, seen_by: Node) -> str | None:
        """Name of the owner when the group is online there."""
        g = next(g for g in seen_by.status()["groups"] if g["name"] == group)
        return g["owner"] if g["state_text"] == "Online" else None

    def close(self) -> None:
        for node in self.nodes:
            try:
                node.kill_all()
                node.remove_control_groups()
            except (Failure, OSError):
                pass
            run("ip", "netns", "del", node.ns, check=False)
        if self.target:
            self.target.stop()
        run("ip", "netns", "del", self.switch, check=False)
        keep = None
        if self.failed or os.environ.get("HOLDFAST_KEEP"):
            keep = pathlib.Path(os.environ.get("HOLDFAST_ARTIFACTS", ROOT / "build/artifacts")) / self.prefix
            keep.mkdir(parents=True, exist_ok=True)
            for node in self.nodes:
                if node.log.exists():
                    shutil.copy(node.log, keep / f"{node.name}.log")
            for log in self.folder.glob("tgtd.log"):
                shutil.copy(log, keep)
        shutil.rmtree(self.folder, ignore_errors=True)
        if keep:
            print(f"logs: {keep}")  # This comes last, because it fails if the terminal is gone.


class Prober:
    """Asks an address from outside (the switch namespace) every few milliseconds, also while earlier questions are unanswered; knows the
    outages it saw."""

    PROGRAM = r"""
import select, socket, sys, time
address, port, every = sys.argv[1], int(sys.argv[2]), float(sys.argv[3])
asked, due = {}, 0
while True:
    now = time.clock_gettime(time.CLOCK_BOOTTIME)
    if now >= due:
        s, due = socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK), now + every
        s.connect_ex((address, port))
        asked[s] = now
    ready = select.select(asked, [], [], due - now)[0]
    now = time.clock_gettime(time.CLOCK_BOOTTIME)
    for s, began in list(asked.items()):
        if s in ready or now > began + 0.04:
            try:
                text = s.recv(64).decode().strip()
            except OSError:
                text = ""
            print(f"{began:.4f} {now:.4f} {int(bool(text))} {text}", flush=True)
            del asked[s]
            s.close()
"""

    def __init__(self, cluster: Cluster, address: str, port: int, every: float = 0.005):
        self.out = cluster.folder / f"probe-{secrets.token_hex(3)}"
        self.process = subprocess.Popen(["ip", "netns", "exec", cluster.switch, "/usr/bin/python3", "-c", self.PROGRAM, address, str(port),
                                         str(every)], stdout=open(self.out, "w"), stderr=subprocess.DEVNULL, stdin=subprocess.DEVNULL)

    def lines(self) -> list[tuple[float, float, bool, str]]:
        out = []
        for line in self.out.read_text().splitlines():
            part = line.split(" ", 3)
            if len(part) == 4:
                out.append((float(part[0]), float(part[1]), part[2] == "1", part[3]))
        return out

    def first_answer_after(self, moment: float) -> float | None:
        """When the first successful answer to a question asked after `moment` (CLOCK_BOOTTIME) was complete."""
        return next((end for begin, end, ok, _ in self.lines() if ok and begin > moment), None)

    def longest_outage(self, since: float = 0) -> float:
        """The longest pause between two answers, of those that ended after `since` (CLOCK_BOOTTIME)."""
        worst, last = 0.0, None
        for begin, end, ok, _ in self.lines():
            if ok:
                if last is not None and end > since:
                    worst = max(worst, end - last)
                last = end
        return worst

    def stop(self) -> None:
        self.process.kill()
        self.process.wait()


def boot_now() -> float:
    return time.clock_gettime(time.CLOCK_BOOTTIME)
