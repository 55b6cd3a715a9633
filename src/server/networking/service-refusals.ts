/** Rejects an LRP's unavailable names and ports. */

import { dnsLimits, isInDns, sharedName } from '../../api/volumes/name-clashes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { chosenPorts, isChosen, whyReserved } from '../../model/reserved-ports.ts';
import {
  applicationZone,
  hasPorts,
  needsAddress,
  type ServiceSettings,
  serviceNames,
} from '../../model/service.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { refuseRoutedPorts } from '../routes/ports.ts';
import type { Unique } from '../write.ts';

export type Reached = Pick<
  DesiredLrp,
  'guid' | 'domain' | 'fixedPorts' | 'expose' | 'service' | 'ports' | 'networkMode' | 'networks'
>;

/** Throws if an LRP's names or ports are invalid or already in use. */
export function refuseReached(state: ClusterState, lrp: Reached): void {
  refuseTwice(lrp);
  refuseContradiction(lrp);
  refuseRoutedPorts(state, lrp);

  // An older release may have accepted a port that is reserved now. That must not block other changes.
  const before = state.desired.get(lrp.guid)?.value;
  for (const { hostPort, hostOnly } of lrp.service?.publish ?? []) {
    const isNew = !before?.service?.publish?.some(
      (old) => old.hostPort === hostPort && old.hostOnly === hostOnly,
    );
    if (isNew) refuseReserved(hostPort, hostOnly);
  }

  const mayNest = needsAddress(lrp) && (lrp.domain.includes('.') || lrp.service?.nameInstances === true);
  if (portsOf(lrp).length === 0 && chosenNames(lrp.service).length === 0 && !mayNest) return;
  const names = chosenNames(lrp.service).filter((name) => !chosenNames(before?.service).includes(name));
  refuseOutsideDns(lrp, names);
  for (const { value: other } of state.desired.values()) {
    if (other.guid === lrp.guid || other.removedAt !== undefined) continue;
    if (other.service !== undefined || other.fixedPorts.length > 0) refusePorts(lrp, other);
    const isService = other.service !== undefined || hasPorts(other) || state.services.has(other.guid);
    if (isService && names.length > 0) refuseNames(lrp, names, other);
    if (isService) refuseSharedName(lrp, before, other);
  }
}

/** Locks for `write`, so that two servers cannot assign the same name or port concurrently. */
export const uniquesOf = (lrp: WithPorts): Unique[] =>
  [...portsOf(lrp).map(({ name }) => name), ...chosenNames(lrp.service)].map((unique) => ({ unique }));

interface WithPorts {
  readonly service?: Reached['service'];
  readonly fixedPorts?: Reached['fixedPorts'] | undefined;
}

interface HostPort {
  /** `8080/tcp`. */
  readonly name: string;
  readonly hostPort: number;
  /** True if bound on every host, rather than only where an instance runs. */
  readonly isPublished: boolean;
}

const portsOf = ({ service, fixedPorts = [] }: WithPorts): HostPort[] => [
  ...(service?.publish ?? []).map(({ hostPort, protocol }) => ({
    name: `${hostPort}/${protocol}`,
    hostPort,
    isPublished: true,
  })),
  ...fixedPorts.map(({ hostPort, protocol }) => ({
    name: `${hostPort}/${protocol ?? 'tcp'}`,
    hostPort,
    isPublished: false,
  })),
];

const chosenNames = ({ name, aliases = [] }: ServiceSettings = {}): string[] =>
  name === undefined ? aliases : [name, ...aliases];

function refuseTwice(lrp: Reached): void {
  const host = repeated(portsOf(lrp).map(({ name }) => name));
  if (host !== undefined) throw twice(`host port ${host}`, 'service.publish');
  const exposed = repeated((lrp.expose ?? []).map(({ port, protocol }) => `${port}/${protocol}`));
  if (exposed !== undefined) throw twice(`exposed port ${exposed}`, 'expose');
}

