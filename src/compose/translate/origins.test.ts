import { expect, test } from 'vitest';
import { lineOf, translated } from '../../../test/kit/applications/compose-apps.ts';

const many = (count: number, item: (at: number) => string): string =>
  `[${Array.from({ length: count }, (_, at) => item(at)).join()}]`;

test.each(
  [
    ['stop_grace_period: 2h', 'stop_grace_period: It must be at most 1h.'],
    ['working_dir: app', 'working_dir: It must be an absolute path.'],
    [`user: ${'a'.repeat(200)}`, 'user: It must have at most 128 characters.'],
    [
      'environment:\n      - X=1\n      - A = b',
      '6 refused services.a.environment.A : The name must not contain',
    ],
    ['cpus: 2000', 'cpus: It must be at most 1024.'],
    ['mem_reservation: 1m', 'mem_reservation: It must be at least 6m.'],
    [
      'deploy: {resources: {limits: {pids: 9999999}}}',
      'deploy.resources.limits.pids: It must be at most 4194304.',
    ],
    ['deploy: {update_config: {delay: 2h}}', 'deploy.update_config.delay: It must be at most 1h.'],
    ['deploy: {rollback_config: {monitor: 25h}}', 'deploy.rollback_config.monitor: It must be at most 24h.'],
    [
      'deploy: {placement: {max_replicas_per_node: 99999}}',
      'max_replicas_per_node: It must be at most 10000.',
    ],
    ['healthcheck: {test: a, interval: 999h}', 'healthcheck.interval: It must be at most'],
    ['healthcheck: {test: a, start_period: 999h}', 'healthcheck.start_period: It must be at most'],
    ['volumes: [/x, {type: volume, target: "/a:b"}]', 'volumes[1]: The target must be an absolute path'],
    ['tmpfs: [/x, "/y:big"]', 'tmpfs[1]: The option list must be a list of options'],
    ['ulimits: {files: 5}', 'ulimits.files: The name must be one of'],
    ['cap_add: [CHOWN, FLY]', 'cap_add[1]: "FLY" must be a capability'],
    ['dns_opt: ["a b"]', 'dns_opt[0]: "a b" must be a DNS option'],
    ['extra_hosts: ["db:nowhere"]', 'extra_hosts[0]: The address is not an IP address'],
    ['logging: {driver: "a b"}', 'logging.driver: It must be a logging driver'],
    [
      'security_opt: ["seccomp=./p.json"]',
      'security_opt[0]: Per-service seccomp profiles are not supported. Remove',
    ],
    [`command: [a, ${'b'.repeat(140_000)}]`, 'command[1]: It must have at most 131072 characters.'],
    [`volumes: ${many(65, (at) => `/v${at}`)}`, 'volumes: It must have at most 64 entries.'],
    ['volumes: ["v:/v"]\nvolumes: {v: {name: "a b"}}', 'volumes.v: The volume name may only contain'],
  ].map(([keys = '', said = '']) => [said, keys] as const),
)('%s', (said, keys) => {
  const lines = translated(`services:\n  a:\n    image: a\n    ${keys}`).findings.map(lineOf).join('\n');
  expect(lines).toContain(said);
  expect(lines).not.toMatch(/The field|\b[a-z]+(Ms|Mb|Milli)\b/);
});
