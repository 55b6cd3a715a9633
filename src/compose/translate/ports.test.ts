import { expect, test } from 'vitest';
import { lineOf, specOf, translated } from '../../../test/kit/applications/compose-apps.ts';

const read = (keys: string) => translated(`services:\n  a: {image: a, ${keys}}\n`);
const lrpOf = (keys: string) => specOf(read(keys)).services[0]?.lrp;
const said = (keys: string): string[] =>
  read(keys).findings.flatMap((one) => (/ports|expose/.test(one.key) ? [lineOf(one)] : []));

test('passes on only a mode that the file sets', () => {
  const ports = '["80:80", {target: 81, published: 81, mode: ingress}, {target: 82, published: 82}]';
  expect(lrpOf(`ports: ${ports}`)?.service?.publish?.map(({ mode }) => mode)).toEqual([
    undefined,
    'ingress',
    undefined,
  ]);
});

test('allows publishing port 27017 on 127.0.0.1', () => {
  const keys = 'ports: ["127.0.0.1:27017:27017"]';
  expect(lrpOf(keys)?.service?.publish).toEqual([
    { hostPort: 27_017, containerPort: 27_017, protocol: 'tcp', hostOnly: true },
  ]);
  expect(said(keys)).toEqual([expect.stringMatching(/ note .* unavailable while the agent restarts/)]);
});

test("publishes ports in the dynamic range only on the instance's host", () => {
  expect(lrpOf('ports: ["32400:32400", "30303:30303/udp"]')?.fixedPorts).toEqual([
    { hostPort: 32_400, containerPort: 32_400 },
    { hostPort: 30_303, containerPort: 30_303, protocol: 'udp' },
  ]);
});

test('the suggested fix for a port bound to one address works', () => {
  const [, way = ''] = /replace this line with (.*)/.exec(said('ports: ["192.168.1.5:81:80"]').join()) ?? [];
  expect(lrpOf(way)?.service?.publish).toEqual([
    { hostPort: 81, containerPort: 80, protocol: 'tcp', allowFrom: ['192.168.1.0/24'] },
  ]);
});

test('the suggested fix for a large port range works', () => {
  const keys = 'ports: ["10000-10500:10000-10500/udp"]';
  expect(said(keys)).toEqual([
    expect.stringMatching(/^2 refused services.a.ports: This defines 501 ports, .* network_mode: host/),
  ]);
  expect(lrpOf(`${keys}, network_mode: host`)?.networkMode).toBe('host');
  expect(said(`${keys}, network_mode: host`).length).toBeLessThan(3);
});

test.each([
  ['ports: ["32400:32400"]', /^2 note .* only on the host running/],
  ['ports: ["32400:32400"], deploy: {replicas: 1}', /^2 warning .* or set mode: host/],
  ['ports: ["8000-8010:80"]', /^2 note .* port 8000/],
  ['ports: ["8000-8010:80"], scale: 2', /^2 warning .* specify only "80"/],
  ['ports: ["6881/udp"]', /^2 warning .* "6881:6881\/udp"/],
  ['ports: ["127.0.0.1:53:53/udp"]', /^2 warning .* UDP ports cannot be published on 127.0.0.1/],
  ['ports: ["127.0.0.1:7400:80"]', /^2 refused .* it is reserved for Skep/],
  ['ports: ["8000-8100"]', /^2 refused services.a.ports: This defines 101 ports without/],
  ['ports: ["21000-21300:21000-21300"]', /2 refused services.a.ports: This defines 301 ports/],
  ['expose: ["1000-1200", "2000-2200"]', /^2 refused services.a.expose: This defines 402 ports/],
])('%s', (keys, expected) => {
  expect(said(keys).join('\n')).toMatch(expected);
  expect(said(keys).join('\n')).not.toContain('The field');
});
