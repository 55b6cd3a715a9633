import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { fileItem, lineOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { noSharedCompose, readTexts, sharedCompose } from '../../../test/kit/applications/compose-files.ts';
import { because } from '../../../test/kit/skips.ts';
import { isRecord } from '../../base/core/collections.ts';
import { keyTable } from './keys.ts';
import { walk } from './location.ts';
import { translate } from './translate.ts';

interface Schema {
  readonly $ref?: string;
  readonly $defs?: Record<string, Schema>;
  readonly definitions?: Record<string, Schema>;
  readonly oneOf?: Schema[];
  readonly items?: Schema;
  readonly properties?: Record<string, Schema>;
  readonly patternProperties?: Record<string, Schema>;
}

function keysOf(schema: Schema, top: Schema, above: string): string[] {
  const named = schema.$ref && (top.$defs ?? top.definitions)?.[schema.$ref.split('/').at(-1) ?? ''];
  const same = [named, schema.items, ...(schema.oneOf ?? [])].flatMap((one) =>
    one ? keysOf(one, top, above) : [],
  );
  const own = Object.entries(schema.properties ?? {}).flatMap(([name, one]) => [
    above + name,
    ...keysOf(one, top, `${above}${name}.`),
  ]);
  const any = Object.values(schema.patternProperties ?? {}).flatMap((one) => keysOf(one, top, `${above}*.`));
  return [...same, ...own, ...any];
}

const isBelow = (key: string, above: string): boolean => `${key}.`.startsWith(`${above}.`);

test.skipIf(because(noSharedCompose))(
  'the table covers exactly the keys in the Compose specification',
  () => {
    const schema: Schema = JSON.parse(readFileSync(join(sharedCompose, 'compose-spec.schema.json'), 'utf8'));
    const keys = keysOf(schema, schema, '');
    const leaves = keys.filter((key) => !keys.some((other) => other !== key && isBelow(other, key)));
    const rows = [...keyTable.keys()];
    expect(leaves.length).toBeGreaterThan(250);
    expect(leaves.filter((key) => !rows.some((row) => isBelow(key, row)))).toEqual([]);
    // These keys are newer than the local copy of the Compose specification.
    const newer = [
      'services.*.pre_start',
      'services.*.build.no_cache_filter',
      'services.*.umask',
      'services.*.networks.*.use_service_name_alias',
      'jobs',
    ];
    expect(rows.filter((row) => ![...keys, ...newer].includes(row))).toEqual([]);
  },
);

/** Sets every key marked as translated to a non-default value. */
const everything = `
services:
  a:
    image: a:1
    pull_policy: always
    platform: linux/arm64
    runtime: runsc
    command: [x]
    entrypoint: [y]
    environment: {A: b}
    user: me
    working_dir: /w
    labels: {a: b}
    healthcheck: {test: [CMD, x], interval: 1s, retries: 9, timeout: 2s, start_period: 3s, start_interval: 4s}
    cap_add: [NET_ADMIN]
    cap_drop: [ALL]
    privileged: true
    security_opt: [seccomp:unconfined]
    group_add: [audio]
    pid: host
    read_only: true
    init: true
    tty: true
    stdin_open: true
    sysctls: {net.core.somaxconn: 9}
    ulimits: {nofile: 9}
    stop_grace_period: 1s
    stop_signal: QUIT
    logging: {driver: journald, options: {tag: a}}
    cpus: 2
    cpu_shares: 512
    mem_limit: 1g
    memswap_limit: 3g
    mem_reservation: 64m
    pids_limit: 9
    shm_size: 1g
    storage_opt: {size: 1G}
    devices: [{source: /dev/a, target: /dev/b, permissions: rw}]
    gpus: [{capabilities: [tpu]}, {count: 2, driver: odd, options: {a: b}}, {device_ids: ["1"]}]
    restart: always
    scale: 2
    depends_on: {b: {condition: service_healthy, required: false, restart: true}}
    container_name: one
    hostname: two
    domainname: example.org
    links: ["c:three"]
    networks: {own: {aliases: [four]}, outer: null}
    extra_hosts: ["h=10.0.0.1"]
    dns: [10.0.0.2]
    dns_opt: [rotate]
    dns_search: [example.org]
    expose: [1]
    ports: [{mode: host, target: 2, published: 3, protocol: udp}, {host_ip: 127.0.0.1, target: 4, published: 5}]
    volumes:
      - {type: volume, source: v, target: /v, read_only: true, volume: {nocopy: true, subpath: s}}
      - {type: bind, source: /srv, target: /srv, bind: {create_host_path: false, propagation: rprivate}}
      - {type: tmpfs, target: /t, tmpfs: {size: 1m, mode: 0700}}
    volumes_from: [c]
    tmpfs: [/u]
    secrets: [{source: s, target: t, uid: "1", gid: "2", mode: 0400}, e, x]
    configs: [{source: c, target: /t2, uid: "1", gid: "2", mode: 0400}, e, x, f]
  b:
    build:
      context: b
      dockerfile: D
      args: {A: b}
      ssh: [default]
      labels: {a: b}
      cache_from: [a]
      cache_to: [a]
      no_cache: true
      no_cache_filter: [t]
      additional_contexts: {a: b}
      network: host
      pull: true
      target: t
      shm_size: 1g
      extra_hosts: ["h=10.0.0.1"]
      tags: [t]
      ulimits: {nofile: 9}
      platforms: [linux/arm64]
      entitlements: [network.host]
      secrets: [{source: s, target: t}]
    cpu_quota: 1000
    cpu_period: 2000
    network_mode: host
    healthcheck: {disable: true}
    deploy: {mode: global}
  c:
    build: {dockerfile_inline: FROM a}
    networks: [own, inner]
    volumes: [/c]
    deploy:
      endpoint_mode: dnsrr
      replicas: 2
      labels: {a: b}
      update_config: {parallelism: 2, delay: 1s, failure_action: pause, monitor: 1s, order: start-first}
      rollback_config: {parallelism: 3, delay: 2s, monitor: 2s, order: stop-first}
      restart_policy: {condition: on-failure, delay: 2s, max_attempts: 2, window: 9s}
      resources:
        limits: {cpus: 1, memory: 1g, pids: 9}
        reservations:
          memory: 64m
          generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]
          devices: [{capabilities: [tpu]}, {capabilities: [gpu], count: 2, driver: odd, options: {a: b}}, {capabilities: [gpu], device_ids: ["1"]}]
      placement: {constraints: [node.role == manager], preferences: [{spread: node.labels.rack}], max_replicas_per_node: 1}
  d: {image: d, networks: [inner]}
networks: {own: {attachable: true}, outer: {name: other, external: true}, inner: {internal: true}}
volumes: {v: {name: w, driver: odd, driver_opts: {a: b}}, old: {external: true}}
secrets: {s: {file: s.txt, name: other}, e: {environment: E}, x: {external: true}}
configs: {c: {content: text, name: other}, e: {environment: E}, x: {external: true}, f: {file: s.txt}}
`;

test('every key marked as translated affects the spec or the findings', () => {
  const more = { shell: { E: 'value' }, disk: { 's.txt': fileItem('text') } };
  const outcome = (data: unknown): string | undefined => {
    const { reading } = readTexts(JSON.stringify(data), more);
    return JSON.stringify(reading && translate(reading, new Map(Object.entries(more.disk))));
  };
  const data: unknown = parse(everything, { version: '1.1' });
  expect(
    translated(stringify(data), more)
      .findings.filter((one) => one.severity === 'refused')
      .map(lineOf),
  ).toEqual([]);
  const whole = outcome(data);
  const waiting = new Set(
    [...keyTable].filter(([, verdict]) => verdict === 'translated').map(([key]) => key),
  );
  walk(data, [], (value, path) => {
    if (!isRecord(value)) return true;
    const above = path.filter((step) => typeof step === 'string');
    const stem = above.map((step, at) =>
      at === 1 || (at === 3 && /^(depends_on|networks)$/.test(above[2] ?? '')) ? '*' : step,
    );
    for (const name of Object.keys(value)) {
      const key = [...stem, name].join('.');
      if (!waiting.has(key)) continue;
      const kept = value[name];
      // `permissions` accepts only its default, so change the value instead of removing it.
      Reflect.set(value, name, name === 'permissions' ? 'r' : undefined);
      if (outcome(data) !== whole) waiting.delete(key);
      Reflect.set(value, name, kept);
    }
    return true;
  });
  expect([...waiting]).toEqual([]);
});

const rows = [...keyTable].flatMap(([key, row]) => (typeof row === 'object' ? [{ key, ...row }] : []));

test('an ignored key gets a mere note only if it has no effect in Compose either', () => {
  const noted = rows
    .filter(({ severity }) => severity === 'note')
    .map(({ key }) => key.replace('services.*.', ''));
  expect(noted).toEqual(['develop', 'attach', 'volumes.consistency', 'ports.name', 'ports.app_protocol']);
});

/** Values of translated keys that Skep cannot honour, one per line. */
const unhonoured = `
command: []
cpu_shares: 2048
storage_opt: {odd: 1}
memswap_limit: 1g
pid: container:other
pull_policy: daily
labels: {ofelia.job-exec.dump.schedule: "@daily", ofelia.job-exec.dump.command: dump}
deploy: {labels: [swarm.cronjob.schedule=@daily]}
logging: {driver: none}
logging: {driver: journald, options: {cache-disabled: "true"}}
gpus: [{capabilities: [tpu]}]
gpus: all
gpus: [{count: 1, driver: odd}]
gpus: [{count: 1, options: {a: b}}]
gpus: [{device_ids: ["1"]}]
deploy: {resources: {reservations: {generic_resources: [{discrete_resource_spec: {kind: ssd, value: 1}}]}}}
deploy: {mode: global, replicas: 2}
deploy: {restart_policy: {delay: 10ms}}
deploy: {placement: {preferences: [{spread: node.role}]}}
deploy: {update_config: {failure_action: continue}}
deploy: {replicas: 60, endpoint_mode: vip, update_config: {parallelism: 0}}`;

const wayOut = /\. (To|For|If|Use|Set|Specify|List|Make|Put|Move|Connect|Lower|Remove) /;

test.each(unhonoured.trim().split('\n'))('warns about %s and suggests a fix', (line) => {
  const { findings } = translated(`services:\n  a:\n    ${line}\n    image: a\n  b: {image: b}`);
  expect(findings.filter((one) => one.line === 3).map(lineOf)).toEqual([
    expect.stringMatching(/^3 warning /),
  ]);
  expect(findings[0]?.text).toMatch(wayOut);
});

test('every warning in the table suggests a fix', () => {
  const without = rows.filter(({ severity, text }) => severity === 'warning' && !wayOut.test(text));
  expect(without.map(({ key }) => key)).toEqual([]);
});

test.each([
  ['ipc: host', '3 warning services.a.ipc: Containers cannot share this namespace.'],
  ['ipc: private', undefined],
  ['pre_start: [{image: b, per_replica: true}, {command: x}]', '3 refused services.a.pre_start'],
  ['post_start: [{command: x}]', '3 refused services.a.post_start'],
  ['pre_stop: [{command: x}]', '3 refused services.a.pre_stop'],
  ['umask: "0077"', '3 refused services.a.umask'],
  ['networks: {default: {ipv4_address: 10.0.0.1}}', '3 warning services.a.networks.default.ipv4_address'],
  ['ports: [{target: 1, name: web}]', '3 note services.a.ports[0].name'],
  ['deploy: {x-skep: {canary: 1}}', '3 refused services.a.deploy.x-skep'],
  ['x-other: {ipc: host}', undefined],
  ['devices: ["/dev/a:/dev/a:r"]', '3 refused services.a.devices[0]'],
])('%s', (line, expected) => {
  const [first] = translated(`services:\n  a:\n    ${line}\n    image: a`).findings.map(lineOf);
  expect(first?.slice(0, expected?.length)).toBe(expected);
});

test('warns about the keys of recent Compose releases', () => {
  const { spec, findings } = translated(
    'services: {a: {image: a, networks: {default: {use_service_name_alias: false}}}}\njobs: {b: {image: b}}',
  );
  expect(spec).toBeDefined();
  expect(findings.map(({ severity, key }) => `${severity} ${key}`).sort()).toEqual([
    'warning jobs',
    'warning services.a.networks.default.use_service_name_alias',
  ]);
});
