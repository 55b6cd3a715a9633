/** Every time constant and limit of the cluster, in one place. */

export const defaults = {
  heartbeatMs: 2_000,
  presenceTtlMs: 6_000,
  /**
   * The lease of a cell ends early when its host has been silent for so long. Its neighbours need 0.7 s to notice, so
   * a cell may still be cut off for three seconds.
   */
  silentHostMs: 3_000,
  /** During an upgrade the agent of a host is away on purpose, and on a busy machine for long. */
  upgradePresenceTtlMs: 90_000,
  leaderLeaseMs: 3_000,
  /**
   * The lease of a leader whose own member leads Raft. The next leader need not wait for it, unless only the agent
   * died. It is long enough for a leader that decides about 250,000 instances.
   */
  raftLeaderLeaseMs: 5_000,
  /** How often a server asks its member who leads while etcd logs nothing. Each call costs a millisecond. */
  raftStatusPollMs: 500,
  /** The first wait after etcd has logged something. It doubles with each call. */
  raftStirredPollMs: 10,
  /**
   * How often a leader asks whether it still leads. This may be slow: the fence protects the store from a former
   * leader.
   */
  raftLeadingPollMs: 2_000,
  /** Other loops of a server use the election's last answer while it is younger than this. */
  raftStatusAgeMs: 3_000,
  etcdHeartbeatMs: 100,
  /** A leader whose disk needs longer for one write may lose its place. */
  etcdElectionMs: 500,
  etcdStopMs: 10_000,
  etcdCallMs: 5_000,
  /** Enough for a database of 8 GiB, its quota, on a slow disk. */
  defragmentMs: 600_000,
  etcdProbeMs: 1_000,
  /** A founding member that has never served by then, and says that nobody votes, is started from the beginning. */
  etcdFirstServiceMs: 5_000,
  etcdLogMaxBytes: 20 * 1024 * 1024,
  /**
   * How long a leader continues when its etcd member does not confirm that it leads. The fence prevents harm, so this
   * only ends useless work. It took 7.5 s on a host whose two cores had seven busy processes.
   */
  leaderBlindMs: 15_000,
  leaderKeyPollMs: 1_000,
  /** How often the leader reads its record when its own member already shows that Raft has not changed. */
  leaderKeySweepMs: 10_000,
  leadReturnMs: 5_000,
  serversMax: 7,
  /** How often the leader looks at the servers. It looks more often while one is added or removed. */
  serverLookMs: 2_000,
  serverChangeLookMs: 500,
  /** The leader replaces a server that is silent for so long, unless the settings say otherwise. */
  serverReplaceAfterMs: 10 * 60_000,
  /** A host must be there for so long before it can become a server. */
  serverSettleMs: 3_000,
  /** A change of the servers that takes longer is given up. A host that cannot become a server gives up earlier. */
  serverChangeDeadlineMs: 5 * 60_000,
  serverStartDeadlineMs: 4 * 60_000,
  /** How long the leader waits before it tries a host again that could not become a server. */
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
  /** An LRP that crashes so often on one cell within the window goes there only when no other cell can take it. */
  faultyCellCrashes: 5,
  faultyCellWindowMs: 5 * 60_000,
  checkFirstPauseMs: 100,
  checkUnhealthyIntervalMs: 2_000,
  checkHealthyIntervalMs: 30_000,
  checkTimeoutMs: 1_000,
  /** So many failures in a row end a healthy instance. The first one is repeated after `checkRepeatMs`. */
  checkFailures: 3,
  checkRepeatMs: 5_000,
  startTimeoutMs: 60_000,
  /** Lists call a start late after this. */
  startLateMs: 60_000,
  stopGraceMs: 10_000,
  /** How long an instance may finish the requests of routes, before it gets its stop signal. */
  requestWaitMs: 60_000,
  claimDeadlineMs: 10 * 60_000,
  /** On top of the time that an instance has to stop. After that the event log says that the cell did not stop it. */
  stopDeadlineMs: 10 * 60_000,
  /** Instances that still run on a drained cell after this are stopped, unless the operator says otherwise. */
  drainDeadlineMs: 60 * 60_000,
  /** During an update, a new instance must be healthy for so long before the next one is replaced. */
  updateSteadyMs: 10_000,
  /** The replacement of one instance must be healthy after this. */
  updateTimeoutMs: 5 * 60_000,
  /** The command before an update is cancelled after this. A longer `timeoutMs` of the update gives it more. */
  updateBeforeMs: 60 * 60_000,
  /** The new instances are watched for so long after the last one was replaced. */
  updateWatchMs: 60_000,
  /** Without a check, a replacement must run for so long before the next instance is replaced. */
  rolloutSteadyMs: 2_000,
  /** Clients have this long to turn away from an old instance before it stops. */
  turnAwayMs: 2_000,
  /** How often the brain looks whether all hosts follow a change of a service, while an instance waits for that. */
  routesPollMs: 50,
  /** The auction has this long to find room before an old instance stops for its replacement. */
  rolloutCrowdedMs: 1_000,
  /** How long everybody can see how a restart ended. */
  rolloutKeptMs: 10 * 60_000,
  /**
   * The clocks of servers differ by less. A time that lies further in the future was recorded before the clock was set
   * back.
   */
  clockErrorMs: 60_000,
  /** Cells that are lost within this time count as lost at once. */
  stormWindowMs: 60_000,
  stormMinCells: 3,
  /** How long a lost cell stays in the list. */
  lostCellKeptMs: 7 * 24 * 60 * 60_000,
  /** How long a confirmed loss counts, unless the operator says otherwise. */
  stormConfirmMs: 10 * 60_000,
  taskKeptMs: 120_000,
  /** The newest failed tasks stay longer, with their logs, but give up their names after `taskKeptMs`. */
  failedTaskKeptMs: 7 * 24 * 60 * 60_000,
  failedTasksMax: 1_000,
  taskResolvingMs: 30_000,
  /** For so long a failed task is news. */
  taskFailureNewsMs: 24 * 60 * 60_000,
  taskPendingExpiryMs: 30 * 60_000,
  taskMaxRejections: 3,
  taskResultMaxBytes: 51_200,
  reasonMaxChars: 1_024,
  annotationMaxBytes: 10_240,
  routesMaxBytes: 131_072,
  eventsMax: 10_000,
  /** From the first number on, repeated events are dropped until the second is left. */
  eventsCrowded: 9_000,
  eventsThinned: 8_000,
  slowConsumerMaxPending: 1_024,
  apiDeadlineMs: 10_000,
  /** How long a server waits for a slow store, to read for a change and again to write it. */
  changeDeadlineMs: 25_000,
  /** How long a client waits for the answer to a change. It is longer, so that the client learns the outcome. */
  changeCallMs: 75_000,
  /** One call to the store. It is shorter than an API call, so that the reason still reaches the client. */
  storeDeadlineMs: 5_000,
  cellRequestDeadlineMs: 5_000,
  /**
   * For reports of cells. They queue at the server when many instances start, and sending one again would make the
   * queue longer.
   */
  cellReportDeadlineMs: 30_000,
  localRestartAfterMs: 5_000,
  /** How long an instance waits for its dependencies outside a deployment. */
  dependencyWaitMs: 3 * 60_000,
  /** With `autoRebalance`: how often the brain moves instances, and how many at a time. */
  autoRebalanceEveryMs: 10 * 60_000,
  autoRebalanceMoves: 20,
  /** How long the server waits before it works out again which losses the cluster would survive. */
  survivalEveryMs: 5_000,
  /** It begins when nothing has changed for this long, or when the first change is older than `survivalMaxDelayMs`. */
  survivalQuietMs: 500,
  survivalMaxDelayMs: 15_000,
  /** It works for so long at a time, and then pauses. */
  survivalSliceMs: 8,
  survivalPauseMs: 40,
  /** The pause while the server is busy. A pause that ends late shows that it is. */
  survivalBusyPauseMs: 1_000,
  txnMaxItems: 1_000,
  pageSize: 1_000,
  /**
   * For listings. For each page, etcd walks its index to the end of the range. 450,000 records took minutes with pages
   * of 1,000, and take 20 s with these.
   */
  listPageSize: 10_000,
} as const;

/** Ports of one agent. */
export const defaultPorts = { api: 7400, etcdClient: 7401, etcdPeer: 7402 } as const;

/** The domain that the CLI uses. Skep always treats it as up to date. */
export const defaultDomain = 'default';
