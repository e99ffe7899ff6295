"""The properties of resource types have their documented effect on processes, packets, DNS records and file systems."""
from __future__ import annotations

import contextlib
import pathlib
import signal
import socket
import subprocess
import time
from collections.abc import Iterator

import pytest
from hfcluster import Cluster, Node, ip_in, run, wait_for
from name_server import SERVER, asked, bind
from user_systemd import Systemd, cluster_with_systemd

pytestmark = pytest.mark.long
ADDRESS = "10.99.1.120"

#: Appends its verb to `calls`, and hangs while the file `hang-VERB` exists. Serves as an init script and as an OCF agent.
SERVICE = """#!/bin/sh
cd {folder}
echo "$* $GREETING" >>calls
[ ! -e "hang-$1" ] || exec sleep 1000
case "$1" in
  meta-data) echo '<resource-agent name="service"><parameters/><actions><action name="monitor" timeout="20s" interval="10s"/></actions></resource-agent>' ;;
  start | up) sleep 1000 >/dev/null 2>&1 & echo $! >pid ;;
  stop | down) [ ! -e pid ] || kill "$(cat pid)"; rm -f pid ;;
  status | probe) [ -e pid ] || exit 3 ;;
  monitor) [ -e pid ] || exit 7 ;;
  validate-all) ;;
  *) exit 2 ;;
esac
"""

#: Prints the time and the content of each frame that an interface receives or sends.
CAPTURE = """
import socket, struct, sys
frames = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
frames.bind((sys.argv[1], 3))
frames.setsockopt(socket.SOL_SOCKET, 35, 1)  # SO_TIMESTAMPNS
print("ready", flush=True)
while True:
    frame, control, _, _ = frames.recvmsg(200, 64)
    seconds, nanoseconds = struct.unpack("ll", control[0][2])
    print(seconds + nanoseconds / 1e9, frame.hex(), flush=True)
"""


@pytest.fixture
def cluster(tmp_path, monkeypatch) -> Iterator[Cluster]:
    """A cluster of one node, which has its own mount namespace, and finds OCF agents below `tmp_path`."""
    monkeypatch.setenv("OCF_ROOT", str(tmp_path))
    with Cluster(1, journals=True, control_groups=True) as made:
        yield made


@pytest.fixture
def node(cluster) -> Node:
    cluster.nodes[0].cli("group", "create", "g", "PersistentState=0")
    return cluster.nodes[0]


def create(node: Node, kind: str, *properties: str, name: str = "r") -> None:
    node.cli("resource", "create", name, "--group", "g", "--type", kind, "RestartAction=0", *properties)


def resource(node: Node) -> dict:
    return next(found for found in node.status()["resources"] if found["name"] == "r")


def start(node: Node, *properties: str) -> None:
    if properties:
        node.cli("resource", "set", "r", *properties)
    node.cli("group", "online", "g")


def stop(node: Node) -> None:
    node.cli("group", "offline", "g")


def failed_start(node: Node, *properties: str) -> str:
    """Returns the message of the resource after a start that must fail."""
    if properties:
        node.cli("resource", "set", "r", *properties)
    assert node.cli("group", "online", "g", check=False).returncode != 0
    wait_for("the resource has failed", lambda: resource(node)["state_text"] == "Failed", 30)
    return resource(node)["message"]


def wait_for_log(node: Node, text: str) -> None:
    wait_for(f"the log says '{text}'", lambda: text in node.log.read_text(), 30)


def write_program(path: pathlib.Path, text: str) -> pathlib.Path:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)
    return path


def make_tool_hang(node: Node, tool: str, folder: pathlib.Path) -> None:
    """Affects only the mount namespace of the node."""
    hang = write_program(folder / "hang", "#!/bin/sh\nexec sleep 1000\n")
    node.sh(f"mount --bind {hang} $(command -v {tool})")


@contextlib.contextmanager
def background(folder: pathlib.Path, *argv: str) -> Iterator[pathlib.Path]:
    """Runs a program during the block, and yields the file with its output."""
    path = folder / "output"
    with path.open("w") as output, subprocess.Popen(argv, stdout=output) as process:
        try:
            yield path
        finally:
            process.kill()


@contextlib.contextmanager
def capture(node: Node, network: str, folder: pathlib.Path):
    """Yields a function that returns the time and the first bytes of each frame on a network of the node."""
    with background(folder, *node.inside, "/usr/bin/python3", "-c", CAPTURE, network) as output:
        wait_for("the capture has begun", output.read_text)
        yield lambda: [(float(line.split()[0]), bytes.fromhex(line.split()[1])) for line in output.read_text().split("\n")[1:-1]]


