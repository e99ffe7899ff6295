"""The runs of the model: what is switched on in each, and what it is for."""

from __future__ import annotations

import dataclasses


@dataclasses.dataclass(frozen=True)
class Run:
    name: str
    defines: tuple[str, ...]
    what: str
    hash_bits: int = 24
    seconds_max: int = 1500
    model: str = "quorum.pml"
    optimization: int = 2


def run(name: str, defines: str, what: str) -> Run:
    return Run(name, tuple("-D" + d for d in defines.split()), what)


def majority(name: str, defines: str, what: str) -> Run:
    return dataclasses.replace(run(name, defines, what), model="witnesses/majority.pml", hash_bits=23, optimization=1)


def log(name: str, defines: str, what: str) -> Run:
    return dataclasses.replace(majority(name, defines, what), model="witnesses/log.pml")


def copies(name: str, defines: str, what: str) -> Run:
    return dataclasses.replace(majority(name, defines, what), model="witnesses/copies.pml")


FULL = [
    run("everything", "EPOCHS=2 UPDATES=1 CRASHES=ANY RESTARTS=ANY LOST=ANY FORGETS=ANY STALES=ANY RESIGNS=ANY",
        "every fault in any number, one view change, one update"),
    run("everything-tgtd", "EPOCHS=2 UPDATES=1 CRASHES=ANY RESTARTS=ANY LOST=ANY FORGETS=ANY STALES=ANY RESIGNS=ANY TWINS LATE",
        "the same on a target with dead twins and late writes"),
    run("two-changes", "EPOCHS=3 CRASHES=ANY LOST=ANY FORGETS=ANY", "two view changes; the target forgets"),
    run("two-changes-tgtd", "EPOCHS=3 CRASHES=1 LOST=1 TWINS LATE", "dead twins and late writes"),
    run("paths", "EPOCHS=3 LOST=1 TWINS LATE PATHS", "the next session takes another path, and a later one the first again"),
    run("no-reset", "EPOCHS=3 LOST=1 FORGETS=1 LATE NO_RESET", "only PREEMPT AND ABORT ends a late write"),
    run("no-reset-twins", "EPOCHS=3 LOST=1 TWINS LATE PATHS NO_RESET", "the same with dead twins and several paths"),
    run("stale", "EPOCHS=3 CRASHES=1 STALES=1", "the target brings an old reservation back"),
    run("two-changes-update", "EPOCHS=3 CRASHES=1 UPDATES=1", "an update over two view changes"),
    run("new-life", "EPOCHS=3 CRASHES=1 RESTARTS=1", "a life ends and the next forms or joins at once"),
    run("resigns", "EPOCHS=3 CRASHES=1 RESIGNS=1", "an owner ends in an orderly way"),
    run("moves", "EPOCHS=3 OWNER0=2 MOVES", "any member may be the nominee"),
]

# Where two defects are named, each alone is caught by the other check; with the second alone the run holds.
MUTANTS = [
    run("judge-once", "EPOCHS=3 RESIGNS=1 M_JUDGE_ONCE", "step 3 of the arbitration asks only whether this life was left out"),
    run("one-look", "EPOCHS=3 M_ONE_LOOK", "the superblock is not read again after the preempt"),
    run("race-key", "EPOCHS=2 M_RACE_KEY M_ONE_LOOK", "the victim is whatever key is found in the race"),
    run("no-judge", "EPOCHS=2 FORGETS=1 M_NO_JUDGE M_ONE_LOOK", "after a target forgot, any view may reserve"),
    run("no-removed", "EPOCHS=3 OWNER0=2 M_NO_REMOVED", "a superblock that left this life out is taken for a predecessor's"),
    run("early-win", "EPOCHS=3 FORGETS=1 M_EARLY_WIN", "won before the superblock is durable"),
    run("install-any", "EPOCHS=3 M_INSTALL_ANY", "a view is installed by a node that did not accept it"),
    run("form-any-key", "EPOCHS=2 CRASHES=1 RESTARTS=1 M_FORM_ANY_KEY M_ONE_LOOK", "a node that forms replaces any key, at once"),
    run("abandoned-won", "EPOCHS=4 CRASHES=1 RESTARTS=1 M_ABANDONED_LIVES M_JUDGE_ONCE M_NO_REMOVED",
        "an abandoned key is replaced although a superblock names it"),
    run("no-attention", "EPOCHS=3 RESIGNS=1 M_NO_ATTENTION", "a write is repeated after a unit attention"),
    run("no-q3", "EPOCHS=3 LOST=1 RESIGNS=1 M_NO_Q3", "an owner writes over a session that has not re-keyed"),
    run("open-lane", "EPOCHS=3 LOST=1 RESIGNS=1 M_OPEN_LANE",
        "an owner whose contest reopened the session and ended unreachable writes what waited for the log"),
    run("no-own-abort", "EPOCHS=3 LOST=1 LATE NO_RESET M_NO_OWN_ABORT", "without a reset, a node does not abort its own key"),
    run("reserve-anyway", "EPOCHS=3 LOST=1 FORGETS=1 LATE NO_RESET M_RESERVE_ANYWAY", "without a reset, an unreserved LUN is reserved"),
    run("ack-early", "EPOCHS=3 UPDATES=1 CRASHES=1 RESTARTS=1 M_ACK_EARLY", "committed before the log is durable"),
    run("members-only", "EPOCHS=3 UPDATES=1 CRASHES=1 RESTARTS=1 M_MEMBERS_ONLY", "recovery ignores the log"),
    run("log-only", "EPOCHS=2 UPDATES=1 CRASHES=1 LOST=1 M_LOG_ONLY", "recovery ignores what members have"),
    run("order-early", "EPOCHS=3 UPDATES=1 CRASHES=1 RESTARTS=1 M_ORDER_EARLY", "a sequence is given before recovery is complete"),
]

