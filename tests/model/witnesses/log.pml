/* The log on three witnesses (W7 to W11, W17, W18). Process e is the owner of the view with epoch e. majority.pml shows that the epochs of
   winners follow their ballots, so the epoch also serves as the ballot. A crash is a process that takes no further step. */

#ifndef EPOCHS
#define EPOCHS 3          /* at most 4 */
#endif
#ifndef UPDATES
#define UPDATES 2         /* sequence numbers, at most 2 */
#endif

#include "common.pml"

#define MAJORITY(mask) MAJORITY_OF(7, mask)

/* A list of updates has three bits for each sequence number: the epoch that ordered the update. */
#define LENGTH(updates) (((updates) > 0) + ((updates) > 7))
#define PREFIX(updates, n) ((updates) & (BIT(3 * (n)) - 1))

typedef Witness {
  byte updates;
  unsigned last_epoch : 3;
  unsigned vote : 3;
  unsigned mark : 2;          /* number of marked updates */
  bit damaged
};
Witness witness[3];

byte first_owner = 1;         /* a rollback stops all earlier owners */
bit in_limit;                 /* a blind view has acted, which is the documented limit */
#define REVERTED (first_owner > 1)
#define OWNER_ACTION(guard, action) ACTION(me >= first_owner && (guard), action)

/* Epochs never repeat here, so they stand for the start markers. */
#define CONTAINS(history, w) (PREFIX((history) ^ witness[w].updates, witness[w].mark) == 0)

#define READING 0
#define RECOVERING 1
#define ACTIVE 2

typedef View {
  byte updates;               /* the best log so far, then the owner's history */
  byte logged[UPDATES + 1];   /* by length: the witnesses that have confirmed that much of the history under this epoch */
  unsigned phase : 2;
  bit abandoned;
  bit saw_mark;               /* it has read the disk heartbeat of witness 2 */
  bit is_blind;               /* it has adopted a log after a rollback, without the evidence on witness 2 */
  unsigned read : 3;
  unsigned best_epoch : 3;
  unsigned acknowledged : 2   /* number of committed updates */
};
View view[EPOCHS + 1];

#define my view[me]

hidden byte no_false_alarm, marked_updates_stay;

/* An acknowledged update is in every later recovered view, with the same sequence number. */
inline check_invariants() {
  for (i : 1 .. EPOCHS - 1) {
    for (j : i + 1 .. EPOCHS) {
      CHECK(I2, in_limit || view[j].phase != ACTIVE || PREFIX(view[j].updates ^ view[i].updates, view[i].acknowledged) == 0)
    }
  }
#ifdef MARKS
  for (i : 0 .. 2) {
    j = witness[i].vote;
    CHECK(no_false_alarm, REVERTED || view[j].phase == READING || CONTAINS(view[j].updates, i))
  }
#endif
}

/* Goals. */
#define MINORITY_ADOPTED (view[1].logged[1] == 1 && view[2].acknowledged == 1 && view[2].updates == 1)
#define TAIL_REPLACED (HAS(view[1].logged[2], 0) && witness[0].updates == 2)
#define CONTINUED (first_owner == 2 && !in_limit && view[2].acknowledged == 1 && view[2].updates == 1 && witness[1].updates == 0)
#define KEPT (REVERTED && witness[2].vote == 3 && view[3].phase == ACTIVE && !CONTAINS(view[3].updates, 2) && witness[0].mark > 0)
#define LATE_COMMIT (view[2].phase == ACTIVE && view[1].logged[1] == 1 && witness[2].vote == 1)

#define OWNS(w) (witness[w].vote == me)
#define HAS_WON MAJORITY((witness[0].vote >= me) | (witness[1].vote >= me) << 1 | (witness[2].vote >= me) << 2)

/* W9, W11. A log counts only if it was read after the owner's vote on that witness. */
#if defined(M_READ_UNVOTED)
#define LOG_COUNTS(w) (witness[w].vote <= me)
#elif defined(M_COUNT_DAMAGED)
#define LOG_COUNTS(w) OWNS(w)
#else
#define LOG_COUNTS(w) (OWNS(w) && !witness[w].damaged)
#endif

#if defined(M_LONGEST_LOG)
#define RANK(epoch, updates) (8 * LENGTH(updates) + epoch)
#elif defined(M_EPOCH_ONLY)
#define RANK(epoch, updates) epoch
#else
#define RANK(epoch, updates) (4 * epoch + LENGTH(updates))
#endif

inline read_log(w) {
#ifndef MARKS
  WHEN(RANK(witness[w].last_epoch, witness[w].updates) > RANK(my.best_epoch, my.updates),
       my.best_epoch = witness[w].last_epoch; my.updates = witness[w].updates);
#endif
  ADD(my.read, w)
}

#ifdef M_READ_MINORITY
#define MAY_ADOPT (my.read != 0)
#else
#define MAY_ADOPT MAJORITY(my.read)
#endif

