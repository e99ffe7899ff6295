/* SPDX-License-Identifier: GPL-2.0 */
#ifndef HOLDFAST_GATE_H
#define HOLDFAST_GATE_H

#include "holdfast.h"

struct grant;
struct workqueue_struct;

/* Fails the held writes of closed gates, and has `queue` submit the held writes of open gates. */
void gates_release(struct grant *grant, struct workqueue_struct *queue);

const char *gate_state_name(enum holdfast_gate_state state);

int gate_init(void);
void gate_exit(void);

#endif
