// SPDX-License-Identifier: GPL-2.0
/*
 * Forced close: a process goes on without the files that it has open on one file system, so that
 * this can be unmounted. Its descriptors and its working directory then fail with EIO, and its
 * mappings raise SIGBUS (revoked.h).
 *
 * The process is stopped first. That alone would not be enough, since somebody may continue it at
 * any moment, and a call that is under way uses a file without a reference of its own (fdget() of
 * an unshared table). So the old files are let go only after every thread was seen at the border to
 * user space once more, *after* the exchange: what was under way then has ended.
 */
#include "closer.h"

#include <linux/delay.h>
#include <linux/fdtable.h>
#include <linux/file.h>
#include <linux/fs.h>
#include <linux/fs_struct.h>
#include <linux/kthread.h>
#include <linux/mm.h>
#include <linux/mman.h>
#include <linux/module.h>
#include <linux/mount.h>
#include <linux/pid.h>
#include <linux/sched/mm.h>
#include <linux/sched/signal.h>
#include <linux/sched/task.h>
#include <linux/slab.h>
#include <linux/workqueue.h>

#include "queued.h"
#include "revoked.h"

/* --- A process at rest --- */

/* Every thread is at the border to user space, or has ended. */
static bool at_rest(struct task_struct *leader)
{
	struct task_struct *thread;
	bool rest = true;

	rcu_read_lock();
	for_each_thread(leader, thread)
		if (!thread->exit_state && !task_is_stopped_or_traced(thread))
			rest = false;
	rcu_read_unlock();
	return rest;
}

static bool wait_for_rest(struct task_struct *leader, u64 until)
{
	while (!at_rest(leader)) {
		if (ktime_get_boottime_ns() >= until || fatal_signal_pending(current))
			return false;
		usleep_range(200, 500);
	}
	return true;
}

/* --- What was taken, until it can be let go --- */

#define TAKEN_MAX 256

struct taken {
	struct delayed_work work;
	struct task_struct *leader;
	unsigned int count;
	struct {
		struct file *file;
		fl_owner_t owner;	/* of its POSIX locks */
	} files[TAKEN_MAX];
};

static void let_go(struct taken *taken)
{
	unsigned int i;

	for (i = 0; i < taken->count; i++)
		filp_close(taken->files[i].file, taken->files[i].owner);
	taken->count = 0;
}

static void let_go_later(struct work_struct *work)
{
	struct taken *taken = container_of(to_delayed_work(work), struct taken, work);

	if (!at_rest(taken->leader)) {
		schedule_delayed_work(&taken->work, msecs_to_jiffies(20));
		return;
	}
	let_go(taken);
	put_task_struct(taken->leader);
	kfree(taken);
	module_put(THIS_MODULE);
}

/* --- Descriptors --- */

static bool lies_on(const struct path *path, dev_t device)
{
	return path->mnt && path->mnt->mnt_sb->s_dev == device;
}

/* Exchanges what fits into `taken`; false when there is more. */
static bool exchange_descriptors(struct task_struct *leader, dev_t device, struct file *dead,
				 struct taken *taken)
{
	struct task_struct *thread;
	bool complete = true;

	rcu_read_lock();
	for_each_thread(leader, thread) {
		struct files_struct *files;
		struct fdtable *table;
		unsigned int i;

		task_lock(thread);
		files = thread->files;
		if (!files) {
			task_unlock(thread);
			continue;
		}
		spin_lock(&files->file_lock);
		table = files_fdtable(files);
		for (i = 0; i < table->max_fds && complete; i++) {
			struct file *file = rcu_dereference_protected(table->fd[i],
							lockdep_is_held(&files->file_lock));

			if (!file || !lies_on(&file->f_path, device))
				continue;
			if (taken->count == TAKEN_MAX) {
				complete = false;
				break;
			}
			get_file(dead);
			rcu_assign_pointer(table->fd[i], dead);
			taken->files[taken->count].file = file;
			taken->files[taken->count++].owner = files;
		}
		spin_unlock(&files->file_lock);
		task_unlock(thread);
	}
	rcu_read_unlock();
	return complete;
}

/* --- Descriptors that were sent to the process, and wait --- */

