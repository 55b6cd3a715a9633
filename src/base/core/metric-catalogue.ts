/**
 * Every metric of Skep. docs/reference/metrics.md is made from this list. Names follow Prometheus: units are seconds
 * and bytes, and counters end in `_total`. A label never holds the name of an instance, a task or a cell. A metric of LRPs
 * or routes has series for at most 1,000 of them.
 */

/** Which component exports a metric: every agent, servers or cells. */
export type MetricPart = 'agent' | 'server' | 'cell';

export interface MetricDefinition {
  readonly part: MetricPart;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly labels: readonly string[];
  readonly help: string;
  /** Upper bounds of a histogram's buckets, in rising order. */
  readonly buckets?: readonly number[];
}

/** Buckets for requests and container engine calls. */
const callSeconds = [0.001, 0.005, 0.02, 0.1, 0.5, 1, 2, 5, 10, 30] as const;
const passSeconds = [0.001, 0.005, 0.02, 0.1, 0.25, 0.5, 1, 2, 5, 10, 20, 60] as const;
const startSeconds = [0.1, 0.25, 0.5, 1, 2, 5, 10, 30, 60, 120, 300] as const;

export const metricCatalogue = {
  process_cpu_seconds_total: {
    part: 'agent',
    type: 'counter',
    labels: [],
    help: 'CPU time used by the agent, excluding etcd and the container engine.',
  },
  process_resident_memory_bytes: {
    part: 'agent',
    type: 'gauge',
    labels: [],
    help: 'Memory used by the agent, excluding etcd and the container engine.',
  },
  process_start_time_seconds: {
    part: 'agent',
    type: 'gauge',
    labels: [],
    help: 'Start time of the agent, in seconds since the Unix epoch.',
  },
  process_open_fds: {
    part: 'agent',
    type: 'gauge',
    labels: [],
    help: 'Number of open file descriptors.',
  },
  nodejs_heap_size_used_bytes: {
    part: 'agent',
    type: 'gauge',
    labels: [],
    help: 'JavaScript heap in use.',
  },
  skep_build_info: {
    part: 'agent',
    type: 'gauge',
    labels: ['version', 'node'],
    help: 'Always 1. The labels are the versions of Skep and Node.',
  },

  skep_brain_leader: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: '1 if this server is the leader.',
  },
  skep_brain_leaderships_total: {
    part: 'server',
    type: 'counter',
    labels: [],
    help: 'Number of times this server became the leader.',
  },
  skep_brain_passes_total: {
    part: 'server',
    type: 'counter',
    labels: ['outcome', 'scope'],
    help: 'Scheduler passes. `outcome` is done, failed (etcd did not respond) or fenced (another server is the leader). `scope` is full or changes only.',
  },
  skep_brain_pass_duration_seconds: {
    part: 'server',
    type: 'histogram',
    labels: [],
    help: 'Duration of a scheduler pass, including its writes.',
    buckets: passSeconds,
  },
  skep_brain_decisions_total: {
    part: 'server',
    type: 'counter',
    labels: ['rule'],
    help: 'Committed scheduler decisions by rule, such as create, restart, replace and retire.',
  },
  skep_brain_conflicts_total: {
    part: 'server',
    type: 'counter',
    labels: [],
    help: 'Scheduler decisions retried because of a write conflict.',
  },
  skep_brain_placements_total: {
    part: 'server',
    type: 'counter',
    labels: ['kind'],
    help: 'Instances (lrp) and tasks (task) placed on a host.',
  },
  skep_brain_placement_refusals_total: {
    part: 'server',
    type: 'counter',
    labels: ['reason'],
    help: 'Failed attempts to schedule an instance or task. `reason` is the filter or resource that ruled out the most hosts.',
  },
  skep_brain_fenced_writes_total: {
    part: 'server',
    type: 'counter',
    labels: [],
    help: 'Writes rejected because another server became the leader.',
  },
  skep_brain_waiting: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'Instances and tasks waiting to be scheduled. Reported by the leader only.',
  },
  skep_brain_draining_cells: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'Hosts being drained. Reported by the leader only.',
  },
  skep_brain_storm_cells: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'Lost hosts whose instances are not being replaced because of a mass host failure. Reported by the leader only.',
  },

  skep_volume_standby_age_seconds: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: "Age of the volume's standby copy. Before the first sync, this is the time since the standby copy was enabled.",
  },
  skep_volume_standby_stale: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: "1 if the volume's standby copy is overdue or unreachable, or its last sync failed.",
  },
  skep_volume_backup_failed: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: "1 if the volume's last backup or verification failed. Reported only for volumes with a backup target.",
  },
  skep_volume_backup_age_seconds: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: "Age of the volume's latest backup. Before the first backup, this is the time since backups were enabled.",
  },
  skep_server_records: {
    part: 'server',
    type: 'gauge',
    labels: ['kind'],
    help: "Records in this server's copy of the cluster state, by type: lrp (service), instance, task, cell (host), domain, event, unreadable.",
  },
  skep_domain_fresh: {
    part: 'server',
    type: 'gauge',
    labels: ['domain'],
    help: '1 for each domain (group of services) whose desired state an API client has marked as up to date. Limited to 1,000 series.',
  },
  skep_server_replica_revision: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: "Revision of this server's copy of the cluster state. Servers differ slightly while changes propagate.",
  },
  skep_server_replica_stale: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: "1 if this server's copy of the cluster state is stale or not loaded yet.",
  },
  skep_server_cell_sessions: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'Hosts connected to this server.',
  },
  skep_problems: {
    part: 'server',
    type: 'gauge',
    labels: ['code', 'subject', 'severity'],
    help: '1 for each problem that triggers an alert, excluding side effects of other problems or planned changes. Limited to 100 affected resources per code and severity; the rest share the subject label *.',
  },
  skep_lrp_instances_desired: {
    part: 'server',
    type: 'gauge',
    labels: ['lrp'],
    help: 'Desired number of instances of the service. Limited to the first 1,000 services by name.',
  },
  skep_lrp_instances_missing: {
    part: 'server',
    type: 'gauge',
    labels: ['lrp'],
    help: 'Desired instances that are not running.',
  },
  skep_lrp_cpu_cores: {
    part: 'server',
    type: 'gauge',
    labels: ['lrp'],
    help: 'Total CPU usage of the service, in cores.',
  },
  skep_lrp_memory_bytes: {
    part: 'server',
    type: 'gauge',
    labels: ['lrp'],
    help: 'Total memory usage of the service, excluding the page cache.',
  },
  skep_lrp_memory_limit_ratio: {
    part: 'server',
    type: 'gauge',
    labels: ['lrp'],
    help: 'Highest memory usage of any instance, as a fraction of its limit.',
  },
  skep_lrps_omitted: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'Services omitted from the per-service metrics because of the limit of 1,000.',
  },
  skep_volume_bytes: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: 'Last measured size of each volume.',
  },
  skep_volume_free_bytes: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: 'Free space on the disk that holds each volume.',
  },
  skep_server_sockets: {
    part: 'server',
    type: 'gauge',
    labels: ['kind'],
    help: 'Open WebSockets: watch, view, events, streams (logs, exec, attach, consoles) and cell (from hosts).',
  },
  skep_backup_newest_timestamp_seconds: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: "Time of this server's latest backup, in seconds since the Unix epoch, or 0 if there is none.",
  },
  skep_server_slow_consumers_total: {
    part: 'server',
    type: 'counter',
    labels: [],
    help: 'Clients that the server disconnected because they read too slowly.',
  },
  skep_server_requests_total: {
    part: 'server',
    type: 'counter',
    labels: ['route', 'status'],
    help: 'API requests by endpoint and HTTP status. WebSockets are counted when they open.',
  },
  skep_server_request_duration_seconds: {
    part: 'server',
    type: 'histogram',
    labels: ['route'],
    help: 'Duration of API requests.',
    buckets: callSeconds,
  },
  skep_store_up: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: "1 if this server's etcd is healthy. Always 1 with an external etcd.",
  },
  skep_store_db_bytes: {
    part: 'server',
    type: 'gauge',
    labels: ['member'],
    help: 'Database size of each reachable etcd member. The limit is 8 GiB. Not reported with an external etcd.',
  },

  skep_cell_instances: {
    part: 'cell',
    type: 'gauge',
    labels: ['state'],
    help: 'Instances on this host: starting, running, crashed, stopping, or unclaimed (a container unknown to the cluster).',
  },
  skep_cell_tasks: {
    part: 'cell',
    type: 'gauge',
    labels: [],
    help: 'Unfinished tasks on this host.',
  },
  skep_cell_starts_total: {
    part: 'cell',
    type: 'counter',
    labels: [],
    help: 'Instances that this agent started and that became healthy.',
  },
  skep_lrp_restarts_total: {
    part: 'cell',
    type: 'counter',
    labels: ['lrp'],
    help: 'Crashes on this host that led to a restart.',
  },
  skep_route_requests_total: {
    part: 'cell',
    type: 'counter',
    labels: ['route'],
    help: 'Requests handled by this edge host, or connections for a TCP route.',
  },
  skep_route_errors_total: {
    part: 'cell',
    type: 'counter',
    labels: ['route'],
    help: 'Requests that returned 5xx or had no available instance.',
  },
  skep_route_latency_seconds_total: {
    part: 'cell',
    type: 'counter',
    labels: ['route'],
    help: "Cumulative time to first byte, estimated from HAProxy's average over the last 1,024 requests. To get the average latency, divide the rate of this metric by the request rate.",
  },
  skep_cell_crashes_total: {
    part: 'cell',
    type: 'counter',
    labels: [],
    help: 'Instances that crashed, failed to start or failed their health checks.',
  },
  skep_cell_kills_total: {
    part: 'cell',
    type: 'counter',
    labels: [],
    help: 'Instances that did not stop within their grace period, and were killed.',
  },
  skep_cell_failed_checks_total: {
    part: 'cell',
    type: 'counter',
    labels: ['kind'],
    help: 'Failed health checks of previously healthy instances: http, tcp or command. Excludes readiness checks.',
  },
  skep_cell_capacity: {
    part: 'cell',
    type: 'gauge',
    labels: ['resource'],
    help: 'Schedulable capacity of this host: memory_bytes, disk_bytes and containers.',
  },
  skep_cell_capacity_remaining: {
    part: 'cell',
    type: 'gauge',
    labels: ['resource'],
    help: 'Capacity not reserved by instances and tasks.',
  },
  skep_cell_start_duration_seconds: {
    part: 'cell',
    type: 'histogram',
    labels: [],
    help: 'Time for an instance to become healthy, including the image pull.',
    buckets: startSeconds,
  },
  skep_cell_engine_up: {
    part: 'cell',
    type: 'gauge',
    labels: [],
    help: '1 if the container engine is responding.',
  },
  skep_cell_engine_call_duration_seconds: {
    part: 'cell',
    type: 'histogram',
    labels: ['call'],
    help: 'Duration of container engine calls, including failed ones: info, list, inspect, pull, create, start, stop, remove.',
    buckets: callSeconds,
  },
  skep_cell_engine_failures_total: {
    part: 'cell',
    type: 'counter',
    labels: ['call'],
    help: 'Calls to the container engine that failed.',
  },
  skep_cell_sessions: {
    part: 'cell',
    type: 'gauge',
    labels: ['state'],
    help: 'Number of servers known to this host, by connection state: live (connected) or lost.',
  },
  skep_cell_registered: {
    part: 'cell',
    type: 'gauge',
    labels: [],
    help: '1 if this host considers itself registered with the servers.',
  },
} as const satisfies Readonly<Record<string, MetricDefinition>>;
