// SPDX-License-Identifier: GPL-2.0
#include "nfs_grace.h"

#include <linux/module.h>
#include <linux/mutex.h>
#include <net/net_namespace.h>

static DEFINE_MUTEX(changes);

/* The module with the list of who is in grace is loaded by whoever serves NFS, and not by this one. */
int nfs_grace_begin(struct nfs_grace *grace)
{
	typeof(&locks_start_grace) start;

	mutex_lock(&changes);
	if (!grace->begun) {
		start = symbol_get(locks_start_grace);
		if (!start) {
			mutex_unlock(&changes);
			return -EOPNOTSUPP;
		}
		INIT_LIST_HEAD(&grace->manager.list);
		start(&init_net, &grace->manager);
		grace->begun = true;	/* and the symbol stays until the end */
	}
	mutex_unlock(&changes);
	return 0;
}

void nfs_grace_end(struct nfs_grace *grace)
{
	typeof(&locks_end_grace) end;

	mutex_lock(&changes);
	if (grace->begun) {
		end = symbol_get(locks_end_grace);
		end(&grace->manager);
		symbol_put(locks_end_grace);
		symbol_put(locks_start_grace);
		grace->begun = false;
	}
	mutex_unlock(&changes);
}
