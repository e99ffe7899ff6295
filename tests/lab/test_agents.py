"""OCF resource agents of the distribution, unmodified, as resources of a cluster: start, monitor, failure, stop, timeout.

HOLDFAST_LAB_AGENTS=nginx,apache tries these alone.
"""

from __future__ import annotations

import os
from dataclasses import dataclass

import pytest
from holdfast_lab import config
from holdfast_lab.cluster import LabCluster

LAB = {"nodes": 1, "product": True, "luns": (64,)}


@dataclass(frozen=True)
class Agent:
    """`there` succeeds while it runs and fails when it does not; `harm` ends it behind the cluster's back."""

    parameters: str
    there: str
    harm: str
    prepare: str = "true"


def daemon(pidfile: str) -> tuple[str, str]:
    """Proof and harm of something with a pid file."""
    return f"kill -0 $(head -1 {pidfile})", f"kill -9 $(head -1 {pidfile})"


STATE = "/run/resource-agents"
PG, PG_CLUSTER = f"/usr/lib/postgresql/{config.POSTGRESQL}/bin", f"postgresql/{config.POSTGRESQL}/main"
AGENTS = {
    "Dummy": Agent("", f"test -f {STATE}/Dummy-Dummy.state", f"rm {STATE}/Dummy-Dummy.state"),
    "Delay": Agent("startdelay=0,stopdelay=0,mondelay=0", f"test -f {STATE}/Delay_Delay", f"rm {STATE}/Delay_Delay"),
    "IPaddr2": Agent("ip=10.77.1.150,cidr_netmask=24,nic=front", "ip -br address | grep -q 10.77.1.150",
                     "ip address del 10.77.1.150/24 dev front"),
    "Route": Agent("destination=10.99.0.0/24,device=back", "ip route | grep -q 10.99.0.0", "ip route del 10.99.0.0/24"),
    "iface-vlan": Agent("vlan_interface=back,vlan_id=7,vlan_name=seven", "ip link show seven", "ip link del seven", "modprobe 8021q"),
    "iface-macvlan": Agent("device=back,name=second", "ip link show second", "ip link del second", "modprobe macvlan"),
    "symlink": Agent("link=/srv/link,target=/etc/hostname", "test -L /srv/link", "rm /srv/link"),
    "Filesystem": Agent("device=/dev/loop0,directory=/srv/files,fstype=ext4,options=noatime,nodev", "findmnt /srv/files", "umount /srv/files",
                        "modprobe loop; truncate -s 32M /srv/fs; mkfs.ext4 -q /srv/fs; losetup /dev/loop0 /srv/fs"),
    "LVM-activate": Agent("vgname=agents,vg_access_mode=system_id", "test -e /dev/agents/one", "vgchange -qan agents",
                          "sed -i 's/.*system_id_source = .*/system_id_source = \"uname\"/' /etc/lvm/lvm.conf; "
                          "truncate -s 32M /srv/pv; losetup /dev/loop1 /srv/pv; vgcreate -qs 1m agents /dev/loop1; "
                          "lvcreate -qan -n one -l 8 agents; vgchange -qan agents"),
    "exportfs": Agent("clientspec=10.77.1.0/24,options=rw,no_root_squash,directory=/srv/share,fsid=7", "exportfs | grep -q /srv/share",
                      "exportfs -u 10.77.1.0/24:/srv/share",
                      "modprobe nfsd; mount -t nfsd nfsd /proc/fs/nfsd; mkdir /srv/share; mount -t tmpfs none /srv/share"),
    "pgsql": Agent(f"pgctl={PG}/pg_ctl,psql={PG}/psql,pgdata=/var/lib/{PG_CLUSTER},"
                   f"config=/etc/{PG_CLUSTER}/postgresql.conf,socketdir=/var/run/postgresql",
                   *daemon(f"/var/lib/{PG_CLUSTER}/postmaster.pid")),
    "nginx": Agent("configfile=/srv/nginx.conf,port=8081,status10url=http://localhost:8081/", *daemon("/run/nginx.pid"),
                   # Debian's nginx writes errors to stderr unless told otherwise, and its agent waits for the end of that pipe.
                   "mkdir -p /var/log/nginx /var/log/apache2; "
                   "printf 'error_log /var/log/nginx/error.log;\\npid /run/nginx.pid;\\nevents {}\\n' >/srv/nginx.conf; "
                   "printf 'http {\\n server {\\n  listen 8081;\\n  location / {\\n   stub_status;\\n  }\\n }\\n}\\n' >>/srv/nginx.conf"),
    "apache": Agent("configfile=/etc/apache2/apache2.conf,httpd=/usr/sbin/apache2", *daemon("/run/apache2/apache2.pid"),
                    "a2enmod -q status"),
    # By SIGTERM: its agent does not start it again while the file of a killed one is there.
    "rsyncd": Agent("binpath=/usr/bin/rsync,conffile=/srv/rsyncd.conf", daemon("/run/rsyncd.pid")[0], "kill $(head -1 /run/rsyncd.pid)",
                    "printf 'pid file = /run/rsyncd.pid\\nport = 8730\\n' >/srv/rsyncd.conf"),
    "anything": Agent("binfile=/bin/sleep,cmdline_options=100000,pidfile=/run/anything.pid", *daemon("/run/anything.pid")),
}  # fmt: skip
if only := os.environ.get("HOLDFAST_LAB_AGENTS"):
    AGENTS = {name: AGENTS[name] for name in only.split(",")}


@pytest.fixture(scope="module")
def cluster(lab):
    made = LabCluster.formed(lab)
    lab.nodes[0].check("mkdir -p /srv")
    return made


# One after the other: fifteen at a time, each a crowd of shell scripts, are too much for one emulated processor.
@pytest.mark.parametrize("name", AGENTS)
def test_it_starts_fails_stops_and_gives_up(cluster, name):
    node, agent = cluster.nodes[0], AGENTS[name]

    def resource() -> dict:
        return next(r for r in cluster.status(node)["resources"] if r["name"] == name)

    def there() -> bool:
        return node.run(agent.there).rc == 0

    node.check(agent.prepare, timeout=60)
    assert not there()
    node.check(f"holdfast group create {name} && holdfast resource create {name} --group {name} --type ocf-agent Agent=ocf:heartbeat:{name} "
               f"IsAlivePollInterval=5000 'Parameters={agent.parameters}' && holdfast --wait 90 group online {name}", timeout=120)  # fmt: skip
    assert there()

    node.check(agent.harm)
    cluster.wait(f"{name} was started again", lambda: resource()["restarts"] > 0 and resource()["state_text"] == "Online", 90)
    assert there()

    node.check(f"holdfast --wait 60 group offline {name}", timeout=90)
    assert not there()
    assert f"RESOURCE_DIRTY {name}" not in node.journal("-b -u holdfastd")

    # A start that takes too long leaves nothing.
    node.check(f"holdfast resource set {name} StartTimeout=1ms RestartAction=DontRestart")
    node.run(f"holdfast --wait 60 group online {name}", timeout=90)
    cluster.wait(f"{name} has failed", lambda: resource()["state_text"] == "Failed", 60)
    assert "did not finish within 1 ms" in resource()["message"]
    assert not there()
    node.check(f"holdfast --wait 60 group offline {name}", timeout=90)
