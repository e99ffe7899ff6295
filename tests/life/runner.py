"""Runs steps on one cluster, and applies the rules after each step."""
from __future__ import annotations

import contextlib
import dataclasses
import json
import re
import signal
import subprocess
import time
from collections.abc import Callable, Iterator

from events import Events
from history import History, Mark, Outcome
from observation import Observation, Observer, query
from rig import SERVICE, Rig, new_rig, patient, wait_for
from rules import RULES
from script import Command, Step, parse_step

#: The time within which the cluster must be right again after a step. A cluster that has to form first gets the same time again.
LIMIT_SECONDS = 30
#: The cluster is at rest when no service has started or stopped for this time. After a failure, the time must exceed RestartDelay and LeaseMarginMs.
QUIET_SECONDS, QUIET_SECONDS_AFTER_FAILURE = 0.25, 0.8
#: A transition that shows no progress for this time is blocked, for example by maintenance.
BLOCKED_SECONDS = 6
COMMAND_WAIT_SECONDS = 12
#: The cluster does not react to these steps at once, so one observation is enough.
PASSIVE_EVENTS = ("mark", "write", "wait", "break-service", "repair-service", "break-health", "repair-health")
#: Long timeouts keep a loaded machine from causing failovers. Short waits keep the cluster within LIMIT_SECONDS.
CLUSTER_SETTINGS = ("HeartbeatTimeoutMs=3000", "MonitorSilenceMs=10000", "UpdateTimeoutMs=15000", "ClusterGroupWaitDelay=3", "GroupDependencyTimeout=4")


@dataclasses.dataclass
class Violation(Exception):
    rule: str
    text: str

    def __str__(self) -> str:
        return f"{self.rule}: {self.text}"


class Runner:
    def __init__(self, rig: Rig, report: Callable[[str], None]) -> None:
        """`report` receives each line of the script, with the result as a comment."""
        self.rig, self.report = rig, report
        self.history, self.observer = History(), Observer(rig)
        self.rules = [rule(rig, self.history) for rule in RULES]
        self.values = {"program": f"{SERVICE} {rig.service_log}", "token": "none", "dns-key": str(rig.dns_key)}
        self.values |= {f"witness{number}": witness.device for number, witness in enumerate(rig.outside, 1)}
        self.luns = 1
        self.now = self.observer.observe()

    def run(self, line: str) -> Step:
        """Runs one step and waits until the cluster is at rest. Raises Violation."""
        step = parse_step(line)
        # Changes between two steps belong to the second step.
        outcome = Outcome(step, self.now, self.now, self.now, self.preview(step))
        self.history.failures.begin_step(outcome)
        try:
            self.execute(step)
            outcome.at_exit = self.observer.observe()
            overdue = self.settle(outcome)
        finally:
            self.report(annotated(step, outcome))
        self.now = outcome.after
        for rule in self.rules:
            for text in [*rule.check(outcome), *overdue[rule.name]]:
                raise Violation(rule.name, text)
        self.history.failures.end_step(outcome)
        return step

    def execute(self, step: Step) -> None:
        if step.event == "mark":
            self.mark(*step.arguments)
        elif step.event:
            getattr(Events(self.rig, self.now), step.event.replace("-", "_"))(*step.arguments)
        calls = [self.rig.node(command.node).begin("--wait", f"{patient(COMMAND_WAIT_SECONDS):.0f}", *self.expand(command)) for command in step.commands]
        for command, call in zip(step.commands, calls):
            self.finish(command, call, step.interrupt_after)

    def expand(self, command: Command) -> list[str]:
        if "{new-lun}" in command.words:
            self.luns += 1
            self.values["new-lun"] = self.rig.target.add_lun(self.luns, 64)
        values = self.values | {"etc": str(self.rig.node(command.node).config.parent)}
        return [re.sub(r"\{([\w.-]+)\}", lambda name: values[name[1]], word) for word in command.words]

    def finish(self, command: Command, call: subprocess.Popen, interrupt_after: float | None) -> None:
        try:
            output, error = call.communicate(timeout=interrupt_after or patient(300))
        except subprocess.TimeoutExpired:
            call.send_signal(signal.SIGINT if interrupt_after else signal.SIGKILL)
            output, error = call.communicate()
            if not interrupt_after:
                raise Violation("truthful", f"'{command}' did not exit") from None
        command.status, command.output, command.error = call.returncode, last_object(output), last_object(error) or {"message": error.strip()}
        if command.status < 0 and not interrupt_after:
            raise Violation("truthful", f"'{command}' was killed by signal {-command.status}")
        if "token" in command.output:
            self.values["token"] = command.output["token"]

    def mark(self, name: str) -> None:
        """Saves an export, a backup and the applications' keys, and notes the number of the last update."""
        node = self.rig.node(self.now.members[0])
        files = {kind: self.rig.folder / f"{name}.{kind}" for kind in ("export", "backup", "keys")}
        files["export"].write_text(node.cli("cluster", "export").stdout)
        files["keys"].write_text(node.cli("db", "export", "apps/shop", check=False).stdout)
        node.cli("backup", "create", str(files["backup"]), check=False)
        sequence = node.status()["quorum"]["last_sequence"]
        self.history.marks[name] = Mark(sequence, self.now.config, {member: self.now.nodes[member].daemon_pid for member in self.now.members})
        self.values |= {f"{name}.{kind}": str(value) for kind, value in (files | {"update": sequence}).items()}

    def preview(self, step: Step) -> dict | None:
        command = step.commands[0] if len(step.commands) == 1 else None
        if step.event == "cut-power" and len(step.arguments) == 1:
            question = ["--fail", *step.arguments]
        elif command and command.verb == "group move" and "--force" not in command.words:
            question = ["--move", "=".join(command.arguments)]
        elif command and "--drain" in command.words and "--force" not in command.words:
            question = ["--drain", command.target]
        else:
            return None
        return (query(self.rig.node(self.now.members[0]), "whatif", *question) or {}) if self.now.members else None

    def settle(self, outcome: Outcome) -> dict[str, list[str]]:
        """Waits until the cluster is at rest and no rule has a pending condition. Returns the conditions that the time limit left unmet."""
        now, state, changed = outcome.at_exit, summary(outcome.before), 0.0
        deadline, has_formed = now.time + patient(LIMIT_SECONDS), bool(now.members)
        while True:
            if now.members and not has_formed:
                deadline, has_formed = now.time + patient(LIMIT_SECONDS), True
                outcome.at_exit.config = now.config  # No node showed the configuration at the exit, for example during a regroup.
            outcome.see(now)
            self.history.failures.see(now)
            pending = {rule.name: list(rule.pending(outcome)) for rule in self.rules}
            if summary(now) != state:
                state, changed = summary(now), now.time
            confirmed = now is not outcome.at_exit or outcome.step.event in PASSIVE_EVENTS
            failed = outcome.commands("resource fail") or any(event.kind in ("failed", "killed") for event in outcome.events)
            quiet = now.time - changed > (QUIET_SECONDS_AFTER_FAILURE if failed or set(now.members) != set(outcome.before.members) else QUIET_SECONDS)
            finished = not in_transition(now) or now.time - max(changed, outcome.at_exit.time) > BLOCKED_SECONDS
            at_rest = confirmed and quiet and finished and membership_is_stable(now)
            if (at_rest and not any(pending.values())) or now.time > deadline:
                return pending
            time.sleep(0.05 if now is outcome.at_exit else 0.25)
            now = self.observer.observe()