def arp_times(frames: list[tuple[float, bytes]], sender: str) -> list[float]:
    """Returns the times of the ARP requests for ADDRESS. The sender of a probe is 0.0.0.0, and that of an announcement is ADDRESS."""
    wanted = b"\x08\x06", 1, socket.inet_aton(sender), socket.inet_aton(ADDRESS)
    return [at for at, frame in frames if (frame[12:14], frame[21], frame[28:32], frame[38:42]) == wanted]


def test_a_program_gets_its_stop_signal(node, tmp_path):
    program = write_program(tmp_path / "program", f"""#!/bin/sh
for signal in TERM USR1; do trap "echo $signal >{tmp_path}/signal; exit" $signal; done
echo $GREETING >{tmp_path}/ready
while :; do sleep 0.1; done
""")
    create(node, "generic-program", f"CommandLine={program}", "StopSignal=USR1", "Environment=GREETING=hello")
    start(node)
    wait_for("the program has its environment", lambda: (tmp_path / "ready").exists() and (tmp_path / "ready").read_text() == "hello\n")
    stop(node)
    assert (tmp_path / "signal").read_text() == "USR1\n"


@pytest.fixture
def service(tmp_path) -> pathlib.Path:
    return write_program(tmp_path / "resource.d/test/service", SERVICE.format(folder=tmp_path))


def test_a_script_is_called_with_its_own_verbs(node, service, tmp_path):
    create(node, "script", f"Script={service}", "StartVerb=up", "StopVerb=down", "StatusVerb=probe", "Arguments=now", "Environment=GREETING=hello")
    start(node)
    assert (tmp_path / "pid").exists()
    stop(node)
    assert not (tmp_path / "pid").exists()
    assert set((tmp_path / "calls").read_text().splitlines()) == {"up now hello", "down now hello", "probe now hello"}


def test_the_start_of_a_script_times_out(node, service, tmp_path):
    (tmp_path / "hang-start").touch()
    create(node, "script", f"Script={service}", "StartTimeout=700")
    assert "700 ms" in failed_start(node)


def test_the_actions_of_an_agent_time_out(node, service, tmp_path):
    create(node, "ocf-agent", "Agent=ocf:test:service", "StartTimeout=1100", "StopTimeout=1200", "MonitorTimeout=1300", "IsAlivePollInterval=500")
    (tmp_path / "hang-start").touch()
    assert "1100 ms" in failed_start(node)
    (tmp_path / "hang-start").unlink()
    start(node)
    (tmp_path / "hang-monitor").touch()
    wait_for_log(node, "1300 ms")
    (tmp_path / "hang-monitor").unlink()
    stop(node)
    start(node)
    (tmp_path / "hang-stop").touch()
    node.cli("group", "offline", "g", check=False)
    wait_for_log(node, "1200 ms")
    (tmp_path / "hang-stop").unlink()


def test_an_agent_gets_a_control_group_unless_that_is_off(node, service, tmp_path):
    def shares_the_group_of_the_monitor() -> bool:
        daemon, monitor = (pathlib.Path(f"/proc/{pid}/cgroup").read_text() for pid in (int((tmp_path / "pid").read_text()), node.monitor_pids()[0]))
        return daemon == monitor

    create(node, "ocf-agent", "Agent=ocf:test:service")
    start(node)
    assert not shares_the_group_of_the_monitor()
    stop(node)
    start(node, "ControlGroup=off")
    assert shares_the_group_of_the_monitor()


def test_an_agent_is_stopped_when_the_lease_expires(service, tmp_path, monkeypatch):
    """By default, the daemon of this agent would be suspended, and would keep its process."""
    monkeypatch.setenv("OCF_ROOT", str(tmp_path))
    with Cluster(2) as cluster:
        first, second = cluster.nodes
        first.cli("group", "create", "g", "PersistentState=0")
        create(first, "ocf-agent", "Agent=ocf:test:service", "OnLeaseLapse=stop", "PossibleOwners=n2")
        start(first)
        second.signal_service(signal.SIGSTOP)
        try:
            wait_for("the agent has stopped its daemon", lambda: not (tmp_path / "pid").exists(), 30)
        finally:
            second.signal_service(signal.SIGCONT)


