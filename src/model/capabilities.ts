/**
 * What later releases know and earlier ones do not. Hosts say their words in `knows`, and cells in two more fields.
 *
 * A new field or enum value of a stored record needs a row here; test/repo/stored-fields.test.ts fails without one.
 * 1. Add a row with a new word, and list the field.
 * 2. Write the number of the first format that is not released. Older releases then leave each record alone that has
 *    the field. Only a field that does no harm when it is lost, such as one of a presence, keeps `format: 1`.
 *    A released number never changes.
 * 3. Call `refuseOlderHosts(state, capabilities.NAME)` before the first write, or ask `hasOlderHost`.
 */

import { type CellPresence, newFields, serviceAddresses } from './cell.ts';
import { composeCapabilities } from './compose-capabilities.ts';
import { dataCapabilities } from './data-capabilities.ts';
import { rolloutRecords } from './rollout.ts';
import { laterRouteFields } from './route.ts';
import { keptFailures } from './task.ts';
import { volumeRecords } from './volume.ts';

/** This release reads all formats up to this one. The first row with a format after a release raises it. */
export const newestFormat = 6;
/** The releases that brought a format, with the newest one before it. packaging/install/rollback.sh names them too. */
export const formatBefore: ReadonlyMap<string, number> = new Map([
  ['0.2.0', 2],
  ['0.3.0', 3],
  ['0.4.0', 4],
  ['0.5.0', 5],
]);

/** What a server says of itself in each presence that it writes. Programs compare the values, so a new format adds a key. */
export const writerMarks = { writtenIn: 3, writerFormats: { 4: true, 5: true, 6: true } } satisfies {
  writtenIn: 3;
  writerFormats: Record<4 | 5 | typeof newestFormat, true>;
};

export interface Capability {
  /** The word that each server must know. Absent: servers need none. */
  readonly servers?: string;
  /** The word that each cell must know. Absent: cells need none. */
  readonly cells?: string;
  /** Ends the sentence "… is running an older release that does not support". */
  readonly what: string;
  /** The format of a record that has one of `fields`. */
  readonly format: number;
  /**
   * By the kind of record, such as `{ volume: ['backup.label', 'job.kind=rename'] }`. A path goes through lists without
   * a sign, and through maps with `*`. Formats 1 and 2 list none: store/core/kinds.ts has their rules.
   */
  readonly fields?: Readonly<Record<string, readonly string[]>>;
}