inline adopt() {
  my.is_blind = REVERTED && !HAS(my.read, 2) && !(my.saw_mark && LENGTH(my.updates) < witness[2].mark);
  my.phase = RECOVERING; my.saw_mark = 0; my.read = 0; my.best_epoch = 0
}

/* W17. To save states, the owner compares the logs in one step, while it still owns all that it has read. */
#define COVERS(b, w) (!HAS(my.read, w) || CONTAINS(witness[b].updates, w))
#define COVERS_ALL(b) (COVERS(b, 0) && COVERS(b, 1) && COVERS(b, 2) && (!my.saw_mark || witness[2].mark <= LENGTH(witness[b].updates)))
#ifdef M_POSITION_ONLY
#define MARKED_RANK(b) RANK(witness[b].last_epoch, witness[b].updates)
#else
#define MARKED_RANK(b) (32 * COVERS_ALL(b) + RANK(witness[b].last_epoch, witness[b].updates))
#endif
#define OUTRANKS(b, w) (!HAS(my.read, w) || (OWNS(w) && MARKED_RANK(b) >= MARKED_RANK(w)))
#define IS_BEST(b) (MAY_ADOPT && HAS(my.read, b) && OUTRANKS(b, 0) && OUTRANKS(b, 1) && OUTRANKS(b, 2))
#if defined(M_NO_REFUSAL)
#define MAY_CHOOSE(b) IS_BEST(b)
#elif defined(M_POSITION_ONLY)
#define MAY_CHOOSE(b) (IS_BEST(b) && (COVERS_ALL(b) || HAS(my.read, 2)))
#else
#define MAY_CHOOSE(b) (IS_BEST(b) && COVERS_ALL(b))
#endif

/* Members report the updates of the last recovered view. For equal sequence numbers, the higher epoch wins.
   The views in between never act, because they need the acknowledgements of these members. */
inline merge_reports() {
  i = me - 1;
  do
  :: view[i].phase != ACTIVE -> view[i].abandoned = 1; i--
  :: else -> break
  od;
  bits = view[i].updates;
  for (i : 0 .. UPDATES - 1) {
    j = 7 << (3 * i);
    WHEN((bits & j) > (my.updates & j), my.updates = (my.updates & ~j) | (bits & j))
  }
}

/* Makes the first n updates the log of witness w. All majorities are recorded alike, to save states. */
inline store(w, n) {
  bits = n;
  CHECK(marked_updates_stay, CONTAINS(PREFIX(my.updates, bits), w));
  witness[w].updates = PREFIX(my.updates, bits);
  witness[w].damaged = 0;
#ifdef M_NO_EPOCH_START
  witness[w].last_epoch = (bits == 0 -> me : witness[w].updates >> (3 * (bits - 1)));
#else
  witness[w].last_epoch = me;
#endif
  for (i : 0 .. bits) {
    ADD(my.logged[i], w);
    WHEN(MAJORITY(my.logged[i]), my.logged[i] = 7)
  }
}

/* W18 */
#ifdef M_OVERWRITE
#define MAY_WRITE(w) (my.phase != READING && OWNS(w))
#elif defined(M_NUMBERS_ONLY)
#define MAY_WRITE(w) (my.phase != READING && OWNS(w) && witness[w].mark <= LENGTH(my.updates))
#else
#define MAY_WRITE(w) (my.phase != READING && OWNS(w) && CONTAINS(my.updates, w))
#endif

/* W8 */
#ifdef M_APPEND_TO_ANY
#define MAY_APPEND(w) (MAY_WRITE(w) && LENGTH(witness[w].updates) < LENGTH(my.updates))
#else
#define MAY_APPEND(w) (MAY_WRITE(w) && LENGTH(witness[w].updates) < LENGTH(my.updates) && witness[w].last_epoch == me && !witness[w].damaged)
#endif

inline append(w) {
  j = witness[w].updates;
  store(w, LENGTH(j) + 1);
  witness[w].updates = witness[w].updates - PREFIX(witness[w].updates, LENGTH(j)) + j  /* the earlier records stay */
}

/* W10. The header of the checkpoint, or the epoch-start record, changes the log in one write. */
inline catch_up(w) { store(w, LENGTH(my.updates)) }

/* The checkpoint does not fit. The witness first gets the committed tree of n updates, and keeps the last epoch of its log. */
#define COMMITTED(n) (n <= LENGTH(my.updates) && (n <= my.acknowledged || n <= view[me - 1].acknowledged || n <= view[1].acknowledged))
#ifdef M_TREE_OVER_LATER
#define MAY_STORE_TREE(w, n) (MAY_WRITE(w) && COMMITTED(n) && !witness[w].damaged)
#else
#define MAY_STORE_TREE(w, n) (MAY_WRITE(w) && COMMITTED(n) && !witness[w].damaged && LENGTH(witness[w].updates) <= n)
#endif

inline store_tree(w, n) {
  witness[w].updates = PREFIX(my.updates, n);
#if defined(M_TREE_NEW_EPOCH)
  witness[w].last_epoch = me
#elif defined(M_TREE_UPDATE_EPOCH)
  witness[w].last_epoch = witness[w].updates >> (3 * (n - 1))
#endif
}

