/* A change from OLD_SET to NEW_SET (W14, W15). The log is one bit for each witness. */

/* Devices are prepared in order. Witness 0 is always in the old set. */
#define MAY_PREPARE(w) (my.phase == RECOVERED && witness[w].unprepared && !witness[w - 1].unprepared)
#define PREPARED (!witness[WITNESSES - 1].unprepared)

/* The device gets no log here: the old set can acknowledge an update after the device has caught up. */
inline prepare(w) {
  witness[w].unprepared = 0;
  witness[w].vote = my.vote;
  witness[w].promise = my.ballot
}

/* W14 */
#ifdef M_CHANGE_UNRECOVERED
#define MAY_CHANGE(sets) (!my.forms && SETS(my.newest) == sets && VIEW(my.newest) == my.base)
#elif defined(M_CHANGE_OVER_ANY)
#define MAY_CHANGE(sets) (!my.forms && SETS(my.newest) == sets && view[my.base].phase == RECOVERED)
#else
#define MAY_CHANGE(sets) (!my.forms && SETS(my.newest) == sets && VIEW(my.newest) == my.base && view[my.base].phase == RECOVERED)
#endif

#ifdef M_KEEP_OWN_SET
#define KEPT_SETS (my.forms -> OLD : SETS(my.newest))
#else
#define KEPT_SETS SETS(my.newest)
#endif

inline recover() {
  find_writable(me);
  bits = bits & DEVICES(SETS(my.vote));
  if
  :: MAJORITY(SETS(my.vote), bits) ->
    CHECK(I2, (logged & bits) != 0);
    logged = logged | bits;
    my.phase = RECOVERED
  :: else
  fi
}
