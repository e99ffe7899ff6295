"""`holdfast watch` on a terminal of 80 columns."""
from __future__ import annotations

import contextlib
import re
import statistics

from hfcluster import BUILD, PATIENCE, Cluster, boot_now, run, wait_for
from scenario import make_group


@contextlib.contextmanager
def watch(node):
    """What sends commands to its terminal, and what reads that."""
    def tmux(*argv: str, check: bool = True) -> str:
        return run("tmux", "-S", str(node.folder / "tmux"), *argv, check=check).stdout

    command = " ".join([*node.inside, str(BUILD / "bin/holdfast"), "--socket", str(node.socket), "watch"])
    tmux("-f", "/dev/null", "new-session", "-d", "-x", "80", "-y", "24", command)
    try:
        yield tmux, lambda: tmux("capture-pane", "-p")
    finally:
        tmux("kill-server", check=False)


def test_a_group_is_moved_by_keys():
    with Cluster(2) as c:
        n1, n2 = c.nodes
        make_group(c, "web", 77)
        n1.cli("group", "move", "web", "n1", check=False, hold=False)
        with watch(n1) as (tmux, screen):
            wait_for("it shows the group", lambda: "Online" in screen() and "web" in screen(), 10)
            assert all(len(line) <= 80 for line in screen().splitlines())
            tmux("send-keys", "Enter")
            wait_for("why", lambda: "If group 'web' had to be placed now" in screen(), 10)
            tmux("send-keys", "x")
            wait_for("it is back", lambda: "GROUP" in screen(), 10)
            tmux("send-keys", "m")
            tmux("send-keys", "n2", "Enter")
            wait_for("what would come of it", lambda: "This is a preview" in screen(), 10)
            tmux("send-keys", "y")
            wait_for("it has moved", lambda: "group web is Online on n2" in screen(), 15)
            n2.power_loss()
            wait_for("the loss is seen", lambda: "node n2 is Down" in screen() and "group web is Online on n1" in screen(), 15)
            tmux("send-keys", "q")
            wait_for("it has ended", lambda: not tmux("list-sessions", check=False), 10)


def test_the_step_of_a_failover_and_its_seconds():
    """Each of two scripts notes when its start begins, which takes two seconds."""
    with Cluster(2) as c:
        n1, n2 = c.nodes
        steps = ["a-database-with-a-long-name", "server"]
        n1.cli("group", "create", "web")
        for before, step in zip(["", *steps], steps):
            script = c.folder / step
            script.write_text('#!/bin/sh\nup=$0.$(ip netns identify)\ncase $1 in start) cat /proc/uptime >$0.begun; sleep 2; touch $up;; stop) rm -f $up;; '
                              '*) test -e $up || exit 3;; esac\n')
            script.chmod(0o755)
            n1.cli("resource", "create", step, "--group", "web", "--type", "script", f"Script={script}", f"Dependencies={before}")
        n1.cli("group", "online", "web", "--node", "n2")
        shown = []
        with watch(n1) as (_, screen):
            wait_for("it shows the group", lambda: "Online" in screen(), 10)
            n2.power_loss()

            def look() -> bool:
                text = screen()
                shown.extend((step, boot_now() - float(seconds)) for step in steps for seconds in re.findall(rf"([\d.]+) s starting {step[:10]}", text))
                return "group web is Online on n1" in text

            wait_for("it has failed over", look, 30, 0.05)
        assert {step for step, _ in shown} == set(steps)
        errors = [abs(begun - float((c.folder / f"{step}.begun").read_text().split()[0])) for step, begun in shown]
        print(f"{len(errors)} looks: the seconds were off by {statistics.median(errors):.2f} (median), {max(errors):.2f} (worst)")
        assert statistics.median(errors) < 0.2 * PATIENCE
