/**
 * Builds the LRP that stands in for a real one in a rehearsal or staging copy. It gets only the fields that `serviceFields` marks for
 * copying, and those that are rewritten here.
 */

import { rightsOf } from '../../../model/container-rights.ts';
import { pickFields } from '../../../model/definition.ts';
import type { DesiredLrpSpec } from '../../../model/desired-lrp.ts';
import { isWithin, timeFiles } from '../../../model/host-mounts.ts';
import type { Mount } from '../../../model/mount.ts';
import { applicationZone, fullName, serviceNameSchema, serviceNames } from '../../../model/service.ts';
import { fieldsWith } from '../../../model/service-fields.ts';
import type { Sidecar } from '../../../model/sidecar.ts';
import { allLeaves, isLeaf, type Step } from '../../../model/step-tree.ts';
import { volumeMounts } from '../../../model/volume-use.ts';

/** Fields copied for both the main container and sidecars. */
const containerFields = fieldsWith({ rehearsal: 'copy', scope: 'container' });
const lrpFields = fieldsWith({ rehearsal: 'copy' });
const sidecarFields = ['name', 'imageDigest', 'after', 'waitsFor'] as const;
const placementFields = ['os', 'arch', 'tags', 'runtime', 'constraints'] as const;

const some = <T>(list: T[]): T[] | undefined => (list.length > 0 ? list : undefined);

export interface Copying {
  /** The copy's guid. */
  readonly guid: DesiredLrpSpec['guid'];
  readonly domain: string;
  readonly instances: number;
  /** Additional names that other services may use for the real service. */
  readonly aliases: readonly string[];
  /** Whether a volume of the real application is shared storage. */
  hasDriver(volume: string): boolean;
  /** True if the copy runs on different hosts, whose directories do not match the original's. */
  readonly isElsewhere?: boolean;
  /** Called with a description of each feature that the copy lacks, such as a bind mount. */
  lacks(what: string): void;
}

/** These directories contain sockets or devices, which stay usable through a read-only mount. */
const socketFolders = ['/run', '/var/run', '/tmp', '/dev', '/proc', '/sys', '/var/lib', '/var/snap'];

const mayHoldSocket = (source: string): boolean =>
  /\.sock(et)?$/.test(source) || socketFolders.some((one) => isWithin(source, one) || isWithin(one, source));

function mountOf(mount: Mount, everyCell: boolean, { hasDriver, isElsewhere, lacks }: Copying): Mount[] {
  if (mount.kind === 'volume' && !hasDriver(mount.volume)) {
    const own = pickFields(mount, ['kind', 'volume', 'each', 'noCopy', 'subpath', 'path', 'readOnly']);
    return [everyCell ? { ...own, each: true } : own];
  }
  if (mount.kind === 'volume') lacks(`volume ${mount.volume} at ${mount.path}, which is shared storage`);
  else if (
    timeFiles.includes(mount.source) ||
    (mount.readOnly === true && !isElsewhere && !mayHoldSocket(mount.source))
  )
    return [{ kind: 'host', source: mount.source, path: mount.path, readOnly: true }];
  else lacks(`the bind mount of ${mount.source} at ${mount.path}`);
  return [];
}

function containerOf(real: DesiredLrpSpec | Sidecar, everyCell: boolean, copying: Copying) {
  const isPlain = (asked: object): boolean => rightsOf({ privileged: false, ...asked }).length === 0;
  for (const { name } of rightsOf({ ...real, sidecars: undefined }).filter((one) => !one.isDockers))
    copying.lacks(real.privileged ? 'privileges' : `the ${name} privilege`);
  if ((real.gpus ?? real.devices) !== undefined) copying.lacks('its devices');
  return {
    ...pickFields(real, containerFields),
    privileged: false,
    // Drops the labels, because programs on the host, such as a proxy, act on them.
    labels: {},
    mounts: some((real.mounts ?? []).flatMap((mount) => mountOf(mount, everyCell, copying))),
    capAdd: some((real.capAdd ?? []).filter((one) => isPlain({ capAdd: [one] }))),
    sysctls: some((real.sysctls ?? []).filter((one) => isPlain({ sysctls: [one] }))),
    ulimits: some((real.ulimits ?? []).filter((one) => isPlain({ ulimits: [one] }))),
  };
}

