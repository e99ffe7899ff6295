/* The two copies of the superblock and the key on one witness. majority.pml assumes that they act as one register.
   A power cut can leave each block of a write old, new or invalid, and can lose a key that no write has synced. */

#ifndef BALLOTS
#define BALLOTS 3
#endif

#include "common.pml"

/* A copy is one byte. The newer copy is the larger byte, and 0 is an invalid copy. */
#define SUPERBLOCK(vote, promise) (64 | (vote) << 3 | (promise))
#define VOTE(superblock) (((superblock) >> 3) & 7)
#define PROMISE(superblock) ((superblock) & 7)
#define NEWER (copy[1] > copy[0])
#define NEWEST copy[NEWER]
#define OLDER(if_equal) (copy[0] == copy[1] -> (if_equal) : 1 - NEWER)

byte copy[2] = SUPERBLOCK(0, 0);
byte acknowledged = SUPERBLOCK(0, 0);
byte key, synced_key, acknowledged_key;  /* a key is the ballot of its arbitration */
bit has_session;
byte syncs;                              /* since the take */
bit were_equal;                          /* the copies, at the take */

#ifdef M_VOTE_IN_COPY_1
#define VOTE_COPIES BIT(1)
#elif defined(M_BOTH_COPIES)
#define VOTE_COPIES (BIT(0) | BIT(1))
#else
#define VOTE_COPIES BIT(OLDER(1))
#endif
#ifdef M_PROMISE_IN_COPY_0
#define PROMISE_COPIES BIT(0)
#else
#define PROMISE_COPIES BIT(OLDER(0))
#endif

inline cut_power() {
  if
  :: key = synced_key
  :: synced_key = key
  fi;
  has_session = 0
}

inline tear(n) {
  if
  :: HAS(written, n) -> copy[n] = content
  :: HAS(written, n) -> copy[n] = 0
  :: skip
  fi
}

/* Writes `content` to the copies in `written`, with one sync. */
#define WRITE(copies, superblock) written = copies; content = superblock; write_copies()
inline write_copies() {
  if
  :: WHEN(HAS(written, 0), copy[0] = content);
     WHEN(HAS(written, 1), copy[1] = content);
     acknowledged = content;
#ifndef M_KEY_UNSYNCED
     synced_key = key;
#endif
     acknowledged_key = key;
     syncs++
  :: tear(0); tear(1); cut_power()
  fi;
  written = 0;
  content = 0
}

/* The disk heartbeat shares the sync of a vote in copy 1. */
#define VOTED_IN_TWO_SYNCS (has_session && were_equal && syncs == 2 && copy[0] == SUPERBLOCK(0, 1) && copy[1] == SUPERBLOCK(1, 1))

active proctype owner() {
  byte written, content, ballot;
end:
  do
  /* The owner takes the witness again, or another node takes it with a higher ballot. */
  :: atomic { ballot > 0 -> key = ballot; has_session = 1; syncs = 0; were_equal = (copy[0] == copy[1]) }
  :: atomic { ballot < BALLOTS -> ballot++; has_session = 0 }
  :: atomic { has_session && PROMISE(NEWEST) < ballot -> WRITE(PROMISE_COPIES, SUPERBLOCK(VOTE(NEWEST), ballot)) }
  :: atomic { has_session && VOTE(NEWEST) < ballot -> WRITE(VOTE_COPIES, SUPERBLOCK(ballot, ballot)) }
  :: atomic { has_session && VOTE(NEWEST) == ballot && copy[0] != copy[1] -> WRITE(BIT(1 - NEWER), NEWEST) }
  :: atomic { cut_power() }
  od
}

active proctype monitor() {
  do
  :: d_step {
       CHECK(I1, NEWEST != 0 && VOTE(NEWEST) >= VOTE(acknowledged) && PROMISE(NEWEST) >= PROMISE(acknowledged));
       CHECK(I1, key >= acknowledged_key);
       CHECK_GOAL
     }
  od
}
