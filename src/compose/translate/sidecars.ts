/** A service with `network_mode: service:NAME` becomes a sidecar of that service. */
import { isRecord } from '../../base/core/collections.ts';
import { type ApplicationService, inDependencyOrder } from '../../model/application.ts';
import { sidecarShape } from '../../model/sidecar.ts';
import { sidecarsMax } from '../../model/sidecar-use.ts';
import type { Path } from '../read/finding.ts';
import { dependenciesOf } from './deploy.ts';
import { isGlobal, type Job, type Member, replicasOf } from './job.ts';
import { some } from './location.ts';

type Dependency = ApplicationService['dependsOn'][number];

export const sharesNetwork = (mode: string | undefined): boolean => /^(service|container):/.test(mode ?? '');

/**
 * Sets `main` on each service that shares a network. As in Docker, a chain resolves to the service that owns the
 * network.
 */
export function withMains(members: readonly Member[]): Member[] {
  const next = ({ service: { network_mode: mode } }: Member): Member | undefined =>
    members.find(
      ({ name, service: { container_name: own } }) =>
        mode === `service:${name}` || (own && mode === `container:${own}`),
    );
  return members.map((member) => {
    const place = member.location.at('network_mode');
    const chain = [member];
    for (let last = member; sharesNetwork(last.service.network_mode); chain.push(last)) {
      const other = next(last);
      // Without the other container, traffic could bypass a VPN.
      if (other === undefined)
        return (
          place.refuse(
            'A network namespace can be shared only with a service deployed from this file. Move that service into this file, and use service:NAME.',
          ) ?? member
        );
      if (chain.includes(other)) {
        const circle = [...chain, other].map(({ name }) => name).join(' -> ');
        return place.refuse(`Circular network_mode reference: ${circle}. Remove one network_mode.`) ?? member;
      }
      last = other;
    }
    const main = chain.at(-1) ?? member;
    return main === member ? member : { ...member, main, guid: main.guid };
  });
}

/** Returns the services that run as sidecars of `main`, in start order. */
export function sidecarsOf({ members }: Job, main: Member): Member[] {
  const own = members.filter((one) => one.main === main && replicasOf(one.service) > 0);
  // Sort so that reordering the file does not replace instances, and sidecars waiting for a health check do not delay
  // the others.
  const sorted = own.toSorted(
    (a, b) => Number(waitsForMain(a)) - Number(waitsForMain(b)) || (a.name < b.name ? -1 : 1),
  );
  const ordered: Member[] = [];
  const add = (member: Member): void => {
    if (ordered.includes(member)) return;
    // The reader has already rejected cycles.
    for (const other of sorted) if (member.service.depends_on?.[other.name] !== undefined) add(other);
    ordered.push(member);
  };
  for (const member of sorted) add(member);
  return ordered;
}

const waitsFor = ({ service }: Member, { name }: Member): boolean =>
  (service.depends_on?.[name]?.condition ?? 'service_started') !== 'service_started';

const waitsForMain = (member: Member): boolean => member.main !== undefined && waitsFor(member, member.main);

/** @param lrp the service translated as a standalone LRP */
export function sidecarOf(member: Member, lrp: Readonly<Record<string, unknown>>, all: readonly Member[]) {
  const { name, main = member, location } = member;
  const place = location.at('network_mode');
  if (all.indexOf(member) === sidecarsMax)
    place.refuse(
      `At most ${sidecarsMax} services can share the network of ${main.name}. Point network_mode in the remaining services to a different service.`,
    );
  place.note(
    `This service runs as a sidecar of ${main.name}. They start, stop and update together, and all restart if one crashes.${lrp['completes'] === 'may' ? ' The sidecar is not restarted if it exits with status 0, unless you set "restart: always".' : ''}`,
  );
  warnOfSharedKeys(member, main, lrp);
  for (const field of stepFields.filter((one) => lrp[one] !== undefined))
    location
      .at('x-skep', ...(field in member.extension.lrp ? ['lrp'] : []), field)
      .refuse(
        `Sidecars do not support setup or action steps. Move the steps into the sidecar's image or command, or run them in ${main.name} and share a volume.`,
      );
  return {
    ...Object.fromEntries(Object.entries(lrp).filter(([field]) => Object.hasOwn(sidecarShape, field))),
    name,
    after: waitsForMain(member) ? 'healthy' : 'started',
    waitsFor: some(all.filter((other) => waitsFor(member, other)).map((other) => other.name)),
  };
}

