"""An administrator changes running services. They then start on the other node, also after reboots."""
import json
import subprocess

import pytest
from changes import Pair

LAB = {"nodes": 2, "product": True}
#: Like a database, it needs time to stop cleanly.
SERVER = """#!/bin/sh
trap 'sleep 3; echo clean >>/run/slow.log; exit 0' TERM
echo start >>/run/slow.log
systemd-notify --ready
while :; do sleep 1; done
"""
INIT_SCRIPT = """#!/bin/sh
case $1 in
  start) start-stop-daemon -Sbmp /run/classic.pid -x /bin/sleep -- 100000;;
  stop) start-stop-daemon -Kop /run/classic.pid --remove-pidfile;;
  *) start-stop-daemon -Tp /run/classic.pid;;
esac
"""


@pytest.fixture(scope="module")
def pair(lab):
    made = Pair(lab)
    made.install("/usr/local/lib/slow.sh", SERVER, 0o755)
    made.install("/etc/systemd/system/slow.service", "[Service]\nType=notify\nNotifyAccess=all\nExecStart=/usr/local/lib/slow.sh\nKillMode=mixed\n")
    made.install("/etc/systemd/system/slow.timer", "[Timer]\nOnUnitInactiveSec=1\n")
    made.start("unit", ("slow", "systemd-unit", "Unit=slow RestartThreshold=10"))
    return made


@pytest.fixture
def owner(pair):
    node = pair.wait_owner(pair.first, "unit")
    node.check(": >/run/slow.log")
    return node


def wait_for_clean_restart(pair, owner):
    owner.wait("the restart", "grep -q start /run/slow.log && systemctl is-active slow", 90)
    assert pair.wait_owner(owner, "unit") is owner
    assert owner.check("cat /run/slow.log").split() == ["clean", "start"]


@pytest.mark.parametrize("scope", ["resource:slow", "group:unit", ""])
def test_a_package_upgrade_in_maintenance(pair, owner, tmp_path, scope):
    control = tmp_path / "slow/DEBIAN"
    control.mkdir(parents=True)
    (control / "control").write_text("Package: slow\nVersion: 2\nArchitecture: all\nMaintainer: Holdfast\nDescription: test service\n")
    (control / "postinst").write_text("#!/bin/sh -e\nsystemctl daemon-reload\nsystemctl try-restart slow\n")
    (control / "postinst").chmod(0o755)
    subprocess.run(["dpkg-deb", "-b", control.parent], check=True)
    owner.put("/run/slow.deb", tmp_path / "slow.deb")
    pair.holdfast(f"cluster maintenance {scope}")
    owner.check("dpkg -i /run/slow.deb", timeout=180)
    pair.holdfast(f"cluster maintenance {scope} --off")
    wait_for_clean_restart(pair, owner)
    assert json.loads(pair.holdfast("resource show slow --json"))["restarts"] == 0


def test_a_restart_outside_maintenance_stops_cleanly(pair, owner):
    owner.run("systemctl restart slow", timeout=60)
    wait_for_clean_restart(pair, owner)


def test_a_unit_restarted_by_hand_stays_under_the_lease(pair, owner):
    pair.holdfast("cluster maintenance group:unit")
    owner.check("systemctl restart slow && kill -STOP $(systemctl show --value -p MainPID holdfastd)", timeout=60)
    owner.wait("the unit is suspended or stopped", "grep -rq 'frozen 1' /sys/fs/cgroup/system.slice/slow.service --include=cgroup.events || "
               "! systemctl is-active slow", 30)
    owner.run("systemctl kill --kill-who=main -s KILL holdfastd")
    owner.wait("the unit is stopped", "! systemctl is-active slow", 30)
    pair.wait_all()
    pair.holdfast("cluster maintenance group:unit --off")


def test_a_timer_stops_with_its_service(pair, owner):
    owner.check("systemctl start slow.timer")
    pair.move("unit", "systemctl is-active slow")
    owner.check("! systemctl is-active slow slow.timer")


def test_programs_scripts_agents_addresses_and_names(pair):
    first = pair.first
    old, new = pair.lab.free_ip("front", 1), pair.lab.free_ip("front", 2)
    pair.install("/srv/program", "#!/bin/sh\nexec sleep 100001\n", 0o755)
    pair.install("/usr/local/lib/classic", INIT_SCRIPT, 0o755)
    pair.start("rest", ("ip", "ip-address", f"Address={old}"), ("name", "network-name", "Name=old.cluster.test HostsFile=/etc/hosts Dependencies=ip"),
               ("program", "generic-program", "CommandLine=/srv/program"), ("classic", "script", "Script=/usr/local/lib/classic"),
               ("agent", "ocf-agent", "Agent=ocf:heartbeat:Dummy Parameters=state=/run/old.state"))
    pair.wait_warning("is not registered: nsupdate is not installed")

    first.check("mv /srv/program /srv/program.old")
    pair.wait_warning("Cannot use /srv/program")
    first.check("cp /srv/program.old /srv/program")
    pair.wait_warning("Cannot use /srv/program", present=False)
    pair.holdfast("cluster maintenance resource:classic")
    first.check("/usr/local/lib/classic stop && /usr/local/lib/classic start")
    pair.holdfast("cluster maintenance resource:classic --off")
    for change in f"ip Address={new}", "name Name=new.cluster.test", "agent Parameters=state=/run/new.state":
        pair.holdfast(f"resource set {change}")
    pair.move("rest", f"grep '^{new} new' /etc/hosts && ip address | grep {new}/ && test -e /run/new.state && /usr/local/lib/classic status")
    first.check(f"! ip address | grep {old}/ && ! test -e /run/old.state && ! /usr/local/lib/classic status")


def test_both_nodes_reboot(pair):
    pair.reboot()


def test_isolating_the_default_target(pair, owner):
    pid = owner.check("systemctl show --value -p MainPID holdfastd")
    owner.run("systemctl isolate multi-user.target", timeout=120)
    wait_for_clean_restart(pair, owner)
    assert owner.check("systemctl show --value -p MainPID holdfastd") == pid