# What belongs to every change: complete searches that are small, and defects that are found at once.
QUICK = [
    run("one-change", "EPOCHS=2 UPDATES=1 CRASHES=ANY LOST=ANY FORGETS=ANY", "one view change, one update"),
    run("partitions", "EPOCHS=3", "two view changes; any partition, nothing breaks"),
] + [m for m in MUTANTS if m.name in ("judge-once", "open-lane")]

# The models of witnesses. A set is a bit mask of witnesses, and FORMS is a bit mask of views.
MOVE = "WITNESSES=2 OLD_SET=1 NEW_SET=2"
GROW = "OLD_SET=1 NEW_SET=7"
SHRINK = "OLD_SET=7 NEW_SET=1"
REPLACE = "WITNESSES=4 OLD_SET=7 NEW_SET=11"

WITNESS_RUNS = [
    majority("rivals", "SORT UNEQUAL BALLOTS=4", "rivals and successors with equal and unequal epochs"),
    majority("rivals-keys", "SORT KEYS", "separate takes, lost replies and forgotten keys"),
    majority("rivals-three", "SORT VIEWS=4 BALLOTS=3", "three arbitrations"),
    majority("rivals-five", "SORT WITNESSES=5 BALLOTS=3", "five witnesses"),
    majority("rivals-forming", "SORT FORMS=4 BALLOTS=3", "a node forms without a wait during a regroup"),
    majority("forming", "SORT WAITS FORMS=4 BALLOTS=4", "a node waits and forms during a regroup"),
    majority("forming-torn", "SORT WAITS TORN FORMS=4 BALLOTS=3", "a vote or its disk heartbeat lands alone"),
    majority("forming-idle", "SORT WAITS CONTACT FORMS=4 BALLOTS=3", "an owner in contact with all nodes writes no disk heartbeats"),
    majority("shutdown", "SORT WAITS SHUTDOWN FORMS=4", "a regroup, an orderly shutdown and a forming node"),
    majority("shutdown-rivals", "SORT WAITS SHUTDOWN FORMS=6", "an orderly shutdown and two forming nodes"),
    majority("wipe", "WIPE BALLOTS=3", "a witness becomes blank"),
    majority("rollback", "ROLLBACK BALLOTS=3", "a witness goes back, and both rivals notice"),
    majority("set-move", f"{MOVE} VIEWS=4 BALLOTS=3 FORMS=8", "a whole change, and a forming node that knows only the old set"),
    majority("set-grow-join", f"SORT {GROW} BALLOTS=3", "from one witness to three, starting with the old set"),
    majority("set-grow-finish", f"SORT {GROW} JOINED BALLOTS=3 FORMS=4", "from one witness to three, starting with both sets"),
    majority("set-grow-rivals", f"SORT {GROW} JOINED BALLOTS=3", "two regroups that can each finish the change"),
    majority("set-shrink", f"SORT {SHRINK} BALLOTS=3", "from three witnesses to one"),
    majority("set-replace-join", f"SORT {REPLACE}", "one of three witnesses is replaced, starting with the old set"),
    majority("set-replace-finish", f"SORT {REPLACE} JOINED BALLOTS=3 FORMS=4", "one of three witnesses is replaced, starting with both sets"),
    copies("copies", "BALLOTS=4", "power cuts tear the writes of one witness"),
    log("log", "EPOCHS=3 UPDATES=2", "two updates over two view changes"),
    log("log-three-changes", "EPOCHS=4 UPDATES=1", "one update over three view changes"),
    log("log-damage", "EPOCHS=3 UPDATES=1 DAMAGE", "one log is damaged"),
    log("log-marks", "EPOCHS=3 UPDATES=2 MARKS", "without a rollback, the marks change no decision"),
    log("log-reverted", "EPOCHS=3 UPDATES=1 MARKS REVERT", "two witnesses return to a snapshot"),
]

