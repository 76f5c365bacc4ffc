# Prometheus alert rules for eucad; see docs/operate/monitoring.md. They expect the scrape job to be named "eucad".
groups:
  - name: eucad
    rules:
      - alert: EucadHostDown
        expr: up{job="eucad"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "eucad on {{ $labels.instance }} does not answer"
          description: Check that the host is up, and run eucad doctor on it.

      # Only the leading front end has this metric.
      - alert: EucadNoLeader
        expr: absent(eucad_findings)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No front end of eucad leads, so all API calls fail
          description: Run eucad status on each front end, and check the database.

      - alert: EucadCriticalFindings
        expr: eucad_findings{severity="critical"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "eucad has {{ $value }} critical findings"
          description: eucad status shows them with their fixes.

      - alert: EucadWarnings
        expr: eucad_findings{severity="warning"} > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "eucad has {{ $value }} warnings"
          description: eucad status shows them with their fixes.

      - alert: EucadHostProblems
        expr: eucad_troubles > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "eucad on {{ $labels.instance }} has {{ $value }} problems"
          description: Run eucad doctor on that host.

      - alert: EucadStorageFilling
        expr: eucad_storage_used_bytes / eucad_storage_size_bytes >= 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.name }} is {{ $value | humanizePercentage }} full"
          description: eucad status names the account that holds the most, and the fix.

      - alert: EucadStorageAlmostFull
        expr: eucad_storage_used_bytes / eucad_storage_size_bytes >= 0.92
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.name }} is {{ $value | humanizePercentage }} full"
          description: Writes are about to pause or fail. eucad status has the fix.

      - alert: EucadStorageFullWithinADay
        expr: |
          predict_linear(eucad_storage_used_bytes[6h], 24 * 3600) > eucad_storage_size_bytes
          and eucad_storage_used_bytes / eucad_storage_size_bytes >= 0.5
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} {{ $labels.name }} will be full within a day"
          description: Add space, or have accounts delete data.

      - alert: EucadDatabaseDown
        expr: eucad_database_up == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.database }} database of eucad is full or failing"
          description: eucad status has the cause and the fix.

      - alert: EucadNodesLost
        expr: eucad_nodes{state="lost"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value }} nodes of zone {{ $labels.zone }} are lost"
          description: eucad node list names them.

      # Twice the default of --full-backup-every. The timestamp is 0 without a usable backup.
      - alert: EucadNoRecentBackup
        expr: time() - eucad_last_full_backup_timestamp_seconds > 48 * 3600
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: eucad has no usable full backup from the last two days
          description: Set --full-backup-to, or see why the backups fail in eucad status.

      - alert: EucadLogBehind
        expr: eucad_log_lag_seconds > 300
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.place }} continuous log is {{ $value | humanizeDuration }} behind"
          description: A restore from it would lose that much. eucad status has the cause.

      - alert: EucadServiceLevelMissed
        expr: eucad_sla_breached == 1
        labels: {severity: warning}
        annotations:
          summary: "The account {{ $labels.account }} has missed its objective {{ $labels.objective }}"
          description: eucad sla lists the incidents.

      - alert: EucadNotificationsFail
        expr: eucad_notifications_waiting > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: eucad cannot deliver notifications to a destination of --notify
          description: eucad status has the cause.

      - alert: EucadAuditRecordsLost
        expr: increase(eucad_audit_lost_total[15m]) > 0
        labels: {severity: warning}
        annotations:
          summary: Calls were not written to eucad's audit trail
          description: Free space on the front end's disk.
