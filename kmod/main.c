// SPDX-License-Identifier: GPL-2.0
/* holdfast.ko: what only the kernel can do for a failover cluster. docs/internals/formats/kernel-module.md */
#include <linux/module.h>

#include "gate.h"
#include "grant.h"
#include "last_gasp.h"
#include "mirror_gate.h"

static int __init holdfast_init(void)
{
	int result = gate_init();

	if (result)
		return result;
	result = mirror_gate_init();
	if (result)
		goto no_mirror;
	result = last_gasp_init();
	if (result)
		goto no_gasp;
	result = grant_init();
	if (!result)
		return 0;
	last_gasp_exit();
no_gasp:
	mirror_gate_exit();
no_mirror:
	gate_exit();
	return result;
}

static void __exit holdfast_exit(void)
{
	grant_exit();
	last_gasp_exit();
	mirror_gate_exit();
	gate_exit();
}

module_init(holdfast_init);
module_exit(holdfast_exit);
MODULE_DESCRIPTION("Write gate, forced close and panic notification for the Holdfast failover cluster");
MODULE_LICENSE("GPL");
