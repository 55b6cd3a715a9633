import { expect, test } from 'vitest';
import { specOf, translated, whatRuns } from '../../../test/kit/applications/compose-apps.ts';
import { applicationSpecSchema } from '../../model/application.ts';
import { type DesiredLrpInput, desiredLrpSpecSchema, desireLrp } from '../../model/desired-lrp.ts';
import { withLocalPorts } from '../../model/local-ports.ts';
import { exportApplication, exportLrps } from './export.ts';

const file = `
services:
  web:
    image: web:1
    restart: always
    environment: {PRICE: $$5, DB_PASSWORD: hunter-2, ANSWER: "no"}
    volumes: [data:/data]
    deploy: {replicas: 2}
    x-skep: {routes: [{name: shop.example.com, port: 80}], canary: 1, watchImage: true, logBytesPerSecond: 64K}
volumes: {data: }`;
const spec = specOf(translated(file));

test('exports standard Compose keys and secret names', () => {
  expect(exportApplication(spec)).toBe(`name: shop
x-skep:
  stored:
    - web_DB_PASSWORD
services:
  web:
    image: web:1
    restart: unless-stopped
    environment:
      PRICE: $$5
      DB_PASSWORD: \${web_DB_PASSWORD}
      ANSWER: "no"
    expose:
      - "80"
    volumes:
      - data:/data
    deploy:
      mode: replicated
      replicas: 2
    x-skep:
      routes:
        - name: shop.example.com
          port: 80
      canary: 1
      logBytesPerSecond: 65536
      watchImage: true
volumes:
  data:
`);
});

test.each<Partial<DesiredLrpInput>>([
  { instances: 4, image: 'web:2', memoryMb: 128, diskMb: 512, cpuWeight: 33 },
  { checks: [{ kind: 'http', port: 80 }], startTimeoutMs: 60_000, healthcheck: undefined },
  {
    env: [
      { name: 'API_KEY', value: 'in-the-clear' },
      { name: '2', value: '${X} {{.Node.ID}}' },
    ],
  },
  { secrets: [{ name: 'shop_other', env: 'X' }], files: [{ name: 'conf', signal: 'SIGHUP' }] },
  { everyCell: true, instances: 1, placement: { tags: ['edge'], sticky: true } },
  {
    service: { publish: [{ hostPort: 1, containerPort: 2, allowFrom: ['10.0.0.0/8'] }], mayReach: ['mail'] },
  },
  { labels: { 'traefik.enable': 'true' }, annotation: '$x', routes: { a: [] }, entrypoint: [] },
  // A Compose file cannot have two mounts at the same path.
  { tmpfs: [{ path: '/data' }] },
])('preserves a manual change: %j', (change) => {
  const services = spec.services.map((service) => ({ ...service, lrp: { ...service.lrp, ...change } }));
  const secrets =
    change.secrets === undefined
      ? spec.secrets
      : [
          { kind: 'secret', name: 'shop_other', external: true },
          { kind: 'file', name: 'conf', external: true },
        ];
  const running = applicationSpecSchema.parse({ ...spec, services, secrets });
  const back = specOf(translated(exportApplication(running)));
  expect(whatRuns(back)).toEqual(whatRuns(running));
  expect(back.secrets.filter(({ base64 }) => base64 !== undefined)).toEqual([]);
});

test('a volume keeps its driver, its name in Docker and its standby copy', () => {
  const volumes =
    'volumes: {data: {name: old, x-skep: {standby: {}}}, nfs: {driver_opts: {type: nfs}}, x: {external: true}}';
  const before = specOf(translated(file.replace(/^volumes.*/m, volumes)));
  expect(specOf(translated(exportApplication(before))).volumes).toEqual(before.volumes);
});

test('exports a standalone LRP as a service with its name, limits and secrets', () => {
  const asked = { guid: 'Cache', domain: 'shop', image: 'redis', secrets: [{ name: 'pw', version: 3 }] };
  const text = exportLrps('shop', [desireLrp(desiredLrpSpecSchema.parse(asked), 0, 'epoch')]);
  const back = specOf(translated(text));
  expect(back.services[0]?.lrp).toMatchObject({
    guid: 'shop_Cache',
    memoryMb: 128,
    service: { name: 'cache' },
  });
  expect(back.secrets).toEqual([{ kind: 'secret', name: 'pw', external: true }]);
});

test('omits pinned secret versions', () => {
  const services = spec.services.map(({ lrp, ...service }) => ({
    ...service,
    lrp: { ...lrp, secrets: lrp.secrets?.map((use) => ({ ...use, version: 4 })) },
  }));
  expect(exportApplication({ ...spec, services })).toBe(exportApplication(spec));
});

test('omits the canary of a service that was scaled below it', () => {
  const services = spec.services.map((service) => ({ ...service, lrp: { ...service.lrp, instances: 1 } }));
  expect(exportApplication({ ...spec, services })).not.toContain('canary');
});

test("preserves route options and the name of the application's forward auth service", () => {
  const withLogin = (login: string) =>
    translated(`
services:
  auth: {image: auth}
  web:
    image: web
    x-skep:
      routes:
        - name: shop.test
          http2: true
          trustedProxies: [10.0.0.0/8, "2001:db8::/32"]
          rewrite: [{from: "^/old/(.*)$$", to: /new/$$1}, {from: ^/api, to: ""}]
          forwardAuth: {${login}, port: 9091, path: /check, headers: [Remote-User]}`);
  const own = specOf(withLogin('service: auth'));
  expect(own.routes[0]).toMatchObject({
    rewrite: [{ from: '^/old/(.*)$', to: '/new/$1' }, { to: '' }],
    forwardAuth: { guid: 'shop_auth', port: 9_091 },
  });
  expect(own.services[0]?.lrp.expose).toEqual([{ port: 9_091, protocol: 'tcp' }]);
  expect(exportApplication(own)).toContain('service: auth');
  for (const one of [own, specOf(withLogin('guid: auth'))])
    expect(specOf(translated(exportApplication(one))).routes).toEqual(one.routes);
  expect(withLogin('service: sso').findings).toMatchObject([
    { severity: 'refused', key: 'services.web.x-skep.routes[0].forwardAuth.service' },
  ]);
});

test('preserves the port modes of a migrated application', () => {
  const ports = '["80:80", {target: 81, published: 81, mode: ingress}]';
  const migrated = withLocalPorts(
    specOf(translated(`services: {web: {image: web, ports: ${ports}}}`)),
    new Map(),
  );
  const { lrp } = specOf(translated(exportApplication(migrated))).services[0] ?? {};
  expect(lrp?.service?.publish?.map(({ mode }) => mode)).toEqual(['local', 'ingress']);
});
