import { describe, expect, test } from 'vitest';
import {
  directoryItem,
  fileItem,
  lineOf,
  type More,
  specOf,
  translated,
} from '../../../test/kit/applications/compose-apps.ts';
import type { DiskItem } from './disk.ts';

/** A file whose service `a` has these keys, on line 2. */
const fileWith = (keys: string, rest = ''): string => `services:\n  a: {image: a, ${keys}}\n${rest}`;
const serviceOf = (keys: string, rest = '', more: More = {}) =>
  specOf(translated(fileWith(keys, rest), more)).services[0];
const lrpOf = (keys: string, rest = '', more: More = {}) => serviceOf(keys, rest, more)?.lrp;
const said = (keys: string, rest = '', more: More = {}): string =>
  translated(fileWith(keys, rest), more).findings.map(lineOf).join('\n');

test('services get inner networks only if the file isolates two of them from each other', () => {
  const innerOf = (rest: string) =>
    specOf(
      translated(fileWith('networks: [front, back]', `${rest}networks: {front: , back: , out: {name: o}}`)),
    ).services.map(({ lrp }) => lrp.innerNetworks);
  const db = '  b: {image: b, networks: [back]}\n';
  expect(innerOf(db)).toEqual([undefined, undefined]);
  const others = ['networks: [front, out]', 'init: true', 'network_mode: bridge', 'network_mode: none'];
  expect(innerOf(db + others.map((keys, at) => `  c${at}: {image: c, ${keys}}\n`).join(''))).toEqual([
    ['back', 'front'],
    ['back'],
    ['front'],
    ['default'],
    [],
    undefined,
  ]);
});

test('applies no default limits to a service', () => {
  expect(lrpOf('')).toMatchObject({
    guid: 'shop_a',
    domain: 'shop',
    memoryMb: 0,
    diskMb: 0,
    maxPids: 0,
    startTimeoutMs: 0,
    healthcheck: {},
    service: { name: 'a', aliases: ['shop_a'] },
  });
});

test.each<[string, object]>([
  [
    'mem_limit: 1000m, cpus: 0.07, pids_limit: -1, cpu_shares: 512',
    { memoryMb: 1000, cpuMilli: 70, maxPids: 0, cpuWeight: 50 },
  ],
  ['cap_add: [cap_net_admin], stop_signal: quit', { capAdd: ['NET_ADMIN'], stopSignal: 'SIGQUIT' }],
  [
    'healthcheck: {test: "x y", interval: 2s, retries: 0}',
    { healthcheck: { test: ['CMD-SHELL', 'x y'], intervalMs: 2_000 } },
  ],
  ['deploy: {mode: global-job}', { everyCell: true, completes: 'must' }],
  ['platform: linux/amd64', { placement: { os: 'linux', arch: 'x64' } }],
  ['environment: {N: "{{.Task.Slot}}"}', { templates: true }],
  ['deploy: {endpoint_mode: dnsrr}', { service: { dnsrr: true, nameInstances: true } }],
  ['container_name: My.App, hostname: h', { service: { aliases: ['h', 'my.app', 'shop_a'] } }],
  [
    'ports: ["80", "81:82/udp", "127.0.0.1:83:84"]',
    {
      ports: [80],
      service: {
        publish: [
          { hostPort: 81, protocol: 'udp' },
          { hostPort: 83, hostOnly: true },
        ],
      },
    },
  ],
  [
    'ports: [{target: 1, published: 2, mode: host}, "25565:3"]',
    {
      fixedPorts: [
        { containerPort: 1, hostPort: 2 },
        { containerPort: 3, hostPort: 25_565 },
      ],
    },
  ],
  [
    'network_mode: host, expose: [53/udp]',
    { networkMode: 'host', fixedPorts: [{ containerPort: 53, hostPort: 53, protocol: 'udp' }] },
  ],
  ['x-skep: {priority: 5, autoscale: {min: 1, max: 3, requests: 9}}', { priority: 5, autoscale: { max: 3 } }],
  ['x-skep: {lrp: {placement: {tags: [edge]}}}, runtime: r', { placement: { tags: ['edge'], runtime: 'r' } }],
])('%s', (keys, expected) => expect(lrpOf(keys)).toMatchObject(expected));

