/* SPDX-License-Identifier: GPL-2.0 */
#ifndef HOLDFAST_ERRORS_H
#define HOLDFAST_ERRORS_H

#include <linux/atomic.h>
#include <linux/list.h>

struct bio;

enum error_kind { ERROR_READ, ERROR_WRITE, ERROR_FLUSH, ERROR_IGNORED };

/* The failed requests of one write gate. The counters outlive a reload of its table. */
struct gate_errors {
	atomic64_t count[ERROR_IGNORED];
	atomic64_t refuses_until;	/* jiffies */
	char device[16];	/* "253:3" */
	unsigned int tables;	/* of the gate */
	unsigned int users;	/* tables and mirror gates */
	struct list_head node;	/* while it has tables */
};

/* Call it before the request is submitted, because lower layers change its flags. */
enum error_kind error_kind_of(struct bio *bio);
void errors_add(struct gate_errors *errors, enum error_kind kind);
u64 errors_total(struct gate_errors *errors);
/*
 * MD ignores a failed flush, and would mark both halves as clean although one may have lost its cache.
 * A watched gate therefore refuses writes for a moment, which makes MD drop that half.
 */
bool errors_refuse_writes(struct gate_errors *errors);

/*
 * These functions may sleep. A gate attaches once for each table, and gets NULL without memory. The
 * end of its last table counts as a failed write.
 */
struct gate_errors *errors_attach(const char *device);
void errors_detach(struct gate_errors *errors);
/* Returns NULL if the device is not a write gate. */
struct gate_errors *errors_get(const char *device);
void errors_put(struct gate_errors *errors);

#endif
