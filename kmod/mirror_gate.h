/* SPDX-License-Identifier: GPL-2.0 */
#ifndef HOLDFAST_MIRROR_GATE_H
#define HOLDFAST_MIRROR_GATE_H

int mirror_gate_init(void);
void mirror_gate_exit(void);

#endif
