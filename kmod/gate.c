// SPDX-License-Identifier: GPL-2.0
/*
 * The device-mapper target "holdfast-gate": a shared disk as its owner sees it. Writes pass while
 * the grant is open, wait while it is held, and fail once it is closed. A write that has
 * passed cannot be recalled: see invariant D1 in docs/internals/protocols/reservations.md.
 *
 * Table: START LENGTH holdfast-gate DEVICE OFFSET TOKEN GENERATION
 * Messages: "close" ends this gate alone, for good; "drain MS" waits until nothing that passed is
 * under way.
 */
#include "gate.h"

#include <linux/blkdev.h>
#include <linux/cdrom.h>
#include <linux/delay.h>
#include <linux/device-mapper.h>
#include <linux/module.h>
#include <linux/percpu.h>
#include <linux/sched/task_stack.h>
#include <linux/slab.h>

#include <asm/syscall.h>
#include <scsi/scsi_ioctl.h>
#include <scsi/sg.h>

#include "errors.h"
#include "grant.h"

#ifndef HOLDFAST_SUBMIT_BIO_REMAP
#define dm_submit_bio_remap(bio, clone) submit_bio_noacct(bio)
#endif

struct gate {
	struct dm_dev *device;
	sector_t offset;
	u64 generation;
	struct grant *grant;
	bool closed;			/* this one alone; under the lock of the grant */
	struct list_head sibling;	/* in grant->gate_list; under the same lock */
	struct bio_list waiting;	/* held writes; under the same lock */
	struct work_struct release;	/* submits them, and may sleep on a stalled disk */
	u64 __percpu *passed;		/* writes that went down */
	u64 __percpu *ended;		/* and came back, on whatever processor */
	atomic64_t refused;
	struct gate_errors *errors;
};

/* The state of each request. */
struct gate_io {
	bool counted;
	enum error_kind kind;
};

static struct gate_io *io_of(struct bio *bio)
{
	return dm_per_bio_data(bio, sizeof(struct gate_io));
}

static void count_passed(struct gate *gate, struct gate_io *io)
{
	io->counted = true;
	this_cpu_inc(*gate->passed);
}

/* Call it under the lock of the grant. */
static enum holdfast_gate_state gate_state(struct gate *gate)
{
	return gate->closed ? HOLDFAST_CLOSED : grant_look(gate->grant);
}

static int refuse(struct gate *gate, struct bio *bio)
{
	errors_add(gate->errors, io_of(bio)->kind);
	atomic64_inc(&gate->refused);
	atomic64_inc(&gate->grant->refused_count);
	return DM_MAPIO_KILL;
}

/*
 * The slow way: the lock decides, and what has to wait is on the list before anybody can let go of
 * it.
 */
static int judge(struct gate *gate, struct bio *bio)
{
	struct grant *grant = gate->grant;
	struct gate_io *io = io_of(bio);
	enum holdfast_gate_state state;
	unsigned long flags;

	spin_lock_irqsave(&grant->lock, flags);
	state = gate_state(gate);
	if (state == HOLDFAST_OPEN) {
		count_passed(gate, io);
	} else if (state == HOLDFAST_HELD) {
		/* A worker submits this write later, and io_uring would not retry its EAGAIN. */
		bio->bi_opf &= ~REQ_NOWAIT;
		bio_list_add(&gate->waiting, bio);
		grant->waiting_count++;
		grant->held_count++;
	}
	spin_unlock_irqrestore(&grant->lock, flags);
	switch (state) {
	case HOLDFAST_OPEN:
		return DM_MAPIO_REMAPPED;
	case HOLDFAST_HELD:
		return DM_MAPIO_SUBMITTED;
	default:
		return refuse(gate, bio);
	}
}

/* Removes the oldest held write if the gate is in `state`. Call it under the lock of the grant. */
static struct bio *pop_waiting(struct gate *gate, enum holdfast_gate_state state)
{
	struct bio *bio = gate_state(gate) == state ? bio_list_pop(&gate->waiting) : NULL;

