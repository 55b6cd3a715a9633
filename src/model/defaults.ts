/** The cluster's timeouts, intervals and limits. */

export const defaults = {
  heartbeatMs: 2_000,
  presenceTtlMs: 6_000,
  /**
   * A cell's lease ends early once its host is unresponsive for this long. Peers take 0.7 s to notice, so a cell still
   * survives a three-second partition.
   */
  silentHostMs: 3_000,
  /** An upgrade takes the agent offline, possibly for a long time on a busy machine. */
  upgradePresenceTtlMs: 90_000,
  leaderLeaseMs: 3_000,
  /**
   * The lease of a leader whose etcd member is the Raft leader. A successor waits for it only if the agent dies while its etcd keeps running.
   * Long enough for a leader managing 250,000 instances.
   */
  raftLeaderLeaseMs: 5_000,
  /** How often a server polls its etcd member for the Raft leader while etcd logs nothing. Each call costs 1 ms. */
  raftStatusPollMs: 500,
  /** Initial poll delay after etcd logs something. Doubles with each poll. */
  raftStirredPollMs: 10,
  /**
   * How often a leader confirms its leadership. Can be infrequent, because fencing protects the store from a former
   * leader.
   */
  raftLeadingPollMs: 2_000,
  /** How long a server's other loops reuse the election's last Raft status. */
  raftStatusAgeMs: 3_000,
  etcdHeartbeatMs: 100,
  /** A leader may lose leadership if one disk write takes longer than this. */
  etcdElectionMs: 500,
  /** etcd serves no clients while it shuts down, and can hang there waiting for a member that has lost power. */
  etcdStopMs: 2_000,
  etcdKillMs: 10_000,
  etcdCallMs: 5_000,
  /** Long enough to defragment a database at its 8 GiB quota on a slow disk. */
  defragmentMs: 600_000,
  etcdProbeMs: 1_000,
  /** A founding member is recreated if it has never served by this time and reports no voters. */
  etcdFirstServiceMs: 5_000,
  etcdLogMaxBytes: 20 * 1024 * 1024,
  /**
   * How long a leader continues without confirmation from its etcd member. Fencing prevents harm, so this only stops
   * wasted work. Confirmation took 7.5 s on a two-core host with seven busy processes.
   */
  leaderBlindMs: 15_000,
  leaderKeyPollMs: 1_000,
  /** How often the leader rereads its record while its etcd member reports no Raft change. */
  leaderKeySweepMs: 10_000,
  leadReturnMs: 5_000,
  serversMax: 7,
  /** How often the leader checks the servers. The shorter interval applies while one is being added or removed. */
  serverLookMs: 2_000,
  serverChangeLookMs: 500,
  /** Default delay before the leader replaces an unresponsive server. */
  serverReplaceAfterMs: 10 * 60_000,
  /** How long a host must be online before it can become a server. */
  serverSettleMs: 3_000,
  /** Timeout for a server membership change. A host that fails to start as a server times out earlier. */
  serverChangeDeadlineMs: 5 * 60_000,
  serverStartDeadlineMs: 4 * 60_000,
  /** Delay before retrying a host that failed to become a server. */
  serverRetryAfterMs: 30 * 60_000,
  convergeDebounceMs: 50,
  convergeMaxDelayMs: 1_000,
  convergeSweepMs: 30_000,
  cellSweepMs: 30_000,
  crashImmediateRestarts: 3,
  crashBackoffMs: 30_000,
  crashBackoffMaxMs: 16 * 60_000,
  crashGiveUpCount: 200,
  crashResetAfterMs: 5 * 60_000,
  /** After this many crashes on a cell within the window, an LRP is only placed there as a last resort. */
  faultyCellCrashes: 5,
  faultyCellWindowMs: 5 * 60_000,
  checkFirstPauseMs: 100,
  checkUnhealthyIntervalMs: 2_000,
  checkHealthyIntervalMs: 30_000,
  checkTimeoutMs: 1_000,
  /** Consecutive failures that stop a healthy instance. The first failure is retried after `checkRepeatMs`. */
  checkFailures: 3,
  checkRepeatMs: 5_000,
  startTimeoutMs: 60_000,
  /** Listings show a start as late after this long. */
  startLateMs: 60_000,
  stopGraceMs: 10_000,
  /** Time for an instance to finish routed requests before it gets its stop signal. */
  requestWaitMs: 60_000,
  claimDeadlineMs: 10 * 60_000,
  /** Added to an instance's grace period. After that, an event reports that the cell failed to stop it. */
  stopDeadlineMs: 10 * 60_000,
  /** Default time after which instances still running on a draining cell are stopped. */
  drainDeadlineMs: 60 * 60_000,
  /** How long a new instance must stay healthy before an update replaces the next. */
  updateSteadyMs: 10_000,
  /** Timeout for each replacement to become healthy. */
  updateTimeoutMs: 5 * 60_000,
  /** Timeout for the pre-update command. A longer `timeoutMs` on the update extends it. */
  updateBeforeMs: 60 * 60_000,
  /** How long new instances are monitored after the last replacement. */
  updateWatchMs: 60_000,
  /** How long a replacement without health checks must run before the next instance is replaced. */
  rolloutSteadyMs: 2_000,
  /** Time for clients to stop using an old instance before it stops. */
  turnAwayMs: 2_000,
  /** Time for all hosts to apply a change to a service's instances. */
  routingMs: 1_000,
  /** How often the brain checks that all hosts have applied a service change that an instance is waiting on. */
  routesPollMs: 50,
  /** Time for the auction to find capacity before an old instance stops to free it. */
  rolloutCrowdedMs: 1_000,
  /** How long the result of a restart remains visible. */
  rolloutKeptMs: 10 * 60_000,
  /** Maximum clock skew between servers. A timestamp further in the future predates a clock reset. */
  clockErrorMs: 60_000,
  /** Cell losses within this window are treated as simultaneous. */
  stormWindowMs: 60_000,
  stormMinCells: 3,
  /** How long a lost cell stays in the list. */
  lostCellKeptMs: 7 * 24 * 60 * 60_000,
  /** Default duration of an operator's confirmation of a loss. */
  stormConfirmMs: 10 * 60_000,
  taskKeptMs: 120_000,
  /** The newest failed tasks stay longer, with their logs, but give up their names after `taskKeptMs`. */
  failedTaskKeptMs: 7 * 24 * 60 * 60_000,
  failedTasksMax: 1_000,
  taskResolvingMs: 30_000,
  /** How long a task failure is reported as recent. */
  taskFailureNewsMs: 24 * 60 * 60_000,
  taskPendingExpiryMs: 30 * 60_000,
  taskMaxRejections: 3,
  taskResultMaxBytes: 51_200,
  reasonMaxChars: 1_024,
  annotationMaxBytes: 10_240,
  routesMaxBytes: 131_072,
  eventsMax: 10_000,
  /** At `eventsCrowded` events, repeated ones are dropped until `eventsThinned` remain. */
  eventsCrowded: 9_000,
  eventsThinned: 8_000,
  slowConsumerMaxPending: 1_024,
  apiDeadlineMs: 10_000,
  /** Store timeout for a change, applied once to the read and once to the write. */
  changeDeadlineMs: 25_000,
  /** Client timeout for a change. Longer than the server's, so that the client learns the outcome. */
  changeCallMs: 75_000,
  /** Timeout for one store call. Shorter than the API timeout, so that the error reaches the client. */
  storeDeadlineMs: 5_000,
  cellRequestDeadlineMs: 5_000,
  /** Cell reports queue on the server when many instances start, and early retries would lengthen the queue. */
  cellReportDeadlineMs: 30_000,
  localRestartAfterMs: 5_000,
  /** How long an instance waits for its dependencies outside a deployment. */
  dependencyWaitMs: 3 * 60_000,
  /** With `autoRebalance`: how often the brain moves instances, and how many at a time. */
  autoRebalanceEveryMs: 10 * 60_000,
  autoRebalanceMoves: 20,
  /** Minimum interval between recomputing which failures the cluster would survive. */
  survivalEveryMs: 5_000,
  /** The analysis starts after this long without changes, or `survivalMaxDelayMs` after the first change. */
  survivalQuietMs: 500,
  survivalMaxDelayMs: 15_000,
  /** The analysis runs in slices of this length, with pauses in between. */
  survivalSliceMs: 8,
  survivalPauseMs: 40,
  /** The pause while the server is busy, which is detected by a timer firing late. */
  survivalBusyPauseMs: 1_000,
  txnMaxItems: 1_000,
  pageSize: 1_000,
  /**
   * For each page, etcd walks its index to the end of the range. Listing 450,000 records takes minutes with pages of
   * 1,000, and 20 s with this size.
   */
  listPageSize: 10_000,
} as const;

/** An agent's default ports. */
export const defaultPorts = { api: 7400, etcdClient: 7401, etcdPeer: 7402 } as const;

/** The domain that the CLI uses. Skep always treats it as up to date. */
export const defaultDomain = 'default';
