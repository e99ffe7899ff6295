"""`holdfast setup` on hosts that share no disk."""
import shutil

import host_image
import pytest
from hosts import HEARTBEAT_TIMEOUT_MS, Site
from support import wait_for

pytestmark = pytest.mark.long
SETUP = f"holdfast setup n1 n2 --no-watchdog --set HeartbeatTimeoutMs={HEARTBEAT_TIMEOUT_MS}"


def start_witness(site: Site) -> str:
    """Makes the third host a witness, and returns its token."""
    site.witness = site.nodes.pop()
    site.witness.sh("systemctl enable --now holdfast-witness")
    return site.witness.json(f"witness token --address {site.witness.address}")["token"]


def test_setup_asks_two_hosts_for_a_witness_and_the_service_survives_each_node():
    with Site(3, cluster=False) as site:
        token = start_witness(site)
        n1, n2 = site.nodes
        refused = n1.run(f"{SETUP} --yes")
        assert refused.returncode != 0 and "--witness TOKEN" in refused.stderr
        output = n1.sh(f"script -qe --echo never -c '{SETUP}' /dev/null", f"\n{token}\ny\n")
        assert "Token of the witness" in output and "runs on n1, n2" in output
        assert not any(word in output for word in (token, "fencing", "kernel module", "--data-disk")), output
        assert "Nothing was changed" in n1.sh(f"{SETUP} --yes")
        n1.sh("holdfast group create g; holdfast resource create p --group g --type generic-program 'CommandLine=/bin/sleep 100000'")
        n1.sh("holdfast group online g")
        for lost, other in ((n1, n2), (n2, n1)):
            site.await_witnesses()
            lost.power_cut()
            wait_for(f"{other.name} runs the service", lambda: other.sh("pgrep -f '^/bin/sleep 100000'"), 60)
            lost.power_on()
            wait_for(f"{lost.name} joins", lambda: lost.status()["phase"] == "member", 60)


def test_a_repeat_continues_after_an_expired_token():
    with Site(3, cluster=False) as site:
        expired = start_witness(site)
        site.witness.sh("systemctl restart holdfast-witness")
        token = site.witness.json(f"witness token --address {site.witness.address}")["token"]
        n1 = site.nodes[0]
        failed = n1.run(f"{SETUP} --yes --witness {expired}")
        assert failed.returncode != 0 and "Create a new token" in failed.stdout
        n1.sh(f"{SETUP} --yes --witness -", token)
        site.await_witnesses()
        assert len(n1.status()["quorum"]["witnesses"]) == 3
        assert "Nothing was changed" in n1.sh(f"{SETUP} --yes --witness {token}")


def test_setup_installs_holdfast_only_from_a_given_package():
    with Site(3, cluster=False) as site:
        token = start_witness(site)
        n1, n2 = site.nodes
        n2.sh("dpkg --purge holdfast && : >/etc/apt/sources.list")
        shutil.copyfile(host_image.package(), site.shared / "holdfast 1.deb")
        setup = f"{SETUP} --yes --witness {token}"
        for options, cause in (("", "--package FILE"), ("--package cockpit-holdfast_0.5.0_all.deb", "the web page"),
                               ("--package '/mnt/holdfast 1.deb' --set HeartbeatTimeout=2s", "HeartbeatTimeoutMs")):
            refused = n1.run(f"{setup} {options}")
            assert refused.returncode != 0 and cause in refused.stderr, refused.stderr
        assert "install Holdfast" in n1.run(f"{setup} --package /etc/hostname").stderr
        assert "Nothing was changed" in n1.sh(f"{setup} --package '/mnt/holdfast 1.deb' --dry-run")
        assert n2.run("command -v holdfast || ls /var/tmp/tmp.*").returncode != 0
        assert "runs on n1, n2" in n1.sh(f"{setup} --package '/mnt/holdfast 1.deb'")
        assert n2.status()["phase"] == "member"


def test_the_status_names_the_unit_that_delays_holdfastd():
    with Site(1) as site:
        (node,) = site.nodes
        node.write("/etc/systemd/system/open-iscsi.service", "[Service]\nType=oneshot\nExecStart=/bin/sleep infinity\n")
        node.sh("systemctl stop holdfastd; systemctl daemon-reload; systemctl start --no-block open-iscsi holdfastd")
        waiting = node.run("holdfast status")
        assert waiting.returncode == 3 and "open-iscsi.service waits for the array" in waiting.stderr, waiting.stderr
        node.sh("systemctl stop open-iscsi")
        wait_for("holdfastd starts", lambda: node.status()["phase"] == "member", 60)