function refuseContradiction(lrp: Reached): void {
  const { networkMode, service, fixedPorts } = lrp;
  const refuse = (field: string, message: string, hint: string): never => {
    throw new SkepError('InvalidRequest', message, { field, hint });
  };
  if (service?.dnsrr === true && service.nameInstances !== true)
    refuse(
      'service.dnsrr',
      'DNS round-robin (dnsrr) requires an IP address for each instance',
      'also set service.nameInstances',
    );
  if (networkMode === 'none' && (hasPorts(lrp) || lrp.networks !== undefined))
    refuse(
      'networkMode',
      'a container without networking cannot have ports or shared networks',
      'remove them',
    );
  if (networkMode !== 'host') return;
  if (service?.egress !== undefined)
    refuse(
      'service.egress',
      'cannot restrict outbound traffic for a container that uses host networking',
      'remove either egress or networkMode',
    );
  const moved = fixedPorts.find(({ containerPort, hostPort }) => containerPort !== hostPort);
  if (moved !== undefined)
    refuse(
      'fixedPorts',
      `cannot map port ${moved.containerPort} to ${moved.hostPort} with host networking`,
      'configure the container to listen on the host port',
    );
}

const repeated = (names: readonly string[]): string | undefined =>
  names.find((name, place) => names.indexOf(name) !== place);

const twice = (what: string, field: string): SkepError =>
  new SkepError('InvalidRequest', `${what} is specified twice`, { field, hint: 'remove the duplicate' });

function refuseReserved(port: number, hostOnly?: boolean): void {
  const why = whyReserved(port, hostOnly);
  if (why === undefined) return;
  throw new SkepError('InvalidRequest', `cannot publish port ${port}: ${why}`, {
    field: 'service.publish',
    hint: isChosen(port)
      ? `publish a port below ${chosenPorts.from}`
      : 'choose a different host port, such as 8080',
  });
}

function refusePorts(lrp: Reached, other: DesiredLrp): void {
  const theirs = portsOf(other);
  for (const { name, hostPort, isPublished } of portsOf(lrp)) {
    const taken = theirs.find((port) => port.name === name && (port.isPublished || isPublished));
    if (taken === undefined) continue;
    const how = taken.isPublished ? 'publishes it' : 'uses it as a host port';
    const message = `port ${hostPort} is already in use: ${other.guid} ${how}`;
    const hint = `choose another port, or change ${other.guid} first`;
    throw new SkepError('ResourceExists', message, { field: 'service.publish', hint });
  }
}

/** Also checks names derived from the other LRP's guid, since its clients would reach the wrong service. */
function refuseNames(lrp: Reached, names: readonly string[], other: DesiredLrp): void {
  if (applicationZone(lrp.domain) !== applicationZone(other.domain)) return;
  const name = serviceNames(other).find((one) => names.includes(one));
  if (name === undefined) return;
  const message = `the name "${name}" is already in use by ${other.guid} in application ${other.domain}`;
  const hint = 'choose a different name, or move the service to another application';
  throw new SkepError('ResourceExists', message, { field: 'service.name', hint });
}

function refuseOutsideDns(lrp: Reached, names: readonly string[]): void {
  const name = names.find((one) => !isInDns(one, lrp));
  if (name === undefined) return;
  throw new SkepError(
    'InvalidRequest',
    `"${name}" in application ${lrp.domain} is not a valid DNS name: ${dnsLimits}`,
    {
      field: 'service.name',
      hint: 'choose a shorter name for the application or the service',
    },
  );
}

/** Allows existing conflicts, which an earlier release accepted, so those LRPs can still be updated. */
function refuseSharedName(lrp: Reached, before: DesiredLrp | undefined, other: DesiredLrp): void {
  const name = sharedName(lrp, other);
  if (name === undefined || (before && needsAddress(before) && sharedName(before, other) === name)) return;
  throw new SkepError(
    'ResourceExists',
    `${name} is already in use by ${other.guid} in application ${other.domain}`,
    {
      field: 'service.name',
      hint: 'choose a different name, or move the service to another application',
    },
  );
}