def test_an_address_is_probed_and_announced_at_the_configured_times(node, tmp_path):
    create(node, "ip-address", f"Address={ADDRESS}", "Network=a", "ProbeCount=5", "ProbeInterval=200", "AnnounceCount=2", "AnnounceInterval=1500",
           "AnnouncePeriod=3")
    with capture(node, "a", tmp_path) as frames:
        start(node)
        wait_for("a periodic announcement follows", lambda: len(arp_times(frames(), ADDRESS)) >= 3, 30)  # by default after a minute
        probes, announcements = arp_times(frames(), "0.0.0.0"), arp_times(frames(), ADDRESS)
    assert len(probes) == 5 and probes[-1] - probes[0] > 0.6
    assert announcements[1] - announcements[0] > 1.2 and announcements[2] - announcements[1] > 2.5


def test_an_address_is_refreshed_at_the_configured_interval(node, tmp_path):
    create(node, "ip-address", f"Address={ADDRESS}", "Network=a", "ValidLifetime=20", "RefreshInterval=2000", "IsAlivePollInterval=600000")
    start(node)
    with background(tmp_path, *node.inside, "ip", "-o", "monitor", "address") as output:
        begun = time.monotonic()
        wait_for("the address was refreshed four times", lambda: output.read_text().count(f" {ADDRESS}/") >= 4, 30)
        assert time.monotonic() - begun > 3.5  # by default 2 s at most


def test_an_address_can_ignore_the_carrier(node):
    create(node, "ip-address", f"Address={ADDRESS}", "Network=spare", "PrefixLength=32")
    ip_in(node.ns, "link", "add", "spare", "type", "veth", "peer", "name", "other-end")
    ip_in(node.ns, "link", "set", "spare", "up")
    assert "no carrier" in failed_start(node)
    start(node, "FailOnCarrierLoss=0")
    assert node.has_address(ADDRESS)


def test_a_name_is_registered_with_its_zone_and_time_to_live(node):
    with bind(node.cluster) as key:
        create(node, "ip-address", f"Address={ADDRESS}", "Network=a", name="address")
        create(node, "network-name", "Name=db.cluster.test", f"DnsServer={SERVER}", f"KeyFile={key}", "RequireDNS=1", "Dependencies=address",
               "TimeToLive=123", "ReverseRecords=0")
        failed_start(node, "DnsZone=test")  # The server has no such zone.
        assert not asked(node.cluster, "db.cluster.test")
        start(node, "DnsZone=cluster.test")
        assert node.exec("dig", f"@{SERVER}", "+noall", "+answer", "db.cluster.test").stdout.split()[1:] == ["123", "IN", "A", ADDRESS]
        assert not asked(node.cluster, ADDRESS, "PTR")
        stop(node)
        start(node, "ReverseRecords=1")
        assert asked(node.cluster, ADDRESS, "PTR") == {"db.cluster.test."}


def test_a_disk_logs_in_with_its_name_and_isid_qualifier(node, tmp_path):
    def qualifiers(frames) -> set[int]:
        payloads = [frame[34 + 4 * (frame[46] >> 4):] for _, frame in frames if frame[12:14] == b"\x08\x00" and frame[23] == socket.IPPROTO_TCP]
        return {int.from_bytes(payload[12:14], "big") for payload in payloads if payload[:1] == b"\x43"}  # login requests

    create(node, "physical-disk", f"Device={node.cluster.target.add_lun(2, 16)}", "IsidQualifier=4660", "InitiatorName=iqn.2026-12.test:own")
    with capture(node, "san", tmp_path) as frames:
        start(node)
        wait_for("a login has the qualifier", lambda: 4660 in qualifiers(frames()))
    assert "iqn.2026-12.test:own" in run(*node.cluster.target.inside, "tgtadm", "--op", "show", "--mode", "target").stdout


def test_the_start_of_the_nfs_server_times_out(node, tmp_path):
    make_tool_hang(node, "systemctl", tmp_path)
    create(node, "nfs-export", "Directory=/srv", "Clients=*", "CommandTimeout=700")
    assert "700 ms" in failed_start(node)


