# promtool test rules holdfast.rules.test.yml
rule_files: [holdfast.rules.yml]
evaluation_interval: 30s
tests:
  - interval: 30s
    input_series:
      - series: 'holdfast_group_state{job="prod", instance="n1", group="web", state="Failed"}'
        values: "0 0 1 1 0"
      - series: 'holdfast_group_state{job="prod", instance="n2", group="web", state="Failed"}'
        values: "0 0 1 1 0"
      - series: 'holdfast_node_state{job="prod", instance="n1", node="n3", state="Down"}'
        values: "1x10"
      - series: 'holdfast_failover_duration_seconds_count{job="prod", instance="n1", cause="node"}'
        values: "0 0 0 1 1"
      - series: 'holdfast_failover_duration_seconds_count{job="prod", instance="n1", cause="planned"}'
        values: "0 0 0 5 5"
    alert_rule_test:
      - eval_time: 1m
        alertname: HoldfastGroupFailed
        exp_alerts:
          - exp_labels: {severity: critical, job: prod, group: web}
            exp_annotations:
              summary: "Group web of prod failed"
              description: "The group is not running on any node. See: holdfast why group web"
      - eval_time: 2m
        alertname: HoldfastGroupFailed
        exp_alerts: []
      - eval_time: 1m
        alertname: HoldfastNodeDown
        exp_alerts: []
      - eval_time: 3m
        alertname: HoldfastNodeDown
        exp_alerts:
          - exp_labels: {severity: critical, job: prod, node: n3}
            exp_annotations:
              summary: "Node n3 of prod is down"
              description: "Check that the groups of the node have failed over. See: holdfast postmortem"
      - eval_time: 2m
        alertname: HoldfastFailover
        exp_alerts:
          - exp_labels: {severity: info, job: prod, cause: node}
            exp_annotations:
              summary: "A group of prod has moved to another node (node)"
              description: "See: holdfast postmortem"
  # n1 loses its power after 3 minutes, and n2 after 10. The job `web` is not a cluster.
  - interval: 1m
    input_series:
      - {series: 'up{job="prod", instance="n1"}', values: "1x2 0x30"}
      - {series: 'holdfast_up{job="prod", instance="n1"}', values: "1x2 stale"}
      - {series: 'holdfast_member{job="prod", instance="n1"}', values: "1x2 stale"}
      - {series: 'up{job="prod", instance="n2"}', values: "1x9 0x20"}
      - {series: 'holdfast_up{job="prod", instance="n2"}', values: "1x9 stale"}
      - {series: 'holdfast_member{job="prod", instance="n2"}', values: "1x9 stale"}
      - {series: 'up{job="web", instance="w1"}', values: "0x30"}
      - {series: 'node_textfile_mtime_seconds{job="node", instance="n3", file="/textfiles/holdfast.prom"}', values: "0+60x9 540x20"}
    alert_rule_test:
      - eval_time: 8m
        alertname: HoldfastExporterDown
        exp_alerts:
          - exp_labels: {severity: warning, job: prod, instance: n1}
            exp_annotations:
              summary: "n1 sends no Holdfast metrics"
              description: "Run on that node: systemctl status holdfast-metrics"
      - eval_time: 8m
        alertname: HoldfastClusterDown
        exp_alerts: []
      - eval_time: 12m
        alertname: HoldfastClusterDown
        exp_alerts:
          - exp_labels: {severity: critical, job: prod}
            exp_annotations:
              summary: "No node of prod reports that it is a member"
              description: "Check the power and the network of the nodes. Then run on each node: systemctl status holdfastd holdfast-metrics"
      - eval_time: 12m
        alertname: HoldfastTextfileOld
        exp_alerts: []
      - eval_time: 15m
        alertname: HoldfastTextfileOld
        exp_alerts:
          - exp_labels: {severity: warning, job: node, instance: n3}
            exp_annotations:
              summary: "The Holdfast metrics of n3 are older than five minutes"
              description: "Run on that node: systemctl status holdfast-metrics"
