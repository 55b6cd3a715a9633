/** Traces a connection from the name that a program dials to the instances that can accept it. */

import { networkOwners, withoutDockerParts } from '../../../api/networking/network-names.ts';
import type { ListedInstance } from '../../../api/networking/service-list.ts';
import type { ServiceTrace, ServiceView, TraceStep } from '../../../api/networking/service-shapes.ts';
import type { HostProblem } from '../../../model/host-problem.ts';
import type { CellId } from '../../../model/ids.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { tcpMappingOf } from '../../../model/port-alias.ts';
import { applicationZone, networkZone, type Protocol, serviceZone } from '../../../model/service.ts';
import { hostProblemText } from '../../../wording/status/status-text.ts';

export interface Dialled {
  /** `db`, `db.shop`, `0.db.shop.skep.internal` or an address. */
  readonly name: string;
  readonly port: number;
  readonly protocol: Protocol;
}

/** Returns undefined if the text is not `NAME:PORT`. */
export function parseDialled(text: string): Dialled | undefined {
  const [, name, port, protocol] = /^([a-zA-Z0-9._-]+):(\d{1,5})(?:\/(tcp|udp))?$/.exec(text) ?? [];
  const number = Number(port);
  if (name === undefined || !(number >= 1 && number <= 65_535)) return undefined;
  return { name: name.toLowerCase(), port: number, protocol: protocol === 'udp' ? 'udp' : 'tcp' };
}

export interface TraceFacts {
  readonly services: readonly ServiceView[];
  /** LRPs without an address, which have no ports. */
  readonly portless: ReadonlySet<string>;
  /** The application of the caller. */
  readonly from: string;
  /** Applications whose services the caller's application may reach. */
  readonly mayReach: ReadonlySet<string>;
  readonly lateCells: readonly CellId[];
  /** Cells whose hosts have no service addresses. Nothing routes to their instances. */
  readonly withoutAddresses: ReadonlySet<CellId>;
  /** Unreachable hosts, each with the hosts that report it, or undefined if all hosts avoid it. */
  readonly unreached?: ReadonlyMap<CellId, readonly CellId[] | undefined> | undefined;
  /** Listening addresses for the dialled protocol, by instance guid, where reported. */
  readonly listening: ReadonlyMap<string, readonly string[]>;
  readonly troubles: ReadonlyMap<CellId, readonly HostProblem[]>;
}

export function traceService(dialled: Dialled, facts: TraceFacts): ServiceTrace {
  const { lateCells } = facts;
  const found = findService(dialled.name, facts);
  if (found === undefined) return { steps: [unknownName(dialled.name, facts)], lateCells: [...lateCells] };
  const { service, index } = found;
  const address = index === undefined ? service.address : addressOf(service, index);
  const steps: TraceStep[] = [
    { ok: true, text: `${dialled.name} is ${titleOf(service)}, at ${address ?? service.address}` },
    reachStep(service, facts),
    ...instanceSteps(service, index, dialled, facts),
    ...hostSteps(service, facts),
  ];
  return { service, steps, lateCells: [...lateCells] };
}

const titleOf = ({ guid, application }: ServiceView): string =>
  `service ${guid} in application ${application}`;

const addressOf = ({ instances }: ServiceView, index: number): string | undefined =>
  instances.find((one) => one.index === index)?.address;

interface Found {
  readonly service: ServiceView;
  /** Set if the name refers to a single instance. */
  readonly index?: number;
}

/** Resolves like the DNS servers: first within the caller's application, then as a fully qualified name. */
export function findService(
  name: string,
  { services, from }: Pick<TraceFacts, 'services' | 'from'>,
): Found | undefined {
  const short = name.endsWith(`.${serviceZone}`) ? name.slice(0, -serviceZone.length - 1) : name;
  for (const service of services) {
    if (service.address === name) return { service };
    const own = service.instances.find((one) => one.address === name);
    if (own !== undefined) return { service, index: own.index };
  }
  const named = (word: string, application: string): ServiceView | undefined => {
    const all = services.filter(
      (one) => applicationZone(one.application) === application && one.names.includes(word),
    );
    return all.find((one) => one.named === true) ?? all[0];
  };
  const owners = networkOwners(services);
  for (const near of [applicationZone(from), ...networksOf(services, from)]) {
    for (const { index, word, application = near } of [
      { word: short },
      ...meaningsOf(short),
      ...meaningsOf(short.replace(/^tasks\./, '')),
    ]) {
      const service = named(word, application) ?? owners.get(application)?.get(word);
      if (service !== undefined) return { service, ...(index === undefined ? {} : { index }) };
    }
  }
  const networks = [
    `${applicationZone(from)}_default`,
    ...networksOf(services, from).map((zone) => zone.slice(1)),
  ];
  const plain = withoutDockerParts(name, from, networks);
  return plain === name ? undefined : findService(plain, { services, from });
}

