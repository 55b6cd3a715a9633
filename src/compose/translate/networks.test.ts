import { expect, test } from 'vitest';
import { lineOf, specOf, translated } from '../../../test/kit/applications/compose-apps.ts';

/** Services `a`, `b` and so on, with these keys. */
const read = (services: readonly string[], rest = '') =>
  translated(
    `services:\n${services.map((keys, at) => `  ${'abc'[at]}: {image: x, ${keys}}\n`).join('')}${rest}`,
  );
const lrpsOf = (services: readonly string[], rest = '') =>
  specOf(read(services, rest)).services.map(({ lrp }) => lrp);
const said = (services: readonly string[], rest = '') => read(services, rest).findings.map(lineOf);

test("isolates a service on Docker's default bridge from services on other networks", () => {
  const innerOf = (...services: string[]) => lrpsOf(services).map((lrp) => lrp.innerNetworks);
  const bridge = 'network_mode: bridge';
  expect(innerOf(bridge, '')).toEqual([[], ['default']]);
  expect(innerOf(bridge, bridge, 'network_mode: none')).toEqual([undefined, undefined, undefined]);
  expect(said([`${bridge}, links: [b]`, bridge, ''])).toEqual([
    expect.stringMatching(/warning.*a\.links.*same network/),
  ]);
});

test.each(['host', 'none'])("treats the external network %s as Docker's built-in one", (name) => {
  const rest = `networks: {outside: {external: true, name: ${name}}, back: }`;
  const { services, externalNetworks } = specOf(read(['networks: [outside]'], rest));
  expect([services[0]?.lrp.networkMode, services[0]?.lrp.networks, externalNetworks]).toEqual([
    name,
    undefined,
    [],
  ]);
  expect(said(['networks: [outside, back]'], rest)).toContainEqual(
    expect.stringMatching(/refused.*cannot join other networks/),
  );
});

test.each([
  ['shop-b-1:81', 'tcp'],
  ['b.shop_default:81', 'tcp'],
  ['shop-b-2.shop_default:81', 'tcp'],
  ['http://b.:81/', 'tcp'],
  ['udp://b:81', 'udp'],
  ['/dev/udp/b/81', 'udp'],
])('%s opens the port for %s', (target, protocol) => {
  expect(lrpsOf([`environment: {TO: "${target}"}`, ''])[1]?.expose).toContainEqual({ port: 81, protocol });
});

test('adds a network-qualified alias only if a service uses it', () => {
  const aliasesOf = (target: string) =>
    lrpsOf([`networks: [back], command: ping ${target}`, 'networks: [back]'], 'networks: {back: }')[1]
      ?.service?.aliases;
  expect(aliasesOf('b.shop_back')).toEqual(['b.shop_back', 'shop_b']);
  expect(aliasesOf('b')).toEqual(['shop_b']);
});

test('scaled services get per-instance names, and a single note explains how to look them up', () => {
  expect(lrpsOf(['scale: 2', '']).map((lrp) => lrp.service?.nameInstances)).toEqual([true, undefined]);
  expect(said(['scale: 2', 'deploy: {replicas: 3}'])).toEqual([
    expect.stringMatching(/note.*a\.scale.*tasks\.a.*dnsrr/),
  ]);
  expect(said(['deploy: {replicas: 3, endpoint_mode: dnsrr}'])).toEqual([]);
});

test.each([
  ['dns: [192.0.2.1, 192.0.2.2]', []],
  ['dns: [192.0.2.1, 192.0.2.2, 192.0.2.3]', [/warning.*at most two/]],
  ['hostname: b', [/warning.*a\.hostname.*used by service b/]],
  ['hostname: "a-{{.Task.Slot}}"', [/warning.*a\.hostname.*Use 0\.a/]],
])('honours or warns about %s', (keys, wanted) => {
  expect(said([keys, ''])).toEqual(wanted.map((one) => expect.stringMatching(one)));
});

test('a health check finds its own container by its container_name and its aliases', () => {
  const names = 'container_name: my-app, networks: {default: {aliases: [www, unused]}}';
  const check = 'healthcheck: {test: "curl http://my-app:9000/ && nc www 80 && nc b 80"}';
  const [a] = lrpsOf([`${names}, ${check}`, '']);
  expect(a?.extraHosts?.map(({ name, address }) => `${name} ${address}`).sort()).toEqual([
    'a self',
    'my-app self',
    'www self',
  ]);
});
