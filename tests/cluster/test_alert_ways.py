"""Alerts as those receive them whom they are made for: Alertmanager, a receiver of SNMP traps, a mail server."""
from __future__ import annotations

import email
import email.policy
import json
import subprocess
import time

import pytest
from alerting import HERE, Hook, start_sender
from hfcluster import BUILD, ROOT, Cluster, wait_for
from unpacked import Unpacked

MIB = ROOT / "packaging/snmp/HOLDFAST-MIB.txt"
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


def start_trap_receiver(node, listen, programs, configuration: str, mib: str = ""):
    """Returns the log of an snmptrapd that knows the shipped MIB, or `mib`."""
    (node.folder / "snmptrapd.conf").write_text(configuration)
    (node.folder / "mibs").mkdir()
    (node.folder / "mibs" / MIB.name).write_text(mib or MIB.read_text())
    log = listen("env", f"SNMP_PERSISTENT_DIR={node.folder}/snmp", programs.program("snmptrapd"), "-f", "-n", "-Lo", "-M", str(node.folder / "mibs"),
                 "-m", "HOLDFAST-MIB", "-C", "-c", str(node.folder / "snmptrapd.conf"), f"udp:{HERE}:1162")
    wait_for("snmptrapd listens", lambda: b"NET-SNMP version" in log.read_bytes())
    return log


def v3_options(node, auth: str, privacy: str) -> list[str]:
    (node.folder / "auth").write_text(auth + "\n")
    (node.folder / "privacy").write_text(privacy + "\n")
    return ["--snmp", f"{HERE}:1162", "--snmp-user", "MARKEDuser", "--snmp-auth-file", str(node.folder / "auth"), "--snmp-privacy-file",
            str(node.folder / "privacy")]


@pytest.mark.long
def test_an_snmpv3_trap_with_a_base_oid_is_named_by_the_mib(node, listen, programs):
    node.cli("alert", "add", "ops", *v3_options(node, 'MARKED "a" #1', "MARKED b\\2"), "--snmp-oid", "1.3.6.1.4.1.99999.7")
    engine = node.json("alert", "list")[0]["snmp_engine_id"]
    users = f"""createUser -e {engine} MARKEDuser SHA-256 'MARKED "a" #1' AES 'MARKED b\\\\2'\nauthUser log MARKEDuser priv\n"""
    traps = start_trap_receiver(node, listen, programs, users, MIB.read_text().replace("8072 9999 9999 7420", "99999 7"))
    wrapper = node.folder / "snmptrap"
    wrapper.write_text(f'#!/bin/sh\necho "$@" >>{node.folder}/arguments\nexec {programs.program("snmptrap")} "$@"\n')
    wrapper.chmod(0o755)
    for count in (1, 2):
        node.exec("env", f"PATH={node.folder}", BUILD / "bin/holdfast", "--socket", node.socket, "alert", "test", "ops")
        wait_for("the trap arrives", lambda: traps.read_text().count("this is a test") == count)
    for expected in ("HOLDFAST-MIB::holdfastAlert", "holdfastLevel = INTEGER: warning(1)", "holdfastState = INTEGER: event(3)"):
        assert expected in traps.read_text()
    shown = [(node.folder / "arguments").read_text(), node.cli("log", "--applications").stdout, node.cli("alert", "list", "--json").stdout]
    assert "MARKED" not in "".join(shown)


@pytest.mark.long
def test_an_inform_is_delivered_only_if_the_receiver_accepts_it(node, listen, programs):
    users = "createUser MARKEDuser SHA-512 password1 AES password2\nauthUser log MARKEDuser priv\nauthCommunity log private\n"
    traps = start_trap_receiver(node, listen, programs, users)
    for options, accepted in ((["--snmp", f"{HERE}:1162", "--to", "private"], True), (["--snmp", f"{HERE}:1163"], False)):
        node.cli("alert", "add", "ops", *options, "--snmp-inform")
        assert told(node) == accepted
    for password, accepted in (("password1", True), ("incorrect", False)):
        node.cli("alert", "add", "ops", *v3_options(node, password, "password2"), "--snmp-auth", "SHA-512", "--snmp-inform")
        assert told(node) == accepted
    wait_for("both informs are logged", lambda: traps.read_text().count("HOLDFAST-MIB::holdfastAlert") == 2)


