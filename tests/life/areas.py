"""Groups the actions and features by subject. A phase takes most of one area and a little of all others, so that its steps interact."""
from __future__ import annotations

from typing import NamedTuple

import actions as a
from configuration import ADDRESS, NAME


class Area(NamedTuple):
    weight: int
    features: tuple[str, ...]
    actions: tuple


AREAS = {
    "placement": Area(3, ("PreferredOwners", "AutoFailbackType", "FailoverThreshold", "AntiAffinityClassNames", "Parallel", "slow services"),
                      (a.move_group, a.start_group, a.stop_or_restart_group, a.pause_or_resume, a.stop_node, a.patch, a.lose_node, a.break_service,
                       a.crash_service, a.enter_maintenance)),
    "relations": Area(3, ("Requires", "SameNodeAs", "ApartFrom", "FailoverThreshold", "HealthProgram"),
                      (a.move_group, a.start_group, a.set_group, a.add_resource, a.operate_resource, a.pause_or_resume, a.stop_node, a.lose_node,
                       a.break_service, a.break_health, a.crash_service)),
    "files": Area(2, ("CheckpointFiles",),
                  (a.change_checkpoint_paths, a.write_file, a.restore_checkpoint, a.move_group, a.stop_or_restart_group, a.delete_resource, a.lose_node,
                   a.interrupt_restore, a.rebuild_quorum)),
    "history": Area(3, ("CheckpointFiles", "PossibleOwners", ADDRESS, NAME),
                    (a.mark, a.restore, a.restore_with_care, a.change_application_keys, a.restore_application_keys, a.new_service_group, a.delete_group,
                     a.delete_resource, a.move_resource, a.set_resource, a.operate_resource, a.lose_node, a.rearrange_and_restore, a.interrupt_restore,
                     a.rebuild_quorum, a.replace_and_go_back)),
    "machines": Area(1, (ADDRESS, NAME, "SeparateMonitor"),
                     (a.restart_daemon, a.shut_down_cluster, a.replace_node, a.change_network, a.move_quorum, a.set_cluster, a.do_small_task, a.rate_node,
                      a.lose_node, a.lose_all_power, a.disturb_network, a.pause_array, a.set_witnesses, a.break_witness, a.rebuild_quorum,
                      a.set_fence_options)),
}