/** The zones of the shared networks that services of an application are on. */
const networksOf = (services: readonly ServiceView[], application: string): string[] => [
  ...new Set(
    services
      .flatMap((one) => (one.application === application ? (one.networks ?? []) : []))
      .map(({ name }) => networkZone(name)),
  ),
];

interface Meaning {
  readonly index?: number;
  readonly word: string;
  readonly application?: string;
}

/** `0.db.shop`: an index, a name, and an application, which may itself have dots. */
function meaningsOf(name: string): Meaning[] {
  const read = ([word = '', ...rest]: readonly string[]): Meaning =>
    rest.length === 0 ? { word } : { word, application: rest.join('.') };
  const [first = '', ...rest] = name.split('.');
  const whole = read([first, ...rest]);
  return /^\d+$/.test(first) && rest.length > 0 ? [whole, { ...read(rest), index: Number(first) }] : [whole];
}

function unknownName(name: string, { services, portless, from }: TraceFacts): TraceStep {
  const [first = ''] = name.split('.');
  const text = `service ${name} not found in application ${from}`;
  if (portless.has(first)) {
    return {
      ok: false,
      text,
      hint: `service ${first} exposes no ports. To expose one: skep update ${first} --expose PORT`,
    };
  }
  const elsewhere = services.find((one) => one.names.includes(first));
  if (elsewhere !== undefined) {
    const full = `${first}.${applicationZone(elsewhere.application)}.${serviceZone}`;
    return { ok: false, text, hint: `another application has a service with that name: ${full}` };
  }
  return { ok: false, text, hint: 'list all service names: skep services' };
}

function reachStep(service: ServiceView, { services, from, mayReach }: TraceFacts): TraceStep {
  const { application, publish = [] } = service;
  if (application === from && service.innerNetworks !== undefined) {
    const names = [...service.innerNetworks, ...(service.networks ?? []).map(({ name }) => name)];
    const text = `application ${from} uses separate networks, so this service is reachable only by services on one of its networks (${names.join(', ') || 'it has none'})`;
    return { ok: true, text };
  }
  if (application === from || mayReach.has(application)) {
    return { ok: true, text: `containers in application ${from} are allowed to connect` };
  }
  const ours = networksOf(services, from);
  const shared = service.networks?.find(({ name }) => ours.includes(networkZone(name)));
  if (shared !== undefined)
    return {
      ok: true,
      text: `containers in application ${from} are allowed to connect if they are on network ${shared.name}`,
    };
  const text = `containers in application ${from} are not allowed to connect to services in ${application}`;
  const hint =
    publish.length === 0
      ? `start the client service with '--may-reach ${application}'`
      : `start the client service with '--may-reach ${application}', or connect to published port ${publish[0]?.hostPort} on any host`;
  return { ok: false, text, hint };
}