WITNESS_MUTANTS = [
    majority("w1-equal-promise", "M_EQUAL_PROMISE", "a promise counts on a witness with an equal promise"),
    majority("w1-promise-minority", "M_PROMISE_MINORITY", "a node votes after one promise"),
    majority("w1-vote-minority", "M_VOTE_MINORITY", "a node wins with one vote"),
    majority("w1-torn-vote", "SORT WAITS TORN FORMS=4 M_TORN_VOTE_COUNTS", "a vote counts although its write was torn"),
    majority("w1-early-lease", "M_LEASE_BEFORE_WIN", "a view renews leases after its promise"),
    copies("w1-both-copies", "M_BOTH_COPIES", "both copies of a vote share a sync"),
    copies("w1-vote-over-newer", "M_VOTE_IN_COPY_1", "a vote always goes to the copy beside the disk heartbeat"),
    copies("w1-promise-over-newer", "M_PROMISE_IN_COPY_0", "a promise always goes to copy 0"),
    copies("w1-key-unsynced", "M_KEY_UNSYNCED", "a write does not sync the key"),
    majority("w2-vote", "M_VOTE_OVER_PROMISE", "an arbitration votes despite a higher promise"),
    majority("w2-retake", "M_RETAKE_OVER_PROMISE", "the owner repeats its vote despite a higher promise"),
    majority("w2-keep-promise", "M_VOTE_KEEPS_PROMISE", "a vote does not raise the promise"),
    majority("w2-unreserved", "KEYS M_WRITE_UNRESERVED", "a node writes without a take after the witness forgot its keys"),
    majority("w3-take-unread", "KEYS M_TAKE_UNREAD", "a take does not read the superblock"),
    majority("w3-higher-epoch", "UNEQUAL M_HIGHER_EPOCH_WINS", "the higher epoch wins"),
    majority("w3-excluded", "UNEQUAL M_IGNORE_EXCLUSION", "a node replaces a newer superblock that excludes it"),
    majority("w4-proof-of-one", "WAITS FORMS=4 M_PROOF_OF_ONE", "one disk heartbeat proves ownership"),
    majority("w4-contact-of-members", "SORT WAITS CONTACT FORMS=4 M_CONTACT_OF_MEMBERS", "the owner needs no proof although a node is missing"),
    majority("w5-silent", "WAITS FORMS=4 M_SILENT_UNCHANGED", "the first read of a witness does not restart the wait"),
    majority("w5-no-recheck", "WAITS FORMS=4 M_NO_RECHECK", "the arbitration does not check the wait"),
    majority("w5-retry", "SORT WAITS FORMS=4 BALLOTS=4 M_NO_RECHECK_ON_RETRY", "after a vote, later ballots do not check the wait"),
    majority("w6-any-mark", "WAITS SHUTDOWN FORMS=6 M_ANY_MARK", "an older superblock shows an orderly shutdown"),
    log("w7-durable-on-one", "M_DURABLE_ON_ONE", "an update is durable on one witness"),
    log("w8-append-to-any", "M_APPEND_TO_ANY", "an update is appended to a log that differs"),
    log("w9-read-minority", "M_READ_MINORITY", "the owner reads one log"),
    log("w9-read-unvoted", "M_READ_UNVOTED", "the owner counts the log of a witness that lacks its vote"),
    log("w9-longest", "M_LONGEST_LOG", "the owner adopts the longest log"),
    log("w9-epoch-only", "M_EPOCH_ONLY", "the owner ignores the sequence number"),
    log("w9-act-early", "M_ACT_EARLY", "a view acts when one witness has its recovery"),
    log("w9-old-epoch", "EPOCHS=4 UPDATES=1 M_NO_EPOCH_START", "the recovery is not logged under the new epoch"),
    log("w10-header-first", "M_HEADER_FIRST", "a catch-up destroys the old log first"),
    log("w10-over-later", "M_TREE_OVER_LATER", "the committed tree replaces a log with later updates"),
    log("w10-new-epoch", "M_TREE_NEW_EPOCH", "the committed tree alone gets the new epoch"),
    log("w10-update-epoch", "EPOCHS=4 UPDATES=1 M_TREE_UPDATE_EPOCH", "the committed tree gets the epoch of its last update"),
    log("w11-damaged", "UPDATES=1 DAMAGE M_COUNT_DAMAGED", "a damaged log counts"),
    majority("w12-blank", "WIPE M_COUNT_LOST", "a blank witness counts"),
    majority("w12-unnoticed", "ROLLBACK M_UNNOTICED", "a rollback is not noticed, which is the documented limit"),
    log("w17-no-refusal", "UPDATES=1 MARKS REVERT M_NO_REFUSAL", "a forming node adopts a log that ends before a mark that it has read"),
    log("w17-position", "UPDATES=1 MARKS REVERT M_POSITION_ONLY", "a forming node ranks the logs only by their position"),
    log("w17-mark-logged", "UPDATES=1 MARKS M_MARK_LOGGED", "a witness marks an update that is not on a majority"),
    log("w18-overwrite", "UPDATES=1 MARKS REVERT M_OVERWRITE", "a late witness catches up although it is ahead"),
    log("w18-numbers-only", "UPDATES=1 MARKS REVERT M_NUMBERS_ONLY", "the owner compares only the number of marked updates"),
    majority("w13-old-only", f"{GROW} JOINED BALLOTS=3 M_OLD_SET_ONLY", "a majority of the old set decides during a change"),
    majority("w13-new-only", f"{MOVE} M_NEW_SET_ONLY", "a majority of the new set decides during a change"),
    majority("w14-unrecovered", f"{MOVE} M_CHANGE_UNRECOVERED", "a view finishes the change before its recovery"),
    majority("w14-over-any", f"{MOVE} M_CHANGE_OVER_ANY", "the set changes over the superblock of another view"),
    majority("w14-own-set", f"{GROW} JOINED BALLOTS=3 FORMS=4 M_KEEP_OWN_SET", "a forming node writes the set that it knew at first"),
    majority("w15-take-back", f"{GROW} JOINED BALLOTS=3 M_TAKE_BACK", "a change returns from both sets to the old set"),
]

