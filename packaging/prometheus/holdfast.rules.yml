# Alert rules for Holdfast. Every node reports the whole cluster, and 'by' merges the reports into one alert.
# One job for each cluster in prometheus.yml; its name is the label `job`.
groups:
  - name: holdfast
    rules:
      - alert: HoldfastGroupFailed
        expr: max by (job, group) (holdfast_group_state{state="Failed"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "Group {{ $labels.group }} of {{ $labels.job }} failed"
          description: "The group is not running on any node. See: holdfast why group {{ $labels.group }}"
      - alert: HoldfastNodeDown
        expr: max by (job, node) (holdfast_node_state{state="Down"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.job }} is down"
          description: "Check that the groups of the node have failed over. See: holdfast postmortem"
      - alert: HoldfastQuorumUnreachable
        expr: max by (job, instance) (holdfast_quorum_state{state=~"degraded|unreachable"}) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the quorum LUN"
          description: "Groups keep running, but changes may be blocked. See: holdfast quorum status"
      - alert: HoldfastLeftBehind
        expr: max by (job) (holdfast_left_behind) > 0
        labels: {severity: critical}
        annotations:
          summary: "A resource of {{ $labels.job }} failed to stop"
          description: "The resource cannot start on another node. See: holdfast cluster status"
      - alert: HoldfastServiceSilent
        expr: holdfast_up == 0 or holdfast_member == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not a member of its cluster"
          description: "Run on that node: systemctl status holdfastd"
      # A dead node reports nothing, so these two rules compare the present with the last seven days.
      - alert: HoldfastClusterDown
        expr: count by (job) (max_over_time(holdfast_up[7d])) unless on (job) holdfast_member == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node of {{ $labels.job }} reports that it is a member"
          description: "Check the power and the network of the nodes. Then run on each node: systemctl status holdfastd holdfast-metrics"
      - alert: HoldfastExporterDown
        expr: count by (job, instance) (max_over_time(holdfast_up[7d])) and on (job, instance) up unless on (job, instance) holdfast_up
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sends no Holdfast metrics"
          description: "Run on that node: systemctl status holdfast-metrics"
      - alert: HoldfastTextfileOld
        expr: time() - max by (job, instance) (node_textfile_mtime_seconds{file=~"(.*/)?holdfast[.]prom"}) > 300
        labels: {severity: warning}
        annotations:
          summary: "The Holdfast metrics of {{ $labels.instance }} are older than five minutes"
          description: "Run on that node: systemctl status holdfast-metrics"
      - alert: HoldfastNotReady
        expr: max by (job, node) (holdfast_node_obstacles) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} of {{ $labels.job }} cannot run every group"
          description: "See: holdfast group drill"
      - alert: HoldfastQuorumPathDown
        expr: min by (job, instance, path) (holdfast_quorum_path_up) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has lost a path to the quorum LUN"
          description: "The node uses its remaining paths. See: holdfast quorum status"
      - alert: HoldfastWitnessFailed
        expr: min by (job, witness) (holdfast_witness_state{state="current"}) == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Witness {{ $labels.witness }} of {{ $labels.job }} has failed"
          description: "The cluster survives fewer failures. See: holdfast quorum status"
      - alert: HoldfastCertificateEnds
        expr: holdfast_certificate_expiry_timestamp_seconds - time() < 21 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in less than three weeks"
          description: "See /usr/share/doc/holdfast/guides/replace-a-node.md"
      - alert: HoldfastUnsavedFiles
        expr: max by (job, group) (holdfast_group_unsaved_files) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Checkpointed files of group {{ $labels.group }} have unsaved changes"
          description: "A failover would start with older files. See: holdfast cluster status"
      - alert: HoldfastBackupOld
        expr: time() - max by (job) (holdfast_backup_timestamp_seconds) > 3 * 86400
        labels: {severity: warning}
        annotations:
          summary: "No node of {{ $labels.job }} has made a backup for three days"
          description: "See: journalctl -u holdfast-backup"
      - alert: HoldfastFailover
        expr: max by (job, cause) (increase(holdfast_failover_duration_seconds_count{cause!="planned"}[5m])) > 0
        labels: {severity: info}
        annotations:
          summary: "A group of {{ $labels.job }} has moved to another node ({{ $labels.cause }})"
          description: "See: holdfast postmortem"
