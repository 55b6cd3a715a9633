/**
 * Features that older releases do not support. Hosts advertise capabilities in `knows`, and cells use two more fields.
 *
 * Every new field or enum value in a stored record needs an entry here, or test/repo/stored-fields.test.ts fails.
 * 1. Add an entry with a new capability name, and list the field.
 * 2. Set `format` to the first unreleased format, so older releases leave records with the field untouched. Use
 * `format: 1` only if losing the field is harmless, as in a presence. Never change a released number.
 * 3. Call `refuseOlderHosts(state, capabilities.NAME)` before the first write, or check `hasOlderHost`.
 */

import { type CellPresence, newFields, serviceAddresses } from './cell.ts';
import { composeCapabilities } from './compose-capabilities.ts';
import { dataCapabilities } from './data-capabilities.ts';
import { format7, format7Hints } from './format-7.ts';
import { rolloutRecords } from './rollout.ts';
import { laterRouteFields } from './route.ts';
import { keptFailures } from './task.ts';
import { volumeRecords } from './volume.ts';

/**
 * The newest format that this release reads. Increment it for the first entry that needs a new format after a release.
 */
export const newestFormat = 7;
/** Maps each release that introduced a format to the previous format. Also listed in packaging/install/rollback.sh. */
export const formatBefore: ReadonlyMap<string, number> = new Map([
  ['0.2.0', 2],
  ['0.3.0', 3],
  ['0.4.0', 4],
  ['0.5.0', 5],
  ['0.6.0', 6],
]);

/** Added by a server to each presence it writes. API clients compare the values, so a new format adds a key. */
export const writerMarks = { writtenIn: 3, writerFormats: { 4: true, 5: true, 6: true, 7: true } } satisfies {
  writtenIn: 3;
  writerFormats: Record<4 | 5 | 6 | typeof newestFormat, true>;
};

export interface Capability {
  /** The capability that every server must advertise, if any. */
  readonly servers?: string;
  /** The capability that every cell must advertise, if any. */
  readonly cells?: string;
  /** Ends the sentence "… is running an older release that does not support". */
  readonly what: string;
  /** The format of a record that has one of `fields`. */
  readonly format: number;
  /**
   * Field paths by record kind, such as `{ volume: ['backup.label', 'job.kind=rename'] }`. Paths traverse arrays
   * implicitly and maps with `*`. The rules for formats 1 and 2 are in store/core/kinds.ts instead.
   */
  readonly fields?: Readonly<Record<string, readonly string[]>>;
}

