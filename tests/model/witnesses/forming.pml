/* Disk heartbeats, the wait before forming, and the orderly shutdown (W4 to W6).
   There is no clock. When a wait ends, the disk heartbeats on the witnesses that were unchanged throughout have expired. */

#ifdef WAITS

#ifdef M_PROOF_OF_ONE
#define PROVEN(v) (view[v].proof != 0)
#else
#define PROVEN(v) MAJORITY(SETS(view[v].vote), view[v].proof)  /* W4 */
#endif

/* The contact of all nodes takes the place of a proof. No step forces a disk heartbeat, so each run covers every interval. */
#ifdef CONTACT
#define RUNS_RESOURCES(v) (!view[v].stopped && (PROVEN(v) || view[v].contact))
#define note_outsider() WHEN(my.forms, has_outsider = 1)
#define expire_contact(v) view[v].contact = 0
#else
#define RUNS_RESOURCES(v) (!view[v].stopped && PROVEN(v))
#define note_outsider() skip
#define expire_contact(v) skip
#endif
#ifdef M_CONTACT_OF_MEMBERS
#define IS_IN_CONTACT HAS_WON(me)
#else
#define IS_IN_CONTACT (HAS_WON(me) && !has_outsider)
#endif

#define MAY_FORM (my.waited || my.orderly)

inline show_change(w) {
  for (i : 1 .. VIEWS - 1) {
    WHEN(i != me, REMOVE(view[i].unchanged, w))
  }
}

inline write_heartbeat(w) { ADD(my.proof, w); show_change(w) }

/* W5 */
#if defined(M_SILENT_UNCHANGED)
#define RESTARTS_WAIT(w) (!HAS(my.unchanged, w) && HAS(my.known, w))
#elif defined(M_NO_RECHECK)
#define RESTARTS_WAIT(w) (!HAS(my.unchanged, w) && my.phase == WATCHING)
#elif defined(M_NO_RECHECK_ON_RETRY)
#define RESTARTS_WAIT(w) (!HAS(my.unchanged, w) && my.proof == 0)
#else
#define RESTARTS_WAIT(w) (!HAS(my.unchanged, w))
#endif

/* W6 */
#ifdef M_ANY_MARK
#define SHOWS_ORDERLY(w) ((witness[w].vote & ORDERLY) != 0)
#else
#define SHOWS_ORDERLY(w) ((my.newest & ORDERLY) != 0)
#endif

inline stop_watching() { my.unchanged = 0; my.waited = 0 }

inline watch(w) {
  note_outsider();
  WHEN(RESTARTS_WAIT(w), my.waited = 0);
  WHEN(my.phase == WATCHING, my.orderly = SHOWS_ORDERLY(w));
#ifdef M_SILENT_UNCHANGED
  WHEN(my.forms, ADD(my.known, w));
#endif
  if
  :: !my.orderly && (my.phase == WATCHING || my.waited) -> ADD(my.unchanged, w)
  :: else -> stop_watching()
  fi
}

inline end_wait() {
  for (i : 0 .. VIEWS - 1) {
    view[i].proof = view[i].proof & ~my.unchanged;
    expire_contact(i)
  }
  my.waited = 1
}

/* The last member writes the mark only after the leases of the nodes that its regroup removed have expired. */
inline mark_orderly(w) {
  for (i : 0 .. VIEWS - 1) {
    WHEN(i == me || (!my.forms && HAS(my.predecessors, i)), view[i].stopped = 1; view[i].proof = 0)
  }
  witness[w].vote = my.vote | ORDERLY;
  witness[w].promise = my.ballot
}

#define STOPPED(v) view[v].stopped
#define WAIT_HOLDS(w) (!my.forms || my.orderly || (my.waited && !RESTARTS_WAIT(w)))

#else

/* A node forms at any time, because I1 and I2 must not depend on the wait. */
#define RUNS_RESOURCES(v) false
#define MAY_FORM true
#define STOPPED(v) false
#define WAIT_HOLDS(w) true
#define write_heartbeat(w) skip
#define watch(w) skip
#define stop_watching() skip

#endif
