"""A cluster with the group `shop` on its first node, and faults that keep the second one from taking it."""
from __future__ import annotations

import contextlib
from collections.abc import Iterator

from hfcluster import BUILD, Cluster, Node, wait_for
from name_server import SERVER, bind

OWN = "/usr/local/sbin"  # each node has an empty one of its own
INSTALL = f"""mount -t tmpfs none {OWN}; cd {OWN}; mkdir work; ln -s /bin/sh shell; cp $1 key
printf '#!{OWN}/shell\\nexec sleep 1000\\n' >shop; cp shop init; chmod +x shop init; echo 1 >/srv/state"""
DROP = "nft 'add table inet f; add chain inet f out { type filter hook output priority 0; }; add rule inet f out %s drop'"


def moved(path: str, said: str, instead: str = "true") -> tuple[str, str, str]:
    return f"mv {path} {path}.away; {instead}", said, f"mv {path}.away {path}"


def hidden(path: str, said: str) -> tuple[str, str, str]:
    return f"mount --bind /dev/null {path}", said, f"umount {path}"


#: What is done to the standby, what the drill says of it, and what mends it. $1: the folder of the node.
FAULTS = {
    "program": moved("shop", "shop is not installed"),
    "mode": ("chmod -x shop", "shop is not executable", "chmod +x shop"),
    "interpreter": moved("shell", "shell is missing"),
    "directory": moved("work", "work is missing"),
    "user": ("grep -v ^daemon: /etc/passwd >users; mount --bind users /etc/passwd", "there is no user 'daemon'", "umount /etc/passwd"),
    "script": moved("init", "init is not installed"),
    "plug-in": hidden(f"{BUILD}/lib/holdfast/resources/script.so", "script.so"),
    "interface": ("ip link set dev public down", "interface public is missing, down", "ip link set dev public up"),
    "carrier": ("ip link set dev port down", "without carrier", "ip link set dev port up"),
    "subnet": ("ip addr del 10.97.0.2/24 dev public", "no interface in the network of 10.97.0.77", "ip addr add 10.97.0.2/24 dev public"),
    "ipv6": ("sysctl net.ipv6.conf.public.disable_ipv6=1", "IPv6 is disabled", "sysctl net.ipv6.conf.public.disable_ipv6=0"),
    "static-address": ("ip addr add 10.97.0.77/32 dev lo", "configured on this node outside Holdfast", "ip addr del 10.97.0.77/32 dev lo"),
    "nsupdate": hidden("/usr/bin/nsupdate", "nsupdate is not installed"),
    "no-key": moved("key", "for the DNS server is missing"),
    "wrong-key": moved("key", "the DNS server accepts no update", "tsig-keygen cluster >key"),
    "name-server": (DROP % "th dport 53", "the DNS server accepts no update", "nft delete table inet f"),
    "checkpoint-key": moved("$1/etc/tls/checkpoint.key", "files cannot be restored", "umask 77; openssl rand -hex 32 >$1/etc/tls/checkpoint.key"),
    "mount-point-file": ("touch /srv/data", "a file instead of a directory", "rm /srv/data"),
    "mounted": ("mkdir /srv/data; mount -t tmpfs other /srv/data", "other is already mounted on /srv/data", "umount /srv/data; rmdir /srv/data"),
    "e2fsck": hidden("/usr/sbin/e2fsck", "e2fsck is not installed"),
}


@contextlib.contextmanager
def shop(nodes: int) -> Iterator[Cluster]:
    with Cluster(nodes, journals=True) as c, bind(c) as key:
        n1 = c.nodes[0]
        for node in c.nodes:
            node.exec("sh", "-ec", INSTALL, "sh", str(key))
            node.exec("sh", "-ec", "ip link add public type veth peer name port; ip link set dev port up; ip link set dev public up; "
                      f"ip addr add 10.97.0.{node.number}/24 dev public")
        n1.cli("group", "create", "shop", "PreferredOwners=n1")
        for name, kind, *properties in (
                ("ip", "ip-address", "Address=10.97.0.77"),
                ("ip6", "ip-address", "Address=fd00::77", "Network=public"),
                ("name", "network-name", "Name=shop.cluster.test", f"DnsServer={SERVER}", f"KeyFile={OWN}/key", "ReverseRecords=0", "Dependencies=ip"),
                ("program", "generic-program", f"CommandLine={OWN}/shop", f"CurrentDirectory={OWN}/work", "User=daemon", "CheckpointFiles=/srv/state")):
            n1.cli("resource", "create", name, "--group", "shop", "--type", kind, *properties)
        n1.cli("group", "online", "shop", "--node", "n1")
        for name, kind, *properties in (("script", "script", f"Script={OWN}/init"), ("spare", "ip-address", "Address=10.99.1.78"),
                                        ("files", "filesystem", "Device=/dev/none", "MountPoint=/srv/data", "FileSystemType=ext4")):
            n1.cli("resource", "create", name, "--group", "shop", "--type", kind, "PersistentState=0", *properties)
        wait_for("its files are kept", lambda: n1.cli("checkpoint", "show", "program"))
        yield c


@contextlib.contextmanager
def planted(node: Node, plant: str, mend: str) -> Iterator[None]:
    node.exec("sh", "-ec", f"cd {OWN}; {plant}", "sh", str(node.folder))
    try:
        yield
    finally:
        node.exec("sh", "-ec", f"cd {OWN}; {mend}", "sh", str(node.folder))
