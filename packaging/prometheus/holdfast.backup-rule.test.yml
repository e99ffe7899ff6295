# This test covers days, so it has its own file with a longer evaluation interval.
rule_files: [holdfast.rules.yml]
evaluation_interval: 1h
tests:
  - interval: 1d
    input_series:
      - series: 'holdfast_backup_timestamp_seconds{job="prod", instance="n1", node="n1"}'
        values: "0x5"
      - series: 'holdfast_backup_timestamp_seconds{job="prod", instance="n1", node="n2"}'
        values: "0 86400x4"
    alert_rule_test:
      - eval_time: 4d
        alertname: HoldfastBackupOld
        exp_alerts: []
      - eval_time: 5d
        alertname: HoldfastBackupOld
        exp_alerts:
          - exp_labels: {severity: warning, job: prod}
            exp_annotations:
              summary: "No node of prod has made a backup for three days"
              description: "See: journalctl -u holdfast-backup"
