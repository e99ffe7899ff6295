"""For tests that change a running service, and then check that it starts on the other node."""
from holdfast_lab import kernel_module
from holdfast_lab.cluster import LabCluster

BOOT_UNIT = """[Unit]
Before=holdfastd.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -e /usr/local/lib/prepare-node.sh
"""


class Pair(LabCluster):
    """Two nodes with the kernel module. A third machine is the client."""

    def __init__(self, lab, at_boot=""):
        super().__init__(lab)
        self.first, self.second = self.nodes
        self.checks = {}
        module = kernel_module.build(self.first.check("uname -r").strip())
        for node in self.nodes:
            node.put("/root/holdfast.ko", module, persist=True)
        self.install("/usr/local/lib/prepare-node.sh", f"modprobe dm_mod\ninsmod /root/holdfast.ko\n{at_boot}\n")
        self.install("/etc/systemd/system/prepare-node.service", BOOT_UNIT)
        lab.each(lambda node: node.enable("prepare-node.service"), self.nodes)
        self.on_both("systemctl start prepare-node")
        self.form()

    @property
    def nodes(self):
        return list(self.lab.nodes[:2])

    def install(self, path, text, mode=0o644):
        for node in self.nodes:
            node.put(path, text, mode=mode, persist=True)

    def on_both(self, command):
        self.lab.each(lambda node: node.check(command, timeout=120), self.nodes)

    def holdfast(self, arguments):
        return self.first.check(f"holdfast --wait 180 {arguments}", timeout=210)

    def add(self, group, name, kind, properties):
        self.holdfast(f"resource create {name} --group {group} --type {kind} {properties}")

    def start(self, group, *resources):
        """Starts a new group on the first node. Each resource is (name, type, properties)."""
        self.holdfast(f"group create {group} PersistentState=0")
        for resource in resources:
            self.add(group, *resource)
        self.holdfast(f"group online {group} --node {self.first.name}")

    def wait_warning(self, text, present=True):
        self.wait(f"the warning '{text}' is {'there' if present else 'gone'}", lambda: (text in str(self.status(self.first)["warnings"])) == present, 60)

    def move(self, group, check):
        """Moves the group. The shell command must succeed on its owner, now and after reboot()."""
        target = self.second if self.wait_owner(self.first, group) is self.first else self.first
        self.holdfast(f"group move --no-hold {group} {target.name}")
        target.check(check, timeout=60)
        self.checks[group] = check

    def reboot(self):
        assert self.checks, "run this test together with the tests above it"
        for node, other in (self.first, self.second), (self.second, self.first):
            node.reboot()
            self.wait_all()
            for group, check in self.checks.items():
                self.wait_owner(other, group, timeout=240).check(check, timeout=60)