export const capabilities = {
  // An older leader would revert every replacement.
  rollouts: { servers: rolloutRecords, what: 'restarts', format: 1 },
  keptFailures: { servers: keptFailures, what: 'keeping failed tasks', format: 1 },
  definitions: { servers: rolloutRecords, cells: newFields, what: 'updates', format: 2 },
  services: { cells: serviceAddresses, what: 'service networking', format: 2 },
  volumes: { servers: volumeRecords, cells: volumeRecords, what: 'volumes and mounts', format: 2 },
  // Older cells keep the old volume name with their copies, and will not start a volume empty if data exists under its
  // name.
  knownData: {
    servers: 'known-data',
    cells: 'known-data',
    what: 'starting a volume empty despite existing data',
    format: 3,
    fields: { volume: ['startsEmpty', 'backedUpAs'], event: ['type=volume.renamed'] },
  },
  dnsProviders: {
    servers: 'dns-providers',
    what: 'DNS providers',
    format: 3,
    fields: { httpsSettings: ['dnsProvider'] },
  },
  // Older cells assign a single owner to all files in a directory.
  directoryOwners: { cells: 'directory-owners', what: 'directories with multiple owners', format: 1 },
  dockerDefaults: {
    servers: 'docker-defaults',
    cells: 'docker-defaults',
    what: 'Docker\'s default capabilities and restart: "no"',
    format: 3,
    fields: {
      desired: ['dockerDefaults', 'noRestart'],
      definition: ['dockerDefaults', 'noRestart'],
      revision: ['services.lrp.dockerDefaults', 'services.lrp.noRestart'],
      task: ['dockerDefaults'],
    },
  },
  dockerRights: {
    what: "hosts with Docker's default capabilities",
    format: 1,
    fields: { presence: ['allowed.allowDockerRights'] },
  },
  // Losing the field only makes a job stricter.
  allowMissing: {
    what: 'restoring backups that have no data for an image VOLUME',
    format: 1,
    fields: { volume: ['job.allowMissing'] },
  },
  // The volume's home cell keeps reporting the field until another image starts.
  laterWriters: { what: 'tracking writes after a backup', format: 1, fields: { volume: ['laterWriters'] } },
  // Without the fields, a cell only compares the epochs of the active copy.
  restoredVolumes: {
    what: 'volumes that were used or renamed after a backup',
    format: 1,
    fields: { volume: ['restoredEpoch', 'laterWriters.sidecar'], discard: ['ifEpoch', 'ifNamed'] },
  },
  // Losing the fields only removes a warning from plans.
  dataGaps: { what: 'tracking data rollbacks', format: 1, fields: { volume: ['gaps', 'sets.gaps'] } },
  // The cell re-reports the field. Older cells rerun one-shot services that completed before a restore.
  oneShotRuns: {
    cells: 'one-shot-runs',
    what: 'run history for one-shot services',
    format: 1,
    fields: { presence: ['runs'] },
  },
  // The cell re-reports the field. Without it, a restored definition can start on data that a newer one has used.
  lastStarts: {
    servers: 'last-starts',
    what: 'service start history',
    format: 1,
    fields: { presence: ['lastStarts'] },
  },
  moreFound: {
    what: 'long lists of volume copies',
    format: 1,
    fields: { presence: ['volumeDisk.moreFound'] },
  },
  boundAddresses: {
    what: 'pinned container addresses',
    format: 1,
    fields: { presence: ['bindsAddresses'] },
  },
  // An older server cannot read a revision whose route has the port 0.
  imagePorts: { servers: 'image-ports', what: 'routes without a port', format: 1 },
  routeOptions: {
    servers: 'route-options',
    cells: 'route-options',
    what: 'routes with HTTP/2, trusted proxies, rewrites or forward auth',
    format: 3,
    fields: { route: laterRouteFields, revision: laterRouteFields.map((field) => `routes.${field}`) },
  },
  imageWatch: {
    servers: 'image-watch',
    cells: 'image-watch',
    what: 'automatic image updates',
    format: 3,
    fields: { desired: ['watchImage'], revision: ['services.lrp.watchImage'] },
  },
  // Format 1 is safe: if an older release drops the field, the next registry response restores it.
  highestTags: {
    what: 'notices about new major versions',
    format: 1,
    fields: { imageWatch: ['highestTag'] },
  },
  imagePrune: { cells: 'image-prune', what: 'skep image prune', format: 1 },
  logLimits: {
    servers: 'log-limits',
    cells: 'log-limits',
    what: 'log rate limits',
    format: 3,
    fields: {
      desired: ['logLinesPerSecond', 'logBytesPerSecond'],
      definition: ['logLinesPerSecond', 'logBytesPerSecond'],
      revision: ['services.lrp.logLinesPerSecond', 'services.lrp.logBytesPerSecond'],
    },
  },
  pathLogins: {
    servers: 'path-logins',
    cells: 'path-logins',
    what: 'per-path registry credentials',
    format: 1,
  },
  requestWait: {
    servers: 'request-wait',
    what: 'the setting requestWaitSeconds',
    format: 3,
    fields: { settings: ['requestWaitSeconds'] },
  },
  // An older leader would send no alerts.
  alerts: {
    servers: 'alerts',
    what: 'alerts',
    format: 3,
    fields: { event: ['type=alert.changed', 'type=alert.sent'] },
  },
  pushChannels: {
    servers: 'push-channels',
    what: 'Telegram and Gotify',
    format: 4,
    fields: { alertChannel: ['kind=telegram', 'kind=gotify'] },
  },
  ...dataCapabilities,
  // Older servers reject these users' certificates, and would let an image name they pushed resolve to another image.
  // Permissions come from the certificate, so dropping these fields grants no extra access.
  applicationUsers: {
    servers: 'application-users',
    what: 'application-scoped users',
    format: 1,
    fields: { certificate: ['limit', 'roles=deployer', 'roles=observer'], user: ['application'] },
  },
  // Without the fields, grants have the same scope as in older releases.
  resolvedGrants: {
    what: 'secret ownership and revoked grants',
    format: 1,
    fields: { secret: ['owner'], grants: ['revokedFolders'] },
  },
  // Older cells do not forward logs.
  sinks: {
    servers: 'sinks',
    cells: 'sinks',
    what: 'sinks',
    format: 3,
    fields: { event: ['type=sink.changed'] },
  },
  // An older leader would not deploy commits.
  follows: {
    servers: 'follows',
    what: 'deploying from Git',
    format: 3,
    fields: { event: ['type=follow.changed'] },
  },
  // Without the fields, the first commit waits for approval, the next sync rediscovers a tag, and `by` shows who set a
  // value.
  followedValues: {
    what: 'deploying from Git tags',
    format: 1,
    fields: {
      follow: ['isTag', 'approvesFirst', 'head.isHarmless', 'staleVolumes'],
      secret: ['versions.origin'],
    },
  },
  // The revision's message also includes the commit.
  commits: {
    what: 'recording the commit of a revision',
    format: 1,
    fields: { application: ['history.commit'] },
  },
  droppedEvents: {
    servers: 'dropped-events',
    what: 'marking gaps in the event log',
    format: 3,
    fields: { event: ['type=events.dropped'] },
  },
  readinessEvents: {
    servers: 'readiness-events',
    what: 'readiness events',
    format: 3,
    fields: { event: ['type=instance.ready', 'type=instance.unready'] },
  },
  likeTasks: {
    servers: 'like-tasks',
    cells: 'like-tasks',
    what: "tasks that read standard input or use a service's network rules",
    format: 3,
    fields: { task: ['service', 'interactive'] },
  },
  // An older leader would leave a rebooted host drained.
  upkeep: {
    servers: 'upkeep',
    what: 'skep host reboot and skep host rm',
    format: 3,
    fields: { event: ['type=cell.rebooting'] },
  },
  // The server rewrites the field if it is dropped.
  settledSerials: {
    servers: 'settled-serials',
    what: 'restarts after a certificate revocation',
    format: 1,
    fields: { server: ['settledSerials'] },
  },
  // Without the fields, the drain is treated as a regular drain.
  reboots: {
    cells: 'reboots',
    what: 'reboots',
    format: 1,
    fields: { presence: ['hostBoot'], cellSpec: ['drain.upkeep'] },
  },
  // An older cell would let a copy reach the real services.
  rehearsals: {
    servers: 'rehearsals',
    cells: 'rehearsals',
    what: 'rehearsals',
    format: 3,
    fields: {
      desired: ['rehearsal', 'watchImage.rehearse'],
      revision: ['services.lrp.watchImage.rehearse'],
      volume: ['drill', 'lastDrill'],
      event: ['type=rehearsal.started', 'type=rehearsal.ended'],
    },
  },
  copyForward: { cells: 'copy-forward', what: 'skep cp and skep forward', format: 1 },
  logSearch: { cells: 'log-search', what: 'searching stored logs', format: 1 },
  // An older leader would delete the task without sending its callback.
  callbacks: {
    servers: 'callbacks',
    cells: 'callbacks',
    what: 'task callbacks',
    format: 3,
    fields: {
      task: ['completionCallbackUrl', 'callbackError', 'callbackGaveUpAt'],
      event: ['type=task.callback'],
    },
  },
  // Only mesh hosts report these fields, and older releases cannot join a mesh.
  outerAddresses: {
    what: 'public IPs for hosts',
    format: 1,
    fields: { presence: ['outerAddress'], actual: ['netInfo.outerAddress'] },
  },
  requestIds: { what: 'request IDs', format: 1, fields: { event: ['requestId'] } },
  provedCopies: { cells: 'proved-copies', what: 'verifying the contents of volume copies', format: 1 },
  wholePresence: {
    servers: 'format-3',
    what: 'extended host reports',
    format: 1,
    fields: { presence: ['writtenIn', 'alsoKnows', 'capabilities', 'writerFormats'] },
  },
  // A cell reports both fields again when an older server has dropped them.
  imageData: {
    cells: 'image-data',
    what: "keeping data in an image's VOLUME",
    format: 1,
    fields: { actual: ['imageData'], presence: ['keptData'] },
  },
  // Without the field, an older leader protects the directory as if it belonged to the main container.
  sidecarData: {
    what: 'VOLUME paths in sidecars',
    format: 1,
    fields: { actual: ['imageData.folders.sidecar'] },
  },
  // Without the field, the old name gets an empty volume, as in older releases.
  earlierNames: { what: 'volume rename history', format: 1, fields: { volume: ['earlierNames'] } },
  schedules: {
    servers: 'schedules',
    what: 'schedules',
    format: 3,
    fields: {
      task: ['schedule', 'timeLimitMs'],
      revision: ['services.schedules'],
      event: ['type=schedule.changed', 'type=schedule.started', 'type=schedule.failed'],
    },
  },
  sidecars: {
    servers: 'sidecars',
    cells: 'sidecars',
    what: 'sidecars',
    format: 3,
    fields: { desired: ['sidecars'], definition: ['sidecars'], revision: ['services.lrp.sidecars'] },
  },
  // The human-readable reason also identifies the sidecar.
  sidecarCrashes: {
    what: 'sidecar crash details',
    format: 1,
    fields: { actual: ['crashCause.sidecar'], task: ['crashCause.sidecar'] },
  },
  // Older servers still accept certificates that are not in the list.
  restoredUsers: {
    what: 'tracking users across a restore',
    format: 1,
    fields: { restored: ['userSerials'] },
  },
  // The cell re-reports the field if it is dropped.
  endedSidecars: { what: 'completed sidecars', format: 1, fields: { actual: ['endedSidecars'] } },
  stepCrashes: {
    what: 'out-of-memory details for steps',
    format: 1,
    fields: { actual: ['crashCause.step'], task: ['crashCause.step'] },
  },
  // An older cell would run the command without its steps.
  steps: {
    servers: 'steps',
    cells: 'steps',
    what: 'setup, download, upload and other steps',
    format: 3,
    fields: {
      desired: ['setup', 'main'],
      definition: ['setup', 'main'],
      revision: ['services.lrp.setup', 'services.lrp.main'],
      task: ['setup', 'main'],
    },
  },
  // Only advertised by cells with a static busybox.
  stepTools: { cells: 'step-tools', what: 'running steps', format: 1, fields: { presence: ['steps'] } },
  // A required tag stops an older leader from scheduling on these cells.
  isolation: {
    what: 'rootless hosts and user namespace remapping',
    format: 1,
    fields: { presence: ['rootless', 'remappedTo'] },
  },
  // Without the fields, an old instance stops before its cell has the new image.
  preparations: {
    servers: 'preparations',
    cells: 'preparations',
    what: 'preparing a replacement before the old instance stops',
    format: 1,
    fields: { rollout: ['turns.preparation'], actual: ['preparation'], definition: ['failed.neverRan'] },
  },
  // An older server would request the snapshot anyway.
  waivedSnapshots: {
    servers: 'waived-snapshots',
    what: 'updates without a snapshot',
    format: 4,
    fields: { desired: ['noSnapshotFor'], application: ['apply.noSnapshot'] },
  },
  // Without the field, the retry happens sooner. The failure message also includes the estimate.
  declinedPauses: {
    what: 'pause estimates',
    format: 1,
    fields: { volume: ['standby.failed.expectedMs'] },
  },
  ...composeCapabilities,
  hostInspection: { cells: 'host-inspection', what: 'listing disk usage and processes', format: 1 },
  portTries: { cells: 'port-tries', what: 'port probes', format: 1 },
  // An older cell would ignore the options.
  execOptions: { cells: 'exec-options', what: '-e and -w for skep exec', format: 1 },
  // An older cell would start a new container for the job.
  tasksInside: {
    cells: 'tasks-inside',
    what: 'running jobs inside an existing instance',
    format: 3,
    fields: { task: ['inside'] },
  },
  format7,
  format7Hints,
} as const satisfies Record<string, Capability>;