/* For iterate_fd(): ends it at the first socket, with the number behind that. */
static int hold_socket(const void *found, struct file *file, unsigned int number)
{
	if (!S_ISSOCK(file_inode(file)->i_mode))
		return 0;
	*(struct file **)found = get_file(file);
	return number + 1;
}

/* The next one from `at` on, which moves behind it; the caller puts it. */
static struct file *next_socket(struct task_struct *leader, unsigned int *at)
{
	struct task_struct *thread;
	struct file *found = NULL;
	bool looked = false;

	rcu_read_lock();
	for_each_thread(leader, thread) {
		task_lock(thread);
		looked = thread->files;
		if (looked)
			*at = iterate_fd(thread->files, *at, hold_socket, &found);
		task_unlock(thread);
		if (looked)
			break; /* one with a table of its own is none that receives for others */
	}
	rcu_read_unlock();
	return found;
}

static unsigned int exchange_all_queued(struct task_struct *leader, dev_t device, struct file *dead,
					u64 until)
{
	unsigned int at = 0, count, total = 0, i;
	struct file *socket, *old[32];

	while ((socket = next_socket(leader, &at))) {
		do {
			count = exchange_queued(socket, device, dead, old, ARRAY_SIZE(old), until);
			for (i = 0; i < count; i++)
				fput(old[i]);
			total += count;
		} while (count == ARRAY_SIZE(old));
		fput(socket);
	}
	return total;
}

/* --- Directories --- */

/* Macros, so that sparse sees what is held. */
#ifdef HOLDFAST_FS_SEQLOCK
#define lock_directories(fs) write_seqlock(&(fs)->seq)
#define unlock_directories(fs) write_sequnlock(&(fs)->seq)
#else
#define lock_directories(fs)				\
	do {						\
		spin_lock(&(fs)->lock);			\
		write_seqcount_begin(&(fs)->seq);	\
	} while (0)
#define unlock_directories(fs)				\
	do {						\
		write_seqcount_end(&(fs)->seq);		\
		spin_unlock(&(fs)->lock);		\
	} while (0)
#endif

/*
 * Replaces one working directory on the device; false when there is none. A process whose root is
 * on the device could open no file afterwards, so the caller is asked to kill it.
 */
static bool exchange_directory(struct task_struct *leader, dev_t device, const struct path *instead,
			       struct path *old, struct holdfast_take *take)
{
	struct task_struct *thread;
	bool found = false;

	rcu_read_lock();
	for_each_thread(leader, thread) {
		struct fs_struct *fs;

		task_lock(thread);
		fs = thread->fs;
		if (fs && !found) {
			lock_directories(fs);
			if (lies_on(&fs->root, device)) {
				take->left |= HOLDFAST_LEFT_ROOT;
			} else if (lies_on(&fs->pwd, device)) {
				found = true;
				*old = fs->pwd;
				path_get(instead);
				fs->pwd = *instead;
			}
			unlock_directories(fs);
		}
		task_unlock(thread);
	}
	rcu_read_unlock();
	return found;
}

/* --- Mappings --- */

struct remapping {
	struct work_struct work;
	struct mm_struct *mm;
	struct file *dead;
	dev_t device;
	u64 until;
	unsigned int count;
	int result;
};

/*
 * Finds the first mapping of this file system at or after *start, and returns the protection and
 * flags for its replacement.
 */
static bool find_mapping(struct remapping *r, unsigned long *start, unsigned long *size,
			 unsigned long *protection, unsigned long *flags)
{
	struct vm_area_struct *area;
	bool found = false;

	mmap_read_lock(r->mm);
	/* VMA_ITERATOR needs Linux 6.1. */
	for (area = find_vma(r->mm, *start); area; area = find_vma(r->mm, area->vm_end)) {
		if (!area->vm_file || !lies_on(&area->vm_file->f_path, r->device))
			continue;
		*start = area->vm_start;
		*size = area->vm_end - area->vm_start;
		*protection = (area->vm_flags & VM_READ ? PROT_READ : 0) |
			      (area->vm_flags & VM_WRITE ? PROT_WRITE : 0);
		*flags = area->vm_flags & VM_SHARED ? MAP_SHARED : MAP_PRIVATE;
		*flags |= MAP_FIXED;
		found = true;
		break;
	}
	mmap_read_unlock(r->mm);
	return found;
}

