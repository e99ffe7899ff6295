/* Arbitration, forming and changes of the set on a majority of witnesses. README.md describes the switches.
   Each process is the owner of one view. View 0 has won with ballot 0. A crash is a process that takes no further step. */

#ifndef VIEWS
#define VIEWS 3           /* at most 4, or 3 with WAITS */
#endif
#ifndef BALLOTS
#define BALLOTS 2         /* the highest ballot, at most 7 */
#endif
#ifndef WITNESSES
#define WITNESSES 3       /* at most 5, or 3 with WAITS or ROLLBACK */
#endif
#ifndef OLD_SET
#define OLD_SET ((1 << WITNESSES) - 1)
#endif
#ifndef NEW_SET
#define NEW_SET 0
#endif
#ifndef FORMS
#define FORMS 0           /* the views that form; the other views come from a regroup */
#endif

#include "common.pml"
#include "state.pml"
#include "forming.pml"
#include "arbitration.pml"
#include "change.pml"
#include "symmetry.pml"

inline check_invariants() {
  for (i : 0 .. VIEWS - 1) {
    for (j : 1 .. VIEWS - 1) {
      if
      :: SUPERSEDES(j, i) ->
        /* Each epoch is won once, in the order of the ballots. */
        CHECK(I1, view[j].epoch > view[i].epoch);
        /* A win supersedes a view that can act only if it builds on that view or a later view. */
        CHECK(I1, view[i].abandoned || view[view[j].base].epoch >= view[i].epoch);
        /* A superseded view cannot write to a majority. */
        find_writable(i);
        CHECK(I1, amnesia || !MAJORITY(SETS(view[i].vote), bits));
        /* A node forms only after the earlier views have stopped their resources. */
        CHECK(I1, !view[j].forms || !RUNS_RESOURCES(i))
      :: else
      fi
    }
  }
}

/* Goals. */
#define RIVALS_VOTED (VIEW(witness[0].vote) == 1 && VIEW(witness[1].vote) == 2 && view[2].predecessors == 1)
#define EQUAL_EPOCHS (RIVALS_VOTED && HAS_WON(1) && view[1].epoch == view[2].epoch)
#define LOWER_EPOCH_WINS (RIVALS_VOTED && HAS_WON(1) && view[1].epoch < view[2].epoch)
#define RETAKEN (HAS_WON(1) && VIEW(witness[0].vote) == 1 && view[2].phase == VOTING && HAS(view[2].done, 0) && view[2].predecessors == 1)
#define LATE_WIN (HAS_WON(2) && view[1].phase == VOTING && view[1].done == 1 && witness[2].promise <= view[1].ballot && view[1].ballot < view[2].ballot)
#define FORMED_AFTER_WAIT (SUPERSEDES(2, 1) && !view[1].stopped && !view[2].orderly)
#define FORMED_AFTER_MARK (SUPERSEDES(2, 1) && view[2].orderly)
#define FORMED_ON_NEW_SET (view[3].phase == RECOVERED && SETS(view[3].vote) == NEW)
#define FINISH_OVERRULED (HAS_WON(2) && SETS(view[2].vote) == BOTH && SETS(witness[2].vote) == NEW && view[2].ballot > BALLOT(witness[2].vote))

inline start(v, step) {
  my.base = v;
  my.predecessors = BIT(v);
  my.epoch = view[v].epoch + step;
  my.ballot = BALLOT(my.newest);
  next_ballot()
}

/* The set has also accepted nomination v. If v includes this owner, v never acts, because this owner does not install it. */
inline succeed(v, excluded) {
  start(view[v].base, 1);
  my.epoch = view[v].epoch + 1;
  my.predecessors = view[v].predecessors | BIT(v);
  my.excluded_by = view[v].excluded_by | (excluded << v);
  WHEN(!excluded, view[v].abandoned = 1)
}

#define IS_NEXT (my.phase == UNUSED && view[me - 1].phase != UNUSED)
#define MAY_REGROUP(v) (IS_NEXT && v < me && HAS_WON(v) && !STOPPED(v))
#define MAY_SUCCEED(v) (IS_NEXT && v < me && !view[v].forms && view[v].phase != RECOVERED && !STOPPED(v))

/* The steps on one witness. A macro is empty if its switch is off. */
#ifdef KEYS
#define KEY_STEPS(w) \
  ACTION(my.phase >= PROMISING && USABLE(w) && !HOLDS(w), take(w)) \
  ACTION(MAY_PROMISE(w), write_promise(w); lose_reply(w)) \
  ACTION(MAY_VOTE(w), write_vote(w); lose_reply(w)) \
  ACTION(HOLDS(w), witness[w].holder = NO_KEY)  /* the session breaks, or the witness forgets its keys */
