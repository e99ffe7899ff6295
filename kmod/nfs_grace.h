/* SPDX-License-Identifier: GPL-2.0 */
/*
 * Grace for NFS clients: the server gives no new lock, and lets clients take up again those that
 * they had. By itself it does that only when it starts.
 */
#ifndef HOLDFAST_NFS_GRACE_H
#define HOLDFAST_NFS_GRACE_H

#ifdef HOLDFAST_FILELOCK
#include <linux/filelock.h>
#else
#include <linux/fs.h>
#endif

struct nfs_grace {
	struct lock_manager manager;
	bool begun;
};

/* EOPNOTSUPP: there is no NFS server. */
int nfs_grace_begin(struct nfs_grace *grace);
void nfs_grace_end(struct nfs_grace *grace);

#endif
