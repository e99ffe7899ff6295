// SPDX-License-Identifier: GPL-2.0
/*
 * The last gasp: frames that the service made beforehand, sent by the kernel when it panics or
 * restarts, so that the other nodes need not wait until they miss this one.
 *
 * Changes are made under rtnl, which the end of an interface holds too. A panic takes no lock: it
 * finds the other processors stopped wherever they were, so the lists can be walked at any moment.
 */
#include "last_gasp.h"

#include <linux/err.h>
#include <linux/etherdevice.h>
#include <linux/netpoll.h>
#include <linux/nsproxy.h>
#include <linux/panic_notifier.h>
#include <linux/rculist.h>
#include <linux/reboot.h>
#include <linux/rtnetlink.h>
#include <linux/sched.h>
#include <linux/slab.h>
#include <linux/uaccess.h>

#if !defined(HOLDFAST_NETDEV_HOLD) || !defined(HOLDFAST_NETPOLL_TRACKER)
#define netdev_hold(device, tracker, flags) dev_hold(device)
#define netdev_put(device, tracker) dev_put(device)
#endif

/* An interface that somebody speaks over. */
struct speaker {
	struct list_head all;
	struct netpoll netpoll;
	unsigned int gasps;
};

struct gasp {
	struct list_head all;
	struct rcu_head rcu;
	const struct grant *grant;
	u32 slot;
	u32 when;
	struct speaker *speaker;
	struct sk_buff *frame;	/* NULL: it was sent */
};

static LIST_HEAD(speakers);
static LIST_HEAD(gasps);

static void say(u32 when)
{
	struct gasp *gasp;

	rcu_read_lock();
	list_for_each_entry_rcu(gasp, &gasps, all) {
		struct sk_buff *frame = gasp->when == when ? xchg(&gasp->frame, NULL) : NULL;

		if (frame)
			netpoll_send_skb(&gasp->speaker->netpoll, frame);
	}
	rcu_read_unlock();
}

static int on_panic(struct notifier_block *block, unsigned long event, void *text)
{
	say(HOLDFAST_AT_PANIC);
	return NOTIFY_DONE;
}

static int on_restart(struct notifier_block *block, unsigned long event, void *command)
{
	say(HOLDFAST_AT_RESTART);
	return NOTIFY_DONE;
}

/* Before others, who may take their time. */
static struct notifier_block panic_block = {.notifier_call = on_panic, .priority = INT_MAX};
static struct notifier_block restart_block = {.notifier_call = on_restart, .priority = INT_MAX};

static int is_bridge(struct net_device *device, struct netdev_nested_priv *unused)
{
	return netif_is_bridge_master(device);
}

static struct speaker *speaker_of(int interface)
{
	struct net_device *device = __dev_get_by_index(current->nsproxy->net_ns, interface);
	struct speaker *speaker;
	int result;

	ASSERT_RTNL();
	if (!device)
		return ERR_PTR(-ENODEV);
	if (!(device->flags & IFF_UP))
		return ERR_PTR(-ENETDOWN);
	/* A bridge with netpoll refuses each new port without netpoll, such as a container's veth. */
	if (is_bridge(device, NULL) || netdev_walk_all_lower_dev(device, is_bridge, NULL))
		return ERR_PTR(-EOPNOTSUPP);
	list_for_each_entry(speaker, &speakers, all)
		if (speaker->netpoll.dev == device)
			return speaker;
	speaker = kzalloc(sizeof(*speaker), GFP_KERNEL);
	if (!speaker)
		return ERR_PTR(-ENOMEM);
	speaker->netpoll.name = "holdfast";
	result = __netpoll_setup(&speaker->netpoll, device);
	if (result) {
		kfree(speaker);
		return ERR_PTR(result == -ENOMEM ? result : -EOPNOTSUPP);
	}
	netdev_hold(device, &speaker->netpoll.dev_tracker, GFP_KERNEL);
	list_add(&speaker->all, &speakers);
	return speaker;
}

static void speaker_done(struct speaker *speaker)
{
	if (speaker->gasps)
		return;
	list_del(&speaker->all);
	synchronize_rcu();	/* somebody may speak over it at this moment */
#ifdef HOLDFAST_NETPOLL_CLEANUP
	__netpoll_cleanup(&speaker->netpoll);
	netdev_put(speaker->netpoll.dev, &speaker->netpoll.dev_tracker);
#else
	do_netpoll_cleanup(&speaker->netpoll);
#endif
	kfree(speaker);
}

