"""Cockpit as it is installed, with this page, and a browser at it."""
from __future__ import annotations

import os
import pathlib
import shutil
import signal
import subprocess
import tempfile

from browser import Browser
from bus import Bus
from hfcluster import ROOT, Cluster, Node, wait_for

PORT = 9091
WS = "/usr/lib/cockpit/cockpit-ws"
# The text of the page that is completely inside its frame.
FIRST_SCREEN = """(frame => {
    if (!frame?.document.querySelector("main"))
        return "";
    const walker = frame.document.createTreeWalker(frame.document.querySelector("main"), NodeFilter.SHOW_TEXT), range = new Range();
    let text = "";
    while (walker.nextNode()) {
        range.selectNode(walker.currentNode);
        const { bottom, right } = range.getBoundingClientRect(), parent = walker.currentNode.parentElement;
        if (bottom <= frame.innerHeight && right <= frame.innerWidth && parent.checkVisibility() && !parent.closest(".events"))
            text += walker.currentNode.data + " ";
    }
    return text.replace(/ +/g, " ");
})(document.querySelector('iframe[name$="/holdfast"]')?.contentWindow)"""


class Desk:
    """A browser at the Cockpit of one node; `user`: who is logged in."""

    def __init__(self, cluster: Cluster, node: Node, user: str = "root"):
        self.cluster, self.node = cluster, node
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=cluster.folder))
        self.bus = Bus(node, self.folder)
        pages = self.folder / "home/cockpit"
        pages.mkdir(parents=True)
        shutil.copytree(ROOT / "daemon/frontends/cockpit/holdfast", pages / "holdfast")
        who = [] if user == "root" else ["setpriv", f"--reuid={user}", "--regid=nogroup", "--clear-groups"]
        shutil.chown(self.folder / "home", user)
        environment = self.bus.environment | {"XDG_DATA_HOME": str(self.folder / "home"), "HOME": str(self.folder / "home")}
        self.server = subprocess.Popen(
            [*node.inside, *who, "dbus-run-session", "--", WS, "--address=127.0.0.1", f"--port={PORT}", "--local-session=/usr/bin/cockpit-bridge"],
            env=environment, stdout=self.bus.log, stderr=self.bus.log, start_new_session=True)
        wait_for("Cockpit listens", lambda: f":{PORT}" in node.exec("ss", "-Hltn").stdout, 20)
        self.browser = Browser(node.inside, self.folder)
        self.browser.size(1040, 698)

    def open(self, place: str = "", in_shell: bool = False) -> Browser:
        """The page alone, as the shell frames it, or within the shell."""
        path = "holdfast" if in_shell else "cockpit/@localhost/holdfast/index.html"
        self.browser.open(f"http://127.0.0.1:{PORT}/{path}#/{place}")
        if not in_shell:
            wait_for("the page is drawn", lambda: self.browser.run("document.body?.dataset.ready") == "yes", 40, 0.1)
        return self.browser

    def first_screen(self) -> str:
        """Returns the text that is visible without scrolling, except for the events. The page must be open within the shell."""
        return self.browser.run(FIRST_SCREEN)

    def close(self) -> None:
        self.browser.close()
        os.killpg(self.server.pid, signal.SIGTERM)
        self.server.wait(timeout=20)
        self.bus.close()
        print((self.folder / "log").read_text())
