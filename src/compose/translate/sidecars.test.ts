import { expect, test } from 'vitest';
import { lineOf, specOf, translated, whatRuns } from '../../../test/kit/applications/compose-apps.ts';
import { readingOf, readTexts } from '../../../test/kit/applications/compose-files.ts';
import { applicationSpecSchema } from '../../model/application.ts';
import { schedulesOf } from '../../model/application-schedule.ts';
import { exportApplication } from '../export/export.ts';
import { cellSettingLines } from './cell-settings.ts';

const vpnFile = `services:
  torrent:
    image: torrent:4
    network_mode: "service:gluetun"
    depends_on: {gluetun: {condition: service_healthy}, db: {condition: service_healthy}}
    environment: {WEB_PASSWORD: hunter-2}
    volumes: [config:/config, /srv/downloads:/downloads]
    mem_limit: 256m
    restart: unless-stopped
    x-skep: {routes: [{name: torrent.example.com, port: 8080}]}
  gluetun:
    image: gluetun:3
    container_name: tunnel
    cap_add: [NET_ADMIN]
    devices: [/dev/net/tun:/dev/net/tun]
    ports: ["8080:8080"]
    restart: always
  indexer:
    image: indexer:1
    network_mode: "container:tunnel"
  library:
    image: library:2
    environment: {INDEXER: "http://indexer:9696"}
    depends_on: [indexer]
  db: {image: db:1}
volumes: {config: }`;

/** Services `a`, `b` and so on, with these keys. */
const read = (...services: string[]) =>
  translated(`services:\n${services.map((keys, at) => `  ${'abcd'[at]}: {image: x, ${keys}}\n`).join('')}`);
const said = (...services: string[]) =>
  read(...services)
    .findings.filter(({ severity }) => severity !== 'note')
    .map(lineOf);
const inA = 'network_mode: "service:a"';

test('services behind a VPN become its sidecars, and keep their names, ports, routes and dependencies', () => {
  const result = translated(vpnFile);
  const spec = specOf(result);
  expect(result.findings.filter(({ severity }) => severity !== 'note').map(lineOf)).toEqual([]);
  const [vpn, library] = spec.services;
  expect(spec.services.map(({ name }) => name)).toEqual(['gluetun', 'library', 'db']);
  expect(vpn?.lrp).toMatchObject({
    capAdd: ['NET_ADMIN'],
    devices: ['tun'],
    expose: [{ port: 8080 }, { port: 9696 }],
    placement: { sticky: true },
    service: {
      name: 'gluetun',
      aliases: ['indexer', 'shop_gluetun', 'shop_indexer', 'shop_torrent', 'torrent', 'tunnel'],
    },
    sidecars: [
      { name: 'indexer', after: 'started', completes: 'may', memoryMb: 0, dockerDefaults: {} },
      { name: 'torrent', after: 'healthy', memoryMb: 256, secrets: [{ ref: 'torrent_WEB_PASSWORD' }] },
    ],
  });
  expect(JSON.stringify(spec.services)).not.toContain('hunter-2');
  expect(vpn?.lrp.sidecars?.some(({ capAdd }) => capAdd)).toBe(false);
  expect(vpn?.dependsOn).toEqual([{ service: 'db', condition: 'healthy' }]);
  expect(library?.dependsOn).toEqual([{ service: 'gluetun', condition: 'started' }]);
  expect(spec.routes).toMatchObject([{ targets: [{ guid: 'shop_gluetun', port: 8080 }] }]);
  const settings = cellSettingLines(readingOf(readTexts(vpnFile)).project, spec).join('\n');
  expect(settings).toMatch(/NET_ADMIN.*\/srv\/downloads.*\/dev\/net\/tun/s);
});

test('exports sidecars as services', () => {
  const spec = specOf(translated(vpnFile));
  const text = exportApplication(spec);
  expect(text).toMatch(/ {2}torrent:\n(?: {4}.*\n)*? {4}network_mode: service:gluetun\n/);
  expect(text).not.toContain('sidecars');
  expect(whatRuns(specOf(translated(text)))).toEqual(whatRuns(spec));
});

test.each([
  [{ name: 'vpn', image: 'vpn:1', env: [{ name: 'A', value: '$1' }] }],
  [
    { name: 'vpn', image: 'vpn:1' },
    { name: 'late', image: 'late:1', after: 'healthy', checks: [{ kind: 'tcp', port: 1 }] },
  ],
  [
    { name: 'z', image: 'z:1', after: 'healthy' },
    { name: 'y', image: 'y:1', after: 'started' },
  ],
  [{ name: 'web', image: 'web:1', after: 'started', secrets: [{ name: 'key', env: 'KEY' }] }],
])('exports sidecars under x-skep if they cannot be expressed as services: %j', (...sidecars) => {
  const { services, ...rest } = specOf(translated('services: {web: {image: web}}'));
  const spec = applicationSpecSchema.parse({
    ...rest,
    services: services.map((one) => ({ ...one, lrp: { ...one.lrp, sidecars } })),
  });
  expect(specOf(translated(exportApplication(spec))).services).toEqual(spec.services);
});

