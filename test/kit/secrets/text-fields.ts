/**
 * Lists every text field in the route schemas, by whether viewers may read it. A new field must be added to one of the
 * two lists.
 */
import type { z } from 'zod';
import { applicationNameSchema } from '../../../src/model/application.ts';
import { cellIdSchema, domainNameSchema, processGuidSchema, taskGuidSchema } from '../../../src/model/ids.ts';
import { secretNameSchema } from '../../../src/model/secret.ts';
import { drawnIdSchema, volumeNameSchema } from '../../../src/model/volume.ts';
import { grantKinds } from '../../../src/wording/auth/grant-flags.ts';
import { allTargets, type Target } from '../../attack/targets.ts';

const words = (groups: Readonly<Record<string, string>>): string[] =>
  Object.entries(groups).flatMap(([group, text]) => text.split(/\s+/).map((field) => `${group}:${field}`));

/** Fields that can hold a password. `plant-passwords.ts` must put a marker into each. */
export const hiddenFields = words({
  work: `env.value logging.options.* setup main action.args entrypoint checks.path checks.args healthcheck.test
    readinessChecks.path readinessChecks.args completionCallbackUrl`,
  update: 'before',
  volume: 'driver.options.*',
  route: 'users.hash requestHeaders.value forwardAuth.path',
  backup: 'before after password passphrase s3.keyId s3.secret ssh.key',
  application: 'spec.secrets.base64 spec.middlewares.*.* spec.services.schedules.command',
  setSchedule: 'job.args',
  setSecret: 'base64',
  setRegistry: 'login.password',
  addRouteCertificate: 'key',
  setHttpsSettings: 'dns.variables.value',
  addAlertChannel: 'url to from',
  addSink: 'url tenant',
  setFollow: 'key token.user token.value',
  join: 'secret',
});

/** Names, addresses, public keys, and what docs/reference/security.md says that viewers see. */
export const shownFields = words({
  rebootHost: 'hostBoot',
  saveMigration: `project containers.id containers.name containers.service containers.imageId containers.restart
    containers.needsHealthy containers.mounts.source containers.mounts.dockerVolume containers.mounts.target
    containers.mounts.subpath containers.mounts.resolvedSource`,
  continueRecovery:
    'volumes.skipped volumes.backup.exclude volumes.backup.group volumes.backup.id volumes.backup.volume volumes.backup.writers.guid volumes.backup.writers.image volumes.backup.hostnames.service volumes.backup.hostnames.name',
  changeGrants: grantKinds.flatMap((kind) => [`add.${kind}`, `remove.${kind}`]).join(' '),
  work: `anonymousVolumes checks.host checks.statuses readinessChecks.host readinessChecks.statuses
    image action.dir action.user env.name secrets.path secrets.mode
    secrets.env secrets.ref files.path files.mode files.env files.ref mounts.subpath mounts.path
    mounts.source capAdd capDrop dockerDefaults.unsetEnv stopSignal ulimits.name sysctls.name sysctls.value hostname tmpfs.path
    tmpfs.options groupAdd securityOpt logging.driver networks.name networks.aliases innerNetworks
    domainname extraHosts.name extraHosts.address dns dnsSearch dnsOptions devices labels.*
    placement.os placement.arch
    placement.tags placement.runtime placement.volumeDrivers placement.spreadBy placement.constraints
    annotation sharedMounts service.name service.aliases service.publish.allowFrom service.egress.destinations routes.*
    sidecars.name sidecars.waitsFor sidecars.imageDigest resultFile watchImage.autoUpdate watchImage.timeZone`,
  update: 'zone message sharedMounts',
  setMeshHost: 'publicKey address endpoint',
  syncMesh: 'known report.trouble report.local report.peers.endpoint',
  cordonCell: 'reason',
  labelCell: 'set.* remove',
  drainCell: 'reason',
  updateSettings: 'serviceRange networks',
  setBackupPassphrase: 'lock.publicKey lock.salt',
  pruneImages: 'ids',
  removeImage: 'image',
  addRouteCertificate: 'certificate',
  setHttpsSettings: 'directory ca email acmeFor internalFor natAddresses dns.name dns.variables.name',
  setRegistry: 'login.username ca mirrors',
  addAddress: 'interface',
  addAlertChannel: 'ca',
  addSink: 'ca',
  setFollow: 'url branch paths envFiles profiles hostKeys ca',
  scanGitHost: 'url',
  approveFollow: 'commit basis',
  muteAlerts: 'target reason',
  unmuteAlerts: 'target',
  route: `name users.name removeUsers allowFrom requestHeaders.name responseHeaders.name
    responseHeaders.value host path redirect.to trustedProxies rewrite.from rewrite.to
    forwardAuth.headers`,
  removeRoute: 'name',
  checkRoute: 'name',
  listVolumeFiles: 'path',
  'socket:volumeDownload': 'path',
  setEdge: 'proxyFrom',
  backup: 'target schedule timeZone s3.region ssh.hostKeys backup exclude bindMounts.exclude',
  restoreDirectory: 'path to backup',
  planAppRestore: 'as backup route.host route.target.service',
  restoreAppData: 'as backup route.host route.target.service',
  deployRestoredApp: 'backup',
  // A check stores nothing.
  checkRequest: 'params query body',
  application: `spec.services.name spec.services.dependsOn.service spec.services.dialled.by
    spec.services.schedules.cron spec.services.schedules.timeZone
    spec.services.schedules.user spec.services.schedules.sidecar spec.externalNetworks spec.withoutRestartPolicy
    basis message only keep
    digests.* pendingImages`,
  volume: 'driver.name adopt hostPath fill.folder fill.digest',
  setSchedule: 'cron timeZone job.user job.sidecar',
  surveyEngines: 'volumes',
  setComposeContainers: 'containers.id containers.restart',
  pushComposeImage: 'imageId image',
  importSecret: 'container secret',
  takeOverVolume: 'copies',
  joinServer: 'server peerUrl',
  probePeers: 'peers',
  join: 'tokenId addresses request storeRequest mesh.publicKey mesh.endpoint mesh.routes',
  renewCertificate: 'addresses request storeRequest',
  returnHost: 'addresses request',
  enter: 'request',
  addUser: 'request',
  renewUser: 'request',
  'socket:push': 'image',
  'socket:volumeImport': 'cell container hostPath source',
  'socket:image': 'image',
});

