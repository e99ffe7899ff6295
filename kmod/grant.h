/* SPDX-License-Identifier: GPL-2.0 */
/*
 * A grant: until when the gates of one life of the service let writes through. Whoever has the
 * descriptor renews it; when the last copy is closed, writes wait from then on. Two times instead
 * of a state, since the kernel keeps them when nobody calls any more.
 */
#ifndef HOLDFAST_GRANT_H
#define HOLDFAST_GRANT_H

#include <linux/atomic.h>
#include <linux/bio.h>
#include <linux/hrtimer.h>
#include <linux/kref.h>
#include <linux/ktime.h>
#include <linux/spinlock.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

#include "holdfast.h"
#include "nfs_grace.h"

struct grant {
	struct kref references;	/* the descriptor, each gate */
	struct list_head all;	/* grants; under grants_lock */
	u64 token;

	/* Read without the lock where a write passes; 0 once closed. */
	u64 open_until;

	spinlock_t lock;	/* of what follows */
	u64 close_at;
	bool closed;		/* for good */
	u32 state;		/* as of the last look */
	u32 changes;		/* of the state */
	u32 changes_seen;	/* by HOLDFAST_STATUS */
	u32 gates;
	struct list_head gate_list;
	u64 waiting_count;
	u64 held_count;

	atomic64_t refused_count;
	wait_queue_head_t changed;
	struct hrtimer timer;	/* at the next of the two times */
	struct work_struct work;	/* lets go of what waits */
	struct nfs_grace nfs_grace;
};

/* The grant with this token, or NULL. */
struct grant *grant_get(u64 token);
void grant_put(struct grant *grant);

/* Whether a write may pass now, without the lock. */
static inline bool grant_open(const struct grant *grant)
{
	return ktime_get_boottime_ns() < READ_ONCE(grant->open_until);
}

/* State as of now; an end that has passed is final. Under the lock. */
enum holdfast_gate_state grant_look(struct grant *grant);
/* The same, and the timer set to the next moment at which it changes by itself. */
enum holdfast_gate_state grant_arm(struct grant *grant);
/* What waits is judged anew, soon and elsewhere. */
void grant_look_again(struct grant *grant);

int grant_init(void);
void grant_exit(void);

#endif
