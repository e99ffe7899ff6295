// SPDX-License-Identifier: GPL-2.0
#include "grant.h"

#include <linux/fs.h>
#include <linux/miscdevice.h>
#include <linux/module.h>
#include <linux/poll.h>
#include <linux/random.h>
#include <linux/slab.h>
#include <linux/uaccess.h>

#include "closer.h"
#include "gate.h"
#include "last_gasp.h"

#define CREATE_TRACE_POINTS
#include "trace.h"

static LIST_HEAD(grants);
static DEFINE_SPINLOCK(grants_lock);
static struct workqueue_struct *release_queue;

enum holdfast_gate_state grant_look(struct grant *grant)
{
	const u64 now = ktime_get_boottime_ns();
	u32 state;

	lockdep_assert_held(&grant->lock);
	/*
	 * Without a gate there is nothing to close: a node may wait for days until it joins a
	 * cluster.
	 */
	if (!grant->closed && grant->gates && now >= grant->close_at) {
		WRITE_ONCE(grant->closed, true);
		WRITE_ONCE(grant->open_until, 0);
	}
	if (grant->closed)
		state = HOLDFAST_CLOSED;
	else
		state = now < grant->open_until ? HOLDFAST_OPEN : HOLDFAST_HELD;
	if (state != grant->state) {
		trace_holdfast_grant(grant->token, state, grant->open_until, grant->close_at,
				     grant->waiting_count);
		grant->state = state;
		grant->changes++;
		wake_up_all(&grant->changed);
	}
	return state;
}

enum holdfast_gate_state grant_arm(struct grant *grant)
{
	const enum holdfast_gate_state state = grant_look(grant);
	const u64 next = state == HOLDFAST_OPEN ? grant->open_until : grant->close_at;

	if (!grant->closed && grant->gates)
		hrtimer_start(&grant->timer, ns_to_ktime(next), HRTIMER_MODE_ABS);
	return state;
}

/* The clock alone does not end what waits: somebody has to let go of it, and that may sleep. */
static enum hrtimer_restart grant_timer(struct hrtimer *timer)
{
	grant_look_again(container_of(timer, struct grant, timer));
	return HRTIMER_NORESTART;
}

static void grant_work(struct work_struct *work)
{
	struct grant *grant = container_of(work, struct grant, work);

	spin_lock_irq(&grant->lock);
	grant_arm(grant);
	spin_unlock_irq(&grant->lock);
	gates_release(grant, release_queue);
}

void grant_look_again(struct grant *grant)
{
	queue_work(release_queue, &grant->work);
}

static struct grant *grant_make(void)
{
	struct grant *grant = kzalloc(sizeof(*grant), GFP_KERNEL);

	if (!grant)
		return NULL;
	kref_init(&grant->references);
	spin_lock_init(&grant->lock);
	INIT_LIST_HEAD(&grant->gate_list);
	init_waitqueue_head(&grant->changed);
	INIT_WORK(&grant->work, grant_work);
#ifdef HOLDFAST_HRTIMER_SETUP
	hrtimer_setup(&grant->timer, grant_timer, CLOCK_BOOTTIME, HRTIMER_MODE_ABS);
#else
	hrtimer_init(&grant->timer, CLOCK_BOOTTIME, HRTIMER_MODE_ABS);
	grant->timer.function = grant_timer;
#endif
	do {
		get_random_bytes(&grant->token, sizeof(grant->token));
	} while (!grant->token);
	grant->state = HOLDFAST_HELD;
	spin_lock(&grants_lock);
	list_add(&grant->all, &grants);
	spin_unlock(&grants_lock);
	return grant;
}

struct grant *grant_get(u64 token)
{
	struct grant *grant;

	spin_lock(&grants_lock);
	list_for_each_entry(grant, &grants, all) {
		/* One whose last gate is just going is none any more. */
		if (grant->token != token || !kref_get_unless_zero(&grant->references))
			continue;
		spin_unlock(&grants_lock);
		return grant;
	}
	spin_unlock(&grants_lock);
	return NULL;
}

static void grant_free(struct kref *references)
{
	struct grant *grant = container_of(references, struct grant, references);

	spin_lock(&grants_lock);
	list_del(&grant->all);
	spin_unlock(&grants_lock);
	/* Either may start the other again, once. */
	hrtimer_cancel(&grant->timer);
	cancel_work_sync(&grant->work);
	hrtimer_cancel(&grant->timer);
	cancel_work_sync(&grant->work);
	kfree(grant);
}

void grant_put(struct grant *grant)
{
	kref_put(&grant->references, grant_free);
}

static int device_open(struct inode *inode, struct file *file)
{
	struct grant *grant = grant_make();

	if (!grant)
		return -ENOMEM;
	file->private_data = grant;
	return nonseekable_open(inode, file);
}