test('sidecars start in depends_on order, regardless of file order', () => {
  const waits =
    'depends_on: {d: {condition: service_completed_successfully}, c: {condition: service_started}}';
  const [only] = specOf(read('', `${inA}, ${waits}`, inA, `${inA}, restart: on-failure`)).services;
  expect(only?.lrp.sidecars?.map(({ name, waitsFor, completes }) => [name, waitsFor, completes])).toEqual([
    ['c', undefined, 'may'],
    ['d', undefined, 'must'],
    ['b', ['d'], 'may'],
  ]);
});

test('a network_mode chain resolves to the service that owns the network', () => {
  const { services } = specOf(read('network_mode: "service:b"', 'network_mode: "service:c"', ''));
  expect(services.map(({ name, lrp }) => [name, lrp.sidecars?.map((one) => one.name)])).toEqual([
    ['c', ['b', 'a']],
  ]);
});

test('rejects cycles, containers from other files, and too many sidecars', () => {
  const circle = readTexts(`services: {a: {image: x, network_mode: "service:b"}, b: {image: x, ${inA}}}`);
  expect(circle.findings.map(lineOf)).toEqual([
    expect.stringMatching(/refused services.b.network_mode.*a -> b -> a/),
  ]);
  expect(readTexts(`services: {b: {image: x, ${inA}}}`).findings.map(lineOf)).toEqual([
    expect.stringMatching(/refused services.b.network_mode.*Undefined service "a"/),
  ]);
  expect(
    said(
      'container_name: one, network_mode: "container:two"',
      'container_name: two, network_mode: "container:one"',
    ),
  ).toContainEqual(expect.stringMatching(/refused services.a.network_mode.*a -> b -> a/));
  expect(said('network_mode: "container:other"')).toEqual([
    expect.stringMatching(/refused.*Move that service/),
  ]);
  const many = Array.from({ length: 17 }, (_none, at) => `s${at}: {image: x, ${inA}}`);
  const { findings } = translated(`services: {a: {image: x}, ${many.join(', ')}}`);
  expect(findings.filter(({ severity }) => severity === 'refused').map(lineOf)).toEqual([
    expect.stringMatching(/network_mode: At most 16 services/),
  ]);
});

test.each([
  ['hostname: other', /warning services.b.hostname.*Set it on the main service/],
  ['dns: [192.0.2.1]', /warning services.b.dns.*Set it on the main service/],
  ['deploy: {replicas: 3}', /warning services.b.deploy.replicas.*One sidecar runs in each instance of a/],
  ['restart: "no"', /warning services.b.restart.*restarts together with a/],
  ['x-skep: {schedules: {x: {cron: "0 0 * * *"}}}', /refused services.b.x-skep.schedules.*in: true/],
  [
    'x-skep: {setup: {kind: run, path: touch}}',
    /refused services.b.x-skep.setup.*not support setup or action steps/,
  ],
  [
    'x-skep: {main: {kind: run, path: serve}}',
    /refused services.b.x-skep.main.*not support setup or action steps/,
  ],
  [
    'x-skep: {lrp: {setup: {kind: run, path: touch}}}',
    /refused services.b.x-skep.lrp.setup.*not support setup or action steps/,
  ],
  ['x-skep: {lrp: {priority: 3}}', /warning services.b.x-skep.lrp.priority/],
  ['x-skep: {routes: [b.example.com]}', /refused services.b.x-skep.routes.*expose/],
  ['working_dir: relative', /refused services.b.working_dir.*absolute/],
  ['depends_on: [c]', /warning services.b.depends_on.c.*would deadlock/],
])('reports %s on a sidecar at the right key', (keys, finding) => {
  expect(said('', `${inA}, ${keys}`, 'depends_on: [a]')).toEqual([expect.stringMatching(finding)]);
});

test('merges x-skep sidecars with sidecar services, and rejects duplicate names', () => {
  const given = (name: string) => `x-skep: {lrp: {sidecars: [{name: ${name}, image: y}]}}`;
  expect(specOf(read(given('vpn'), inA)).services[0]?.lrp.sidecars?.map(({ name }) => name)).toEqual([
    'vpn',
    'b',
  ]);
  expect(said(given('b'), inA)).toEqual([expect.stringMatching(/refused.*"b" twice/)]);
});

test("a sidecar's schedule runs inside it, is named after it, and is exported with it", () => {
  const job = (more = '') => `x-skep: {schedules: {save: {cron: daily, command: [save]${more}}}}`;
  const spec = applicationSpecSchema.parse(specOf(read(job(', in: true'), `${inA}, ${job(', in: true')}`)));
  expect(spec.services.flatMap(schedulesOf)).toMatchObject([
    { name: 'shop_a_save', spec: { job: { kind: 'in', service: 'shop_a' } } },
    { name: 'shop_b_save', spec: { job: { kind: 'in', service: 'shop_a', sidecar: 'b' } } },
  ]);
  const text = exportApplication(spec);
  expect(text).not.toContain('sidecar:');
  expect(specOf(translated(text)).services[0]?.schedules).toEqual(spec.services[0]?.schedules);
  expect(said(job(), inA)).toEqual([expect.stringMatching(/warning services.a.x-skep.schedules.*bypasses/)]);
});

test('a sidecar uses the image from its build', () => {
  const result = translated(
    `services:\n  a: {image: x}\n  b: {build: {dockerfile_inline: "FROM x"}, ${inA}}`,
  );
  expect(result.builds).toMatchObject([{ service: 'b' }]);
  expect(specOf(result).services[0]?.lrp.sidecars).toMatchObject([
    { name: 'b', image: result.builds[0]?.image },
  ]);
});
