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
          summary: The agent at {{ $labels.instance }} is not responding
          description: Its containers keep running. Run systemctl status skep on that host for details.
      - alert: SkepNoLeader
        expr: sum by (cluster) (skep_brain_leader) == 0 or absent(skep_brain_leader)
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: The cluster has no leader
          description: Containers keep running, but nothing can be scheduled or replaced. Check skep status and etcd on the servers.
      - alert: SkepTwoLeaders
        expr: sum by (cluster) (skep_brain_leader) > 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: More than one server claims to be the leader
          description: Only one of them can write. If they belong to different clusters, add a "cluster" label to each.
      - alert: SkepLeaderChangesOften
        expr: sum by (cluster) (increase(skep_brain_leaderships_total[1h])) > 5
        labels: { severity: warning }
        annotations:
          summary: Leadership changed {{ $value | humanize }} times within an hour
          description: Slow disks or networks can trigger etcd elections. If an agent is starved of CPU, it logs agent.stalled.
      - alert: SkepBrainFails
        expr: sum by (cluster) (increase(skep_brain_passes_total{outcome="failed"}[5m])) > 3
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Scheduler passes are failing
          description: The leader's etcd requests are timing out. Check skep status and the etcd metrics.
      - alert: SkepBrainSlow
        expr: histogram_quantile(0.9, sum by (le, cluster) (rate(skep_brain_pass_duration_seconds_bucket[10m]))) > 10
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Scheduler passes are taking {{ $value | humanizeDuration }}
          description: Scheduling is delayed because etcd or the leader's host is slow.
      - alert: SkepServerStale
        expr: skep_server_replica_stale == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The cluster state at {{ $labels.instance }} is stale
          description: This server's etcd is not responding, or the cluster has lost quorum.
      - alert: SkepStoreDown
        expr: skep_store_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: etcd at {{ $labels.instance }} is not responding
          description: Check the agent's log, and etcd.log in its data directory.
      - alert: SkepStoreLarge
        expr: max by (cluster) (skep_store_db_bytes) > 6 * 1024 * 1024 * 1024
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The etcd database is using {{ $value | humanize1024 }}B of 8 GiB
          description: etcd rejects writes once it reaches this quota.
      - alert: SkepBackupOld
        expr: time() - skep_backup_newest_timestamp_seconds > 3 * 3600
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The server at {{ $labels.instance }} has not saved a backup for three hours
          description: Look for backup.failed in skep events, and retry with skep backup save. Raise this threshold if your backups run less often than hourly.
      - alert: SkepApiFails
        expr: sum by (instance) (increase(skep_server_requests_total{status=~"5.."}[5m])) > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The API at {{ $labels.instance }} is returning errors
          description: Check skep_server_requests_total for the failing endpoints, and the agent's log for the cause.
      - alert: SkepEngineFails
        expr: sum by (instance, call) (increase(skep_cell_engine_failures_total[10m])) > 20
        labels: { severity: warning }
        annotations:
          summary: Container engine {{ $labels.call }} calls are failing at {{ $labels.instance }}
          description: Check the agent's log for the errors.
      - alert: SkepCellCutOff
        expr: skep_cell_sessions{state="live"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The host at {{ $labels.instance }} cannot reach any server
          description: Its containers keep running and are restarted if they crash, while the cluster starts replacements elsewhere.
      - alert: SkepUnclaimed
        expr: skep_cell_instances{state="unclaimed"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The host at {{ $labels.instance }} has {{ $value }} unknown containers
          description: They keep running until a server with quorum tells the host to stop them.
  # Mirrors Skep's built-in alerts (docs/reference/problems.md). Every server reports them, so max deduplicates them.
  - name: skep-problems
    interval: 10s
    rules:
      - alert: SkepServiceDown
        expr: max by (cluster, code, subject) (skep_problems{code="lrp.unhealthy", severity="error"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: Service {{ $labels.subject }} is down or keeps crashing
          description: Run skep why NAME for the cause, and skep logs --previous NAME/INDEX for the last output.
      - alert: SkepServiceDegraded
        expr: max by (cluster, code, subject) (skep_problems{code="lrp.unhealthy", severity="warning"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Service {{ $labels.subject }} has too few ready instances
          description: Run skep why NAME for details.
      - alert: SkepUpdateFailed
        expr: max by (cluster, code, subject) (skep_problems{code=~"update.failed|image.rollback"})
        for: 10s
        labels: { severity: warning }
        annotations:
          summary: The update of {{ $labels.subject }} has failed
          description: Run skep why NAME to see the cause and whether the data was rolled back.
      - alert: SkepHostLost
        expr: max by (cluster, code, subject) (skep_problems{code="cell.lost"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: Host {{ $labels.subject }} is lost
          description: Start the host or fix its network. Run skep status to see the affected services.
      - alert: SkepStorm
        expr: max by (cluster, code, subject) (skep_problems{code="zone.lost"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: Most hosts in zone {{ $labels.subject }} failed at once, so rescheduling is paused
          description: If the hosts are really down, run skep brain confirm-loss to replace their instances.
      - alert: SkepEngineDown
        expr: max by (cluster, code, subject) (skep_problems{code="engine.down"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: The container engine on {{ $labels.subject }} is not responding
          description: The host cannot start or restart containers. Run docker info on it.
      - alert: SkepTaskFailed
        expr: max by (cluster, code, subject) (skep_problems{code="task.failed"})
        for: 10s
        labels: { severity: critical }
        annotations:
          summary: Task {{ $labels.subject }} has failed
          description: Run skep task logs NAME to see its output.
      - alert: SkepVolumeBackupFailed
        expr: max by (cluster, code, subject) (skep_problems{code="volume.backup"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: The last backup of volume {{ $labels.subject }} has failed
          description: Run skep volume show NAME for details. Scheduled backups are retried within an hour.
      - alert: SkepVolumeBackupLate
        expr: max by (cluster, code, subject) (skep_problems{code="volume.backup-late"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: The backup of volume {{ $labels.subject }} is overdue
          description: Run skep volume show NAME for details.
      - alert: SkepVolumeStandbyStale
        expr: max by (cluster, code, subject) (skep_problems{code="volume.standby"})
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The standby copy of volume {{ $labels.subject }} is stale or missing
          description: A failover would lose more writes than expected. Run skep volume show NAME for details.
      - alert: SkepCertificateExpires
        expr: max by (cluster, code, subject) (skep_problems{code=~"certificate.unhealthy|certificate.authority|certificate.host", severity="warning"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A certificate is missing or will expire ({{ $labels.code }} {{ $labels.subject }})
          description: Run skep status for details.
      - alert: SkepDiskFilling
        expr: max by (cluster, code, subject) (skep_problems{code=~"disk.filling|disk.usage", severity="warning"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: A disk on {{ $labels.subject }} will be full soon
          description: Run skep status for an estimate, and df -h on that host to check its usage.
      - alert: SkepRouteErrors
        expr: max by (cluster, code, subject) (skep_problems{code="route.errors"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: Route {{ $labels.subject }} is returning errors
          description: Run skep routes for the error rate, and skep why ROUTE for the cause.
      # All other problems, including those added by later releases. The group above covers the last three codes.
      - alert: SkepError
        expr: max by (cluster, code, subject) (skep_problems{severity="error", code!~"lrp.unhealthy|update.failed|cell.lost|zone.lost|engine.down|task.failed|volume.backup|route.errors|leader.none|state.stale|server.agent"})
        for: 20s
        labels: { severity: critical }
        annotations:
          summary: Skep reports the error {{ $labels.code }} {{ $labels.subject }}
          description: Run skep status for the cause and a suggested fix.
      - alert: SkepWarning
        expr: max by (cluster, code, subject) (skep_problems{severity="warning", code!~"lrp.unhealthy|update.failed|image.rollback|volume.backup-late|volume.standby|certificate.unhealthy|certificate.authority|certificate.host|disk.filling|disk.usage|leader.none|state.stale|server.agent"})
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Skep reports the warning {{ $labels.code }} {{ $labels.subject }}
          description: Run skep status for the cause and a suggested fix.