#else
#define KEY_STEPS(w)
#endif
#ifdef SHUTDOWN
#define SHUTDOWN_STEPS(w) ACTION(HAS_WON(me) && !my.abandoned && ACCEPTS_VOTE(w), mark_orderly(w))
#else
#define SHUTDOWN_STEPS(w)
#endif
#ifdef TORN
#define TORN_STEPS(w) ACTION(MAY_VOTE(w), tear_vote(w, true)) ACTION(MAY_VOTE(w), tear_vote(w, false))
#else
#define TORN_STEPS(w)
#endif
#if NEW_SET
#define CHANGE_STEPS(w) ACTION(MAY_PREPARE(w), prepare(w))
#else
#define CHANGE_STEPS(w)
#endif
#define WITNESS_STEPS(w) \
  ACTION(MAY_READ(w), read(w)) \
  ACTION(MAY_PROMISE(w), write_promise(w)) \
  ACTION(MAY_VOTE(w), write_vote(w)) \
  KEY_STEPS(w) SHUTDOWN_STEPS(w) TORN_STEPS(w) CHANGE_STEPS(w)

inline take_step() {
  if
  ACTION(MAY_REGROUP(0), start(0, 1))
  ACTION(MAY_REGROUP(1), start(1, 1))
  ACTION(MAY_SUCCEED(1), succeed(1, 0))
#if VIEWS > 3
  ACTION(MAY_REGROUP(2), start(2, 1))
  ACTION(MAY_SUCCEED(2), succeed(2, 0))
#endif
#ifdef UNEQUAL
  ACTION(MAY_REGROUP(0) && me > 1, start(0, 2))
  ACTION(MAY_SUCCEED(1), succeed(1, 1))
#endif
#ifdef WAITS
  ACTION(my.phase == WATCHING && MAJORITY(SETS(my.newest), my.unchanged) && !MAY_FORM, end_wait())
#endif
#ifdef CONTACT
  ACTION(IS_IN_CONTACT && !my.contact, my.contact = 1)
#endif
  ACTION(my.phase == WATCHING && MAY_FORM && BALLOT(my.newest) < BALLOTS, start(VIEW(my.newest), 1))

  ACTION(MAY_RETRY, next_ballot())
  ACTION(MAY_PROPOSE(KEPT_SETS), propose(KEPT_SETS))
  ACTION(MAY_WIN, win())
#if NEW_SET
  ACTION(MAY_CHANGE(OLD) && PREPARED && MAY_PROPOSE(BOTH), propose(BOTH))
  ACTION(MAY_CHANGE(BOTH) && MAY_PROPOSE(NEW), propose(NEW))
  ACTION(my.phase == WON && !my.abandoned, recover())
#endif
#ifdef M_TAKE_BACK
  ACTION(MAY_CHANGE(BOTH) && MAY_PROPOSE(OLD), propose(OLD))
#endif

  WITNESS_STEPS(0)
  WITNESS_STEPS(1)
#if WITNESSES > 2
  WITNESS_STEPS(2)
#endif
#if WITNESSES > 3
  WITNESS_STEPS(3)
#endif
#if WITNESSES > 4
  WITNESS_STEPS(4)
#endif
  fi
}

proctype owner(byte me) {
end:
  do
#ifdef SORT
  :: atomic { take_step(); d_step { sort_witnesses(); skip }; skip }
#else
  :: take_step()
#endif
  od
}

/* The witnesses are symmetric, so only witness 0 loses its data. */
inline roll_back() { amnesia = 1; witness[0].promise = 0; witness[0].vote = view[0].vote }

#ifdef M_UNNOTICED
#define NOTICED true
#else
#define NOTICED (HAS(view[1].seen, 0) && HAS(view[2].seen, 0))
#endif

proctype monitor() {
  do
  :: d_step { check_invariants(); CHECK_GOAL }
  od
}

init {
  atomic {
    d_step {
      view[0].phase = RECOVERED;
      view[0].epoch = 1;
      view[0].vote = VOTE(0, OLD, 0);
#ifdef WAITS
      view[0].proof = OLD_SET;
#endif
      for (i : 1 .. VIEWS - 1) {
        view[i].newest = view[0].vote;
        WHEN(HAS(FORMS, i), view[i].forms = 1; view[i].phase = WATCHING)
      }
      for (i : 0 .. WITNESSES - 1) {
        witness[i].unprepared = !HAS(OLD_SET, i);
        WHEN(HAS(OLD_SET, i), witness[i].vote = view[0].vote)
      }
#ifdef JOINED
      /* View 0 has recovered with both sets. Witness 1 and the other owners know only the old set. */
      view[0].vote = VOTE(0, BOTH, 0);
      for (i : 0 .. WITNESSES - 1) {
        witness[i].unprepared = 0;
        witness[i].vote = VOTE(0, (i == 1 -> OLD : BOTH), 0)
      }
#endif
      logged = (NEW_SET -> DEVICES(SETS(view[0].vote)) & ~BIT(1) : 0)  /* a bare majority */
    }
    run owner(0); run owner(1); run owner(2);
#if VIEWS > 3
    run owner(3);
#endif
    run monitor()
  }
end:
#if defined(WIPE)
  d_step { roll_back(); witness[0].blank = 1 }
#elif defined(ROLLBACK)
  d_step { NOTICED -> roll_back() }
#else
  false
#endif
}