test.each([
  ['', false, 'may'],
  ['restart: always', false, undefined],
  ['restart: on-failure', false, 'may'],
  ['deploy: {restart_policy: {delay: 0s}}', false, undefined],
  ['', true, 'must'],
  ['restart: on-failure', true, 'must'],
])('with "%s" and awaited %s, completes is %s', (keys, isAwaited, expected) => {
  const rest = isAwaited
    ? '  b: {image: b, depends_on: {a: {condition: service_completed_successfully}}}'
    : '';
  expect(lrpOf(keys, rest)?.completes).toBe(expected);
});

test.each([
  ['restart: on-failure', undefined],
  ['restart: "on-failure:5"', { maxAttempts: 5 }],
  [
    'deploy: {restart_policy: {delay: 5s, max_attempts: 3, window: 2m}}',
    { delayMs: 5_000, maxAttempts: 3, windowMs: 120_000 },
  ],
  ['deploy: {restart_policy: {delay: 0s, max_attempts: 0}}', undefined],
  ['deploy: {restart_policy: {delay: 5ms}}', { delayMs: 1_000 }],
  ['deploy: {mode: replicated-job}', undefined],
  ['deploy: {mode: replicated-job, restart_policy: {condition: on-failure}}', {}],
  ['deploy: {mode: replicated-job, restart_policy: {condition: none, delay: 5s}}', undefined],
])('translates "%s" to restart policy %o', (keys, expected) => {
  expect(serviceOf(keys)?.lrp.restart).toEqual(expected);
});

test('order and rollback_config control how updates and rollbacks replace instances', () => {
  const keys =
    'deploy: {update_config: {order: stop-first}, rollback_config: {parallelism: 3, delay: 2s, monitor: 9s, order: start-first}}';
  expect(serviceOf(keys)?.update).toEqual({
    stopFirst: true,
    noOverlap: true,
    backPace: { atOnce: 3, steadyMs: 2_000, watchMs: 9_000, noOverlap: false },
  });
});

test('translates update_config and x-skep into the update policy', () => {
  const keys =
    'deploy: {replicas: 2, update_config: {parallelism: 0, delay: 3s, monitor: 1m, order: start-first}}, x-skep: {canary: 1}';
  expect(serviceOf(keys)?.update).toEqual({
    atOnce: 50,
    steadyMs: 3_000,
    watchMs: 60_000,
    stopFirst: false,
    canary: 1,
  });
});

