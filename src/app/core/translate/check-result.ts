/** Checks the result of the translation as the server will, and leads each complaint back to its line. */
import type { z } from 'zod';
import { phrase } from '../../../api/core/validation.ts';
import { type ApplicationSpec, applicationSpecSchema, specProblem } from '../../../model/application.ts';
import { applicationLimits } from '../../../model/application-names.ts';
import { howToAllow, rightsOf } from '../../../model/container-rights.ts';
import { usesOf } from '../../../model/secret-use.ts';
import type { Path } from '../read/finding.ts';
import { refuseIssue } from './extension.ts';
import type { Job, Member } from './job.ts';
import { isObject } from './spot.ts';
import type { Volumes } from './volumes.ts';

export function checked(
  job: Job,
  volumes: Volumes,
  input: { readonly services: readonly { readonly lrp: unknown }[]; readonly [more: string]: unknown },
): ApplicationSpec | undefined {
  const { data, error } = applicationSpecSchema.safeParse(input, { error: phrase });
  for (const issue of error?.issues ?? []) {
    const [section, at] = issue.path;
    const member = section === 'services' && typeof at === 'number' ? job.members[at] : undefined;
    const volume = section === 'volumes' && typeof at === 'number' ? volumes.list()[at] : undefined;
    if (member !== undefined) refuseField(member, input.services[Number(at)]?.lrp, issue);
    // A wrong name of a secret is also wrong in the service that uses it.
    else if (section !== 'secrets' || at === undefined)
      refuseIssue(volume?.spot ?? job.top.at(`${String(section)}`), issue);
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
    return job.top.at('services').refuse(`The parts do not fit together: ${problem}.`);
  const bytes = spec.secrets.reduce((sum, { base64 = '' }) => sum + (base64.length * 3) / 4, 0);
  if (bytes > applicationLimits.contentBytes)
    job.top
      .at('services')
      .refuse(
        `Its files and secrets have more than ${applicationLimits.contentBytes / 2 ** 20} MiB together. Put large files into the images.`,
      );
  for (const [at, { lrp }] of spec.services.entries()) {
    const rights = rightsOf(lrp);
    if (rights.length > 0)
      job.members[at]?.spot.note(`It runs only on cells whose settings allow it: ${howToAllow(rights)}.`);
  }
  return spec;
}

/** The keys that a field of an LRP comes from, where the name in snake case does not say it. */
const origins: Readonly<Record<string, readonly string[]>> = {
  action: ['working_dir', 'command'],
  env: ['environment'],
  instances: ['deploy', 'scale'],
  placement: ['deploy', 'platform'],
  mounts: ['volumes'],
  files: ['configs', 'volumes'],
  fixedPorts: ['ports'],
  service: ['ports', 'networks'],
  stopGraceMs: ['stop_grace_period'],
  shmMb: ['shm_size'],
  memoryMb: ['mem_limit', 'deploy'],
  memoryReservationMb: ['mem_reservation', 'deploy'],
  cpuMilli: ['cpus', 'deploy'],
  maxPids: ['pids_limit', 'deploy'],
  dnsOptions: ['dns_opt'],
  update: ['deploy'],
};

function refuseField({ service, spot, extension }: Member, lrp: unknown, issue: z.core.$ZodIssue): void {
  const [part = '', ...rest] = issue.path.slice(2) as Path;
  const [field, ...inner] = part === 'lrp' ? rest : [part, ...rest];
  const name = `${field}`;
  if (name in extension.lrp) return refuseIssue(spot.at('x-skep', 'lrp', name, ...inner), issue);
  const keys = origins[name] ?? [name.replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`)];
  const key = keys.find((one) => one in service);
  const list: unknown = key === undefined ? undefined : Reflect.get(service, key);
  const [index] = inner;
  const step =
    typeof index === 'number' && !(name in origins) && isObject(list) ? Object.keys(list)[index] : undefined;
  const entry: unknown =
    typeof index === 'number' && isObject(lrp) ? Reflect.get(Object(lrp[name]), index) : undefined;
  const label = isObject(entry)
    ? (entry['path'] ?? entry['name'] ?? entry['port'])
    : name === 'entrypoint'
      ? undefined
      : entry;
  const subject =
    typeof inner.at(-1) === 'string'
      ? `The field ${inner.at(-1)}`
      : name in origins
        ? `The field ${name}`
        : 'It';
  const what =
    label === undefined
      ? subject
      : isObject(entry)
        ? `${subject} of ${JSON.stringify(label)}`
        : JSON.stringify(label);
  spot
    .at(...(key === undefined ? [] : [key]), ...(step === undefined ? [] : [step]))
    .refuse(`${what} ${issue.message}.`);
}
