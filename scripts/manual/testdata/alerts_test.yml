# Run by TestAlertRules. Each case lists all alerts that fire at a time.
rule_files: [../../../docs/alerts.yml]
evaluation_interval: 1m
tests:
  - name: a healthy cloud with a short restart
    interval: 1m
    input_series:
      - {series: 'up{job="eucad"}', values: 1x117 0 1}
      - {series: 'eucad_findings{severity="critical"}', values: 0x117 1 0}
      - {series: 'eucad_findings{severity="warning"}', values: 0x120}
      - {series: eucad_troubles, values: 0x120}
      - {series: 'eucad_storage_used_bytes{kind="pool", name="a"}', values: 790x120}
      - {series: 'eucad_storage_size_bytes{kind="pool", name="a"}', values: 1000x120}
      - {series: 'eucad_storage_used_bytes{kind="objects", name="without a limit"}', values: 0+1000x120}
      - {series: 'eucad_database_up{database="store"}', values: 1x120}
      - {series: 'eucad_nodes{zone="a", state="in service"}', values: 3x120}
      - {series: eucad_last_full_backup_timestamp_seconds, values: 1x120}
      - {series: 'eucad_log_lag_seconds{place="local"}', values: 2x120}
      - {series: 'eucad_sla_breached{account="a", objective="b"}', values: 0x120}
      - {series: eucad_notifications_waiting, values: 0x120}
      - {series: eucad_audit_lost_total, values: 7x120}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertstate="firing"}[2h])', eval_time: 2h, exp_samples: []}

  - name: a pool fills
    interval: 1m
    input_series:
      - {series: 'eucad_findings{severity="warning"}', values: 0x500}
      - {series: 'eucad_storage_used_bytes{kind="pool", name="a"}', values: 500+1x500}
      - {series: 'eucad_storage_size_bytes{kind="pool", name="a"}', values: 1000x500}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="EucadStorageFullWithinADay"}', value: 1}
    alert_rule_test:
      - {alertname: EucadStorageFilling, eval_time: 299m, exp_alerts: []}
      - alertname: EucadStorageFilling
        eval_time: 310m
        exp_alerts:
          - exp_labels: {kind: pool, name: a, severity: warning}
            exp_annotations:
              summary: The pool a is 81% full
              description: eucad status names the account that holds the most, and the fix.
      - {alertname: EucadStorageAlmostFull, eval_time: 419m, exp_alerts: []}
      - alertname: EucadStorageAlmostFull
        eval_time: 420m
        exp_alerts:
          - exp_labels: {kind: pool, name: a, severity: critical}
            exp_annotations:
              summary: The pool a is 92% full
              description: Writes are about to pause or fail. eucad status has the fix.

  - name: the only front end is down
    interval: 1m
    input_series:
      - {series: 'up{job="eucad"}', values: 0x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="EucadHostDown"}', value: 1}
          - {labels: '{alertname="EucadNoLeader"}', value: 1}

  - name: all else fails
    interval: 5m
    input_series:
      - {series: 'eucad_findings{severity="critical"}', values: 2x600}
      - {series: 'eucad_findings{severity="warning"}', values: 1x600}
      - {series: eucad_troubles, values: 1x600}
      - {series: 'eucad_database_up{database="messages"}', values: 0x600}
      - {series: 'eucad_nodes{zone="a", state="lost"}', values: 1x600}
      - {series: eucad_last_full_backup_timestamp_seconds, values: 0x600}
      - {series: 'eucad_log_lag_seconds{place="target"}', values: 900x600}
      - {series: 'eucad_sla_breached{account="a", objective="b"}', values: 1x600}
      - {series: eucad_notifications_waiting, values: 3x600}
      - {series: eucad_audit_lost_total, values: 0+1x600}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 50h
        exp_samples:
          - {labels: '{alertname="EucadCriticalFindings"}', value: 1}
          - {labels: '{alertname="EucadWarnings"}', value: 1}
          - {labels: '{alertname="EucadHostProblems"}', value: 1}
          - {labels: '{alertname="EucadDatabaseDown"}', value: 1}
          - {labels: '{alertname="EucadNodesLost"}', value: 1}
          - {labels: '{alertname="EucadNoRecentBackup"}', value: 1}
          - {labels: '{alertname="EucadLogBehind"}', value: 1}
          - {labels: '{alertname="EucadServiceLevelMissed"}', value: 1}
          - {labels: '{alertname="EucadNotificationsFail"}', value: 1}
          - {labels: '{alertname="EucadAuditRecordsLost"}', value: 1}