test.each([
  ['ports: ["10.0.0.5:80:80"]', '', '2 refused services.a.ports[0]: Published ports listen on all addresses'],
  [
    'deploy: {restart_policy: {delay: 9000h}}',
    '',
    '2 refused services.a.deploy.restart_policy.delay: The duration must be at most 30 days',
  ],
  ['restart: "on-failure:9999999"', '', '2 refused services.a.restart: The number must be at most'],
  ['ports: ["7400:80"]', '', '2 refused services.a.ports[0]: Port 7400 cannot be published'],
  [
    'ports: ["80:80"]',
    '  b: {image: b, ports: ["80:81"]}',
    '3 refused services.b.ports[0]: Port 80 is already published by service a',
  ],
  ['network_mode: "container:b"', '  b: {image: b}', '2 refused services.a.network_mode'],
  ['', '  A: {image: b}', '3 refused services.A: The name is too similar'],
  [
    'container_name: b',
    '  b: {image: b}',
    '2 warning services.a.container_name: b is already used by service b',
  ],
  [
    'deploy: {placement: {constraints: [node.x == 1]}}',
    '',
    '2 refused services.a.deploy.placement.constraints[0]',
  ],
  ['sysctls: {vm.swappiness: 1}', '', '2 refused services.a.sysctls.vm.swappiness'],
  ['working_dir: app', '', '2 refused services.a.working_dir'],
  [
    'cap_add: [NET_ADMIN]',
    '',
    '2 note services.a: This service runs only on hosts whose settings allow it: add NET_ADMIN',
  ],
  ['volumes: [/var/run/docker.sock:/s]', '', '2 warning services.a.volumes[0]: The Docker socket'],
  ['command: "sh -c \'run $$(hostname -i)\'"', '', '2 warning services.a: This service appears to advertise'],
  [
    'x-skep: {autoscale: {min: 3, max: 1}}',
    '',
    '2 refused services.a.x-skep.autoscale: It must not have min greater than max',
  ],
  ['x-skpe: {priority: 1}', '', '2 warning services.a.x-skpe: Skep ignores this key. Did you mean "x-skep"?'],
  [
    'volumes: [d:/d]',
    'volumes: {d: {x-skep: {standby: true}}}',
    'standby: It must be an object, or it must be false.',
  ],
  ['x-skep: {rotes: []}', '', '2 refused services.a.x-skep.rotes: Unknown x-skep key'],
  ['x-skep: {lrp: {memoryMb: x}}', '', '2 refused services.a.x-skep.lrp.memoryMb'],
  [
    'expose: [80, 81], x-skep: {routes: [a.example.com]}',
    '',
    '2 refused services.a.x-skep.routes[0]: The service has 2 ports',
  ],
  [
    'x-skep: {routes: [{name: ":99", port: 1, sticky: true}]}',
    '',
    '2 refused services.a.x-skep.routes[0]: :99 is a TCP route',
  ],
])('reports a finding for %s %s', (keys, rest, expected) => expect(said(keys, rest)).toContain(expected));

test("a route to a service without ports uses the image's port", () => {
  const { routes, services } = specOf(translated(fileWith('x-skep: {routes: [a.example.com]}', '')));
  expect(routes[0]?.targets).toEqual([{ guid: 'shop_a', port: 0, weight: 100 }]);
  expect(services[0]?.lrp.expose).toBeUndefined();
});

test('an internal network blocks egress and publishes no ports', () => {
  const lrp = lrpOf('ports: ["80:80"]', 'networks: {default: {internal: true}}');
  expect(lrp?.service).toEqual({ name: 'a', aliases: ['shop_a'], egress: [] });
  expect(lrp?.expose).toEqual([{ port: 80, protocol: 'tcp' }]);
});

test('an external network is shared, and must exist', () => {
  const spec = specOf(
    translated(fileWith('networks: {x: {aliases: [B]}}', 'networks: {x: {external: true, name: web}}')),
  );
  expect(spec.externalNetworks).toEqual(['web']);
  expect(spec.services[0]?.lrp.networks).toEqual([{ name: 'web', aliases: ['b'] }]);
});

test('two services share a route by their weights', () => {
  const rest =
    '  b: {image: b, x-skep: {routes: [{name: Shop.example.com/api/, port: "${PORT}", weight: 5}]}}';
  const spec = specOf(
    translated(fileWith('expose: [80], x-skep: {routes: [shop.example.com/api]}', rest), {
      shell: { PORT: '81' },
    }),
  );
  const targets = [
    { guid: 'shop_a', port: 80, weight: 100 },
    { guid: 'shop_b', port: 81, weight: 5 },
  ];
  expect(spec.routes).toEqual([
    { protocol: 'http', host: 'shop.example.com', path: '/api', https: 'redirect', targets },
  ]);
  expect(spec.services[1]?.lrp.expose).toEqual([{ port: 81, protocol: 'tcp' }]);
});

