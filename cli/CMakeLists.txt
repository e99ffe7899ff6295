# The holdfast command. Everything is in a library, so that tests run whole command lines without a process.
holdfast_library(holdfast_cli LIGHT
  SOURCES alert.cc apply.cc changes.cc change_log.cc events.cc cluster_backup.cc file_versions.cc authority.cc backup.cc backup_files.cc backup_scheduled.cc change.cc check.cc check_disk.cc check_keys.cc check_node.cc check_ssh.cc checkpoint.cc checkpoint_files.cc checkpoint_paths.cc cluster_check.cc
          cluster_create.cc cluster_destroy.cc cluster_join.cc complete.cc configuration_file.cc database.cc disk_dismount.cc disk_grow.cc disk_probe.cc disk_release.cc drill.cc
          drill_scheduled.cc drill_verb.cc environment.cc event_kinds.cc explain.cc failovers.cc files.cc follow.cc foresight.cc group_template.cc host_check.cc host_facts.cc
          host_look.cc host_meeting.cc json_lines.cc judge_disks.cc judge_host_disks.cc judge_host_networks.cc judge_hosts.cc judge_networks.cc judge_nodes.cc manual.cc
          new_node.cc node_add.cc patch.cc patch_record.cc patch_run.cc postmortem.cc postmortem_verb.cc quorum_device.cc quorum_verify.cc read.cc redact.cc remote.cc report.cc
          report_nodes.cc report_parts.cc resource_type.cc run.cc screen.cc service.cc show.cc slips.cc takeover_time.cc template.cc text.cc text_diff.cc time_zone.cc
          verbs_alerts.cc verbs_cluster.cc verbs_database.cc verbs_objects.cc verbs_other.cc verbs_types.cc watch.cc watch_view.cc
  LINK ncursesw tinfo holdfast_alerts holdfast_client holdfast_config holdfast_pki holdfast_iscsi holdfast_fs_hooks holdfast_gates holdfast_names holdfast_core_log holdfast_core_configuration holdfast_file_archive holdfast_file_seal
       holdfast_quorum_disk holdfast_replica holdfast_core_quorum)
# Four unity sources of similar cost. Only the sources of "parser" include CLI11.
holdfast_unity_groups(holdfast_cli
  parser "^(verbs_|complete|manual|run)"
  checks "^(check[._]|cluster_check|host_|judge_|foresight|drill|takeover)"
  setup "^(authority|backup|checkpoint|cluster_|disk_|new_node|node_add|quorum_|patch|remote)")
add_executable(holdfast-manual manual_main.cc)  # runs when the manual page is built, and is not installed
target_link_libraries(holdfast-manual PRIVATE holdfast_cli)
holdfast_compile_as(holdfast-manual LIGHT)
holdfast_program(holdfast LIGHT SOURCES main.cc LINK holdfast_cli)
if(BUILD_TESTING)
  add_subdirectory(tests)
endif()
