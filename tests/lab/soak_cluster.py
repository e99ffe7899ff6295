"""The cluster of the soak test: its waits, its checks, and the repairs that the manual demands. Durations are in guest seconds."""
import json
import re
import time
from datetime import datetime, timezone

from first_cluster import ADDRESS
from holdfast_lab import AgentError, config
from holdfast_lab.cluster import LabCluster
from soak_logic import acknowledgement_times
from soak_watcher import Watcher, postmaster

HEARTBEAT_TIMEOUT = 4
#: Two LUNs on two networks.
PATHS = 4
#: A service that stays down for this time after a crash has used up its restarts and failovers.
RESTART_MAX = 10


class SoakCluster(LabCluster):
    def __init__(self, lab, log, say):
        super().__init__(lab, HEARTBEAT_TIMEOUT * 1000)
        self.address, self.log, self.say = ADDRESS, log, say
        self.divisor = lab.storage.clock_divisor
        self.names = dict(zip(lab.nodes, ("n1", "n2")))
        self.watcher = Watcher(lab.nodes)
        self.repairs = 0
        self._last_status = {}

    def other(self, node):
        return next(other for other in self.nodes if other is not node)

    def holdfast(self, node, arguments):
        return node.check(f"holdfast --yes --wait 120 {arguments}", timeout=150)

    def sql(self, node, query):
        return node.check([f"/usr/lib/postgresql/{config.POSTGRESQL}/bin/psql", "-h", ADDRESS, "-U", "postgres", "-Atc", query], timeout=60)

    def acknowledged(self):
        return acknowledgement_times(self.log.read_text())

    def working_paths(self, node):
        return [line.split() for line in node.check("multipathd show paths raw format '%t %T'").splitlines()].count(["active", "ready"])

    def shorten_pings(self):
        """The lab's target forgets this setting of the first-cluster guide at a boot."""
        self.lab.storage.set_attributes(self.lab.storage.initiators, nopin_timeout=5, nopin_response_timeout=5)

    def sleep(self, seconds):
        time.sleep(seconds * self.divisor)

    def until(self, what, condition, seconds=120):
        """Unlike `wait`, this counts guest time, and retries only the errors of commands."""
        def checked():
            self.watcher.check()
            return condition()

        return config.support.wait_for(what, checked, seconds * self.divisor, 2, (AgentError,))

    def wait_commits(self):
        """Waits for two acknowledgements, because the first may already be on its way."""
        wanted = len(self.acknowledged()) + 2
        config.wait_for("the client commits", lambda: len(self.acknowledged()) >= wanted, 120 * self.divisor, 0.3)

    def member_status(self, node):
        """Returns None unless the node itself answers as a member, and both nodes are up."""
        status = self._last_status = self.status(node)
        is_member = status["phase"] == "member" and status["node_name"] == self.names[node]
        return status if is_member and all(listed["state_text"] == "Up" for listed in status["nodes"]) else None

    def repair(self, node, command, reason):
        self.repairs += 1
        self.say(f"      administrator on {self.names[node]}: {command} ({reason})")
        result = node.run(command, timeout=150)
        assert result.rc == 0, result

    def recover_from_crash(self, node, old_pid):
        """Waits for a new PostgreSQL process. Only a crash that the test has caused may need `group online`."""
        down_since = None

        def has_restarted():
            nonlocal down_since
            if postmaster(node) not in (None, old_pid) or postmaster(self.other(node)):
                return True
            (service,) = self.status(node)["health"]["services"]
            down_since = (down_since or time.monotonic()) if service["state"] == "down" else None
            if down_since and time.monotonic() - down_since > RESTART_MAX * self.divisor:
                self.repair(node, "holdfast group online db", f"troubleshooting/group-failed.md: {service['cause']}")
            return False

        self.until("PostgreSQL starts again", has_restarted)

    def _follow_manual(self, node, status):
        """Returns whether the status has demanded a command."""
        for warning in status["warning_details"]:
            if warning["code"] == "node-quarantined":
                self.repair(node, f"holdfast node resume {warning['node']}", "internals/protocols/failover.md: the node is in quarantine")
                return True
        for problem in status["health"]["problems"]:
            if problem["code"] == "no-standby" and (move := re.search(r"holdfast group move db n\d", problem["next"])):
                self.repair(node, move[0], f"concepts/health.md: {problem['text']}")
                return True
        return False

    def _protected_owner(self):
        for node in self.nodes:
            status = self.member_status(node)
            if not status or self._follow_manual(node, status):
                return None
            (service,) = status["health"]["services"]
            if service["state"] != "protected" or any(witness["state"] != "current" for witness in status["quorum"]["witnesses"]):
                return None
            if any(network["state"] != "up" for network in status["networks"]):
                return None
        return next(node for node in self.nodes if self.names[node] == service["owner"])

    def wait_protected(self):
        """Returns the owner. Also waits for all paths, networks and witnesses, so that the next fault is the only fault."""
        self.until("multipath has all paths", lambda: self.lab.each(self.working_paths) == [PATHS, PATHS])
        try:
            return self.until("both nodes report the service as protected", self._protected_owner, 180)
        except Exception:
            print(json.dumps(self._last_status, indent=1))
            raise

    def check_single_owner(self, owner):
        assert postmaster(owner), "the watcher does not see PostgreSQL on the owner"
        found = self.other(owner).run(f"pgrep -ax postgres; grep ' /srv/db ' /proc/mounts; ip -o address show to {ADDRESS}").out
        assert not found, f"the standby has parts of the service:\n{found}"

    def clock(self, node):
        return node.check("date +%s.%6N").strip()

    def events_since(self, clocks):
        """Takes a `clock` of each node. Reads the journals, which keep the events when holdfastd or its machine crashes."""
        def read(node):
            text = node.run(f"journalctl -q --all -o json --output-fields MESSAGE,HOLDFAST_KIND --since @{clocks[node]} "
                            f"HOLDFAST_NODE={self.names[node]}", timeout=60).out
            return [(int(entry["__REALTIME_TIMESTAMP"]), self.names[node], str(entry["MESSAGE"]))
                    for entry in map(json.loads, text.splitlines()) if "HOLDFAST_KIND" in entry]

        return [f"{datetime.fromtimestamp(at / 1e6, timezone.utc).time().isoformat('milliseconds')} {name} {message}"
                for at, name, message in sorted(sum(self.lab.each(read), []))]