const stepFields = ['setup', 'main'];

const sharedKeys =
  `hostname domainname extra_hosts dns dns_search dns_opt runtime platform deploy.placement deploy.update_config
  deploy.rollback_config deploy.endpoint_mode x-skep.canary x-skep.priority x-skep.autoscale x-skep.update`.split(
    /\s+/,
  );

function warnOfSharedKeys(
  { service, location, extension }: Member,
  main: Member,
  lrp: Readonly<Record<string, unknown>>,
): void {
  const textAt = (from: unknown, path: Path): string | undefined =>
    JSON.stringify(path.reduce((value, key) => (isRecord(value) ? value[key] : undefined), from));
  const ofLrp = Object.keys(extension.lrp).filter(
    (field) => !Object.hasOwn(sidecarShape, field) && !stepFields.includes(field),
  );
  for (const key of [...sharedKeys, ...ofLrp.map((field) => `x-skep.lrp.${field}`)]) {
    const path = key.split('.');
    if (![undefined, textAt(main.service, path)].includes(textAt(service, path)))
      location
        .at(...path)
        .warn(
          `Sidecars inherit this setting from their main service, ${main.name}, so it is ignored here. Set it on the main service.`,
        );
  }
  const count = service.deploy?.replicas === undefined ? ['scale'] : ['deploy', 'replicas'];
  const isOwnCount = replicasOf(service) !== 1 && replicasOf(service) !== replicasOf(main.service);
  if (isOwnCount || (isGlobal(service) && !isGlobal(main.service)))
    location
      .at(...(isOwnCount ? count : ['deploy', 'mode']))
      .warn(`One sidecar runs in each instance of ${main.name}. Set the replica count on that service.`);
  const isOwnPolicy =
    lrp['noRestart'] === true ||
    (lrp['completes'] === 'must' ? !lrp['restart'] : lrp['restart'] !== undefined);
  if (isOwnPolicy)
    location
      .at(
        ...(service.deploy?.restart_policy
          ? ['deploy', 'restart_policy']
          : service.restart
            ? ['restart']
            : ['network_mode']),
      )
      .warn(
        `If this sidecar fails, it restarts together with ${main.name}, using that service's restart policy. To run only once, it must exit with status 0.`,
      );
  if (extension.watchImage !== undefined)
    location
      .at('x-skep', 'watchImage')
      .warn(
        "Only the main container's image is checked for updates. To update this sidecar's image, run 'skep up --pull'.",
      );
}

/**
 * Returns the dependencies of each main service, by name. An instance starts as a unit, so it waits for the
 * dependencies of all its containers.
 */
export function dependenciesByService(job: Job): Map<string, Dependency[]> {
  const byName = new Map(job.members.map((member) => [member.name, member]));
  const mains = job.members.filter(({ main }) => main === undefined);
  const waits = new Map(mains.map(({ name }) => [name, [] as Dependency[]]));
  const isCircle = (): boolean =>
    inDependencyOrder([...waits].map(([name, dependsOn]) => ({ name, dependsOn }))).length < waits.size;
  for (const member of [...mains, ...mains.flatMap((main) => sidecarsOf(job, main))]) {
    const { name } = member.main ?? member;
    for (const asked of dependenciesOf(job, member)) {
      const main = byName.get(asked.service)?.main;
      // A sidecar that must complete is considered healthy once it has completed.
      const condition = main && asked.condition === 'completed' ? 'healthy' : asked.condition;
      const before = waits.get(name) ?? [];
      waits.set(name, merged(before, { ...asked, service: main?.name ?? asked.service, condition }));
      if ((main ?? member.main) === undefined || !isCircle()) continue;
      waits.set(name, before);
      member.location
        .at('depends_on', asked.service)
        .warn(
          `This sidecar starts with its main service, so waiting for ${asked.service} would deadlock. The dependency is ignored; make the application retry until ${asked.service} responds.`,
        );
    }
  }
  return waits;
}

const strength = ['started', 'healthy', 'completed'];

function merged(all: readonly Dependency[], next: Dependency): Dependency[] {
  const same = all.find(({ service }) => service === next.service);
  if (same === undefined) return [...all, next];
  const { condition } = strength.indexOf(next.condition) > strength.indexOf(same.condition) ? next : same;
  return all.map((one) =>
    one === same
      ? { ...one, condition, optional: same.optional && next.optional, restart: same.restart ?? next.restart }
      : one,
  );
}