# States that the unchanged models must reach.
GOALS = [
    majority("goal-equal-epochs", "GOAL=EQUAL_EPOCHS", "two rivals with one epoch have voted, and one has won"),
    majority("goal-lower-epoch", "UNEQUAL GOAL=LOWER_EPOCH_WINS", "two rivals have voted, and the lower epoch has won"),
    majority("goal-retaken", "GOAL=RETAKEN", "the winner has replaced the vote of a loser"),
    majority("goal-late-win", "GOAL=LATE_WIN", "an arbitration can still complete its majority after a later win"),
    majority("goal-wait", "WAITS FORMS=4 GOAL=FORMED_AFTER_WAIT", "a node forms after the wait"),
    majority("goal-mark", "WAITS SHUTDOWN FORMS=4 GOAL=FORMED_AFTER_MARK", "a node forms after an orderly shutdown"),
    majority("goal-new-set", f"{MOVE} VIEWS=4 BALLOTS=3 FORMS=8 GOAL=FORMED_ON_NEW_SET", "a node that knew only the old set recovers on the new set"),
    majority("goal-overruled", f"{GROW} JOINED FORMS=4 GOAL=FINISH_OVERRULED", "a view wins with both sets while a minority names the new set alone"),
    copies("goal-two-syncs", "GOAL=VOTED_IN_TWO_SYNCS", "the key, the promise, the vote and its disk heartbeat need two syncs"),
    log("goal-adopted", "GOAL=MINORITY_ADOPTED", "the next view commits an update that only one witness logged"),
    log("goal-tail-replaced", "GOAL=TAIL_REPLACED", "a catch-up replaces a longer log"),
    log("goal-continued", "UPDATES=1 MARKS REVERT GOAL=CONTINUED", "a view continues from the only witness that was not reverted"),
    log("goal-kept", "UPDATES=1 MARKS REVERT GOAL=KEPT", "a view runs beside a witness with other marked updates"),
    log("goal-late-commit", "GOAL=LATE_COMMIT", "an owner can still complete a commit after the next view has recovered"),
]

# These searches stop early, so optimizing would take longer than it saves.
GOALS = [dataclasses.replace(r, optimization=0) for r in GOALS]
MUTANTS += [dataclasses.replace(r, optimization=0) for r in WITNESS_MUTANTS]
FULL += WITNESS_RUNS + GOALS
QUICK += [r for r in FULL + MUTANTS if r.name in ("rivals", "log", "w2-retake", "w9-read-unvoted")]
