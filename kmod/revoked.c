// SPDX-License-Identifier: GPL-2.0
/*
 * The revoked file and directory belong to a private file system that is attached nowhere, so no
 * name leads out of it. That file system keeps the module loaded until its last user is gone.
 */
#include "revoked.h"

#include <linux/file.h>
#include <linux/fs_context.h>
#include <linux/mm.h>
#include <linux/module.h>
#include <linux/mount.h>
#include <linux/poll.h>
#include <linux/pseudo_fs.h>

#define REVOKED_MAGIC 0x48465256
#define REVOKED_NAME "[holdfast: taken]"

#ifndef HOLDFAST_MNT_IDMAP
#define mnt_idmap user_namespace
#endif

static ssize_t dead_transfer(struct kiocb *request, struct iov_iter *data)
{
	return -EIO;
}

static loff_t dead_seek(struct file *file, loff_t offset, int whence)
{
	return -EIO;
}

static int dead_sync(struct file *file, loff_t start, loff_t end, int datasync)
{
	return -EIO;
}

/* Without this one a flock() that was waiting would succeed. */
static int dead_lock(struct file *file, int command, struct file_lock *lock)
{
	return -EIO;
}

static long dead_ioctl(struct file *file, unsigned int command, unsigned long argument)
{
	return -EIO;
}

static __poll_t dead_poll(struct file *file, poll_table *wait)
{
	return EPOLLERR | EPOLLHUP | EPOLLIN | EPOLLOUT;
}

static vm_fault_t dead_fault(struct vm_fault *fault)
{
	return VM_FAULT_SIGBUS;
}

static const struct vm_operations_struct dead_mapping = {
	.fault = dead_fault,
};

static int dead_mmap(struct file *file, struct vm_area_struct *area)
{
	area->vm_ops = &dead_mapping;
	return 0;
}

static const struct file_operations dead_operations = {
	.read_iter = dead_transfer,
	.write_iter = dead_transfer,
	.llseek = dead_seek,
	.fsync = dead_sync,
	.flock = dead_lock,
	.lock = dead_lock,
	.unlocked_ioctl = dead_ioctl,
	.poll = dead_poll,
	.mmap = dead_mmap,
};

static int dead_permission(struct mnt_idmap *map, struct inode *inode, int mask)
{
	return -EIO;
}

static int dead_getattr(struct mnt_idmap *map, const struct path *path, struct kstat *stat,
			u32 mask, unsigned int flags)
{
	return -EIO;
}

static int dead_setattr(struct mnt_idmap *map, struct dentry *dentry, struct iattr *attributes)
{
	return -EIO;
}

static struct dentry *dead_lookup(struct inode *inode, struct dentry *dentry, unsigned int flags)
{
	return ERR_PTR(-EIO);
}

static const struct inode_operations dead_inode_operations = {
	.permission = dead_permission,
	.getattr = dead_getattr,
	.setattr = dead_setattr,
	.lookup = dead_lookup,
};

static int revoked_init_context(struct fs_context *context)
{
	return init_pseudo(context, REVOKED_MAGIC) ? 0 : -ENOMEM;
}

static struct file_system_type revoked_type = {
	.owner = THIS_MODULE,
	.name = "holdfast",
	.init_fs_context = revoked_init_context,
	.kill_sb = kill_anon_super,
};

static struct file *create_file(struct vfsmount *mount)
{
	struct inode *inode = alloc_anon_inode(mount->mnt_sb);
	struct file *file;

	if (IS_ERR(inode))
		return ERR_CAST(inode);
	inode->i_op = &dead_inode_operations;
	file = alloc_file_pseudo(inode, mount, REVOKED_NAME, O_RDWR, &dead_operations);
	if (IS_ERR(file))
		iput(inode);
	else	/* without these modes, pread() and pwrite() would fail with ESPIPE */
		file->f_mode |= FMODE_LSEEK | FMODE_PREAD | FMODE_PWRITE;
	return file;
}

/* The entry is never hashed, so getcwd() and /proc report the directory as deleted. */
static struct dentry *create_directory(struct vfsmount *mount)
{
	struct inode *inode = new_inode(mount->mnt_sb);
	struct dentry *dentry;

	if (!inode)
		return NULL;
	inode->i_ino = get_next_ino();
	inode->i_mode = S_IFDIR;
	inode->i_flags |= S_DEAD | S_PRIVATE;
	inode->i_op = &dead_inode_operations;
	dentry = d_alloc_name(mount->mnt_root, REVOKED_NAME);
	if (dentry)
		d_instantiate(dentry, inode);
	else
		iput(inode);
	return dentry;
}

int revoked_create(struct revoked *revoked)
{
	struct vfsmount *mount = vfs_kern_mount(&revoked_type, SB_KERNMOUNT, "holdfast", NULL);

	if (IS_ERR(mount))
		return PTR_ERR(mount);
	revoked->directory.mnt = mount;
	revoked->directory.dentry = create_directory(mount);
	revoked->file = revoked->directory.dentry ? create_file(mount) : ERR_PTR(-ENOMEM);
	if (IS_ERR(revoked->file))
		path_put(&revoked->directory);
	return PTR_ERR_OR_ZERO(revoked->file);
}

void revoked_put(struct revoked *revoked)
{
	fput(revoked->file);
	path_put(&revoked->directory);
}