	if (bio)
		gate->grant->waiting_count--;
	return bio;
}

/* Takes one write at a time, so that the other writes can still fail while the disk stalls. */
static void submit_waiting(struct work_struct *work)
{
	struct gate *gate = container_of(work, struct gate, release);
	struct bio *bio;

	spin_lock_irq(&gate->grant->lock);
	while ((bio = pop_waiting(gate, HOLDFAST_OPEN))) {
		count_passed(gate, io_of(bio));
		spin_unlock_irq(&gate->grant->lock);
		dm_submit_bio_remap(bio, NULL);
		cond_resched();
		spin_lock_irq(&gate->grant->lock);
	}
	spin_unlock_irq(&gate->grant->lock);
}

void gates_release(struct grant *grant, struct workqueue_struct *queue)
{
	struct bio_list refused = BIO_EMPTY_LIST;
	struct gate *gate;
	struct bio *bio;

	spin_lock_irq(&grant->lock);
	list_for_each_entry(gate, &grant->gate_list, sibling) {
		while ((bio = pop_waiting(gate, HOLDFAST_CLOSED))) {
			refuse(gate, bio);
			bio_list_add(&refused, bio);
		}
		if (!bio_list_empty(&gate->waiting))
			queue_work(queue, &gate->release);
	}
	spin_unlock_irq(&grant->lock);
	while ((bio = bio_list_pop(&refused)))
		bio_io_error(bio);
}

static int gate_map(struct dm_target *target, struct bio *bio)
{
	struct gate *gate = target->private;
	struct gate_io *io = io_of(bio);
	bool open;

	io->counted = false;
	io->kind = error_kind_of(bio);
	bio_set_dev(bio, gate->device->bdev);
	bio->bi_iter.bi_sector = gate->offset + dm_target_offset(target, bio->bi_iter.bi_sector);

	if (!op_is_write(bio_op(bio))) {
		/*
		 * Others may have written since: what a closed gate reads would be of another time.
		 */
		if (unlikely(READ_ONCE(gate->closed) || READ_ONCE(gate->grant->closed)))
			return refuse(gate, bio);
		return DM_MAPIO_REMAPPED;
	}
	if (unlikely(errors_refuse_writes(gate->errors)))
		return refuse(gate, bio);
	/*
	 * Counted before the clock is read, both inside one section: drain waits for the sections.
	 */
	rcu_read_lock();
	open = !READ_ONCE(gate->closed) && grant_open(gate->grant);
	if (likely(open))
		count_passed(gate, io);
	rcu_read_unlock();
	return likely(open) ? DM_MAPIO_REMAPPED : judge(gate, bio);
}

static int gate_end_io(struct dm_target *target, struct bio *bio, blk_status_t *error)
{
	struct gate *gate = target->private;

	if (unlikely(*error))
		errors_add(gate->errors, io_of(bio)->kind);
	if (io_of(bio)->counted)
		this_cpu_inc(*gate->ended);
	return DM_ENDIO_DONE;
}

static u64 under_way(struct gate *gate)
{
	u64 passed = 0, ended = 0;
	int cpu;

	/* What ended first: a request that comes between the two sums counts as under way. */
	for_each_possible_cpu(cpu)
		ended += READ_ONCE(*per_cpu_ptr(gate->ended, cpu));
	smp_rmb(); /* the sum of what passed is taken after that of what ended */
	for_each_possible_cpu(cpu)
		passed += READ_ONCE(*per_cpu_ptr(gate->passed, cpu));
	return passed - ended;
}

static int gate_close(struct gate *gate)
{
	spin_lock_irq(&gate->grant->lock);
	WRITE_ONCE(gate->closed, true);
	spin_unlock_irq(&gate->grant->lock);
	grant_look_again(gate->grant);
	return 0;
}