/* In a kernel thread, which may borrow the memory of another process. */
static void exchange_mappings(struct work_struct *work)
{
	struct remapping *r = container_of(work, struct remapping, work);
	unsigned long start = 0, size, protection, flags, now;

	kthread_use_mm(r->mm);
	while (!r->result && ktime_get_boottime_ns() < r->until &&
	       find_mapping(r, &start, &size, &protection, &flags)) {
		now = vm_mmap(r->dead, start, size, protection, flags, 0);
		if (IS_ERR_VALUE(now))
			r->result = (int)now;
		else
			r->count++;
		start += size;
		cond_resched();
	}
	kthread_unuse_mm(r->mm);
}

static bool runs_from(struct mm_struct *mm, dev_t device)
{
	struct file *program;
	bool on_device;

	rcu_read_lock();
	program = rcu_dereference(mm->exe_file);
	on_device = program && lies_on(&program->f_path, device);
	rcu_read_unlock();
	return on_device;
}

/* --- All of it --- */

static int take_from(struct task_struct *leader, dev_t device, u64 until,
		     struct holdfast_take *take)
{
	struct remapping r = {.device = device, .until = until};
	struct taken *taken = NULL;
	struct revoked revoked;
	struct path old;
	bool complete;
	int result;

	r.mm = get_task_mm(leader);
	if (!r.mm)
		return -ESRCH;
	if (runs_from(r.mm, device)) {
		take->left |= HOLDFAST_LEFT_PROGRAM;
		mmput(r.mm);
		return 0;
	}
	result = revoked_create(&revoked);
	if (result) {
		mmput(r.mm);
		return result;
	}
	r.dead = revoked.file;
	while (exchange_directory(leader, device, &revoked.directory, &old, take)) {
		take->directories++;
		path_put(&old);
	}
	do {
		taken = kzalloc(sizeof(*taken), GFP_KERNEL);
		if (!taken) {
			result = -ENOMEM;
			goto done;
		}
		INIT_DELAYED_WORK(&taken->work, let_go_later);
		taken->leader = leader;
		complete = exchange_descriptors(leader, device, r.dead, taken);
		take->descriptors += taken->count;
		if (taken->count && !wait_for_rest(leader, until)) {
			/* Whoever is killed now comes to rest, and then the files go. */
			get_task_struct(leader);
			__module_get(THIS_MODULE);
			schedule_delayed_work(&taken->work, msecs_to_jiffies(20));
			result = -ETIMEDOUT;
			goto done;
		}
		let_go(taken);
		kfree(taken);
	} while (!complete && ktime_get_boottime_ns() < until);
	take->descriptors += exchange_all_queued(leader, device, r.dead, until);

	INIT_WORK_ONSTACK(&r.work, exchange_mappings);
	queue_work(system_unbound_wq, &r.work);
	flush_work(&r.work);
	destroy_work_on_stack(&r.work);
	take->mappings = r.count;
	result = r.result;
done:
	revoked_put(&revoked);
	mmput(r.mm);
	return result;
}

int take_files(struct holdfast_take *take)
{
	const u64 until = ktime_get_boottime_ns() + take->limit_ms * (u64)NSEC_PER_MSEC;
	const dev_t device = MKDEV(take->major, take->minor);
	struct task_struct *leader;
	struct pid *pid;
	bool was_at_rest;
	int result;

	take->descriptors = 0;
	take->mappings = 0;
	take->directories = 0;
	take->left = 0;
	if (take->pid <= 1 || take->pid == current->tgid)
		return -EPERM;
	pid = find_get_pid(take->pid);
	leader = get_pid_task(pid, PIDTYPE_TGID);
	if (!leader) {
		put_pid(pid);
		return -ESRCH;
	}
	if (leader->flags & PF_KTHREAD) {
		result = -EPERM;
		goto done;
	}
	was_at_rest = at_rest(leader);
	if (!was_at_rest)
		kill_pid(pid, SIGSTOP, 1);
	/* One that hangs in the kernel cannot be stopped: nothing is changed then. */
	result = wait_for_rest(leader, until) ? take_from(leader, device, until, take) : -EBUSY;
	/* Files that could not be let go wait for its end. */
	if (!was_at_rest && result != -ETIMEDOUT)
		kill_pid(pid, SIGCONT, 1);
done:
	put_task_struct(leader);
	put_pid(pid);
	return result;
}
