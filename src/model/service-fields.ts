/**
 * How grants, rehearsals, sidecars and diffs treat each field of a service definition. A new field does not compile
 * until it has a row here. Updates and tasks need no column, because they follow from the field's schema.
 */
import type { Defined } from './definition.ts';
import type { Sidecar } from './sidecar.ts';

/** The server sets `imageDigest`, so a request cannot. */
export type ServiceField = Exclude<keyof Defined, 'imageDigest'>;

interface FieldRule<Name extends ServiceField> {
  /** `container`: each sidecar has its own value. `instance`: sidecars share it. `main`: it ignores sidecars. */
  readonly scope: Name extends keyof Sidecar ? 'container' : 'instance' | 'main';
  /** `none` if no value can affect anything outside the application. `custom` requires a rule in `needs.ts`. */
  readonly grant: 'none' | 'custom';
  /** Whether a rehearsal's copy gets the value. Use `omit` unless it is safe. `copy-of.ts` rewrites `custom` fields. */
  readonly rehearsal: 'copy' | 'omit' | 'custom';
  /** The label for a plain value or list in plans and history. `definition-diff.ts` formats `custom` fields. */
  readonly diff: { readonly label: string } | 'custom';
  /** Marks a list that can be reordered without replacing instances. */
  readonly unordered?: NonNullable<Defined[Name]> extends readonly unknown[] ? true : never;
}

type FieldRules = { readonly [Name in ServiceField]: FieldRule<Name> };

const table = {
  // The server checks the image's grant separately, once it has resolved the name.
  image: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  pull: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  action: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  // Steps, including downloads, run inside the container, so they need no grant.
  setup: { scope: 'main', grant: 'none', rehearsal: 'custom', diff: 'custom' },
  main: { scope: 'main', grant: 'none', rehearsal: 'custom', diff: 'custom' },
  entrypoint: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  env: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  secrets: { scope: 'container', grant: 'custom', rehearsal: 'copy', diff: 'custom', unordered: true },
  files: { scope: 'container', grant: 'custom', rehearsal: 'copy', diff: 'custom', unordered: true },
  mounts: { scope: 'container', grant: 'custom', rehearsal: 'custom', diff: 'custom', unordered: true },
  memoryMb: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  diskMb: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  cpuWeight: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  cpuMilli: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  maxPids: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  privileged: { scope: 'container', grant: 'custom', rehearsal: 'omit', diff: 'custom' },
  dockerDefaults: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  capAdd: { scope: 'container', grant: 'custom', rehearsal: 'custom', diff: 'custom', unordered: true },
  capDrop: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom', unordered: true },
  readOnly: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  init: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  tty: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  stopSignal: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  ulimits: { scope: 'container', grant: 'custom', rehearsal: 'custom', diff: 'custom', unordered: true },
  sysctls: { scope: 'container', grant: 'custom', rehearsal: 'custom', diff: 'custom', unordered: true },
  shmMb: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  hostname: { scope: 'instance', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  tmpfs: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom', unordered: true },
  templates: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  memoryReservationMb: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  groupAdd: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom', unordered: true },
  securityOpt: { scope: 'container', grant: 'custom', rehearsal: 'omit', diff: 'custom' },
  pidMode: { scope: 'container', grant: 'custom', rehearsal: 'omit', diff: 'custom' },
  logging: { scope: 'container', grant: 'custom', rehearsal: 'omit', diff: 'custom' },
  networkMode: { scope: 'instance', grant: 'custom', rehearsal: 'custom', diff: 'custom' },
  networks: { scope: 'instance', grant: 'custom', rehearsal: 'omit', diff: 'custom' },
  innerNetworks: { scope: 'instance', grant: 'none', rehearsal: 'omit', diff: 'custom', unordered: true },
  domainname: { scope: 'instance', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  extraHosts: { scope: 'instance', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  dns: { scope: 'instance', grant: 'none', rehearsal: 'omit', diff: 'custom' },
  dnsSearch: { scope: 'instance', grant: 'none', rehearsal: 'omit', diff: 'custom' },
  dnsOptions: { scope: 'instance', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  gpus: { scope: 'container', grant: 'custom', rehearsal: 'omit', diff: 'custom' },
  devices: { scope: 'container', grant: 'custom', rehearsal: 'omit', diff: 'custom', unordered: true },
  labels: { scope: 'container', grant: 'custom', rehearsal: 'omit', diff: 'custom' },
  ports: { scope: 'instance', grant: 'custom', rehearsal: 'omit', diff: 'custom' },
  expose: { scope: 'instance', grant: 'none', rehearsal: 'custom', diff: 'custom', unordered: true },
  checks: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  healthcheck: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  readinessChecks: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  startTimeoutMs: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  stopGraceMs: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  completes: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  restart: { scope: 'main', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  noRestart: { scope: 'main', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  sidecars: { scope: 'main', grant: 'custom', rehearsal: 'custom', diff: 'custom' },
  logLinesPerSecond: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  logBytesPerSecond: { scope: 'container', grant: 'none', rehearsal: 'copy', diff: 'custom' },
  placement: { scope: 'instance', grant: 'custom', rehearsal: 'custom', diff: 'custom' },
  priority: { scope: 'instance', grant: 'custom', rehearsal: 'custom', diff: { label: 'priority' } },
  fixedPorts: { scope: 'instance', grant: 'custom', rehearsal: 'omit', diff: 'custom' },
} as const satisfies FieldRules;

export const serviceFields: FieldRules = table;

/** The names of the fields whose row matches `Filter`. */
export type FieldsWith<Filter> = {
  [Name in ServiceField]: (typeof table)[Name] extends Filter ? Name : never;
}[ServiceField];

/** Lists the fields whose row matches the filter, such as `{ rehearsal: 'copy' }`. */
export function fieldsWith<const Filter extends Partial<Omit<FieldRules[ServiceField], 'diff'>>>(
  filter: Filter,
): FieldsWith<Filter>[] {
  const matches = (row: Readonly<Record<string, unknown>>): boolean =>
    Object.entries(filter).every(([column, value]) => row[column] === value);
  return Object.entries(table).flatMap(([name, row]) => (matches(row) ? [name as FieldsWith<Filter>] : []));
}
