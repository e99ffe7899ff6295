"""Alerts as those receive them whom they are made for: Alertmanager, a receiver of SNMP traps, a mail server."""
from __future__ import annotations

import email
import email.policy
import json
import subprocess
import time

import pytest
from hfcluster import BUILD, Cluster, wait_for
from unpacked import Unpacked

HERE = "10.99.1.254"  # the switch, which no node is
ROUTES = """
route: {receiver: hook, group_wait: 1s}
receivers: [{name: hook}]
"""
MAILBOX = """
import pathlib, sys, time
from aiosmtpd.controller import Controller
from aiosmtpd.handlers import Message
class Mailbox(Message):
    def handle_message(self, message):
        pathlib.Path(sys.argv[1]).write_bytes(message.as_bytes())
Controller(Mailbox(), hostname=sys.argv[2], port=2525).start()
while True: time.sleep(3600)
"""


@pytest.fixture(scope="module")
def programs(tmp_path_factory) -> Unpacked:
    return Unpacked(tmp_path_factory.mktemp("receivers"), "prometheus-alertmanager", "snmptrapd", "msmtp")


@pytest.fixture
def node():
    with Cluster(1) as c:
        yield c.nodes[0]


@pytest.fixture
def listen(node, programs):
    """Starts a server on the switch; its output goes to a file."""
    running = []

    def start(*command: str):
        said = node.folder / f"server{len(running)}"
        running.append(subprocess.Popen(["ip", "netns", "exec", node.cluster.switch, *command], stdout=open(said, "wb"),
                                        stderr=subprocess.STDOUT, env=programs.environment))
        return said

    yield start
    for server in running:
        server.terminate()
        server.wait()


def told(node) -> bool:
    return node.cli("alert", "test", "ops", check=False).returncode == 0


def active(node) -> list[dict]:
    return json.loads(node.exec("curl", "--silent", f"http://{HERE}:9093/api/v2/alerts").stdout)


def test_alertmanager_takes_it(node, listen, programs):
    (node.folder / "routes.yml").write_text(ROUTES)
    # It wants its templates where the package has them.
    share = f'mount -t tmpfs none /usr/share && cp -r {programs.folder}/usr/share/prometheus /usr/share && exec "$@"'
    listen("unshare", "-m", "sh", "-c", share, "sh", programs.program("prometheus-alertmanager"), f"--config.file={node.folder}/routes.yml",
           f"--storage.path={node.folder}/alertmanager",
           f"--web.listen-address={HERE}:9093", "--cluster.listen-address=")
    node.cli("alert", "add", "ops", "--alertmanager", f"http://{HERE}:9093")
    wait_for("it takes the alert", lambda: told(node), 30)
    (seen,) = active(node)
    assert (seen["labels"]["alertname"], seen["labels"]["cluster"], seen["status"]["state"]) == ("Holdfast", "test", "active")
    assert seen["annotations"]["summary"] == "this is a test"
    # What lasts is active for as long.
    teller = subprocess.Popen([*node.inside, str(BUILD / "bin/holdfast-alert"), "--socket", str(node.socket)])
    try:
        node.cli("group", "create", "web")
        node.cli("resource", "create", "web", "--group", "web", "--type", "generic-program", "CommandLine=/bin/false", "RestartThreshold=0",
                 "RestartAction=1", "RetryPeriodOnFailure=never")
        wait_for("it watches", lambda: node.status()["groups"], 10)
        node.cli("group", "online", "web", check=False)
        of_web = lambda: [a for a in active(node) if a["labels"]["object"] == "web"]  # noqa: E731
        (down,) = wait_for("it is told", of_web, 60)
        assert "failed" in down["annotations"]["summary"] and down["labels"]["severity"] == "error"
        assert down["endsAt"] > time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() + 86400))
        node.cli("resource", "set", "web", "CommandLine=/bin/sleep 1000000")
        node.cli("group", "online", "web")
        wait_for("it is told that this is over", lambda: not of_web(), 60)
    finally:
        teller.terminate()
        assert teller.wait(10) == 0


def test_a_trap_is_understood(node, listen, programs):
    traps = listen(programs.program("snmptrapd"), "-f", "-n", "-Lo", "-On", "-m", "", "-C", "--disableAuthorization=yes", f"udp:{HERE}:1162")
    node.cli("alert", "add", "ops", "--snmp", f"{HERE}:1162")
    wait_for("it arrives", lambda: told(node) and b"this is a test" in traps.read_bytes(), 30)
    text = traps.read_text()
    assert ".1.3.6.1.4.1.8072.9999.9999.7420.0.1" in text, "the trap"
    assert '.1.3.6.1.4.1.8072.9999.9999.7420.1.1 = STRING: "test"' in text and "7420.1.6 = INTEGER: 1" in text, text


def test_a_mail_can_be_read(node, listen, programs):
    letter = node.folder / "letter"
    listen("/usr/bin/python3", "-c", MAILBOX, str(letter), HERE)
    sendmail = node.folder / "sendmail"
    sendmail.write_text(f"#!/bin/sh\nexport LD_LIBRARY_PATH={programs.environment['LD_LIBRARY_PATH']}\n"
                        f'exec {programs.program("msmtp")} --host={HERE} --port=2525 --from=holdfast@n1.test "$@"\n')
    sendmail.chmod(0o755)
    node.cli("alert", "add", "ops", "--mail", "ops@example.com")
    # In a folder of its own: this machine may have a mail server, or none.
    command = f'mount -t tmpfs none /usr/sbin && cp {sendmail} /usr/sbin/sendmail && exec "$@"'

    def sent() -> bool:
        done = node.exec("unshare", "-m", "sh", "-c", command, "sh", str(BUILD / "bin/holdfast"), "--socket", str(node.socket), "alert", "test",
                         "ops", check=False)
        return done.returncode == 0

    wait_for("it arrives", lambda: sent() and letter.exists(), 30)
    mail = email.message_from_bytes(letter.read_bytes(), policy=email.policy.default)
    assert (mail["To"], mail["Subject"], mail["Auto-Submitted"]) == ("ops@example.com", "[test] this is a test", "auto-generated")
    assert "Sent by node n1." in mail.get_content()
