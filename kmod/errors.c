// SPDX-License-Identifier: GPL-2.0
/* Counts the failed requests of each write gate for the mirror gate above it. */
#include "errors.h"

#include <linux/bio.h>
#include <linux/jiffies.h>
#include <linux/mutex.h>
#include <linux/slab.h>
#include <linux/string.h>

/* Much longer than the idle time after which MD marks an array as clean. */
#define REFUSAL_TIME (5 * HZ)

/* Protects the list, and `tables` and `users` of all entries. */
static DEFINE_MUTEX(errors_lock);
static LIST_HEAD(all_errors);

enum error_kind error_kind_of(struct bio *bio)
{
	if (bio->bi_opf & REQ_PREFLUSH)
		return ERROR_FLUSH;
	/* A discard promises nothing about the contents, and many disks refuse it. */
	if (bio_op(bio) == REQ_OP_DISCARD)
		return ERROR_IGNORED;
	if (op_is_write(bio_op(bio)))
		return ERROR_WRITE;
	/* A read-ahead may fail on a healthy disk, and MD changes nothing after that. */
	return bio->bi_opf & REQ_RAHEAD ? ERROR_IGNORED : ERROR_READ;
}

void errors_add(struct gate_errors *errors, enum error_kind kind)
{
	if (kind == ERROR_IGNORED)
		return;
	if (kind == ERROR_FLUSH && READ_ONCE(errors->users) > READ_ONCE(errors->tables))
		atomic64_set(&errors->refuses_until, get_jiffies_64() + REFUSAL_TIME);
	atomic64_inc(&errors->count[kind]);
	/* The count must be visible before MD can complete any request that follows from the error. */
	smp_mb__after_atomic();
}

u64 errors_total(struct gate_errors *errors)
{
	return atomic64_read(&errors->count[ERROR_READ]) + atomic64_read(&errors->count[ERROR_WRITE]) +
	       atomic64_read(&errors->count[ERROR_FLUSH]);
}

bool errors_refuse_writes(struct gate_errors *errors)
{
	return get_jiffies_64() < (u64)atomic64_read(&errors->refuses_until);
}

static struct gate_errors *find_errors(const char *device)
{
	struct gate_errors *errors;

	list_for_each_entry(errors, &all_errors, node)
		if (!strcmp(errors->device, device))
			return errors;
	return NULL;
}

struct gate_errors *errors_attach(const char *device)
{
	struct gate_errors *errors;

	mutex_lock(&errors_lock);
	errors = find_errors(device);
	if (!errors) {
		errors = kzalloc(sizeof(*errors), GFP_KERNEL);
		if (!errors)
			goto unlock;
		snprintf(errors->device, sizeof(errors->device), "%s", device);
		list_add(&errors->node, &all_errors);
	}
	errors->tables++;
	errors->users++;
unlock:
	mutex_unlock(&errors_lock);
	return errors;
}

void errors_detach(struct gate_errors *errors)
{
	mutex_lock(&errors_lock);
	if (--errors->tables == 0) {
		errors_add(errors, ERROR_WRITE);
		list_del(&errors->node);
	}
	mutex_unlock(&errors_lock);
	errors_put(errors);
}

struct gate_errors *errors_get(const char *device)
{
	struct gate_errors *errors;

	mutex_lock(&errors_lock);
	errors = find_errors(device);
	if (errors)
		errors->users++;
	mutex_unlock(&errors_lock);
	return errors;
}

void errors_put(struct gate_errors *errors)
{
	mutex_lock(&errors_lock);
	if (--errors->users == 0)
		kfree(errors);
	mutex_unlock(&errors_lock);
}
