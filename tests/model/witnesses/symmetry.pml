/* With SORT, interchangeable witnesses are sorted after each step, so Spin stores fewer permutations of a state.
   Goals, WIPE and ROLLBACK name particular witnesses, and do not work with SORT. */

#define SWAP(field) bits = witness[j].field; witness[j].field = witness[j + 1].field; witness[j + 1].field = bits
#define DIFFER(mask) (HAS(mask, j) ^ HAS(mask, j + 1))
#define SWAP_BITS(mask) mask = mask ^ (3 * DIFFER(mask) << j)
#define ORDER(w) (witness[w].vote << 8 | witness[w].promise << 5 | witness[w].holder << 2 | HAS(view[1].done, w) << 1 | HAS(view[2].done, w))

hidden byte pass;
inline sort_witnesses() {
  for (pass : 2 .. WITNESSES) {
    for (j : 0 .. WITNESSES - 2) {
      if
      :: !DIFFER(OLD_SET) && !DIFFER(NEW_SET) && ORDER(j) < ORDER(j + 1) ->
        SWAP(vote); SWAP(promise); SWAP(holder); SWAP(unprepared); SWAP_BITS(logged);
        for (i : 0 .. VIEWS - 1) {
#ifdef WAITS
          SWAP_BITS(view[i].unchanged); SWAP_BITS(view[i].proof);
#endif
          SWAP_BITS(view[i].done)
        }
      :: else
      fi
    }
  }
}