def summary(now: Observation) -> tuple:
    return len(now.events), now.running, now.members, [node.daemon_pid for node in now.nodes.values()]


def membership_is_stable(now: Observation) -> bool:
    daemons = {name for name, node in now.nodes.items() if node.daemon_pid}
    isolated = {name for name in daemons if now.nodes[name].isolated}
    views = [{node["name"] for node in now.nodes[member].status["nodes"] if node["state_text"] in ("Up", "Paused")} for member in now.members]
    possible = [isolated, daemons - isolated] if isolated and daemons - isolated else [daemons]
    return set(now.members) in possible and all(view == set(now.members) for view in views)


def in_transition(now: Observation) -> bool:
    """The status only prolongs the wait. No rule depends on this function."""
    groups = [group for group in (now.status or {}).get("groups", []) if not now.config.in_maintenance(group["instance_of"] or group["name"])]
    return bool(now.processes - now.running) or any(group["state_text"] == "Pending" or group["moving_to"] for group in groups)


def last_object(text: str) -> dict:
    """Returns the JSON object that is the whole text or its last line."""
    for candidate in text, text.strip().rpartition("\n")[2]:
        with contextlib.suppress(ValueError):
            if isinstance(value := json.loads(candidate), dict):
                return value
    return {}


def annotated(step: Step, outcome: Outcome) -> str:
    notes = [f"exit {command.status}: {' '.join(str(command.error.get('message')).split())[:200]}" for command in step.commands if command.status]
    notes += sorted({f"{event.service} failed on {event.node}" for event in outcome.events if event.kind == "failed"})
    if outcome.before.running != outcome.after.running:
        notes.append("running: " + (" ".join(sorted(f"{instance.service}@{instance.node}" for instance in outcome.after.running)) or "nothing"))
    return f"{step.text}  # {'; '.join(notes)}" if notes else step.text


@contextlib.contextmanager
def new_runner(nodes: int, report: Callable[[str], None]) -> Iterator[Runner]:
    with new_rig(nodes) as rig:
        wait_for("the cluster accepts its settings", lambda: rig.nodes[0].cli("cluster", "set", *CLUSTER_SETTINGS))
        report(f"nodes {nodes}")
        yield Runner(rig, report)