test.each<[string, number[]]>([
  ['environment: {U: "http://a:5001/x"}', [5001]],
  ['environment: {U: "A:1,a:2"}', [1, 2]],
  ['environment: {U: "postgresql+psycopg://u:p@a/db", V: "http://a"}', [5432, 80]],
  ['environment: {U: "amqp://a:1234@broker", V: "data:7", W: "a:1.2", X: "a:99999"}', []],
  [
    'environment: {DB_HOST: a, DB_PORT: 7, PGHOST: a, PGPORT: 8, SMTP_SERVER: a, SMTP_PORT: 9, X_PORT: 10}',
    [7, 8, 9],
  ],
  ['command: "pg_isready -h a -U me -p 11"', [11]],
  ['entrypoint: "sh -c \'until nc -z -w 2 a 12; do :; done\'"', [12]],
  ['healthcheck: {test: "curl tasks.a:13"}', [13]],
  ['volumes: ["./x.conf:/x.conf:ro"]', [14, 15]],
  ['volumes: ["./u.conf:/u.conf:ro"]', [16, 17]],
  ['volumes: ["./config:/config", "./logs:/logs"]', [18]],
])('detects that %s connects to ports %j', (keys, ports) => {
  const disk = {
    'x.conf': fileItem('proxy_pass http://a:14;\nhost: a\nport: 15\n'),
    'u.conf': fileItem(
      'set $u a; proxy_pass http://$u:16/; set $up_port 17; set $up "a"; proxy_pass http://${up}:$up_port;',
    ),
    config: { kind: 'folder', digest: 'x', packed: { base64: 'YQ==' }, text: 'url: http://a:18/' },
    logs: { kind: 'folder', digest: 'x', packed: { why: 'large' }, text: 'from a:51234' },
  } as const;
  const service = serviceOf('', `  b: {image: b, ${keys}}`, { disk });
  expect(service?.dialled).toEqual(ports.map((port) => ({ port, by: 'b' })));
  expect(service?.lrp.expose?.map(({ port }) => port) ?? []).toEqual(ports.toSorted((a, b) => a - b));
});

