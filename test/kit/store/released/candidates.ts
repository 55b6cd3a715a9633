/** The values that samples.ts tries for a string or number. Add one when freeze.ts reports a field as missing. */

const hex = (length: number): string => '0123456789abcdef'.repeat(8).slice(0, length);

export const candidateNumbers = [2, 1, 0.5, 64, 443, 1_280, 8_080, 60_000, 3_600_000, 86_400_000, 2 ** 30, 0];

export const candidateStrings = [
  'web',
  'db',
  '/data',
  '/dev/fuse',
  'NET_ADMIN',
  'nofile',
  'size=64m',
  'unix:///run/docker.sock',
  '127.0.0.1:7409',
  'directories/a1',
  'SIGINT',
  'shop.example.com',
  '192.0.2.7',
  '192.0.2.7:7400',
  '10.66.0.0/16',
  '2001:db8::7',
  '02:42:ac:11:00:02',
  'https://example.com/path',
  'syslog://example.com:514',
  'ann@example.com',
  'net.core.somaxconn',
  'shop/data',
  'volumes/a1',
  '0 3 * * *',
  '03:30',
  '02:00-05:00',
  '0440',
  '000000010000000000000002',
  'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5',
  'UTC',
  '1000',
  '1000:1000',
  '3.5.16',
  `sha256:${hex(64)}`,
  ...[8, 12, 16, 32, 40, 64].map(hex),
  '01234567-89ab-4def-8123-456789abcdef',
  'A'.repeat(22),
  'A'.repeat(43),
  `${'A'.repeat(43)}=`,
  '-----BEGIN SAMPLE PRIVATE KEY-----',
];

const steps = {
  kind: 'serial',
  actions: [
    { kind: 'download', from: 'https://example.com/app.tgz', to: '/app' },
    { kind: 'timeout', timeoutMs: 1_000, action: { kind: 'run', path: 'make', args: ['all'] } },
    { kind: 'try', action: { kind: 'upload', from: '/out', to: 'https://example.com/out', method: 'PUT' } },
  ],
};

/** Values by field name, for schemas that are opaque or too strict to guess. */
export const knownValues: Readonly<Record<string, unknown>> = {
  setup: steps,
  main: { kind: 'emitProgress', startMessage: 'starting', action: { kind: 'run' } },
  test: ['CMD', 'true'],
  statuses: ['200-399', 404],
};