export const capabilities = {
  // As the leader, an older server would take every replacement back.
  rollouts: { servers: rolloutRecords, what: 'restarts', format: 1 },
  keptFailures: { servers: keptFailures, what: 'keeping failed tasks', format: 1 },
  definitions: { servers: rolloutRecords, cells: newFields, what: 'updates', format: 2 },
  services: { cells: serviceAddresses, what: 'service networking', format: 2 },
  volumes: { servers: volumeRecords, cells: volumeRecords, what: 'volumes and mounts', format: 2 },
  // An older cell keeps the old name beside its sets, and does not start empty beside data of the name.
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
  // An older cell gives the files of a directory to one owner.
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
  // Without the field a job only refuses more.
  allowMissing: {
    what: 'restoring backups that have no data for an image VOLUME',
    format: 1,
    fields: { volume: ['job.allowMissing'] },
  },
  // The home reports them again until another image has started.
  laterWriters: { what: 'tracking writes after a backup', format: 1, fields: { volume: ['laterWriters'] } },
  // Without the fields, a cell compares only the epochs of the active copy, as before.
  restoredVolumes: {
    what: 'volumes that were used or renamed after a backup',
    format: 1,
    fields: { volume: ['restoredEpoch', 'laterWriters.sidecar'], discard: ['ifEpoch', 'ifNamed'] },
  },
  // Without the fields, a plan lacks a warning.
  dataGaps: { what: 'tracking data rollbacks', format: 1, fields: { volume: ['gaps', 'sets.gaps'] } },
  // The cell reports them again. An older cell starts what has completed before a restore.
  oneShotRuns: {
    cells: 'one-shot-runs',
    what: 'run history for one-shot services',
    format: 1,
    fields: { presence: ['runs'] },
  },
  // The cell reports them again. Without them, a restored definition starts on data that a later one has used.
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
  // The next answer of the registry has it again.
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
  // As the leader, an older server would send nothing.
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
  // An older server refuses their certificates, and would let a name that they have pushed mean another image.
  // The certificate decides the rights, so an older release that drops these fields widens none.
  applicationUsers: {
    servers: 'application-users',
    what: 'application-scoped users',
    format: 1,
    fields: { certificate: ['limit', 'roles=deployer', 'roles=observer'], user: ['application'] },
  },
  // Without the fields, grants reach as far as they do in an older release.
  resolvedGrants: {
    what: 'secret ownership and revoked grants',
    format: 1,
    fields: { secret: ['owner'], grants: ['revokedFolders'] },
  },
  // An older cell sends no lines.
  sinks: {
    servers: 'sinks',
    cells: 'sinks',
    what: 'sinks',
    format: 3,
    fields: { event: ['type=sink.changed'] },
  },
  // As the leader, an older server would apply no commit.
  follows: {
    servers: 'follows',
    what: 'deploying from Git',
    format: 3,
    fields: { event: ['type=follow.changed'] },
  },
  // Without the fields a first commit waits, a tag is found again by the next sync, and `by` tells who gave a value.
  followedValues: {
    what: 'deploying from Git tags',
    format: 1,
    fields: {
      follow: ['isTag', 'approvesFirst', 'head.isHarmless', 'staleVolumes'],
      secret: ['versions.origin'],
    },
  },
  // The message of the revision names the commit too.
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
  // As the leader, an older server would leave a rebooted host drained.
  upkeep: {
    servers: 'upkeep',
    what: 'skep host reboot and skep host rm',
    format: 3,
    fields: { event: ['type=cell.rebooting'] },
  },
  // The server writes them again.
  settledSerials: {
    servers: 'settled-serials',
    what: 'restarts after a certificate revocation',
    format: 1,
    fields: { server: ['settledSerials'] },
  },
  // Without the fields a drain is an ordinary one.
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
  // As the leader, an older server would delete the task without a word.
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
  // Only hosts of a mesh report them, and no older release joins one.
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
  // Without the field an older leader guards the directory as one of the main container.
  sidecarData: {
    what: 'VOLUME paths in sidecars',
    format: 1,
    fields: { actual: ['imageData.folders.sidecar'] },
  },
  // Without the field the old name gets an empty volume, as it does under that release.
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
  // The sentence beside the cause names the sidecar too.
  sidecarCrashes: {
    what: 'sidecar crash details',
    format: 1,
    fields: { actual: ['crashCause.sidecar'], task: ['crashCause.sidecar'] },
  },
  // An older server lets the other certificates in, as it did before.
  restoredUsers: {
    what: 'tracking users across a restore',
    format: 1,
    fields: { restored: ['userSerials'] },
  },
  // The cell reports them again.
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
  // Only a cell with a static busybox says the word.
  stepTools: { cells: 'step-tools', what: 'running steps', format: 1, fields: { presence: ['steps'] } },
  // A required tag keeps an older leader away from such a cell.
  isolation: {
    what: 'rootless hosts and user namespace remapping',
    format: 1,
    fields: { presence: ['rootless', 'remappedTo'] },
  },
  // Without them, an old instance stops before its cell has the new image.
  preparations: {
    servers: 'preparations',
    cells: 'preparations',
    what: 'preparing a replacement before the old instance stops',
    format: 1,
    fields: { rollout: ['turns.preparation'], actual: ['preparation'], definition: ['failed.neverRan'] },
  },
  // An older server would ask the cell for the snapshot all the same.
  waivedSnapshots: {
    servers: 'waived-snapshots',
    what: 'updates without a snapshot',
    format: 4,
    fields: { desired: ['noSnapshotFor'], application: ['apply.noSnapshot'] },
  },
  // Without the field the next try comes sooner. The text of the failure has the figure too.
  declinedPauses: {
    what: 'pause estimates',
    format: 1,
    fields: { volume: ['standby.failed.expectedMs'] },
  },
  ...composeCapabilities,
  hostInspection: { cells: 'host-inspection', what: 'listing disk usage and processes', format: 1 },
  portTries: { cells: 'port-tries', what: 'port probes', format: 1 },
  // An older cell would run the command without them.
  execOptions: { cells: 'exec-options', what: '-e and -w for skep exec', format: 1 },
  // An older cell would start a container for it.
  tasksInside: {
    cells: 'tasks-inside',
    what: 'running jobs inside an existing instance',
    format: 3,
    fields: { task: ['inside'] },
  },
} as const satisfies Record<string, Capability>;

export const allCapabilities: readonly Capability[] = Object.values(capabilities);

/** What a server or a cell of this release knows. */
export const wordsOf = (hosts: 'servers' | 'cells'): string[] => [
  ...new Set(allCapabilities.flatMap((capability) => capability[hosts] ?? [])),
];

/** Programs compare the two lists of a cell, so they keep the words of releases 0.1.0 and 0.2.0. Only the map grows. */
const firstWords: readonly string[] = [newFields, serviceAddresses, volumeRecords];
const secondWords =
  `known-data directory-owners docker-defaults route-options image-watch log-limits path-logins sinks
  like-tasks reboots rehearsals copy-forward log-search callbacks proved-copies image-data sidecars steps step-tools
  exec-options tasks-inside`.split(/\s+/);

export type CellWords = Pick<CellPresence, 'knows' | 'alsoKnows' | 'capabilities'>;

/** The fields of a presence that say these words. */
export function cellWords(words: readonly string[]): CellWords {
  const later = words.filter((word) => !firstWords.includes(word) && !secondWords.includes(word));
  return {
    knows: words.filter((word) => firstWords.includes(word)),
    alsoKnows: words.filter((word) => secondWords.includes(word)),
    capabilities: Object.fromEntries(later.map((word) => [word, true])),
  };
}

/** False for a cell that is away, and while an older server has dropped its later words. */
export const cellKnows = (cell: CellWords | undefined, { cells: word }: Capability): boolean =>
  word === undefined ||
  cell?.capabilities?.[word] === true ||
  cell?.knows?.includes(word) === true ||
  cell?.alsoKnows?.includes(word) === true;
