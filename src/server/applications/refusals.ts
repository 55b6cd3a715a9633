/** Rejects an application whose spec is invalid, or whose names, ports or routes belong to others. */

import { areNested } from '../../api/volumes/name-clashes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type ApplicationSpec, specProblem } from '../../model/application.ts';
import { applicationLimits } from '../../model/application-names.ts';
import type { Application } from '../../model/application-record.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { routeName } from '../../model/route.ts';
import { secretText } from '../../model/secret-use.ts';
import { applicationZone } from '../../model/service.ts';
import { hasMounts } from '../../model/volume-use.ts';
import { utf8Length } from '../../model/workload.ts';
import { applicationKey, desiredKey } from '../../store/core/keys.ts';
import { knownNetworks } from '../../store/core/networks.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import { targetsText } from '../../wording/routes/route-text.ts';
import { isOwnRoute } from '../records/applications.ts';
import type { ComparedSecret } from './secrets.ts';

export function refuseForm(state: ClusterState, name: string, spec: ApplicationSpec): void {
  const problem =
    spec.name === name
      ? specProblem(spec)
      : `the URL path specifies ${name}, but the request body specifies ${spec.name}`;
  if (problem !== undefined) throw new SkepError('InvalidRequest', problem, { field: 'spec' });
  if (state.rehearsals.has(name))
    throw taken(`the name ${name} is already in use by a rehearsal`, 'choose another name');
  const bytes = utf8Length(JSON.stringify({ ...spec, secrets: [] }));
  if (bytes > applicationLimits.specBytes) {
    const message = `${name} is ${bytes} bytes excluding secrets and files (the limit is ${applicationLimits.specBytes})`;
    throw new SkepError('TooLarge', message, { hint: 'split the Compose file into several applications' });
  }
  const unreadable = [applicationKey(name), ...spec.services.map(({ lrp }) => desiredKey(lrp.guid))].find(
    (key) => state.corrupt.has(key),
  );
  if (unreadable !== undefined)
    throw new SkepError('Internal', `cannot read record ${unreadable}`, {
      hint: "run 'skep status' for details",
    });
}

const taken = (message: string, hint: string): SkepError =>
  new SkepError('ResourceExists', message, { hint });

/** @param guids the application's current and planned LRPs */
export function refuseOwned(state: ClusterState, spec: ApplicationSpec, guids: ReadonlySet<string>): void {
  const own = state.applications.get(spec.name)?.value;
  const wantedLrps = new Set<string>(spec.services.map(({ lrp }) => lrp.guid));
  const wantedRoutes = new Set(spec.routes.map(routeName));
  for (const other of othersThan(state, spec.name)) {
    const guid = other.services.find((one) => wantedLrps.has(one.guid))?.guid;
    if (guid) throw taken(`service ${guid} belongs to application ${other.name}`, 'rename the service');
    const route = other.routes.find((one) => wantedRoutes.has(one));
    if (route)
      throw taken(
        `route ${route} belongs to application ${other.name}`,
        "remove it from the other application's Compose file and redeploy that application first",
      );
  }
  for (const { name, lrp } of spec.services) {
    const other = state.desired.get(lrp.guid)?.value;
    if (other === undefined || other.removedAt !== undefined) continue;
    if (other.domain === spec.name && own?.services.some(({ guid }) => guid === lrp.guid)) continue;
    throw taken(
      `service ${name} would be named ${lrp.guid}, but a service with that name already exists outside ${spec.name}`,
      `choose another name, or remove the existing service first: skep rm ${lrp.guid}`,
    );
  }
  for (const name of wantedRoutes) {
    const route = state.edge.routes.get(name)?.value;
    if (route === undefined || isOwnRoute(route, own?.routes.includes(name) === true, guids)) continue;
    throw taken(
      `route ${name} is already in use: it routes to ${targetsText(route)}`,
      `to remove the existing route: skep route rm ${name}`,
    );
  }
}

const othersThan = ({ applications }: ClusterState, name: string): Application[] =>
  [...applications.values()].flatMap(({ value }) => (value.name === name ? [] : [value]));

export function refuseUnknownNetworks(state: ClusterState, { externalNetworks }: ApplicationSpec): void {
  const known = externalNetworks.length === 0 ? [] : knownNetworks(state);
  const name = externalNetworks.find((one) => !known.includes(one));
  if (name === undefined) return;
  const named = [...(state.settings?.value.networks ?? []), name].join(',');
  throw new SkepError('ResourceNotFound', `network ${name} is declared as external, but was not found`, {
    field: `spec.externalNetworks.${externalNetworks.indexOf(name)}`,
    hint: `deploy the application that defines the network first, or create the network: skep settings networks=${named}`,
  });
}

/** An application may only change secrets that it created. */
export function refuseOwnedSecrets(
  state: ClusterState,
  name: string,
  compared: Iterable<ComparedSecret>,
): void {
  const ownerOf = new Map(
    [...state.applications.values()].flatMap(({ value }) =>
      value.secrets.map((one) => [secretText(one), value.name]),
    ),
  );
  for (const secret of compared) {
    const owner = ownerOf.get(secretText(secret));
    if (!secret.isGiven || owner === name) continue;
    const hint = 'use a different name, or declare it as external';
    if (owner !== undefined) throw taken(`${secretText(secret)} belongs to application ${owner}`, hint);
    if (secret.change?.isFirst === false) {
      throw taken(
        `${secretText(secret)} already exists with a different value, and was not created by ${name}`,
        `${hint}, or remove it first: skep ${secret.kind} rm ${secret.name}`,
      );
    }
  }
}

/**
 * Other owners' LRPs whose names, ports or storage could conflict with the application's. Filtering once keeps the
 * check for each service cheap.
 */
export function rivalsOf(
  state: ClusterState,
  name: string,
  guids: ReadonlySet<string>,
): Map<ProcessGuid, Versioned<DesiredLrp>> {
  const rivals = new Map<ProcessGuid, Versioned<DesiredLrp>>();
  for (const [guid, record] of state.desired) {
    const { domain, service, fixedPorts, networks } = record.value;
    const mayClash =
      (service?.publish ?? networks) !== undefined ||
      hasMounts(record.value) ||
      fixedPorts.length > 0 ||
      applicationZone(domain) === name ||
      areNested(domain, name);
    if (mayClash && !(guids.has(guid) && domain === name)) rivals.set(guid, record);
  }
  return rivals;
}
