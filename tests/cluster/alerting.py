"""Senders and receivers for the tests of alerts. The receivers run on the switch."""
from __future__ import annotations

import contextlib
import json
import pathlib
import subprocess

from hfcluster import Cluster, Node, run, wait_for
from scenario import await_proven
from unpacked import Unpacked

HERE = "10.99.1.254"  # the switch
# Answers with the status in the file `status`, and logs the bodies that it accepts.
HOOK = """
import http.server, pathlib, sys
directory = pathlib.Path(sys.argv[1])
class Hook(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body, status = self.rfile.read(int(self.headers["Content-Length"])), int((directory / "status").read_text())
        if status == 200:
            with open(directory / "posted", "ab") as file:
                file.write(body + b"\\n")
        self.send_response(status)
        self.end_headers()
    def log_message(self, *_): pass
server = http.server.HTTPServer((sys.argv[2], 8099), Hook)
(directory / "posted").touch()
server.serve_forever()
"""


@contextlib.contextmanager
def on_switch(cluster: Cluster, *command: str | pathlib.Path, **options):
    with subprocess.Popen(["ip", "netns", "exec", cluster.switch, *command], **options) as server:
        try:
            yield server
        finally:
            server.kill()


def start_sender(node: Node, *options: str, build: pathlib.Path | None = None) -> subprocess.Popen:
    """The process dies with its node at the latest."""
    return subprocess.Popen([*node.inside, (build or node.build) / "bin/holdfast-alert", "--socket", node.socket, *options])


def add_groups(node: Node, *names: str) -> None:
    """`holdfast resource fail NAME` leaves such a group Failed."""
    for name in names:
        node.cli("group", "create", name)
        node.cli("resource", "create", name, "--group", name, "--type", "generic-program", "CommandLine=/bin/sleep 1000000", "RestartAction=0",
                 "RetryPeriodOnFailure=never")
        node.cli("group", "online", name)
    await_proven(node, *names, timeout=60)


def warning_codes(node: Node) -> set[str]:
    return {warning["code"] for warning in node.status()["warning_details"]}


def recipient(node: Node, name: str) -> dict:
    return next(entry for entry in node.json("alert", "list") if entry["name"] == name)


class Hook(contextlib.ExitStack):
    """A web server that records the posted messages."""
    url = f"http://{HERE}:8099/secret"

    def __init__(self, cluster: Cluster):
        super().__init__()
        self.directory = cluster.folder
        self.answer(200)
        self.enter_context(on_switch(cluster, "/usr/bin/python3", "-c", HOOK, self.directory, HERE))
        wait_for("the web server listens", (self.directory / "posted").exists)

    def answer(self, status: int) -> None:
        (self.directory / "next").write_text(str(status))
        (self.directory / "next").rename(self.directory / "status")

    def posted(self) -> list[dict]:
        return [json.loads(line) for line in (self.directory / "posted").read_text().splitlines()]

    def alerts(self, name: str) -> list[dict]:
        """Returns the webhook alerts about one object."""
        return [alert for message in self.posted() for alert in message.get("alerts", []) if alert["labels"]["object"] == name]


class Program:
    """A recipient that logs the state, the problem id and the subject of each message."""

    def __init__(self, node: Node, name: str = "own"):
        self.log, path = node.cluster.folder / f"{name}.log", node.cluster.folder / name
        self.log.touch()
        path.write_text(f'#!/bin/sh\necho "$HOLDFAST_ALERT_STATE $HOLDFAST_ALERT_PROBLEM $HOLDFAST_ALERT_SUBJECT" >>{self.log}\n')
        path.chmod(0o755)
        node.cli("alert", "add", name, "--program", str(path))

    def messages(self, prefix: str = "") -> list[tuple[str, str]]:
        pairs = [tuple(line.split()[:2]) for line in self.log.read_text().splitlines()]
        return [(state, problem) for state, problem in pairs if problem.startswith(prefix)]

    def states(self, prefix: str) -> list[str]:
        return [state for state, _ in self.messages(prefix)]


class Alertmanager(contextlib.ExitStack):
    """Debian's Alertmanager. `close()` kills it, and `start()` starts it again."""
    url = f"http://{HERE}:9093"

    def __init__(self, cluster: Cluster, programs: Unpacked):
        super().__init__()
        self.cluster, self.programs = cluster, programs
        (cluster.folder / "routes.yml").write_text("route: {receiver: none}\nreceivers: [{name: none}]\n")
        self.start()

    def start(self) -> None:
        self.close()
        # The templates must be where the package installs them.
        share = f'mount -t overlay overlay -o lowerdir={self.programs.folder}/usr/share:/usr/share /usr/share && exec "$@"'
        self.enter_context(on_switch(
            self.cluster, "unshare", "-m", "sh", "-c", share, "sh", self.programs.program("prometheus-alertmanager"),
            f"--config.file={self.cluster.folder}/routes.yml", f"--storage.path={self.cluster.folder}/alertmanager",
            f"--web.listen-address={HERE}:9093", "--cluster.listen-address=", "--log.level=warn"))
        wait_for("Alertmanager answers", lambda: self.alerts() is not None, every=0.2)

    def alerts(self) -> list[dict]:
        return json.loads(run("ip", "netns", "exec", self.cluster.switch, "curl", "-sf", f"{self.url}/api/v2/alerts").stdout)

    def active(self) -> list[str]:
        """Returns KIND/OBJECT of each active alert. Events expire by themselves, and are left out."""
        return sorted(f"{a['labels']['kind']}/{a['labels']['object']}" for a in self.alerts() if not a["annotations"]["id"].endswith("/moved"))
