/* The state of majority.pml. */

/* The sets that a superblock can name. A majority of BOTH is a majority of each. */
#define OLD 1
#define NEW 2
#define BOTH 3
#define DEVICES(sets) (((sets) & OLD -> OLD_SET : 0) | ((sets) & NEW -> NEW_SET : 0))
#define MAJORITY(sets, mask) ((!((sets) & OLD) || MAJORITY_OF(OLD_SET, mask)) && (!((sets) & NEW) || MAJORITY_OF(NEW_SET, mask)))

/* A vote is one byte. The ballot is in the highest bits, so the newest vote is the largest. */
#define VOTE(ballot, sets, v) ((ballot) << 5 | (sets) << 2 | (v))
#define ORDERLY 16
#define BALLOT(vote) ((vote) >> 5)
#define SETS(vote) (((vote) >> 2) & 3)
#define VIEW(vote) ((vote) & 3)

#define NO_KEY 7

typedef Witness {
  byte vote;
  unsigned holder : 3;        /* with KEYS: the view whose session may write */
  unsigned promise : 3;
  bit unprepared;             /* a new device before step 2 of a change */
  bit blank
};
Witness witness[WITNESSES];
byte logged;                  /* witnesses that have the update that view 0 acknowledged */
#ifdef CONTACT
bit has_outsider;             /* a forming node has read a witness, so it is not a member of any view */
#endif
bit amnesia;                  /* a witness has been wiped or rolled back */

#define UNUSED 0
#define WATCHING 1            /* has not yet decided to form */
#define PROMISING 2
#define VOTING 3
#define WON 4
#define RECOVERED 5

/* A nominated view, with the memory of its owner. */
typedef View {
  byte newest;                /* the newest superblock */
  byte vote;                  /* from VOTING on */
  unsigned phase : 3;
  unsigned ballot : 3;
  unsigned needs : 2;         /* the sets in which the vote needs a majority */
  unsigned done : 5;          /* witnesses that have completed the current step */
  unsigned epoch : 3;
  unsigned base : 2;          /* the view that regrouped, or the superblock at the decision to form */
  unsigned predecessors : 4;
  unsigned excluded_by : 4;   /* predecessors whose members do not include this owner */
  bit abandoned;              /* a member has accepted a later nomination, so this view never acts */
  bit forms;
#ifdef WAITS
  bit stopped;                /* runs no resources */
  bit waited;                 /* the wait has ended, and no read has restarted it */
  bit orderly;                /* has read the mark of an orderly shutdown */
  unsigned unchanged : 3;     /* witnesses that this owner has read, and that no other view has written since */
  unsigned proof : 3;         /* witnesses with an unexpired disk heartbeat of this view */
#endif
#ifdef CONTACT
  bit contact;                /* all configured nodes were members, and the stall limit has not passed since */
#endif
#ifdef M_SILENT_UNCHANGED
  unsigned known : 3;         /* witnesses that this owner has read */
#endif
#ifdef ROLLBACK
  unsigned seen : 3;          /* witnesses on which this owner has seen a ballot above 0 */
#endif
};
View view[VIEWS];

#define my view[me]
#define ARBITRATES (my.phase == PROMISING || my.phase == VOTING)
#define HAS_WON(v) (view[v].phase >= WON)
#ifdef M_LEASE_BEFORE_WIN
#define RENEWS_LEASES(v) (view[v].phase >= VOTING)
#else
#define RENEWS_LEASES(v) HAS_WON(v)
#endif
#define SUPERSEDES(later, earlier) (later != earlier && RENEWS_LEASES(later) && RENEWS_LEASES(earlier) && view[later].ballot >= view[earlier].ballot)

/* Sets `bits` to the witnesses on which view v may write its log. */
hidden byte device;
inline find_writable(v) {
  bits = 0;
  for (device : 0 .. WITNESSES - 1) {
    WHEN(witness[device].vote == view[v].vote && witness[device].promise == view[v].ballot, ADD(bits, device))
  }
}