def test_the_start_of_a_unit_times_out(tmp_path):
    with cluster_with_systemd(tmp_path) as cluster:
        (tmp_path / "config/systemd/user/slow.service").write_text("[Service]\nType=notify\nExecStart=/bin/sleep infinity\n")
        cluster.systemd.ask("daemon-reload")
        (node,) = cluster.nodes
        node.cli("group", "create", "g", "PersistentState=0")
        create(node, "systemd-unit", "Unit=slow", "StartTimeout=700")
        assert "700 ms" in failed_start(node)
        wait_for("the unit has no process", lambda: cluster.systemd.ask("show", "--value", "-p", "MainPID", "slow") == "0")


@contextlib.contextmanager
def loop_device(image: pathlib.Path, megabytes: int) -> Iterator[str]:
    """Yields a new loop device with an empty ext4."""
    run("mkfs.ext4", "-q", str(image), f"{megabytes}M")
    device = run("losetup", "--find", "--show", str(image), check=False).stdout.strip()
    if not device:
        pytest.skip("needs loop devices")
    try:
        yield device
    finally:
        run("losetup", "--detach", device)


@pytest.fixture
def device(node, tmp_path) -> Iterator[str]:
    """The loop device of the resource `r`, which mounts it on /srv/data."""
    with loop_device(tmp_path / "image", 16) as made:
        create(node, "filesystem", f"Device={made}", "MountPoint=/srv/data")
        yield made


def test_a_file_system_with_errors_is_checked_on_request(node, device, tmp_path):
    def has_errors() -> bool:
        return "with errors" in run("dumpe2fs", "-h", device).stdout

    run("debugfs", "-w", "-R", "ssv state 3", device)
    start(node, "CheckOnMount=0")
    stop(node)
    assert has_errors()
    start(node, "CheckOnMount=1")
    stop(node)
    assert not has_errors()


def test_a_file_system_waits_for_its_device_while_udev_is_busy(node, device):
    assert "Cannot find device" in failed_start(node, "Device=/srv/link")
    stop(node)
    node.sh("mkdir /run/udev && touch /run/udev/queue")
    node.cli("--wait", "2", "group", "online", "g", check=False)
    assert resource(node)["state_text"] == "OnlinePending"
    node.exec("ln", "-s", device, "/srv/link")
    wait_for("the file system is online", lambda: resource(node)["state_text"] == "Online")
    node.exec("mountpoint", "/srv/data")


def test_every_user_reaches_a_new_mount_point(node, device):
    node.sh("mkdir -m 711 /srv/old")
    start(node, "MountPoint=/srv/old/new/newer/data")
    node.exec("runuser", "-u", "nobody", "ls", "/srv/old/new/newer/data")
    assert node.exec("stat", "-c", "%a", "/srv/old").stdout == "711\n"


@pytest.mark.parametrize("has_image", [False, True])
def test_a_frozen_file_system_stops_and_starts(node, device, has_image):
    start(node)
    if has_image:
        node.sh("mkfs.ext4 -q /srv/data/image 4M && mount --mkdir -o loop /srv/data/image /srv/image && echo text >/srv/image/file")
    node.exec("fsfreeze", "--freeze", "/srv/data")
    try:
        stop(node)
        start(node)
        node.exec("touch", "/srv/data/written")
        assert not has_image or node.exec("debugfs", "-R", "cat file", "/srv/data/image").stdout == "text\n"
    finally:
        node.exec("sh", "-c", f"mount --mkdir {device} /srv/thaw && (fsfreeze --unfreeze /srv/thaw; umount /srv/thaw)")


def test_an_ext4_error_raises_a_warning_until_the_repair(node, device):
    def warns() -> bool:
        return any("has found errors in the file system" in warning for warning in node.status()["warnings"])

    start(node, "MountOptions=errors=continue", "LooksAlivePollInterval=200")
    pathlib.Path("/sys/fs/ext4", pathlib.Path(device).name, "trigger_fs_error").write_text("test")
    wait_for("the status warns", warns)
    stop(node)
    start(node)
    assert not warns()


def test_the_check_of_a_file_system_times_out(node, device, tmp_path):
    run("debugfs", "-w", "-R", "ssv state 3", device)
    make_tool_hang(node, "e2fsck", tmp_path)
    assert "700 ms" in failed_start(node, "CheckTimeout=700")
    assert node.exec("findmnt", "/srv/data", check=False).returncode != 0


@contextlib.contextmanager
def holder(node: Node) -> Iterator[subprocess.Popen]:
    """A process that ignores SIGTERM and has a file of /srv/data open."""
    with subprocess.Popen([*node.inside, "sh", "-c", "trap '' TERM; exec 3>/srv/data/held; echo; exec sleep 1000"], stdout=subprocess.PIPE) as process:
        try:
            process.stdout.readline()
            yield process
        finally:
            process.kill()


