# Alerts on Skep's metrics (docs/reference/metrics.md). Add this file to rule_files in prometheus.yml. The alerts expect
# a job called "skep". If one Prometheus watches several clusters, give each a label "cluster".
groups:
  - name: skep
    rules:
      - alert: SkepAgentDown
        expr: up{job="skep"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The agent at {{ $labels.instance }} does not answer
          description: Its containers run on. For the reason, type systemctl status skep on that host.
      - alert: SkepNoLeader
        expr: sum by (cluster) (skep_brain_leader) == 0 or absent(skep_brain_leader)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No server leads
          description: Skep places nothing and replaces nothing that is lost. What runs keeps running. Look at skep status and at etcd on the servers.
      - alert: SkepTwoLeaders
        expr: sum by (cluster) (skep_brain_leader) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: More than one server says that it leads
          description: Only one of them can write. If they belong to different clusters, give each cluster a label "cluster".
      - alert: SkepLeaderChangesOften
        expr: sum by (cluster) (increase(skep_brain_leaderships_total[1h])) > 5
        labels: { severity: warning }
        annotations:
          summary: Leadership changed {{ $value | humanize }} times within an hour
          description: Slow disks or a slow network between the servers make etcd change its leader. If a host gives its agent too little CPU time, the agent's log says agent.stalled.
      - alert: SkepBrainFails
        expr: sum by (cluster) (increase(skep_brain_passes_total{outcome="failed"}[5m])) > 3
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Passes of the brain fail
          description: The store does not answer the leader in time. Look at skep status and at etcd's own metrics.
      - alert: SkepBrainSlow
        expr: histogram_quantile(0.9, sum by (le, cluster) (rate(skep_brain_pass_duration_seconds_bucket[10m]))) > 10
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Passes of the brain take {{ $value | humanizeDuration }}
          description: Skep places and replaces instances late by the same time. The store or the leader's host is slow.
      - alert: SkepServerStale
        expr: skep_server_replica_stale == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The copy of the state at {{ $labels.instance }} is old
          description: This server shows old data. Its etcd does not answer, or most servers are away.
      - alert: SkepStoreDown
        expr: skep_store_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The etcd at {{ $labels.instance }} does not answer
          description: The log of that agent says why. The log of etcd is etcd.log in the agent's data directory.
      - alert: SkepStoreLarge
        expr: max by (cluster) (skep_store_db_bytes) > 6 * 1024 * 1024 * 1024
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: etcd's database has {{ $value | humanize1024 }}B of 8 GiB
          description: At 8 GiB etcd refuses writes.
      - alert: SkepBackupOld
        expr: time() - skep_backup_newest_timestamp_seconds > 3 * 3600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The server at {{ $labels.instance }} has made no backup for three hours
          description: For the reason, look for backup.failed in skep events. To try again now, type skep backup save. If your servers make backups less often than every hour, raise the limit.
      - alert: SkepApiFails
        expr: sum by (instance) (increase(skep_server_requests_total{status=~"5.."}[5m])) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The API at {{ $labels.instance }} answers with errors
          description: The metric skep_server_requests_total shows which routes fail. The agent's log has the reasons.
      - alert: SkepEngineFails
        expr: sum by (instance, call) (increase(skep_cell_engine_failures_total[10m])) > 20
        labels: { severity: warning }
        annotations:
          summary: The container engine at {{ $labels.instance }} fails to {{ $labels.call }}
          description: The log of that agent has the engine's messages.
      - alert: SkepCellCutOff
        expr: skep_cell_sessions{state="live"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The cell at {{ $labels.instance }} reaches no server
          description: Its containers run on, and the cell restarts those that crash. Meanwhile the cluster starts replacements on other cells.
      - alert: SkepUnclaimed
        expr: skep_cell_instances{state="unclaimed"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The cell at {{ $labels.instance }} has {{ $value }} containers that the cluster does not know
          description: They run until a server that has a majority tells the cell to stop them.
  # The conditions of Skep's own alerts (docs/reference/problems.md). Every server reports them, and max makes one alert of that.
  - name: skep-problems
    interval: 10s
    rules:
      - alert: SkepServiceDown
        expr: max by (cluster, code, subject) (skep_problems{code="lrp.unhealthy", severity="error"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: Service {{ $labels.subject }} is down or keeps crashing
          description: For the reason, type skep why NAME. For the last output, type skep logs --previous NAME/INDEX.
      - alert: SkepServiceDegraded
        expr: max by (cluster, code, subject) (skep_problems{code="lrp.unhealthy", severity="warning"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Service {{ $labels.subject }} has too few ready instances
          description: For the reason, type skep why NAME.
      - alert: SkepUpdateFailed
        expr: max by (cluster, code, subject) (skep_problems{code=~"update.failed|image.rollback"})
        for: 10s
        labels: { severity: warning }
        annotations:
          summary: The update of {{ $labels.subject }} has failed
          description: For the reason, and whether its data returned too, type skep why NAME.
      - alert: SkepHostLost
        expr: max by (cluster, code, subject) (skep_problems{code="cell.lost"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: Host {{ $labels.subject }} is lost
          description: Start that host, or fix its network. To see which services still wait for it, type skep status.
      - alert: SkepStorm
        expr: max by (cluster, code, subject) (skep_problems{code="zone.lost"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: Most cells of zone {{ $labels.subject }} were lost at once, and nothing replaces them
          description: If these hosts are dead and not only cut off, type skep brain confirm-loss. Skep then replaces their instances.
      - alert: SkepEngineDown
        expr: max by (cluster, code, subject) (skep_problems{code="engine.down"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: The container engine of {{ $labels.subject }} does not answer
          description: The cell gets no new work, and nothing there is restarted. Type docker info on that host.
      - alert: SkepTaskFailed
        expr: max by (cluster, code, subject) (skep_problems{code="task.failed"})
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: Task {{ $labels.subject }} has failed
          description: For its output, type skep task logs NAME.
      - alert: SkepVolumeBackupFailed
        expr: max by (cluster, code, subject) (skep_problems{code="volume.backup"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: The last backup of volume {{ $labels.subject }} has failed
          description: To see why, type skep volume show NAME. With a schedule, Skep tries again within an hour.
      - alert: SkepVolumeBackupLate
        expr: max by (cluster, code, subject) (skep_problems{code="volume.backup-late"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The backup of volume {{ $labels.subject }} is late
          description: To see what it waits for, type skep volume show NAME.
      - alert: SkepVolumeStandbyStale
        expr: max by (cluster, code, subject) (skep_problems{code="volume.standby"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The standby copy of volume {{ $labels.subject }} is old or missing
          description: A takeover would lose more writes than planned. To see why, type skep volume show NAME.
      - alert: SkepCertificateExpires
        expr: max by (cluster, code, subject) (skep_problems{code=~"certificate.unhealthy|certificate.authority|certificate.host", severity="warning"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A certificate is missing or will expire ({{ $labels.code }} {{ $labels.subject }})
          description: To see when and why, type skep status.
      - alert: SkepDiskFilling
        expr: max by (cluster, code, subject) (skep_problems{code=~"disk.filling|disk.usage", severity="warning"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A disk of {{ $labels.subject }} will be full soon
          description: To see when, type skep status. To see what grows, type df -h on that host.
      - alert: SkepRouteErrors
        expr: max by (cluster, code, subject) (skep_problems{code="route.errors"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: Route {{ $labels.subject }} answers with errors
          description: To see how many, type skep routes. For the reason, type skep why ROUTE.
      # All other problems, also those of later releases. The group above has its own alerts for the last three codes.
      - alert: SkepError
        expr: max by (cluster, code, subject) (skep_problems{severity="error", code!~"lrp.unhealthy|update.failed|cell.lost|zone.lost|engine.down|task.failed|volume.backup|route.errors|leader.none|state.stale|server.agent"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: Skep reports the error {{ $labels.code }} {{ $labels.subject }}
          description: For the reason and the next command, type skep status.
      - alert: SkepWarning
        expr: max by (cluster, code, subject) (skep_problems{severity="warning", code!~"lrp.unhealthy|update.failed|image.rollback|volume.backup-late|volume.standby|certificate.unhealthy|certificate.authority|certificate.host|disk.filling|disk.usage|leader.none|state.stale|server.agent"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Skep reports the warning {{ $labels.code }} {{ $labels.subject }}
          description: For the reason and the next command, type skep status.