export function instanceSteps(
  { guid, application, instances, wanted }: ServiceView,
  index: number | undefined,
  { port, protocol }: Omit<Dialled, 'name'>,
  {
    withoutAddresses,
    listening,
    unreached,
    troubles,
  }: Pick<TraceFacts, 'withoutAddresses' | 'listening' | 'unreached'> & Partial<Pick<TraceFacts, 'troubles'>>,
): TraceStep[] {
  const asked = instances.filter((one) => index === undefined || one.index === index);
  const serves = (one: ListedInstance): boolean =>
    one.ports.some((open) => open.containerPort === port && open.protocol === protocol);
  const serving = asked.filter(serves);
  const why = `for details: skep why ${index === undefined ? guid : instanceName(guid, index)}`;
  if (asked.length === 0) {
    return [{ ok: false, text: `none of its ${wanted} instances is running`, hint: why }];
  }
  const [first] = asked;
  if (first !== undefined && asked.every((one) => withoutAddresses.has(one.cell))) {
    const text = `${instanceName(guid, first.index)} is unreachable: service networking is not available on its host, ${first.cell}`;
    return [{ ok: false, text, hint: 'for details, log in to that host and run: skep doctor' }];
  }
  if (serving.length === 0) {
    // An instance that needs a restart lacks its image's ports, which `hostSteps` explains.
    if (asked.some((one) => troubles?.get(one.cell)?.some((problem) => needsRestart(problem, guid))))
      return [];
    const ports = new Set(
      asked.flatMap((one) => one.ports.map((open) => `${open.containerPort}/${open.protocol}`)),
    );
    const missing = `${port}/${protocol}`;
    // The next `skep up` would revert a manual change.
    const hint = guid.startsWith(`${application}_`)
      ? `add the port to the Compose file: expose: [${missing}]`
      : `skep update ${guid} --expose ${missing}`;
    const text = `no instance exposes port ${port}/${protocol}; available ports: ${[...ports].join(', ') || 'none'}`;
    return [{ ok: false, text, hint }];
  }
  const ready = serving.filter((one) => one.ready);
  const waiting = serving.filter((one) => !one.ready);
  const steps = ready.map((one) =>
    unreached?.has(one.cell)
      ? silentStep(guid, one, unreached.get(one.cell))
      : listenStep(
          guid,
          one,
          tcpMappingOf(one.ports, port)?.targetPort ?? port,
          listening.get(one.instanceGuid),
        ),
  );
  for (const one of waiting) {
    const text = `${instanceName(guid, one.index)} on ${one.cell} is running but not ready`;
    steps.push({
      ok: ready.length > 0,
      text,
      hint: `for details: skep why ${instanceName(guid, one.index)}`,
    });
  }
  return steps;
}

function silentStep(
  guid: string,
  { index, cell }: ListedInstance,
  askers: readonly CellId[] | undefined,
): TraceStep {
  const from = askers?.join(', ') ?? 'other hosts';
  return {
    ok: false,
    text: `${instanceName(guid, index)} receives no new connections from ${from}: its host, ${cell}, is not responding`,
    hint: `check that ${cell} is powered on and reachable on TCP port 7454`,
  };
}

export function listenStep(
  guid: string,
  { index, cell }: ListedInstance,
  port: number,
  listens: readonly string[] | undefined,
): TraceStep {
  const who = `${instanceName(guid, index)} on ${cell}`;
  if (listens === undefined || listens.includes(String(port)))
    return { ok: true, text: `${who} is accepting connections` };
  const inside = listens.find((where) => where.endsWith(`:${port}`));
  if (inside !== undefined) {
    const text = `${who} only listens on ${inside}, which is unreachable from outside the container`;
    return { ok: false, text, hint: `configure the service to listen on 0.0.0.0:${port}` };
  }
  const others = listens.filter((where) => !where.includes(':')).slice(0, 8);
  const hint =
    others.length === 0
      ? `check its logs: skep logs ${instanceName(guid, index)}`
      : `connect to a port that the service listens on: ${others.join(', ')}`;
  return { ok: false, text: `${who} is not listening on port ${port}`, hint };
}

const needsRestart = ({ code, reason }: HostProblem, guid: string): boolean =>
  code === 'network.restart' && reason === guid;

/** Reports problems that affect only some hosts. */
function hostSteps(service: ServiceView, { lateCells, troubles, services, from }: TraceFacts): TraceStep[] {
  const ends = [service, ...services.filter(({ application }) => application === from)];
  const steps: TraceStep[] = [];
  if (lateCells.length > 0) {
    const text = `connections from ${lateCells.join(', ')} may go to old instances, because the firewall rules there are out of date`;
    steps.push({ ok: false, text, hint: 'on that host, run: skep doctor' });
  }
  for (const [cell, list] of troubles) {
    for (const problem of list) {
      const concerns =
        problem.code === 'network.off' ||
        ends.some(({ guid }) => needsRestart(problem, guid)) ||
        (problem.code === 'network.port' &&
          service.publish?.some((port) => port.hostPort === problem.figure) === true);
      if (!concerns) continue;
      const { what, remedy } = hostProblemText(problem);
      steps.push({ ok: false, text: `${cell}: ${what}`, hint: remedy });
    }
  }
  return steps;
}
