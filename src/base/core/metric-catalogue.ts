/**
 * Every metric of Skep. docs/reference/metrics.md is made from this list. Names follow Prometheus: units are seconds
 * and bytes, and counters end in `_total`. A label never holds the name of an instance, a task or a cell. A metric of LRPs
 * or routes has series for at most 1,000 of them.
 */

/** Who has it: every agent, servers, or cells. */
export type MetricPart = 'agent' | 'server' | 'cell';

export interface MetricDefinition {
  readonly part: MetricPart;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly labels: readonly string[];
  readonly help: string;
  /** Upper bounds of a histogram's buckets, in rising order. */
  readonly buckets?: readonly number[];
}

/** A request, or a call of the engine. */
const callSeconds = [0.001, 0.005, 0.02, 0.1, 0.5, 1, 2, 5, 10, 30] as const;
const passSeconds = [0.001, 0.005, 0.02, 0.1, 0.25, 0.5, 1, 2, 5, 10, 20, 60] as const;
const startSeconds = [0.1, 0.25, 0.5, 1, 2, 5, 10, 30, 60, 120, 300] as const;

export const metricCatalogue = {
  process_cpu_seconds_total: {
    part: 'agent',
    type: 'counter',
    labels: [],
    help: 'CPU time of the agent itself, without etcd and the container engine.',
  },
  process_resident_memory_bytes: {
    part: 'agent',
    type: 'gauge',
    labels: [],
    help: 'Memory of the agent itself, without etcd and the container engine.',
  },
  process_start_time_seconds: {
    part: 'agent',
    type: 'gauge',
    labels: [],
    help: 'When the agent started, in seconds since 1970.',
  },
  process_open_fds: {
    part: 'agent',
    type: 'gauge',
    labels: [],
    help: 'File descriptors that the agent has open.',
  },
  nodejs_heap_size_used_bytes: {
    part: 'agent',
    type: 'gauge',
    labels: [],
    help: "Memory that the agent's JavaScript objects use.",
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
    help: '1 while this server leads. Exactly one server of a cluster does.',
  },
  skep_brain_leaderships_total: {
    part: 'server',
    type: 'counter',
    labels: [],
    help: 'How often this server became the leader.',
  },
  skep_brain_passes_total: {
    part: 'server',
    type: 'counter',
    labels: ['outcome', 'scope'],
    help: 'Passes of the brain. `outcome`: done, failed (the store did not answer) or fenced (another server leads). `scope`: full, or only the changes.',
  },
  skep_brain_pass_duration_seconds: {
    part: 'server',
    type: 'histogram',
    labels: [],
    help: 'How long a pass took, with its writes.',
    buckets: passSeconds,
  },
  skep_brain_decisions_total: {
    part: 'server',
    type: 'counter',
    labels: ['rule'],
    help: 'Decisions that the brain wrote, by rule, such as create, restart, replace and retire.',
  },
  skep_brain_conflicts_total: {
    part: 'server',
    type: 'counter',
    labels: [],
    help: 'Decisions that the brain made again because a record had changed in the meantime.',
  },
  skep_brain_placements_total: {
    part: 'server',
    type: 'counter',
    labels: ['kind'],
    help: 'Instances (lrp) and tasks (task) that got a cell.',
  },
  skep_brain_placement_refusals_total: {
    part: 'server',
    type: 'counter',
    labels: ['reason'],
    help: 'Times that the auction found no cell for an instance or a task. `reason`: the filter or resource that ruled out most cells.',
  },
  skep_brain_fenced_writes_total: {
    part: 'server',
    type: 'counter',
    labels: [],
    help: 'Writes that the store refused because another server leads now.',
  },
  skep_brain_waiting: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'Instances and tasks that wait for a cell. Only the leader has this metric.',
  },
  skep_brain_draining_cells: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'Cells that are being drained. Only the leader has this metric.',
  },
  skep_brain_storm_cells: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'Lost cells whose instances the storm guard does not replace yet. Only the leader has this metric.',
  },

  skep_volume_standby_age_seconds: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: 'Age of the standby copy of the volume. Before the first one: the time since it was asked for.',
  },
  skep_volume_standby_stale: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: '1 when the standby copy of the volume is overdue or out of reach, or its last refresh has failed.',
  },
  skep_volume_backup_failed: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: '1 when the last backup of the volume, or its verification, has failed. Only volumes with a target have it.',
  },
  skep_volume_backup_age_seconds: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: 'Age of the newest backup of the volume. Before the first one: the time since its backups were set up.',
  },
  skep_server_records: {
    part: 'server',
    type: 'gauge',
    labels: ['kind'],
    help: "Records in this server's copy of the state: lrp, instance, task, cell, domain, event, unreadable.",
  },
  skep_domain_fresh: {
    part: 'server',
    type: 'gauge',
    labels: ['domain'],
    help: '1 for each domain that is fresh. Only the first 1,000 have series.',
  },
  skep_server_replica_revision: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: "Revision of this server's copy of the state. The servers of a cluster differ a little while changes arrive.",
  },
  skep_server_replica_stale: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: "1 while this server's copy of the state may be old, or is not loaded yet.",
  },
  skep_server_cell_sessions: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'Cells that are connected to this server.',
  },
  skep_problems: {
    part: 'server',
    type: 'gauge',
    labels: ['code', 'subject', 'severity'],
    help: '1 for each problem that is worth an alert. Effects of another problem and planned changes are left out. After 100 subjects of a code and severity, the subject * stands for the rest.',
  },
  skep_lrp_instances_desired: {
    part: 'server',
    type: 'gauge',
    labels: ['lrp'],
    help: 'How many instances the LRP should have. Only the first 1,000 LRPs by name have series.',
  },
  skep_lrp_instances_missing: {
    part: 'server',
    type: 'gauge',
    labels: ['lrp'],
    help: 'How many of them do not run.',
  },
  skep_lrp_cpu_cores: {
    part: 'server',
    type: 'gauge',
    labels: ['lrp'],
    help: 'Cores that its instances keep busy together.',
  },
  skep_lrp_memory_bytes: {
    part: 'server',
    type: 'gauge',
    labels: ['lrp'],
    help: 'Memory of its instances together, without the page cache.',
  },
  skep_lrp_memory_limit_ratio: {
    part: 'server',
    type: 'gauge',
    labels: ['lrp'],
    help: 'The share of its memory limit that the fullest instance uses.',
  },
  skep_lrps_omitted: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'LRPs that have no series, because there are more than 1,000.',
  },
  skep_volume_bytes: {
    part: 'server',
    type: 'gauge',
    labels: ['volume'],
    help: 'Size of each volume, as its home measured it last.',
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
    help: 'Open WebSockets: watch, view, events, streams (logs, exec, attach, consoles) and cell (from cells).',
  },
  skep_backup_newest_timestamp_seconds: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: 'When this server made its newest backup, in seconds since 1970. 0: there is none.',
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
    help: 'API requests, by endpoint and HTTP status of the answer. WebSockets count when they open.',
  },
  skep_server_request_duration_seconds: {
    part: 'server',
    type: 'histogram',
    labels: ['route'],
    help: 'How long an API request took.',
    buckets: callSeconds,
  },
  skep_store_up: {
    part: 'server',
    type: 'gauge',
    labels: [],
    help: "1 while this server's etcd works. Always 1 with an etcd of your own.",
  },
  skep_store_db_bytes: {
    part: 'server',
    type: 'gauge',
    labels: ['member'],
    help: "Size of etcd's database on each member that answers. The limit is 8 GiB. Absent with an etcd of your own.",
  },

  skep_cell_instances: {
    part: 'cell',
    type: 'gauge',
    labels: ['state'],
    help: 'Instances on this cell: starting, running, crashed, stopping, or unclaimed (a container that no record names).',
  },
  skep_cell_tasks: {
    part: 'cell',
    type: 'gauge',
    labels: [],
    help: 'Tasks on this cell that have not ended.',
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
    help: 'Crashes on this cell that lead to a restart.',
  },
  skep_route_requests_total: {
    part: 'cell',
    type: 'counter',
    labels: ['route'],
    help: 'Requests on this edge host. For a TCP route, connections.',
  },
  skep_route_errors_total: {
    part: 'cell',
    type: 'counter',
    labels: ['route'],
    help: 'Requests that got status 5xx or found no instance.',
  },
  skep_route_latency_seconds_total: {
    part: 'cell',
    type: 'counter',
    labels: ['route'],
    help: "Time until the answers began, estimated from HAProxy's mean of the last 1,024 requests. Divide its rate by that of the requests.",
  },
  skep_cell_crashes_total: {
    part: 'cell',
    type: 'counter',
    labels: [],
    help: 'Instances that crashed, did not start or failed their checks.',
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
    help: 'Health checks of healthy instances that failed: http, tcp or command. Readiness checks do not count.',
  },
  skep_cell_capacity: {
    part: 'cell',
    type: 'gauge',
    labels: ['resource'],
    help: 'What this cell offers to placement: memory_bytes, disk_bytes and containers.',
  },
  skep_cell_capacity_remaining: {
    part: 'cell',
    type: 'gauge',
    labels: ['resource'],
    help: 'The same, less what its instances and tasks ask for.',
  },
  skep_cell_start_duration_seconds: {
    part: 'cell',
    type: 'histogram',
    labels: [],
    help: 'How long an instance took until it was healthy, with the pull of its image.',
    buckets: startSeconds,
  },
  skep_cell_engine_up: {
    part: 'cell',
    type: 'gauge',
    labels: [],
    help: '1 while the container engine answers.',
  },
  skep_cell_engine_call_duration_seconds: {
    part: 'cell',
    type: 'histogram',
    labels: ['call'],
    help: 'How long a call to the container engine took, also a failed one: info, list, inspect, pull, create, start, stop, remove.',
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
    help: 'Servers that this cell knows: live (connected) and lost.',
  },
  skep_cell_registered: {
    part: 'cell',
    type: 'gauge',
    labels: [],
    help: '1 while the servers count this cell as present, as far as it knows.',
  },
} as const satisfies Readonly<Record<string, MetricDefinition>>;
