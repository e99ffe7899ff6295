// SPDX-License-Identifier: GPL-2.0
/*
 * The device-mapper target "holdfast-mirror" is a device above an MD mirror. It holds the completions of
 * writes while a watched half has a new error. See docs/internals/protocols/mirror.md.
 *
 * Table: START LENGTH holdfast-mirror DEVICE TIMEOUT_MS
 * Messages: "watch [MAJOR:MINOR ERRORS]..." and "close"
 */
#include "mirror_gate.h"

#include <linux/blkdev.h>
#include <linux/device-mapper.h>
#include <linux/module.h>
#include <linux/slab.h>
#include <linux/workqueue.h>

#include "errors.h"
#include "gate.h"

#define HALVES_MAX 2

struct watch {
	unsigned int count;
	struct gate_errors *errors[HALVES_MAX];
	u64 accepted[HALVES_MAX];	/* Any other total of errors is new. */
};

struct mirror_gate {
	struct dm_dev *device;
	unsigned int timeout_ms;
	struct delayed_work timeout;
	spinlock_t lock;		/* protects the following members */
	struct watch watch;
	bool has_watch;
	bool closed;			/* permanently */
	struct bio_list held;
	unsigned long held_until;	/* jiffies; valid while `held` is not empty */
};

struct mirror_io {
	bool needs_halves;	/* False for reads and discards, and after a release. */
};

static struct mirror_io *io_of(struct bio *bio)
{
	return dm_per_bio_data(bio, sizeof(struct mirror_io));
}

/* Call it under the lock. */
static enum holdfast_gate_state evaluate(struct mirror_gate *gate)
{
	unsigned int i, failed = 0;

	for (i = 0; i < gate->watch.count; i++)
		failed += errors_total(gate->watch.errors[i]) != gate->watch.accepted[i];
	if (failed == HALVES_MAX)
		WRITE_ONCE(gate->closed, true);
	if (gate->closed)
		return HOLDFAST_CLOSED;
	return failed || !gate->has_watch ? HOLDFAST_HELD : HOLDFAST_OPEN;
}

/* Completes or fails the held requests, unless they must still wait. Returns the state. */
static enum holdfast_gate_state release_held(struct mirror_gate *gate)
{
	struct bio_list released = BIO_EMPTY_LIST;
	enum holdfast_gate_state state;
	unsigned long flags;
	struct bio *bio;

	spin_lock_irqsave(&gate->lock, flags);
	state = evaluate(gate);
	if (state != HOLDFAST_HELD)
		swap(released, gate->held);
	spin_unlock_irqrestore(&gate->lock, flags);
	while ((bio = bio_list_pop(&released))) {
		io_of(bio)->needs_halves = false;
		if (state == HOLDFAST_CLOSED)
			bio->bi_status = BLK_STS_IOERR;
		/* bio_endio() has run already, up to this callback of device mapper. */
		bio->bi_end_io(bio);
	}
	return state;
}

static void on_timeout(struct work_struct *work)
{
	struct mirror_gate *gate = container_of(to_delayed_work(work), struct mirror_gate, timeout);

	spin_lock_irq(&gate->lock);
	if (!bio_list_empty(&gate->held) && time_after_eq(jiffies, gate->held_until))
		WRITE_ONCE(gate->closed, true);
	spin_unlock_irq(&gate->lock);
	release_held(gate);
}

static int mirror_map(struct dm_target *target, struct bio *bio)
{
	struct mirror_gate *gate = target->private;
	const enum error_kind kind = error_kind_of(bio);

	if (unlikely(READ_ONCE(gate->closed)))
		return DM_MAPIO_KILL;
	io_of(bio)->needs_halves = kind == ERROR_WRITE || kind == ERROR_FLUSH;
	bio_set_dev(bio, gate->device->bdev);
	bio->bi_iter.bi_sector = dm_target_offset(target, bio->bi_iter.bi_sector);
	return DM_MAPIO_REMAPPED;
}

static int mirror_end_io(struct dm_target *target, struct bio *bio, blk_status_t *error)
{
	struct mirror_gate *gate = target->private;
	enum holdfast_gate_state state;
	unsigned long flags;

	if (!io_of(bio)->needs_halves || *error)
		return DM_ENDIO_DONE;
	spin_lock_irqsave(&gate->lock, flags);
	state = evaluate(gate);
	if (state == HOLDFAST_HELD) {
		if (bio_list_empty(&gate->held)) {
			const unsigned long delay = msecs_to_jiffies(gate->timeout_ms);

			gate->held_until = jiffies + delay;
			mod_delayed_work(system_highpri_wq, &gate->timeout, delay);
		}
		bio->bi_next = NULL;
		bio_list_add(&gate->held, bio);
	}
	spin_unlock_irqrestore(&gate->lock, flags);
	if (state == HOLDFAST_HELD)
		return DM_ENDIO_INCOMPLETE;
	if (state == HOLDFAST_CLOSED) {
		*error = BLK_STS_IOERR;
		release_held(gate);
	}
	return DM_ENDIO_DONE;
}