/* The last copy of the descriptor: writes wait from now on. */
static int device_release(struct inode *inode, struct file *file)
{
	struct grant *grant = file->private_data;

	spin_lock_irq(&grant->lock);
	WRITE_ONCE(grant->open_until, min(grant->open_until, ktime_get_boottime_ns()));
	grant_arm(grant);
	spin_unlock_irq(&grant->lock);
	nfs_grace_end(&grant->nfs_grace);
	last_gasp_forget(grant); /* may wait for whoever changes an interface: the hold does not */
	grant_put(grant);
	return 0;
}

static long renew(struct grant *grant, const struct holdfast_lease __user *argument)
{
	struct holdfast_lease lease;
	long result = 0;

	if (copy_from_user(&lease, argument, sizeof(lease)))
		return -EFAULT;
	if (lease.open_until > lease.close_at || lease.close_at > KTIME_MAX)
		return -EINVAL;
	spin_lock_irq(&grant->lock);
	if (grant_look(grant) == HOLDFAST_CLOSED) {
		result = -ESTALE;
	} else {
		grant->close_at = lease.close_at;
		WRITE_ONCE(grant->open_until, lease.open_until);
		grant_arm(grant);
		if (grant->waiting_count)
			grant_look_again(grant);
	}
	spin_unlock_irq(&grant->lock);
	return result;
}

static long device_ioctl(struct file *file, unsigned int command, unsigned long argument)
{
	struct grant *grant = file->private_data;
	struct holdfast_grant_status status = {};
	struct holdfast_last_gasp gasp;
	struct holdfast_take take;
	int result;
	struct holdfast_hello hello = {
		.abi = HOLDFAST_ABI,
		.features = HOLDFAST_CAN_GATE | HOLDFAST_CAN_TAKE | HOLDFAST_CAN_GASP |
			    HOLDFAST_CAN_NFS_GRACE | HOLDFAST_CAN_REVOKE |
#ifdef HOLDFAST_UNIX_MESSAGES
			    HOLDFAST_CAN_TAKE_QUEUED |
#endif
			    0,
		.token = grant->token,
	};

	switch (command) {
	case HOLDFAST_HELLO:
		return copy_to_user((void __user *)argument, &hello, sizeof(hello)) ? -EFAULT : 0;
	case HOLDFAST_RENEW:
		return renew(grant, (const struct holdfast_lease __user *)argument);
	case HOLDFAST_STATUS:
		spin_lock_irq(&grant->lock);
		status.state = grant_look(grant);
		grant->changes_seen = grant->changes;
		status.gates = grant->gates;
		status.open_until = grant->open_until;
		status.close_at = grant->close_at;
		status.held = grant->held_count;
		status.waiting = grant->waiting_count;
		spin_unlock_irq(&grant->lock);
		status.refused = atomic64_read(&grant->refused_count);
		return copy_to_user((void __user *)argument, &status, sizeof(status)) ? -EFAULT : 0;
	case HOLDFAST_TAKE_FILES:
		if (copy_from_user(&take, (void __user *)argument, sizeof(take)))
			return -EFAULT;
		result = take_files(&take);
		if (copy_to_user((void __user *)argument, &take, sizeof(take)))
			return -EFAULT;
		return result;
	case HOLDFAST_LAST_GASP:
		if (copy_from_user(&gasp, (void __user *)argument, sizeof(gasp)))
			return -EFAULT;
		return last_gasp_set(grant, &gasp);
	case HOLDFAST_NFS_GRACE:
		return nfs_grace_begin(&grant->nfs_grace);
	}
	return -ENOTTY;
}

static __poll_t device_poll(struct file *file, poll_table *wait)
{
	struct grant *grant = file->private_data;
	__poll_t ready;

	poll_wait(file, &grant->changed, wait);
	spin_lock_irq(&grant->lock);
	ready = grant->changes != grant->changes_seen ? EPOLLIN | EPOLLRDNORM : 0;
	spin_unlock_irq(&grant->lock);
	return ready;
}

static const struct file_operations device_operations = {
	.owner = THIS_MODULE,
	.open = device_open,
	.release = device_release,
	.unlocked_ioctl = device_ioctl,
	.compat_ioctl = compat_ptr_ioctl,
	.poll = device_poll,
};

static struct miscdevice device = {
	.minor = MISC_DYNAMIC_MINOR,
	.name = "holdfast",
	.fops = &device_operations,
	.mode = 0600,
};

int grant_init(void)
{
	int result;

	/* What waits may be what the system needs to free memory. */
	release_queue = alloc_workqueue("holdfast", WQ_MEM_RECLAIM | WQ_HIGHPRI | WQ_UNBOUND, 0);
	if (!release_queue)
		return -ENOMEM;
	result = misc_register(&device);
	if (result)
		destroy_workqueue(release_queue);
	return result;
}

void grant_exit(void)
{
	misc_deregister(&device);
	destroy_workqueue(release_queue);
}