@pytest.mark.long
def test_a_proxy_from_the_recipient_or_from_the_environment(node, listen, tmp_path):
    (node.folder / "proxy.conf").write_text(f"Listen {HERE}\nPort 3128\nBasicAuth user MARKED\n")
    listen(Unpacked(tmp_path, "tinyproxy-bin").program("tinyproxy"), "-d", "-c", str(node.folder / "proxy.conf"))
    proxy = f"http://user:MARKED@{HERE}:3128"
    with Hook(node.cluster) as hook:
        node.exec("nft", "add table inet direct; add chain inet direct out { type filter hook output priority 0; }; "
                  "add rule inet direct out tcp dport 8099 reject")
        node.cli("alert", "add", "ops", "--webhook", hook.url, "--proxy", proxy)
        wait_for("the proxy forwards the alert", lambda: told(node))
        assert "MARKED" not in node.cli("log", "--applications").stdout + node.cli("alert", "list", "--json").stdout
        node.cli("alert", "add", "ops", "--webhook", hook.url)
        assert not told(node)
        node.exec("env", f"http_proxy={proxy}", BUILD / "bin/holdfast", "--socket", node.socket, "alert", "test", "ops")
        assert len(hook.posted()) == 2


@pytest.mark.long
def test_the_snmp_agent_of_pacemaker_reports_a_recovery_with_its_community(node, tmp_path):
    agent = tmp_path / "agent"
    agent.write_bytes(Unpacked(tmp_path, "pacemaker-common").file("usr/share/pacemaker/alerts/alert_snmp.sh.sample").read_bytes())
    agent.chmod(0o755)
    # The agent's own snmptrap call needs MIBs that Debian does not ship.
    recorder, calls = node.folder / "recorder", node.folder / "calls"
    recorder.write_text(f'#!/bin/sh\necho "$@" >>{calls}\n')
    recorder.chmod(0o755)
    (node.folder / "community").write_text("private\n")
    node.cli("alert", "add", "ops", "--program", str(agent), "--to", HERE, "--env", f"trap_binary={recorder}", "--env",
             f"trap_snmp_persistent_dir={node.folder}", "--env-from-file", f"trap_community={node.folder}/community")
    start_sender(node)
    node.start_app("RestartAction=0")
    node.cli("resource", "fail", "app")
    wait_for("the failure is sent", lambda: "Operation s monitor" in calls.read_text())
    node.cli("group", "online", "app")
    wait_for("the recovery is sent", lambda: "Operation s start" in calls.read_text())
    assert all(f"-c private {HERE}" in line for line in calls.read_text().splitlines())


def test_the_output_of_a_script_is_not_markup_in_a_chat(node):
    script = node.folder / "script"
    script.write_text('#!/bin/sh\ncase $1 in start) printf "\\033[31m<!channel> & @all [a](b)\\n"; exit 1;; status) exit 3;; esac\n')
    script.chmod(0o755)
    with Hook(node.cluster) as hook:
        node.cli("alert", "add", "ops", "--slack", hook.url)
        node.cli("group", "create", "job")
        node.cli("resource", "create", "job", "--group", "job", "--type", "script", f"Script={script}", "RestartThreshold=0", check=False)
        start_sender(node)
        (text, *_) = wait_for("the output arrives", lambda: [message["text"] for message in hook.posted() if "channel" in message["text"]])
        assert "&lt;!channel&gt; &amp;" in text and not any(markup in text for markup in ("\033", "@all", "]("))