/** Returns undefined if the step contains only uploads. */
function withoutUploads(step: Step | undefined): Step | undefined {
  if (step === undefined || isLeaf(step)) return step?.kind === 'upload' ? undefined : step;
  if ('action' in step) {
    const action = withoutUploads(step.action);
    return action && { ...step, action };
  }
  const actions = some(step.actions.flatMap((one) => withoutUploads(one) ?? []));
  return actions && { ...step, actions };
}

/** Exposes every port inside the copy and publishes none on a host. */
function exposedBy({ ports, fixedPorts, expose = [], service }: DesiredLrpSpec): DesiredLrpSpec['expose'] {
  const all = [
    ...expose,
    ...ports.map((port) => ({ port, protocol: 'tcp' as const })),
    ...[...fixedPorts, ...(service?.publish ?? [])].map(({ containerPort, protocol }) => ({
      port: containerPort,
      protocol: protocol ?? ('tcp' as const),
    })),
  ];
  return some([...new Map(all.map((one) => [`${one.port}/${one.protocol}`, one])).values()].slice(0, 256));
}

function namesOf(real: DesiredLrpSpec, { aliases }: Copying): NonNullable<DesiredLrpSpec['service']> {
  const all = new Set([...serviceNames(real), ...aliases]);
  const [name, ...more] = [...all].filter((one) => serviceNameSchema.safeParse(one).success);
  return {
    name,
    aliases: some(more.slice(0, 64)),
    ...pickFields(real.service ?? {}, ['nameInstances', 'dnsrr']),
  };
}

export function copyOf(real: DesiredLrpSpec, copying: Copying): DesiredLrpSpec {
  const { guid, domain, instances, lacks } = copying;
  const everyCell = real.everyCell === true;
  const kinds = new Set(allLeaves(real).map(({ kind }) => kind));
  if (kinds.has('upload')) lacks('its uploads');
  if (kinds.has('download')) lacks('downloads from outside the test copy');
  if (real.networks !== undefined) lacks('its shared networks');
  if (real.service?.mayReach !== undefined) lacks('access to other applications');
  const network =
    real.networkMode === 'none'
      ? { networkMode: real.networkMode }
      : { expose: exposedBy(real), service: { ...namesOf(real, copying), egress: [] } };
  return {
    ...containerOf(real, everyCell, copying),
    ...pickFields(real, lrpFields),
    ...network,
    guid,
    domain,
    instances,
    setup: withoutUploads(real.setup),
    main: withoutUploads(real.main),
    sidecars: real.sidecars?.map((one) => ({
      ...containerOf(one, everyCell, copying),
      ...pickFields(one, sidecarFields),
    })),
    placement: {
      ...pickFields(real.placement, placementFields),
      volumeDrivers: [],
      sticky: false,
      notWith: [],
    },
    // A copy never preempts a real instance, and can be preempted by one.
    priority: -1_000,
    ports: [],
    fixedPorts: [],
    routes: {},
    annotation: '',
  };
}

/** One instance is enough to test a version, unless each has its own volume. */
export function instancesOf(lrp: DesiredLrpSpec): number {
  if (lrp.everyCell === true) return 1;
  const wanted = lrp.autoscale ? Math.max(1, lrp.instances) : lrp.instances;
  return volumeMounts(lrp).some(({ each }) => each) ? wanted : Math.min(1, wanted);
}

/** Returns DNS names that contain the real application's name or are aliases on a shared network. */
export function otherNames(lrp: DesiredLrpSpec, application: string): string[] {
  const [zone, [name = '']] = [applicationZone(application), serviceNames(lrp)];
  const shared = lrp.networks?.flatMap(({ aliases = [] }) => aliases) ?? [];
  return [fullName(name, zone), `${zone}-${name}-1`, `${name}.${zone}_default`, ...shared];
}