static void gasp_free(struct rcu_head *rcu)
{
	struct gasp *gasp = container_of(rcu, struct gasp, rcu);

	if (gasp->frame)
		dev_kfree_skb_any(gasp->frame);
	kfree(gasp);
}

/* Those of a grant, all slots or one; of all grants those of one interface. */
static void forget(const struct grant *grant, int slot, const struct net_device *device)
{
	struct gasp *gasp, *next;

	ASSERT_RTNL();
	list_for_each_entry_safe(gasp, next, &gasps, all) {
		struct speaker *speaker = gasp->speaker;

		if ((grant && gasp->grant != grant) || (slot >= 0 && gasp->slot != slot) ||
		    (device && speaker->netpoll.dev != device))
			continue;
		list_del_rcu(&gasp->all);
		call_rcu(&gasp->rcu, gasp_free);
		speaker->gasps--;
		speaker_done(speaker);
	}
}

static struct gasp *make(const struct grant *grant, const struct holdfast_last_gasp *wanted)
{
	struct gasp *gasp;
	struct sk_buff *frame;
	int result = -ENOMEM;

	if (wanted->size < ETH_HLEN || wanted->size > ETH_FRAME_LEN ||
	    (wanted->when != HOLDFAST_AT_PANIC && wanted->when != HOLDFAST_AT_RESTART))
		return ERR_PTR(-EINVAL);
	gasp = kzalloc(sizeof(*gasp), GFP_KERNEL);
	/* Drivers put their own header in front. */
	frame = alloc_skb(LL_MAX_HEADER + ETH_FRAME_LEN, GFP_KERNEL);
	if (!gasp || !frame)
		goto failed;
	skb_reserve(frame, LL_MAX_HEADER);
	result = -EFAULT;
	if (copy_from_user(skb_put(frame, wanted->size), u64_to_user_ptr(wanted->frame),
			   wanted->size))
		goto failed;
	skb_reset_mac_header(frame);
	skb_set_network_header(frame, ETH_HLEN);
	frame->protocol = eth_hdr(frame)->h_proto;
	gasp->grant = grant;
	gasp->slot = wanted->slot;
	gasp->when = wanted->when;
	gasp->frame = frame;
	return gasp;

failed:
	kfree_skb(frame);
	kfree(gasp);
	return ERR_PTR(result);
}

int last_gasp_set(const struct grant *grant, const struct holdfast_last_gasp *wanted)
{
	struct speaker *speaker = NULL;
	struct gasp *gasp = NULL;

	if (wanted->slot >= HOLDFAST_GASPS)
		return -EINVAL;
	if (wanted->interface) {
		gasp = make(grant, wanted);
		if (IS_ERR(gasp))
			return PTR_ERR(gasp);
	}
	rtnl_lock();
	if (gasp) {
		speaker = speaker_of(wanted->interface);
		if (!IS_ERR(speaker)) {
			speaker->gasps++;
			gasp->speaker = speaker;
			gasp->frame->dev = speaker->netpoll.dev;
		}
	}
	/* Also when the new one cannot be sent: what the old one says is no longer true. */
	forget(grant, wanted->slot, NULL);
	if (gasp && !IS_ERR(speaker))
		list_add_tail_rcu(&gasp->all, &gasps);
	rtnl_unlock();
	if (!IS_ERR(speaker))
		return 0;
	gasp_free(&gasp->rcu);
	return PTR_ERR(speaker);
}

void last_gasp_forget(const struct grant *grant)
{
	rtnl_lock();
	forget(grant, -1, NULL);
	rtnl_unlock();
}

/* An interface that goes, or becomes part of another, waits for whoever uses it. */
static int on_interface(struct notifier_block *block, unsigned long event, void *info)
{
	if (event == NETDEV_UNREGISTER || event == NETDEV_JOIN || event == NETDEV_RELEASE)
		forget(NULL, -1, netdev_notifier_info_to_dev(info));
	return NOTIFY_DONE;
}

static struct notifier_block interface_block = {.notifier_call = on_interface};

int last_gasp_init(void)
{
	int result = register_netdevice_notifier(&interface_block);

	if (result)
		return result;
	atomic_notifier_chain_register(&panic_notifier_list, &panic_block);
	register_reboot_notifier(&restart_block);
	return 0;
}

/* No grant is left, and so nothing to say. */
void last_gasp_exit(void)
{
	unregister_reboot_notifier(&restart_block);
	atomic_notifier_chain_unregister(&panic_notifier_list, &panic_block);
	unregister_netdevice_notifier(&interface_block);
	rcu_barrier();
}
