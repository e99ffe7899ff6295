"""Checks that each verb of the holdfast command has an action, or a reason to have none."""
from __future__ import annotations

import re

from actions import ACTIONS
from rig import BUILD, run
from rules.promises import PROMISES

READ_ONLY = {
    "status", "log", "events", "watch", "postmortem", "whatif", "report", "version", "why group", "why resource", "host check", "cluster status",
    "cluster show", "cluster export", "node list", "node show", "network list", "group list", "group show", "group drill", "group templates",
    "resource list", "resource show", "resource wait", "resource-type list", "resource-type show", "alert list", "db list", "db get", "db watch",
    "db export", "db diff", "backup inspect", "checkpoint list", "checkpoint show", "checkpoint diff", "checkpoint save", "quorum status",
    "quorum verify", "import pacemaker", "witness list", "disk list"}
BLOCK_DEVICE = "needs a data disk, which only tests/lab has"
WITHOUT_ACTION = {
    "cluster create": "the rig runs it for each new cluster",
    "setup": "changes the settings of its hosts, so only tests/lab runs it",
    "group copy-config": "changes /etc over ssh, so only tests/hosts and tests/lab run it",
    "witness token": "the rig runs it for each outside witness",
    "witness join": "the rig runs it for each outside witness",
    "witness remove": "runs on a machine outside the cluster",
    "cluster check": f"changes something only with --disk, which {BLOCK_DEVICE}",
    "checkpoint copies": "--remove deletes the saved copies, which the rule 'nothing lost' reads",
    "alert test": "sends a message, and records only its result",
    "resource-type test": "runs a plug-in outside the cluster",
} | dict.fromkeys(("group prepare", "disk probe", "disk reserve", "disk release", "disk grow", "disk dismount"), BLOCK_DEVICE)
#: The rule 'truthful' has no promise for these verbs.
WITHOUT_PROMISE = dict.fromkeys(("apply", "rollback", "backup restore", "db rollback", "db import"), "the rule 'reversible' checks the result") | dict.fromkeys(
    ("backup create", "cluster authority", "cluster destroy", "cluster join", "cluster upgrade", "db access", "node confirm-off", "quorum rebuild",
     "quorum replace"), "only its effect on the other rules and on later steps is checked")


def subcommands(*words: str) -> list[str]:
    section = run(BUILD / "bin/holdfast", *words, "--help").stdout.partition("Subcommands:\n")[2].partition("\n\n")[0]
    return re.findall(r"^  ([a-z][\w-]*)", section, re.MULTILINE)


def verb_problems() -> list[str]:
    verbs = {f"{noun} {verb}".strip() for noun in subcommands() for verb in subcommands(noun) or [""]}
    used = {verb for action in ACTIONS for verb in action.verbs}
    known, unchecked = READ_ONLY | WITHOUT_ACTION.keys() | used, used - READ_ONLY - PROMISES.keys() - WITHOUT_PROMISE.keys()
    return ([f"The verb '{verb}' has no action. Add one to actions.py, or a reason to verbs.py." for verb in sorted(verbs - known)]
            + [f"The verb '{verb}' has no promise. Add one to rules/promises.py, or a reason to verbs.py." for verb in sorted(unchecked)]
            + [f"The verb '{verb}' does not exist. Remove it from actions.py or verbs.py." for verb in sorted(known - verbs)])
