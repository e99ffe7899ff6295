/* SPDX-License-Identifier: GPL-2.0 */
/* The file and the directory that a forced close puts in place of a process's references. */
#ifndef HOLDFAST_REVOKED_H
#define HOLDFAST_REVOKED_H

#include <linux/fs.h>
#include <linux/path.h>

struct revoked {
	struct file *file;	/* calls fail with EIO, and a mapping raises SIGBUS */
	struct path directory;	/* each lookup fails with EIO, including ".." */
};

/* Returns 0 or a negative error number. After success, call revoked_put(). */
int revoked_create(struct revoked *revoked);
void revoked_put(struct revoked *revoked);

#endif
