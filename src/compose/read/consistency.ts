/** Checks a project for inconsistencies, such as undefined references and dependency cycles. */
import { didYouMean } from '../../base/core/words.ts';
import type { Path } from './finding.ts';
import type { Named, Service } from './project.ts';
import type { Reading } from './reading.ts';
import type { Report } from './report.ts';

type Refuse = (path: Path, text: string) => void;

export function checkConsistency(reading: Reading, report: Report): void {
  const { project, sources, inactive } = reading;
  const refuse: Refuse = (path, text) => report.refuse(sources.place(path), path, text);
  const services = Object.entries(project.services);
  // A stack that only ran Traefik exports middlewares and nothing else.
  const hasMiddlewares = Object.hasOwn(Object(project['x-skep']), 'middlewares');
  if (services.length === 0 && (inactive.length > 0 || !hasMiddlewares)) {
    const why =
      inactive.length > 0
        ? 'All services belong to a profile. Enable one with --profile.'
        : 'The file has no services.';
    refuse(['services'], why);
  }
  for (const [name, service] of services) {
    const refuseKey: Refuse = (path, text) => refuse(['services', name, ...path], text);
    checkService(service, refuseKey);
    checkNames(service, reading, refuseKey);
  }
  for (const section of ['secrets', 'configs'] as const) {
    for (const [name, one] of Object.entries(project[section] ?? {})) {
      if (one.external || 'driver' in one || (one.file ?? one.environment ?? one.content) !== undefined)
        continue;
      refuse([section, name], 'No source is specified. Add "file", "environment" or "external: true".');
    }
  }
  checkCycles(project.services, refuse);
}

function checkService(service: Service, refuse: Refuse): void {
  if (!service.image && !service.build && !service.provider)
    refuse([], 'The service requires "image" or "build".');
  if (service.build?.dockerfile && service.build.dockerfile_inline) {
    refuse(['build', 'dockerfile_inline'], 'Specify "dockerfile" or "dockerfile_inline", not both.');
  }
  if (service.network_mode && Object.keys(service.networks ?? {}).length > 0) {
    refuse(['network_mode'], 'Specify "network_mode" or "networks", not both.');
  }
  const { limits, reservations } = service.deploy?.resources ?? {};
  const twins = [
    ['scale', 'replicas', service.deploy?.replicas],
    ['cpus', 'resources.limits.cpus', limits?.cpus],
    ['mem_limit', 'resources.limits.memory', limits?.memory],
    ['pids_limit', 'resources.limits.pids', limits?.pids],
    ['mem_reservation', 'resources.reservations.memory', reservations?.memory],
  ] as const;
  for (const [key, twin, value] of twins) {
    if (value === undefined || (service[key] ?? value) === value) continue;
    refuse([key], `This conflicts with "deploy.${twin}". Remove one of them.`);
  }
  for (const [index, tmpfs] of (service.tmpfs ?? []).entries()) {
    if (!service.volumes?.some(({ target }) => target === tmpfs.split(':')[0])) continue;
    refuse(['tmpfs', index], '"volumes" has a mount at the same path. Remove one of them.');
  }
}

/** `network_mode: service:NAME` counts as a dependency, also when the file has no `depends_on`. */
const keyNaming = (service: Service | undefined, name: string): Path =>
  service?.network_mode === `service:${name}` ? ['network_mode'] : ['depends_on', name];

function checkNames(service: Service, { project, inactive }: Reading, refuse: Refuse): void {
  const need = (
    section: 'services' | 'networks' | 'volumes' | 'secrets' | 'configs' | 'models',
    name: string,
    path: Path,
  ) => {
    const known = project[section] ?? {};
    if (Object.hasOwn(known, name)) return;
    const what = `${section.slice(0, -1)} "${name}"`;
    if (section === 'services' && inactive.includes(name)) {
      refuse(path, `The ${what} belongs to an inactive profile. Add --profile, or set "required: false".`);
      return;
    }
    const meant = didYouMean(name, Object.keys(known));
    refuse(
      path,
      `Undefined ${what}${meant ? `: ${meant}` : `. Add it to the top-level "${section}" section.`}`,
    );
  };
  for (const name of Object.keys(service.depends_on ?? {})) need('services', name, keyNaming(service, name));
  for (const section of ['networks', 'models'] as const) {
    for (const name of Object.keys(service[section] ?? {})) need(section, name, [section, name]);
  }
  for (const [index, { type, source }] of (service.volumes ?? []).entries()) {
    // A Swarm template name expands to many volumes, so the file cannot declare it.
    if (type === 'volume' && source && !source.includes('{{')) need('volumes', source, ['volumes', index]);
  }
  for (const section of ['secrets', 'configs'] as const) {
    for (const [index, { source }] of (service[section] ?? []).entries())
      need(section, source, [section, index]);
  }
  for (const [index, { source }] of (service.build?.secrets ?? []).entries()) {
    need('secrets', source, ['build', 'secrets', index]);
  }
}

/** Walks without recursion, because a chain may be as long as the file. */
function checkCycles(services: Named<Service>, refuse: Refuse): void {
  const done = new Set<string>();
  const waitsFor = (name: string): string[] => Object.keys(services[name]?.depends_on ?? {});
  for (const start of Object.keys(services)) {
    const chain = [{ name: start, left: waitsFor(start) }];
    const open = new Set([start]);
    for (let last = chain.at(-1); last; last = chain.at(-1)) {
      const next = last.left.pop();
      if (next === undefined) {
        done.add(last.name);
        chain.pop();
      } else if (!done.has(next) && open.has(next)) {
        const names = chain.map(({ name }) => name);
        const circle = [...names.slice(names.indexOf(next)), next].join(' -> ');
        refuse(
          ['services', last.name, ...keyNaming(services[last.name], next)],
          `Dependency cycle detected: ${circle}.`,
        );
        return;
      } else if (!done.has(next)) {
        open.add(next);
        chain.push({ name: next, left: waitsFor(next) });
      }
    }
  }
}
