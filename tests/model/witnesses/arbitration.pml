/* The commands of an arbitration and of the quorum owner (W1 to W3, W12, W13). */

/* W12 */
#if defined(M_COUNT_LOST)
#define IS_LOST(w) false
#elif defined(ROLLBACK)
#define IS_LOST(w) (HAS(my.seen, w) && witness[w].promise == 0)
#else
#define IS_LOST(w) witness[w].blank
#endif
#define USABLE(w) (!witness[w].unprepared && !IS_LOST(w))

/* Without KEYS, taking a witness and writing to it are one step. */
#ifdef KEYS
#define HOLDS(w) (USABLE(w) && witness[w].holder == me)
#else
#define HOLDS(w) USABLE(w)
#endif

#ifdef ROLLBACK
#define note_ballot(w) WHEN(witness[w].promise > 0, ADD(my.seen, w))
#else
#define note_ballot(w) skip
#endif

inline read(w) {
  WHEN(!HAS_WON(me) && witness[w].vote > my.newest, my.newest = witness[w].vote);
  note_ballot(w);
  watch(w)
}

inline take(w) {
#ifdef KEYS
  witness[w].holder = me;
#endif
#ifndef M_TAKE_UNREAD
  read(w)
#endif
}

#ifdef KEYS
#define take_with_write(w) skip
#else
#define take_with_write(w) take(w)
#endif

inline lose_reply(w) { REMOVE(my.done, w); witness[w].holder = NO_KEY }

/* A ballot is one above a promise that exists. */
#define PROMISE_BLOCKS(w) (w < WITNESSES && witness[w % WITNESSES].promise >= my.ballot)
#define MAY_RETRY (ARBITRATES && my.ballot < BALLOTS && VALID && \
                   (amnesia || PROMISE_BLOCKS(0) || PROMISE_BLOCKS(1) || PROMISE_BLOCKS(2) || PROMISE_BLOCKS(3) || PROMISE_BLOCKS(4)))

inline next_ballot() { my.ballot++; my.phase = PROMISING; my.done = 0; my.vote = 0; my.needs = 0 }

/* A node that loses when it takes a witness writes no promise there. */
#ifdef KEYS
#define STILL_VALID(w) VALID
#else
#define STILL_VALID(w) (WAIT_HOLDS(w) && (witness[w].vote > my.newest -> MAY_FOLLOW(witness[w].vote) : MAY_FOLLOW(my.newest)))
#endif

/* W1 */
#ifdef M_EQUAL_PROMISE
#define PROMISE_COUNTS(w) (witness[w].promise <= my.ballot)
#else
#define PROMISE_COUNTS(w) (witness[w].promise < my.ballot)
#endif
#define MAY_PROMISE(w) (my.phase == PROMISING && HOLDS(w) && PROMISE_COUNTS(w) && STILL_VALID(w))

/* A read that makes the arbitration lose has the effect of a crash, and is left out. */
#define MAY_READ(w) (USABLE(w) && (my.phase == WATCHING || (my.phase == PROMISING && witness[w].vote > my.newest && MAY_FOLLOW(witness[w].vote))))

inline write_promise(w) {
  take_with_write(w);
  witness[w].promise = my.ballot;
  note_ballot(w);
  ADD(my.done, w)
}

/* W3 */
#if defined(M_HIGHER_EPOCH_WINS)
#define MAY_REPLACE(v) (view[v].epoch < my.epoch && !HAS(my.excluded_by, v))
#elif defined(M_IGNORE_EXCLUSION)
#define MAY_REPLACE(v) HAS(my.predecessors, v)
#else
#define MAY_REPLACE(v) (HAS(my.predecessors, v) && !HAS(my.excluded_by, v))
#endif
#define MAY_FOLLOW(vote) (VIEW(vote) == me || MAY_REPLACE(VIEW(vote)))
#define VALID (MAY_FOLLOW(my.newest) && (!my.forms || MAY_FORM))

/* W13 */
#if defined(M_OLD_SET_ONLY)
#define NEEDED(sets) (SETS(my.newest) == BOTH -> OLD : SETS(my.newest))
#elif defined(M_NEW_SET_ONLY)
#define NEEDED(sets) ((sets) == BOTH -> NEW : (sets))
#else
#define NEEDED(sets) (SETS(my.newest) | (sets))
#endif

#ifdef M_PROMISE_MINORITY
#define PROMISED(sets) (my.done != 0)
#else
#define PROMISED(sets) MAJORITY(NEEDED(sets), my.done)
#endif
#define MAY_PROPOSE(sets) (my.phase == PROMISING && BALLOT(my.newest) <= my.ballot && VALID && PROMISED(sets))

inline propose(sets) {
  my.vote = VOTE(my.ballot, sets, me);
  my.needs = NEEDED(sets);
  my.done = 0;
  my.phase = VOTING
}

/* W2, in an arbitration and in the owner's background retake. */
#if defined(M_VOTE_OVER_PROMISE)
#define ACCEPTS_VOTE(w) (HOLDS(w) && (my.phase == VOTING -> BALLOT(witness[w].vote) : witness[w].promise) <= my.ballot)
#elif defined(M_RETAKE_OVER_PROMISE)
#define ACCEPTS_VOTE(w) (HOLDS(w) && (HAS_WON(me) -> BALLOT(witness[w].vote) : witness[w].promise) <= my.ballot)
#elif defined(M_WRITE_UNRESERVED)
#define ACCEPTS_VOTE(w) (witness[w].holder == NO_KEY || (HOLDS(w) && witness[w].promise <= my.ballot))
#else
#define ACCEPTS_VOTE(w) (HOLDS(w) && witness[w].promise <= my.ballot)
#endif
#ifdef WAITS
#define VOTE_HAS_EFFECT(w) true  /* a repeated vote is a disk heartbeat */
#else
#define VOTE_HAS_EFFECT(w) (my.phase == VOTING -> !HAS(my.done, w) : witness[w].vote != my.vote || witness[w].promise > my.ballot)
#endif
#define MAY_VOTE(w) (my.phase >= VOTING && !STOPPED(me) && ACCEPTS_VOTE(w) && VOTE_HAS_EFFECT(w))

/* A vote also raises the promise of a witness that missed step 3. */
inline write_vote(w) {
  take_with_write(w);
  witness[w].vote = my.vote;
#ifndef M_VOTE_KEEPS_PROMISE
  witness[w].promise = my.ballot;
#endif
  read(w);
  write_heartbeat(w);
  WHEN(my.phase == VOTING, ADD(my.done, w))
}

#ifdef TORN
/* A vote and its disk heartbeat share a write. If that is torn, either block can land alone, and proves nothing. */
inline tear_vote(w, has_vote) {
  take_with_write(w);
  WHEN(has_vote, witness[w].vote = my.vote; witness[w].promise = my.ballot);
#ifdef M_TORN_VOTE_COUNTS
  WHEN(my.phase == VOTING, ADD(my.done, w));
#endif
  show_change(w)
}
#endif

#ifdef M_VOTE_MINORITY
#define MAY_WIN (my.phase == VOTING && my.done != 0)
#else
#define MAY_WIN (my.phase == VOTING && MAJORITY(my.needs, my.done))
#endif

inline win() { my.phase = WON; my.done = 0; my.needs = 0; my.newest = 0; stop_watching() }
