/** The rows of `capabilities.ts` for deployments and Compose features. */

const httpCheckFields = ['checks', 'readinessChecks', 'sidecars.checks', 'sidecars.readinessChecks'].flatMap(
  (list) => [`${list}.host`, `${list}.statuses`],
);

export const composeCapabilities = {
  // Recorded automatically, so they must not block a rollback. If they are dropped, the host reports them again.
  hostnames: {
    what: 'stable hostnames',
    format: 1,
    fields: {
      volume: ['', 'sets.', 'job.backup.', 'backup.last.', 'backup.forCluster.', 'restored.backup.'].map(
        (path) => `${path}hostnames`,
      ),
    },
  },
  dependencyRestarts: {
    servers: 'dependency-restarts',
    what: 'depends_on.restart',
    format: 5,
    fields: { revision: ['services.dependsOn.restart'] },
  },
  bindsAsVolumes: {
    servers: 'binds-as-volumes',
    cells: 'binds-as-volumes',
    what: 'storing bind mounts in volumes',
    format: 5,
    fields: { revision: ['volumes.hostPath'] },
  },
  outsideWriters: {
    cells: 'outside-writers',
    what: 'checking for writers outside Skep',
    format: 1,
    fields: { presence: ['outsideWriters'] },
  },
  composeProjects: {
    servers: 'compose-projects',
    cells: 'compose-projects',
    what: 'migrating a Compose project through the agent',
    format: 6,
    fields: { event: ['type=compose.accessed'], application: ['apply.preferredHost'] },
  },
  anonymousVolumes: {
    servers: 'anonymous-volumes',
    cells: 'anonymous-volumes',
    what: 'tasks with their own anonymous volumes',
    format: 5,
    fields: {
      task: ['anonymousVolumes'],
      schedule: ['job.change.anonymousVolumes', 'job.task.anonymousVolumes'],
    },
  },
  // Without the field, a rollback chooses its revision as an older release does.
  taskRevisions: {
    what: 'skipping task deployments in a rollback',
    format: 1,
    fields: { application: ['history.isForTasks'] },
  },
  bootOrder: { servers: 'boot-order', what: 'applying depends_on after a reboot', format: 1 },
  // Without the fields, an update proceeds as it does in an older release.
  portAliases: {
    servers: 'port-aliases',
    cells: 'port-aliases',
    what: 'changing a port without downtime',
    format: 1,
    fields: { rollout: ['change.awaitedPorts', 'change.portAliases'] },
  },
  // An older server would deploy an application that Compose is running again.
  handBack: { servers: 'hand-back', what: 'recording a migration from Compose', format: 6 },
  httpCheckOptions: {
    servers: 'http-check-options',
    cells: 'http-check-options',
    what: 'HTTP checks with a Host header or status codes',
    format: 5,
    fields: {
      desired: httpCheckFields,
      definition: httpCheckFields,
      revision: httpCheckFields.map((field) => `services.lrp.${field}`),
    },
  },
} as const;
