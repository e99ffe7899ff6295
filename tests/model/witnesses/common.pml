/* Definitions for all models of witnesses. A set of witnesses or of views is a bit mask. */

#define BIT(n) (1 << (n))
#define HAS(mask, n) (((mask) >> (n)) & 1)
#define ADD(mask, n) mask = mask | BIT(n)
#define REMOVE(mask, n) mask = mask & ~BIT(n)
#define COUNT(mask) (HAS(mask, 0) + HAS(mask, 1) + HAS(mask, 2) + HAS(mask, 3) + HAS(mask, 4))
#define MAJORITY_OF(set, mask) (2 * COUNT((mask) & (set)) > COUNT(set))
#define WHEN(condition, action) if :: (condition) -> action :: else fi

/* Scratch variables, valid within one step. */
hidden byte i, j, bits, I1, I2, unreached;

/* Asserts through a variable, so that Spin reports the name of the invariant. */
#define CHECK(invariant, condition) invariant = (condition); assert(invariant)

/* -DGOAL=condition stops the search in the first state that satisfies the condition. */
#ifdef GOAL
#define CHECK_GOAL CHECK(unreached, !(GOAL))
#else
#define CHECK_GOAL skip
#endif

/* One atomic step of a process. Spin needs the skip after a loop. */
#define ACTION(guard, action) :: d_step { (guard) -> action; skip }
