/** Validates the translated spec as the server will, and maps each error back to its line in the file. */

import type { z } from 'zod';
import { phrase } from '../../api/validation.ts';
import { isRecord } from '../../base/core/collections.ts';
import { type ApplicationSpec, applicationSpecSchema, specProblem } from '../../model/application.ts';
import { applicationLimits, lrpNameOf } from '../../model/application-names.ts';
import { howToAllow, rightsOf } from '../../model/container-rights.ts';
import { usesOf } from '../../model/secret-use.ts';
import { asUnselected, type Finding } from '../read/finding.ts';
import type { Job, Member } from './job.ts';
import { type Location } from './location.ts';
import { refuseField } from './origins.ts';
import type { Volumes } from './volumes.ts';

interface Input {
  readonly services: readonly {
    readonly name: string;
    readonly lrp: Made;
    readonly dependsOn: readonly { readonly service: string }[] | undefined;
  }[];
  readonly routes: readonly { readonly targets: readonly { readonly guid: string }[] }[];
  readonly [more: string]: unknown;
}

interface Checking {
  readonly job: Job;
  readonly volumes: Volumes;
  /** All findings so far. Errors in `unselected` services are turned into warnings. */
  readonly findings: Finding[];
  readonly unselected: readonly string[];
}

/** Leaves out invalid services that are not being deployed. The server keeps them as they are. */
export function checkSelected(
  { job, volumes, findings, unselected }: Checking,
  input: Input,
): ApplicationSpec | undefined {
  const spec = checked(job, volumes, input);

  const invalid = new Set<string>();
  for (const [at, finding] of findings.entries()) {
    if (finding.severity !== 'refused') continue;
    // Service names can contain dots, so a key may match several of them.
    const owners = job.members.filter(({ name }) => `${finding.key}.`.startsWith(`services.${name}.`));
    if (owners.length === 0 || !owners.every(({ name }) => unselected.includes(name))) continue;
    for (const { guid } of owners) invalid.add(guid);
    findings[at] = asUnselected(finding);
  }
  if (invalid.size === 0) return spec;

  const isValid = (name: string): boolean => !invalid.has(lrpNameOf(job.project.name, name));
  const services = input.services
    .filter(({ name }) => isValid(name))
    .map((one) => ({ ...one, dependsOn: one.dependsOn?.filter(({ service }) => isValid(service)) }));
  const routes = input.routes
    .map((route) => ({ ...route, targets: route.targets.filter(({ guid }) => !invalid.has(guid)) }))
    .filter(({ targets }) => targets.length > 0);
  return checked(job, volumes, { ...input, services, routes });
}

function checked(job: Job, volumes: Volumes, input: Input): ApplicationSpec | undefined {
  const { data, error } = applicationSpecSchema.safeParse(input, { error: phrase });
  for (const issue of error?.issues ?? []) {
    const [section, at] = issue.path;
    const made = section === 'services' && typeof at === 'number' ? input.services[at] : undefined;
    const member = job.members.find(({ name }) => name === made?.name);
    const volume = section === 'volumes' && typeof at === 'number' ? volumes.list()[at] : undefined;
    if (made && member) refuseService(job, member, made, issue);
    else if (volume !== undefined) refuseVolume(volume.location, issue);
    // An invalid secret name is already reported for the service that uses it.
    else if (section !== 'secrets' || at === undefined) refuseSection(job, issue);
  }
  if (data === undefined) return undefined;
  // Absent and undefined fields must compare as equal.
  const spec: ApplicationSpec = JSON.parse(JSON.stringify(data));
  const used = new Set(
    spec.services.flatMap(({ lrp }) => usesOf(lrp).map(({ kind, name }) => `${kind} ${name}`)),
  );
  spec.secrets = spec.secrets.filter(({ kind, name }) => used.has(`${kind} ${name}`));
  const problem = specProblem(spec);
  if (problem !== undefined)
    return job.top.at('services').refuse(`The configuration is inconsistent: ${problem}.`);
  const bytes = spec.secrets.reduce((sum, { base64 = '' }) => sum + (base64.length * 3) / 4, 0);
  if (bytes > applicationLimits.contentBytes)
    job.top
      .at('services')
      .refuse(
        `Files and secrets exceed ${applicationLimits.contentBytes / 2 ** 20} MiB in total. Move large files into the images.`,
      );
  for (const { name, lrp } of spec.services) {
    const rights = rightsOf(lrp).filter(({ isDockers }) => !isDockers);
    if (rights.length > 0)
      job.top
        .at('services', name)
        .note(`This service runs only on hosts whose settings allow it: ${howToAllow(rights)}.`);
  }
  return spec;
}

type Made = Readonly<Record<string, unknown>>;

/** If a sidecar was translated from a Compose service, its errors are reported at that service. */
function refuseService(
  job: Job,
  member: Member,
  made: { readonly lrp: Made },
  issue: z.core.$ZodIssue,
): void {
  const [section, place, , field, at, ...rest] = issue.path;
  const lrp: unknown =
    field === 'sidecars' && typeof at === 'number' ? Object(made.lrp[field])[at] : undefined;
  const isGiven = Number(at) < (Object(member.extension.lrp['sidecars']).length ?? 0);
  const own = isRecord(lrp) && !isGiven && job.members.find(({ name }) => name === lrp['name']);
  if (own) refuseField(own, { lrp }, { ...issue, path: [section ?? '', place ?? 0, 'lrp', ...rest] });
  else refuseField(member, made, issue);
}

function refuseVolume(location: Location, { path: [, , field, inner], message }: z.core.$ZodIssue): void {
  if (field === 'driver')
    location.at(inner === 'options' ? 'driver_opts' : 'driver').refuse(`It ${message}.`);
  else location.refuse(`${field === 'fill' ? 'The source' : 'The volume name'} ${message}.`);
}

/** The Compose key for each section of the spec, and its description in error messages. */
const sections: Readonly<Record<string, readonly [key: string, what: string]>> = {
  name: ['name', 'The application name'],
  volumes: ['volumes', 'The list of volumes, including those created from directories,'],
  routes: ['services', 'The list of routes'],
  secrets: ['services', 'The list of secrets, configs and mounted files'],
  externalNetworks: ['networks', 'The list of external networks'],
};

function refuseSection({ top }: Job, { path: [section, at], message }: z.core.$ZodIssue): void {
  const [key, what] = sections[String(section)] ?? ['x-skep', 'It'];
  top.at(key).refuse(`${at === undefined ? what : 'An entry'} ${message}.`);
}
