/** Checks that the code that uses `serviceFields` does what each row says. */
import { expect, test } from 'vitest';
import { type DesiredLrpInput, desiredLrpSpecSchema, updatedFieldsSchema } from '../model/desired-lrp.ts';
import { fieldsWith, type ServiceField } from '../model/service-fields.ts';
import { differencesOf } from '../wording/updates/definition-diff.ts';
import { copyOf } from './applications/core/copy-of.ts';

/** A value for each field that differs from its default. */
const samples: Required<Pick<DesiredLrpInput, ServiceField>> = {
  image: 'nginx:2',
  pull: 'always',
  action: { kind: 'run', args: ['serve'] },
  setup: { kind: 'run', path: 'prepare' },
  main: { kind: 'run', path: 'work' },
  entrypoint: ['sh'],
  env: [{ name: 'MODE', value: 'fast' }],
  secrets: [{ name: 'token', version: 1 }],
  files: [{ name: 'settings', version: 1 }],
  mounts: [{ kind: 'host', source: '/srv', path: '/data' }],
  memoryMb: 256,
  diskMb: 1_024,
  cpuWeight: 50,
  cpuMilli: 500,
  maxPids: 64,
  privileged: true,
  dockerDefaults: {},
  capAdd: ['NET_ADMIN'],
  capDrop: ['CHOWN'],
  readOnly: true,
  init: true,
  tty: true,
  stopSignal: 'SIGQUIT',
  ulimits: [{ name: 'memlock', soft: -1, hard: -1 }],
  sysctls: [{ name: 'net.ipv4.ip_forward', value: '1' }],
  shmMb: 128,
  hostname: 'mail',
  tmpfs: [{ path: '/tmp' }],
  templates: true,
  memoryReservationMb: 64,
  groupAdd: ['audio'],
  securityOpt: ['seccomp=unconfined'],
  pidMode: 'host',
  logging: { driver: 'journald' },
  networkMode: 'host',
  networks: [{ name: 'proxy' }],
  innerNetworks: ['back'],
  domainname: 'example.org',
  extraHosts: [{ name: 'gateway', address: 'host-gateway' }],
  dns: ['192.0.2.53'],
  dnsSearch: ['example.org'],
  dnsOptions: ['ndots:2'],
  gpus: 1,
  devices: ['zigbee'],
  labels: { 'skep.role': 'edge' },
  ports: [80],
  expose: [{ port: 81, protocol: 'tcp' }],
  checks: [{ kind: 'tcp', port: 80 }],
  healthcheck: {},
  readinessChecks: [{ kind: 'tcp', port: 80 }],
  startTimeoutMs: 1_234,
  stopGraceMs: 1_234,
  completes: 'must',
  restart: { maxAttempts: 3 },
  noRestart: true,
  sidecars: [{ name: 'vpn', image: 'vpn:1', privileged: true }],
  logLinesPerSecond: 100,
  logBytesPerSecond: 100_000,
  placement: { tags: ['fast'] },
  priority: 5,
  fixedPorts: [{ containerPort: 80, hostPort: 8_080 }],
};

const serviceWith = (fields: object) =>
  desiredLrpSpecSchema.parse({ guid: 'web', image: 'nginx:1', completes: 'may', ...fields });
const [plain, full] = [serviceWith({}), serviceWith(samples)];

test.each(fieldsWith({}))('a change to %s can be requested, and appears in the plan', (name) => {
  const change = updatedFieldsSchema.parse({ [name]: samples[name] });
  expect(Object.keys(change)).toEqual([name]);
  expect(differencesOf(plain, serviceWith(change))).not.toEqual([]);
});

test('an update can clear an optional field, but not one with a default', () => {
  expect(updatedFieldsSchema.parse({ restart: null })).toEqual({ restart: null });
  expect(updatedFieldsSchema.safeParse({ memoryMb: null }).success).toBe(false);
});

test('a rehearsal gets the fields marked `copy`, and the defaults of those marked `omit`', () => {
  const target = { guid: full.guid, domain: 'test', instances: 1, aliases: [] };
  const copy = copyOf(full, { ...target, hasDriver: () => false, lacks: () => undefined });
  for (const name of fieldsWith({ rehearsal: 'copy' })) expect(copy[name], name).toEqual(full[name]);
  for (const name of fieldsWith({ rehearsal: 'omit' })) expect(copy[name], name).toEqual(plain[name]);
});