static int gate_drain(struct gate *gate, unsigned int limit_ms)
{
	const u64 until = ktime_get_boottime_ns() + limit_ms * (u64)NSEC_PER_MSEC;

	synchronize_rcu();
	while (under_way(gate)) {
		if (ktime_get_boottime_ns() >= until)
			return -ETIMEDOUT;
		if (fatal_signal_pending(current))
			return -EINTR;
		usleep_range(500, 1000);
	}
	return 0;
}

static int gate_message(struct dm_target *target, unsigned int argc, char **argv, char *result,
			unsigned int size)
{
	struct gate *gate = target->private;
	unsigned int limit_ms;

	if (argc == 1 && !strcasecmp(argv[0], "close"))
		return gate_close(gate);
	if (argc == 2 && !strcasecmp(argv[0], "drain") && !kstrtouint(argv[1], 10, &limit_ms))
		return gate_drain(gate, limit_ms);
	return -EINVAL;
}

static void gate_destroy(struct dm_target *target)
{
	struct gate *gate = target->private;

	if (gate->grant) {
		spin_lock_irq(&gate->grant->lock);
		gate->grant->gates--;
		list_del(&gate->sibling);
		spin_unlock_irq(&gate->grant->lock);
		cancel_work_sync(&gate->release);
		grant_put(gate->grant);
	}
	if (gate->errors)
		errors_detach(gate->errors);
	if (gate->device)
		dm_put_device(target, gate->device);
	free_percpu(gate->passed);
	free_percpu(gate->ended);
	kfree(gate);
}

static int gate_create(struct dm_target *target, unsigned int argc, char **argv)
{
	unsigned long long offset, token, generation;
	struct gate *gate;
	int result;

	if (argc != 4 || kstrtoull(argv[1], 10, &offset) || kstrtoull(argv[2], 16, &token) ||
	    kstrtoull(argv[3], 10, &generation)) {
		target->error = "wanted: DEVICE OFFSET TOKEN GENERATION";
		return -EINVAL;
	}
	gate = kzalloc(sizeof(*gate), GFP_KERNEL);
	if (!gate) {
		target->error = "out of memory";
		return -ENOMEM;
	}
	target->private = gate;
	INIT_WORK(&gate->release, submit_waiting);
	gate->offset = offset;
	gate->generation = generation;
	result = -ENOMEM;
	target->error = "out of memory";
	gate->passed = alloc_percpu(u64);
	gate->ended = alloc_percpu(u64);
	gate->errors = errors_attach(dm_table_device_name(target->table));
	if (!gate->passed || !gate->ended || !gate->errors)
		goto failed;
	result = dm_get_device(target, argv[0], dm_table_get_mode(target->table), &gate->device);
	target->error = "the device cannot be opened";
	if (result)
		goto failed;
	result = -ENOKEY;
	target->error = "no grant has this token";
	gate->grant = grant_get(token);
	if (!gate->grant)
		goto failed;
	spin_lock_irq(&gate->grant->lock);
	gate->grant->gates++;
	list_add(&gate->sibling, &gate->grant->gate_list);
	result = grant_arm(gate->grant) == HOLDFAST_CLOSED ? -ESTALE : 0;
	spin_unlock_irq(&gate->grant->lock);
	target->error = "the grant has expired";
	if (result)
		goto failed;

	target->error = NULL;
	target->num_flush_bios = 1;
	target->num_discard_bios = 1;
	target->num_secure_erase_bios = 1;
	target->num_write_zeroes_bios = 1;
	target->per_io_data_size = sizeof(struct gate_io);
#ifdef HOLDFAST_SUBMIT_BIO_REMAP
	target->accounts_remapped_io = true;
#endif
	return 0;

failed:
	gate_destroy(target);
	return result;
}