export const allCapabilities: readonly Capability[] = Object.values(capabilities);

/** Returns the capabilities that this release's servers or cells advertise. */
export const wordsOf = (hosts: 'servers' | 'cells'): string[] => [
  ...new Set(allCapabilities.flatMap((capability) => capability[hosts] ?? [])),
];

/**
 * API clients compare a cell's two lists, so they are frozen at releases 0.1.0 and 0.2.0. New capabilities go in the
 * map.
 */
const firstWords: readonly string[] = [newFields, serviceAddresses, volumeRecords];
const secondWords =
  `known-data directory-owners docker-defaults route-options image-watch log-limits path-logins sinks
  like-tasks reboots rehearsals copy-forward log-search callbacks proved-copies image-data sidecars steps step-tools
  exec-options tasks-inside`.split(/\s+/);

export type CellWords = Pick<CellPresence, 'knows' | 'alsoKnows' | 'capabilities'>;

/** Returns the presence fields that advertise these capabilities. */
export function cellWords(words: readonly string[]): CellWords {
  const later = words.filter((word) => !firstWords.includes(word) && !secondWords.includes(word));
  return {
    knows: words.filter((word) => firstWords.includes(word)),
    alsoKnows: words.filter((word) => secondWords.includes(word)),
    capabilities: Object.fromEntries(later.map((word) => [word, true])),
  };
}

/** True if the cell advertises the capability, or no cell support is needed. Older servers may drop newer entries. */
export const cellKnows = (cell: CellWords | undefined, { cells: word }: Capability): boolean =>
  word === undefined ||
  cell?.capabilities?.[word] === true ||
  cell?.knows?.includes(word) === true ||
  cell?.alsoKnows?.includes(word) === true;