def test_a_holder_loses_its_files_or_is_killed(node, device):
    start(node, "HolderNotice=0", "HolderTake=5000")
    with holder(node) as process:
        stop(node)
        assert process.poll() is None
    start(node, "HolderTake=0", "HolderKill=5000")
    with holder(node) as process:
        stop(node)
        assert process.wait(10) == -signal.SIGKILL
    assert "The orderly stop failed" not in node.log.read_text()
    start(node, "HolderKill=0")
    with holder(node):
        node.cli("group", "offline", "g", check=False)
        wait_for_log(node, "The orderly stop failed")


def test_a_dismount_fails_while_the_unmounted_device_is_in_use(node, device):
    node.sh(f"mkdir /srv/data && mount {device} /srv/data")
    with holder(node):
        node.exec("umount", "--lazy", "/srv/data")
        refused = node.cli("disk", "dismount", device, "--yes", check=False)
        assert refused.returncode == 1 and "in use without a mount" in refused.stderr
        node.cli("disk", "dismount", device, "--explain")
    wait_for("the device is free", lambda: node.cli("disk", "dismount", device, "--yes"))


@pytest.fixture
def hanging_disk(node, tmp_path):
    """Creates the resource `r` on a loop device. Yields a context manager, during which no write to that device completes."""
    @contextlib.contextmanager
    def freeze():
        node.exec("fsfreeze", "--freeze", "/srv/outer")
        try:
            yield
        finally:
            node.exec("fsfreeze", "--unfreeze", "/srv/outer")

    # A mount on the host would be copied into the namespaces of other tests, which would keep the device in use.
    outer = pathlib.Path(f"/proc/{node.journald.pid}/root/srv/outer")
    with loop_device(tmp_path / "image", 64) as lower:
        node.sh(f"mkdir /srv/outer && mount {lower} /srv/outer")
        with loop_device(outer / "image", 16) as upper:
            create(node, "filesystem", f"Device={upper}", "MountPoint=/srv/data")
            yield freeze


def test_a_mount_times_out(node, hanging_disk):
    node.cli("resource", "set", "r", "MountTimeout=700")
    with hanging_disk():
        node.cli("--wait", "0", "group", "online", "g")
        wait_for_log(node, "timed out after 700 ms")


def test_a_flush_times_out(node, hanging_disk):
    start(node, "FlushTimeout=300")
    node.sh("echo data >/srv/data/file")
    with hanging_disk():
        node.cli("--wait", "0", "group", "offline", "g")
        wait_for_log(node, "The orderly stop failed")  # by default after two minutes


def test_a_unit_starts_only_with_its_data_directory_on_the_file_system(tmp_path):
    with loop_device(tmp_path / "image", 16) as disk, cluster_with_systemd(tmp_path) as cluster:
        (node,) = cluster.nodes
        node.cli("group", "create", "g", "PersistentState=0")
        create(node, "filesystem", f"Device={disk}", f"MountPoint={tmp_path}/data", name="files")
        create(node, "systemd-unit", "Unit=demo", "Dependencies=files")
        assert "/var/lib/demo" in failed_start(node, "DataDirectoryCommand=/bin/echo /var/lib/demo")
        assert not cluster.systemd.main_pid()
        start(node, f"DataDirectoryCommand=/bin/echo {tmp_path}/data/demo")
        assert cluster.systemd.main_pid()


def test_the_drill_compares_the_config_files_of_a_unit(tmp_path):
    with contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(2, journals=True, control_groups=True))
        for node in cluster.nodes:  # A node uses the systemd that was created last before its start.
            systemd = Systemd(tmp_path / node.name)
            stack.callback(systemd.end)
            systemd.start()
            node.stop()
            node.start()
            cluster.wait_members(cluster.nodes)
        first, second = cluster.nodes
        first.cli("group", "create", "g", "PersistentState=0", "PreferredOwners=n1")
        create(first, "systemd-unit", "Unit=demo", "ConfigFiles=/etc/shells", "CompareFiles=0")
        start(first)
        drill = "--config", str(first.config), "group", "drill", "g"
        first.cli(*drill)
        second.sh("echo other >/run/shells && mount --bind /run/shells /etc/shells")
        assert "/etc/shells differs" in first.cli(*drill, check=False).stdout
        stop(first)