const char *gate_state_name(enum holdfast_gate_state state)
{
	return state == HOLDFAST_OPEN ? "open" : state == HOLDFAST_HELD ? "held" : "closed";
}

static void gate_status(struct dm_target *target, status_type_t type, unsigned int flags,
			char *result, unsigned int maxlen)
{
	struct gate *gate = target->private;
	enum holdfast_gate_state state;
	unsigned int sz = 0;

	switch (type) {
	case STATUSTYPE_INFO:
		spin_lock_irq(&gate->grant->lock);
		state = gate_state(gate);
		spin_unlock_irq(&gate->grant->lock);
		DMEMIT("%s generation %llu under_way %llu refused %lld", gate_state_name(state),
		       gate->generation, under_way(gate), atomic64_read(&gate->refused));
		DMEMIT(" errors %lld %lld %lld", atomic64_read(&gate->errors->count[ERROR_READ]),
		       atomic64_read(&gate->errors->count[ERROR_WRITE]),
		       atomic64_read(&gate->errors->count[ERROR_FLUSH]));
		break;
	case STATUSTYPE_TABLE:
		DMEMIT("%s %llu %016llx %llu", gate->device->name, (unsigned long long)gate->offset,
		       gate->grant->token, gate->generation);
		break;
	default: /* STATUSTYPE_IMA, since Linux 5.15 */
		*result = 0;
		break;
	}
}

#ifndef HOLDFAST_PREPARE_IOCTL_COMMAND
/* Older kernels do not pass the command to the target. It is the second argument of ioctl(2). */
static unsigned int current_ioctl(void)
{
	unsigned long arguments[6] = {};

	if (!(current->flags & PF_KTHREAD))
		syscall_get_arguments(current, task_pt_regs(current), arguments);
	return arguments[1];
}
#endif

/* These ioctls carry any SCSI command. Readers such as blkid use other ioctls, and must not wait. */
static bool may_write(unsigned int command)
{
	return command == SG_IO || command == SCSI_IOCTL_SEND_COMMAND ||
	       command == CDROM_SEND_PACKET;
}

/* Commands go to the disk below while the gate is open, and only when it is the whole disk. */
static int gate_prepare_ioctl(struct dm_target *target, struct block_device **bdev
#ifdef HOLDFAST_PREPARE_IOCTL_COMMAND
			      , unsigned int command, unsigned long argument, bool *forward
#endif
)
{
	struct gate *gate = target->private;
	enum holdfast_gate_state state;
#ifndef HOLDFAST_PREPARE_IOCTL_COMMAND
	const unsigned int command = current_ioctl();
#endif

	spin_lock_irq(&gate->grant->lock);
	state = gate_state(gate);
	spin_unlock_irq(&gate->grant->lock);
	if (state == HOLDFAST_CLOSED)
		return -EIO;
	/* After ENOTCONN, device mapper sleeps and calls this function again. */
	if (state == HOLDFAST_HELD && may_write(command))
		return -ENOTCONN;
	*bdev = gate->device->bdev;
	return gate->offset || target->len != bdev_nr_sectors(*bdev);
}

static int gate_iterate_devices(struct dm_target *target, iterate_devices_callout_fn callout,
				void *data)
{
	struct gate *gate = target->private;

	return callout(target, gate->device, gate->offset, target->len, data);
}

static struct target_type gate_target = {
	.name = HOLDFAST_GATE_TARGET,
	.version = {1, 1, 0},
	.features = DM_TARGET_NOWAIT,
	.module = THIS_MODULE,
	.ctr = gate_create,
	.dtr = gate_destroy,
	.map = gate_map,
	.end_io = gate_end_io,
	.status = gate_status,
	.message = gate_message,
	.prepare_ioctl = gate_prepare_ioctl,
	.iterate_devices = gate_iterate_devices,
};

int gate_init(void)
{
	return dm_register_target(&gate_target);
}

void gate_exit(void)
{
	dm_unregister_target(&gate_target);
}