static void put_watch(struct watch *watch)
{
	while (watch->count)
		errors_put(watch->errors[--watch->count]);
}

static int set_watch(struct mirror_gate *gate, unsigned int argc, char **argv)
{
	struct watch watch = {};
	int result = -EINVAL;

	if (argc % 2 || argc > 2 * HALVES_MAX)
		return -EINVAL;
	for (; watch.count < argc / 2; watch.count++) {
		if (kstrtou64(argv[2 * watch.count + 1], 10, &watch.accepted[watch.count]))
			goto put;
		watch.errors[watch.count] = errors_get(argv[2 * watch.count]);
		if (!watch.errors[watch.count]) {
			result = -ENODEV;
			goto put;
		}
	}
	spin_lock_irq(&gate->lock);
	swap(watch, gate->watch);
	gate->has_watch = true;
	spin_unlock_irq(&gate->lock);
	release_held(gate);
	result = 0;
put:
	put_watch(&watch);
	return result;
}

static int mirror_message(struct dm_target *target, unsigned int argc, char **argv, char *result,
			  unsigned int size)
{
	struct mirror_gate *gate = target->private;

	if (argc >= 1 && !strcasecmp(argv[0], "watch"))
		return set_watch(gate, argc - 1, argv + 1);
	if (argc != 1 || strcasecmp(argv[0], "close"))
		return -EINVAL;
	spin_lock_irq(&gate->lock);
	WRITE_ONCE(gate->closed, true);
	spin_unlock_irq(&gate->lock);
	release_held(gate);
	return 0;
}

static void mirror_destroy(struct dm_target *target)
{
	struct mirror_gate *gate = target->private;

	cancel_delayed_work_sync(&gate->timeout);
	put_watch(&gate->watch);
	dm_put_device(target, gate->device);
	kfree(gate);
}

static int mirror_create(struct dm_target *target, unsigned int argc, char **argv)
{
	struct mirror_gate *gate;
	unsigned int timeout_ms;
	int result;

	if (argc != 2 || kstrtouint(argv[1], 10, &timeout_ms)) {
		target->error = "expected: DEVICE TIMEOUT_MS";
		return -EINVAL;
	}
	gate = kzalloc(sizeof(*gate), GFP_KERNEL);
	if (!gate) {
		target->error = "out of memory";
		return -ENOMEM;
	}
	result = dm_get_device(target, argv[0], dm_table_get_mode(target->table), &gate->device);
	if (result) {
		target->error = "the device cannot be opened";
		kfree(gate);
		return result;
	}
	gate->timeout_ms = timeout_ms;
	spin_lock_init(&gate->lock);
	INIT_DELAYED_WORK(&gate->timeout, on_timeout);
	target->private = gate;
	target->num_flush_bios = 1;
	target->num_discard_bios = 1;
	target->num_write_zeroes_bios = 1;
	target->per_io_data_size = sizeof(struct mirror_io);
	return 0;
}

static void mirror_status(struct dm_target *target, status_type_t type, unsigned int flags,
			  char *result, unsigned int maxlen)
{
	struct mirror_gate *gate = target->private;
	unsigned int sz = 0;

	*result = 0;
	if (type == STATUSTYPE_INFO)
		DMEMIT("%s", gate_state_name(release_held(gate)));
	else if (type == STATUSTYPE_TABLE)
		DMEMIT("%s %u", gate->device->name, gate->timeout_ms);
}

static int mirror_iterate_devices(struct dm_target *target, iterate_devices_callout_fn callout,
				  void *data)
{
	struct mirror_gate *gate = target->private;

	return callout(target, gate->device, 0, target->len, data);
}

/* Without DM_TARGET_NOWAIT, because a half would count EAGAIN as an error. */
static struct target_type mirror_target = {
	.name = HOLDFAST_MIRROR_TARGET,
	.version = {1, 0, 0},
	.module = THIS_MODULE,
	.ctr = mirror_create,
	.dtr = mirror_destroy,
	.map = mirror_map,
	.end_io = mirror_end_io,
	.status = mirror_status,
	.message = mirror_message,
	.iterate_devices = mirror_iterate_devices,
};

int mirror_gate_init(void)
{
	return dm_register_target(&mirror_target);
}

void mirror_gate_exit(void)
{
	dm_unregister_target(&mirror_target);
}