/** These names appear throughout lists and messages. */
const names: readonly z.ZodType[] = [
  applicationNameSchema,
  cellIdSchema,
  domainNameSchema,
  drawnIdSchema,
  processGuidSchema,
  secretNameSchema,
  taskGuidSchema,
  volumeNameSchema,
];

/** Several routes take the same fields. The first pattern that matches gives their group. */
const groups: readonly (readonly [RegExp, string])[] = [
  [
    /^(desireLrp|updateLrp|desireTask):|^(plan|startUpdate|desireTaskLike):(change\.|(?=service\.|watchImage\.))|^\w+:spec\.services\.lrp\./,
    'work:',
  ],
  [/^setSchedule:job\.(change|task)\./, 'work:'],
  [/^(plan|startUpdate):/, 'update:'],
  [/^createVolume:|^\w+:spec\.volumes\./, 'volume:'],
  [/^(planAppRestore|restoreAppData):route\.(?=hash)/, 'route:users.'],
  [/^(add|change)Route:|^\w+:spec\.routes\./, 'route:'],
  [
    /^(setVolumeBackup|setDrill|(plan|set)ClusterBackup):|^setBackupPassphrase:(?=passphrase)|^(listVolumeBackups|restoreVolume|planVolumeRestore):(from\.(keys\.)?)?|^continueRecovery:volumes\.from\.(keys\.)?/,
    'backup:',
  ],
  [/^((plan|apply|prepare)Application|(plan|start)Rehearsal):/, 'application:'],
];

function fieldOf(route: string, path: readonly string[]): string {
  const text = `${route}:${path.join('.')}`;
  const [pattern = /^/, group = ''] = groups.find(([one]) => one.test(text)) ?? [];
  // The fields of a sidecar are those of the main container. src/server/applications/sidecars.test.ts hides passwords in them.
  return text.replace(pattern, group).replace(/^work:sidecars\.(?!name|imageDigest|waitsFor)/, 'work:');
}

type Place = readonly [path: readonly string[], value: unknown];

const withoutText = ['number', 'boolean', 'enum', 'literal', 'null', 'undefined', 'never', 'transform'];

/** Returns the text fields of a schema, each with its content in `value`. Unknown types are treated as text. */
function placesIn(schema: z.ZodType, value: unknown, path: readonly string[] = []): Place[] {
  const def = schema.def as unknown as Record<string, unknown> & { readonly type: string };
  if (names.includes(schema) || withoutText.includes(def.type)) return [];
  // Without a value it still walks the schema once.
  const parts: unknown[] = [undefined, ...Object.values(value ?? {})];
  const at = (name: string): z.ZodType[] => [def[name] ?? []].flat() as z.ZodType[];
  const shape = Object.entries((def['shape'] ?? {}) as Record<string, z.ZodType>);
  const inner: (readonly [z.ZodType, unknown, readonly string[]])[] = [
    ...shape.map(([name, one]) => [one, Object(value)[name], [...path, name]] as const),
    ...['valueType', 'catchall']
      .flatMap(at)
      .flatMap((one) => parts.map((part) => [one, part, [...path, '*']] as const)),
    ...['element', 'items', 'rest']
      .flatMap(at)
      .flatMap((one) => parts.map((part) => [one, part, path] as const)),
    ...['innerType', 'options', 'left', 'right'].flatMap(at).map((one) => [one, value, path] as const),
    // The cluster stores a pipe's output.
    ...at('out').map(
      (one) => [one.def.type === 'transform' ? (def['in'] as z.ZodType) : one, value, path] as const,
    ),
  ];
  if (inner.length === 0 && def.type !== 'object') return [[path, value]];
  return inner.flatMap(([one, part, below]) => placesIn(one, part, below));
}

interface Input {
  readonly body?: unknown;
  readonly query?: unknown;
}

/** Skips the queries of read-only routes, which are never stored. */
export function textsOf(
  { name, right, body, query }: Target,
  input: Input = {},
): (readonly [string, unknown])[] {
  return [
    ...(body ? placesIn(body, input.body) : []),
    ...(query && right !== 'read' ? placesIn(query, input.query) : []),
  ].map(([path, value]) => [fieldOf(name, path), value]);
}

export const allTextFields = (): string[] => [
  ...new Set(allTargets().flatMap((target) => textsOf(target).map(([field]) => field))),
];