describe('data and files', () => {
  const disk: Record<string, DiskItem> = {
    data: directoryItem(),
    'data/up': directoryItem('two'),
    'data/x.conf': fileItem('x'),
    'run.sh': fileItem('#!/bin/sh', { mode: 0o555 }),
    'tls.pem': fileItem('-----BEGIN EC PRIVATE KEY-----'),
    'big.db': { kind: 'file', text: '', access: { mode: 0o644 } },
    big: { kind: 'folder', digest: 'x', packed: { why: 'it is large' }, text: '' },
  };
  const spec = (keys: string, rest = '') => specOf(translated(fileWith(keys, rest), { disk }));

  test('uploads files and read-only directories, and stores keys as secrets', () => {
    const { services, secrets } = spec('volumes: ["./run.sh:/run.sh", "./data:/d:ro", "./tls.pem:/k:ro"]');
    expect(services[0]?.lrp.files).toEqual([
      { name: 'shop_run.sh', path: '/run.sh', mode: '0555' },
      { name: 'shop_data', path: '/d', folder: true },
    ]);
    expect(secrets.map(({ kind, name }) => `${kind} ${name}`)).toContain('secret shop_tls.pem');
  });

  test.each(['db_password: x', 'url = redis://:x@db', 'a\n.env\nA=b'])(
    'stores a file containing %j as a secret',
    (text) => {
      expect(lrpOf('volumes: ["./c:/c:ro"]', '', { disk: { c: fileItem(text) } })?.secrets).toHaveLength(1);
    },
  );

  test('${PWD} refers to the project directory', () => {
    expect(
      lrpOf('volumes: ["${PWD}/run.sh:/r"]', '', { disk, shell: { PWD: '/srv/shop' } })?.files,
    ).toHaveLength(1);
  });

  test('a writable directory becomes one volume shared by all mounts of it or its subpaths', () => {
    const { services, volumes } = spec(
      'volumes: ["./data/up:/up"]',
      '  b: {image: b, volumes: ["./data/:/d:ro", "./data/x.conf:/x"]}',
    );
    expect(volumes).toEqual([{ name: 'data.folder', fill: { folder: 'data', digest: 'one' } }]);
    expect(services.flatMap(({ lrp }) => lrp.mounts)).toMatchObject([
      { volume: 'data.folder', subpath: 'up', path: '/up', noCopy: true },
      { volume: 'data.folder', path: '/d', readOnly: true },
      { volume: 'data.folder', subpath: 'x.conf', path: '/x' },
    ]);
  });

  test('mounts a missing path as an empty directory', () => {
    const { services, volumes } = spec('volumes: ["./new:/n", "./none:/r:ro"]');
    expect(volumes).toEqual([{ name: 'new.folder' }]);
    expect(services[0]?.lrp.tmpfs).toEqual([{ path: '/r', options: 'ro' }]);
  });

  test('names an anonymous volume, and shares it through volumes_from', () => {
    expect(spec('volumes: [/var/lib/x]').services[0]?.lrp.mounts).toMatchObject([
      { volume: 'a-var-lib-x', each: true },
    ]);
    const { services } = spec('volumes: [/x]', '  b: {image: b, volumes_from: ["a:ro"]}');
    const mount = { kind: 'volume', volume: 'a-x', path: '/x' };
    expect(services.map(({ lrp }) => lrp.mounts)).toEqual([[mount], [{ ...mount, readOnly: true }]]);
  });

  test.each<[string, string, object, boolean?]>([
    ['', '', { name: 'v', adopt: 'shop_v' }],
    ['', 'name: old', { name: 'old', adopt: 'old' }],
    ['', 'external: true', { name: 'v', adopt: 'v', external: true }],
    ['', 'name: "db_{{.Task.Slot}}"', { name: 'db' }, true],
    ['', 'x-skep: {each: true}', { name: 'v' }, true],
    [', deploy: {mode: global}', '', { name: 'v' }, true],
    [
      ', deploy: {mode: global}',
      'driver_opts: {type: nfs}',
      { driver: { name: 'local', options: { type: 'nfs' } } },
    ],
  ])('translates a volume%s with {%s}', (keys, settings, expected, each) => {
    const { volumes, services } = spec(`volumes: [v:/v]${keys}`, `volumes: {v: {${settings}}}`);
    expect(volumes).toMatchObject([expected]);
    expect(services[0]?.lrp.mounts).toEqual([{ kind: 'volume', volume: volumes[0]?.name, path: '/v', each }]);
  });

  test('an instance that writes to a bind mount stays on its host', () => {
    expect(lrpOf('volumes: [/srv/db:/db]')?.placement.sticky).toBe(true);
    expect(lrpOf('volumes: ["/srv/db:/db:ro", /var/run/x.sock:/s]')?.placement.sticky).toBe(false);
  });

  test.each([
    ['volumes: ["./big.db:/x"]', '', 'refused services.a.volumes[0]: big.db is larger than 500 KiB'],
    [
      'volumes: ["./big:/x:ro"]',
      '',
      'refused services.a.volumes[0]: big cannot be uploaded with the application: it is large',
    ],
    ['volumes: ["./gone.conf:/x"]', '', 'warning services.a.volumes[0]: gone.conf does not exist'],
    [
      'volumes: [{type: bind, source: ./gone, target: /x}]',
      '',
      'refused services.a.volumes[0]: gone does not exist',
    ],
    [
      'volumes: [v:/v]',
      'volumes: {v: , w: {name: v}}',
      '3 refused volumes.w: This entry and volumes.v both map to volume v',
    ],
    ['secrets: [s]', 'secrets: {s: {file: gone}}', '3 refused secrets.s.file: gone does not exist'],
  ])('reports a finding for %s %s', (keys, rest, expected) =>
    expect(said(keys, rest, { disk })).toContain(expected),
  );
});

test.each([
  ['x-skep: {watchImage: yes}', /watchImage: It must be true, false or a mapping/],
  [
    'networks: {front: {aliases: [api]}, back: null}',
    /the alias api also resolves on the service's other networks/,
  ],
])('%s is explained', (line, finding) => {
  const { findings } = translated(`services: {a: {image: a, ${line}}}\nnetworks: {front: {}, back: {}}`);
  expect(findings.map(lineOf)).toContainEqual(expect.stringMatching(finding));
});
