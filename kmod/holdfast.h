/* SPDX-License-Identifier: GPL-2.0 WITH Linux-syscall-note */
/*
 * What user space says to holdfast.ko and hears from it: docs/internals/formats/kernel-module.md.
 * Times are nanoseconds of CLOCK_BOOTTIME. Structures have no holes and do not change; what is new
 * gets a new number.
 */
#ifndef HOLDFAST_KERNEL_H
#define HOLDFAST_KERNEL_H

#include <linux/ioctl.h>
#include <linux/types.h>

#define HOLDFAST_ABI 1
#define HOLDFAST_DEVICE "/dev/holdfast"
#define HOLDFAST_GATE_TARGET "holdfast-gate"
#define HOLDFAST_MIRROR_TARGET "holdfast-mirror"

/* An open descriptor of the device is a grant. Its token names it in the table line of a gate. */
struct holdfast_hello {
	__u32 abi;
	__u32 features;	/* HOLDFAST_CAN_... */
	__u64 token;
};

#define HOLDFAST_CAN_GATE 1
#define HOLDFAST_CAN_TAKE 2
#define HOLDFAST_CAN_GASP 4
#define HOLDFAST_CAN_TAKE_QUEUED 8	/* and descriptors that were sent and not yet received */
#define HOLDFAST_CAN_NFS_GRACE 16
#define HOLDFAST_CAN_REVOKE 32	/* without it, HOLDFAST_TAKE_FILES moves the process to "/" */

/*
 * Writes pass before open_until, wait before close_at; then the gates of the grant are closed, for
 * good.
 */
struct holdfast_lease {
	__u64 open_until;
	__u64 close_at;
};

enum holdfast_gate_state {
	HOLDFAST_OPEN = 1,
	HOLDFAST_HELD = 2,
	HOLDFAST_CLOSED = 3,
};

struct holdfast_grant_status {
	__u32 state;	/* enum holdfast_gate_state */
	__u32 gates;
	__u64 open_until;
	__u64 close_at;
	__u64 held;	/* writes that had to wait, since the grant was opened */
	__u64 refused;	/* writes and reads that a closed gate failed */
	__u64 waiting;	/* writes that wait now */
};

/* Takes the files of one file system away from one process; it goes on without them. */
struct holdfast_take {
	__s32 pid;
	__u32 major;		/* of the file system: stat(2), st_dev */
	__u32 minor;
	__u32 limit_ms;
	/* Answers. */
	__u32 descriptors;
	__u32 mappings;
	__u32 directories;
	__u32 left;		/* HOLDFAST_LEFT_...: it has to be killed */
};

#define HOLDFAST_LEFT_PROGRAM 1	/* it runs a program of that file system */
#define HOLDFAST_LEFT_ROOT 2	/* its root is there */

#define HOLDFAST_HELLO _IOR('h', 1, struct holdfast_hello)
/* ESTALE: the gates have closed, nothing opens them again. */
#define HOLDFAST_RENEW _IOW('h', 2, struct holdfast_lease)
/* After it poll(2) is quiet until the state has changed. */
#define HOLDFAST_STATUS _IOR('h', 3, struct holdfast_grant_status)

/*
 * EBUSY: it hangs in the kernel, nothing was changed. ETIMEDOUT: it was not done in time, and stays
 * stopped.
 */
#define HOLDFAST_TAKE_FILES _IOWR('h', 4, struct holdfast_take)

/*
 * What the machine says to another one when its kernel ends: an Ethernet frame, whole but for the
 * checksum that the interface adds. Belongs to the grant, and is forgotten with it or with the
 * interface.
 */
struct holdfast_last_gasp {
	__u32 slot;		/* below HOLDFAST_GASPS */
	__u32 when;		/* HOLDFAST_AT_... */
	__u32 interface;	/* its index; 0: this slot says nothing any more */
	__u32 size;
	__u64 frame;		/* address of the bytes */
};

#define HOLDFAST_GASPS 1024	/* 64 nodes, 8 networks, both occasions */
#define HOLDFAST_AT_PANIC 1
#define HOLDFAST_AT_RESTART 2

/* ENODEV, ENETDOWN, EOPNOTSUPP: the interface cannot be used for it; the slot is empty then. */
#define HOLDFAST_LAST_GASP _IOW('h', 5, struct holdfast_last_gasp)

/*
 * Until the last copy of the descriptor is closed the NFS server gives no new lock, and clients may
 * take up again those that they had. EOPNOTSUPP: there is no NFS server.
 */
#define HOLDFAST_NFS_GRACE _IO('h', 6)

#endif