/* W7, W9 */
#if defined(M_DURABLE_ON_ONE)
#define DURABLE(n) (my.phase == ACTIVE -> my.logged[n] != 0 : MAJORITY(my.logged[n]))
#elif defined(M_ACT_EARLY)
#define DURABLE(n) (my.phase == RECOVERING -> my.logged[n] != 0 : MAJORITY(my.logged[n]))
#else
#define DURABLE(n) MAJORITY(my.logged[n])
#endif

#define WITNESS_STEPS(w) \
  OWNER_ACTION(witness[w].vote < me, witness[w].vote = me) \
  OWNER_ACTION(my.phase == READING && HAS_WON && LOG_COUNTS(w), read_log(w)) \
  OWNER_ACTION(MAY_WRITE(w), catch_up(w)) \
  OWNER_ACTION(MAY_APPEND(w), append(w)) \
  OWNER_ACTION(MAY_STORE_TREE(w, 1), store_tree(w, 1)) \
  OWNER_ACTION(MAY_STORE_TREE(w, 2), store_tree(w, 2))

/* A disk heartbeat marks the updates that are both in this log and on a majority. */
#ifdef M_MARK_LOGGED
#define MARKABLE(w) LENGTH(witness[w].updates)
#else
#define MARKABLE(w) (my.acknowledged < LENGTH(witness[w].updates) -> my.acknowledged : LENGTH(witness[w].updates))
#endif

#define MARK_STEPS(w) \
  OWNER_ACTION(OWNS(w) && witness[w].last_epoch == me && witness[w].mark < MARKABLE(w), witness[w].mark = MARKABLE(w)) \
  OWNER_ACTION(MAY_CHOOSE(w), my.updates = witness[w].updates; adopt()) \
  OWNER_ACTION(MAY_CHOOSE(w) && !REVERTED, my.updates = witness[w].updates; merge_reports(); adopt())

proctype owner(byte me) {
end:
  do
#ifdef MARKS
  OWNER_ACTION(REVERTED && my.phase == READING && !my.saw_mark, my.saw_mark = 1)
  MARK_STEPS(0)
  MARK_STEPS(1)
  MARK_STEPS(2)
#else
  OWNER_ACTION(MAY_ADOPT, adopt())
  OWNER_ACTION(MAY_ADOPT, merge_reports(); adopt())
#endif
  OWNER_ACTION(my.phase == RECOVERING && !my.abandoned && DURABLE(LENGTH(my.updates)), my.phase = ACTIVE; my.acknowledged = LENGTH(my.updates); in_limit = in_limit | my.is_blind)
  /* No view could lose an update of the last epoch, so that epoch orders none. */
  OWNER_ACTION(my.phase == ACTIVE && me < EPOCHS && LENGTH(my.updates) < UPDATES, my.updates = my.updates | me << (3 * LENGTH(my.updates)))
  OWNER_ACTION(my.phase == ACTIVE && my.acknowledged < LENGTH(my.updates) && DURABLE(my.acknowledged + 1), my.acknowledged++)
  WITNESS_STEPS(0)
  WITNESS_STEPS(1)
  WITNESS_STEPS(2)
#ifdef M_HEADER_FIRST
  OWNER_ACTION(MAY_WRITE(0) && witness[0].last_epoch < me, witness[0].updates = 0; witness[0].last_epoch = 0)
#endif
  od
}

#ifdef REVERT
/* Witnesses 0 and 1 return to a snapshot, and all nodes restart. The votes stay, because later ballots are higher. */
Witness saved[2];

inline copy_log(from, to) { to.updates = from.updates; to.last_epoch = from.last_epoch; to.mark = from.mark }

inline revert() {
  for (i : 0 .. 1) {
    copy_log(saved[i], witness[i]);
    saved[i].updates = 0; saved[i].last_epoch = 0; saved[i].mark = 0
  }
  for (i : 0 .. 2) {
    WHEN(witness[i].vote >= first_owner, first_owner = witness[i].vote + 1)
  }
  /* Only the marked updates of the newer witness must survive. */
  for (i : 1 .. EPOCHS) {
    WHEN(view[i].acknowledged > witness[2].mark, view[i].acknowledged = witness[2].mark)
  }
}
#endif

proctype monitor() {
  do
  :: d_step { check_invariants(); CHECK_GOAL }
  od
}

init {
  atomic {
    d_step {
      for (i : 0 .. 2) {
        witness[i].vote = 1;
        witness[i].last_epoch = 1
      }
      view[1].phase = ACTIVE;
      view[1].logged[0] = 7
    }
    run owner(1); run owner(2); run owner(3);
#if EPOCHS > 3
    run owner(4);
#endif
    run monitor()
  }
end:
#ifdef DAMAGE
  d_step { witness[0].updates = 0; witness[0].damaged = 1 }
#elif defined(REVERT)
  d_step { copy_log(witness[0], saved[0]); copy_log(witness[1], saved[1]) }
  d_step { revert(); skip }
#else
  false
#endif
}
