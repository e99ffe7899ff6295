"""Runs `holdfast setup` on servers with Debian's defaults. Each test continues with the hosts that the previous test left."""
import json
import re
import shlex

import pytest
from holdfast_lab.array import Array
from manual import SLOW_SETUP, SLOW_SSH, show_progress
from setup_result import SERVERS, check_cluster, prepare_servers

LAB = {**SERVERS, "nodes": 3, "luns": (64, 512, 64)}
PAIR = ["node1", "node2"]
SECRET = "s3cret'$x\"secret"
SETTINGS = "find /etc/iscsi /var/lib/iscsi /etc/multipath /etc/modules-load.d /etc/holdfast -type f -printf '%p %T@\\n' | sort"


@pytest.fixture(scope="module")
def first(lab):
    """The array needs CHAP, and has a second target."""
    prepare_servers(lab, lab.nodes)
    Array(lab, 2)
    lab.storage.set_attributes(lab.storage.initiators, nopin_timeout=5, nopin_response_timeout=5)
    lab.storage.check(f"""set -e; cd /sys/kernel/config/target/iscsi/{lab.storage.iqn}/tpgt_1; echo 1 >attrib/authentication
        for acl in acls/*; do printf cluster >$acl/auth/userid; printf %s {shlex.quote(SECRET)} >$acl/auth/password; done""")
    lab.nodes[0].put("/root/chap", f"username=cluster\npassword={SECRET}\n", mode=0o600)
    return lab.nodes[0]


def command(lab, hosts=PAIR, quorum=0):
    storage = lab.storage
    return (f"holdfast setup {' '.join(hosts)} --yes --portal {storage.portal} --target {storage.iqn} --chap-file /root/chap "
            f"--quorum-disk {storage.luns[quorum].naa} --data-disk 0x{storage.luns[1].naa} {SLOW_SETUP}")


def run(node, line, status=0):
    result = node.run(f"exec 2>&1; {line}", timeout=1800, on_output=show_progress)
    assert result.rc == status
    assert "s3cret" not in result.out and "hf1." not in result.out
    return result.out


def kill_during(lab, node, step):
    """Sends SIGKILL once setup has started the process of the step."""
    run(node, f"""sh -c 'echo $$; exec {command(lab)}' | {{
        read pid
        while IFS= read -r line; do
            printf '%s\\n' "$line"
            case $line in *'] {step}'*) until pgrep -P $pid; do kill -0 $pid || exit; done; kill -9 $pid; exit ;; esac
        done
        exit 1; }}""")


def test_refusals_change_nothing(lab, first):
    before = first.check(SETTINGS)
    assert "Host key" in run(first, "holdfast setup node2 node3 --ssh StrictHostKeyChecking=no --ssh UserKnownHostsFile=/dev/null", status=1)
    assert "--target" in run(first, f"holdfast setup node1 node2 --yes --portal {lab.storage.portal}", status=1)
    assert "--login" in run(first, command(lab).replace("--yes", ""), status=1)
    assert first.check(SETTINGS) == before
    first.check("test ! -e /dev/holdfast")


def test_a_wrong_secret_leaves_no_record(lab, first):
    assert "Cannot log in" in run(first, "printf 'username=cluster\\npassword=s3cret-but-wrong' | " + command(lab).replace("/root/chap", "-"), status=1)
    assert "add --chap-file" in run(first, command(lab).replace("--chap-file /root/chap", ""), status=1)
    assert "No records" in first.run("iscsiadm -m node").err


def test_a_kill_during_the_login_and_a_registered_disk(lab, first):
    kill_during(lab, first, "node1: log in")
    disk = f"/dev/disk/by-id/wwn-0x{lab.storage.luns[2].naa}"
    first.wait("the step finishes without setup", f"test -b {disk}", 300, 2)
    first.check(f"sg_persist --out --register --param-sark=1234 {disk}")
    assert "not empty" in run(first, command(lab, quorum=2), status=1)
    assert not lab.storage.lun_image(2).read_bytes().strip(b"\0")


@pytest.mark.parametrize("step", ["node1: create the cluster", "node1: create a token", "node2: start holdfastd"])
def test_a_kill_while_the_cluster_forms(lab, first, step):
    kill_during(lab, first, step)


def test_a_failed_fencing_test_stops_setup(lab, first):
    protect = f"/sys/kernel/config/target/iscsi/{lab.storage.iqn}/tpgt_1/acls/{lab.storage.initiators[0]}/lun_1/write_protect"
    lab.storage.check(f"echo 1 >{protect}")
    try:
        output = run(first, command(lab), status=1)
    finally:
        lab.storage.check(f"echo 0 >{protect}")
    assert "node1 reservations:" in output and "] node1: set the witnesses" not in output


@pytest.mark.parametrize("step", ["node1: verify the cluster", "node1: set the witnesses"])
def test_a_kill_near_the_end(lab, first, step):
    kill_during(lab, first, step)


def test_the_repeat_gives_the_same_cluster(lab, first):
    output, _, left = run(first, command(lab)).partition("Left for you to do:\n")
    warnings = re.findall(r"^ +(node\d \w+: .*)", output, re.MULTILINE)
    assert "node1 clock: The clock is not synchronized" in left
    assert left.splitlines() == [f"  - {warning}" for warning in warnings]
    check_cluster(lab, PAIR)


def test_a_finished_cluster_stays_unchanged(lab, first):
    def state():
        return [node.check(f"{SETTINGS}; systemctl show -P MainPID holdfastd multipathd; iscsiadm -m session; holdfast cluster export", timeout=120)
                for node in lab.nodes[:2]]

    before = state(), lab.storage.lun_image(1).stat().st_mtime_ns
    assert json.loads(run(first, command(lab) + " --json")) == {"done": True, "steps": [], "notes": []}
    assert "Nothing was changed" in run(lab.nodes[1], f"holdfast setup node2 node1 {SLOW_SSH}")
    assert (state(), lab.storage.lun_image(1).stat().st_mtime_ns) == before


def test_the_quorum_disk_is_refused_as_a_data_disk(lab, first):
    template = f"holdfast group create x --yes --template nfs Address=10.77.1.120 Clients=10.77.1.0/24 Device={lab.storage.luns[0].naa}"
    assert "holds the quorum" in run(first, template, status=1)


def test_a_third_node_joins_while_a_group_runs(lab, first):
    first.check("holdfast group create job PreferredOwners=node1 && holdfast resource create job --group job --type generic-program "
                "'CommandLine=/bin/sleep 1d'", timeout=120)
    processes = "pgrep -xf '/bin/sleep 1d' && systemctl show -P MainPID holdfastd"
    before = first.wait("the group runs", processes, 120, 2)
    run(first, command(lab, [*PAIR, "node3"]))
    check_cluster(lab, [*PAIR, "node3"])
    assert first.check(processes) == before


def test_the_status_names_a_node_without_the_module(lab, first):
    lab.nodes[2].check("systemctl stop holdfastd && rm $(modinfo -n holdfast) && rmmod holdfast && systemctl start holdfastd", timeout=300)
    head = first.wait("the status names the cause", "holdfast status | head -5 | grep -B4 \"module is missing on 'node3'\"", 300, 5)
    assert "job is protected" in head
