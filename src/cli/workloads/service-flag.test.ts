import { expect, test } from 'vitest';
import { refusal } from '../../../test/kit/refusal.ts';
import { parseEgress, parseExposed, parsePort, parsePublished } from './service-flag.ts';

test.each([
  ['8080:80', { hostPort: 8080, containerPort: 80, protocol: 'tcp' }],
  ['0.0.0.0:8080:80', { hostPort: 8080, containerPort: 80, protocol: 'tcp' }],
  ['53:5353/udp', { hostPort: 53, containerPort: 5353, protocol: 'udp' }],
  ['127.0.0.1:8080:80', { hostPort: 8080, containerPort: 80, protocol: 'tcp', hostOnly: true }],
])('parses -p %s as a published port', (text, published) => {
  expect(parsePublished(text)).toEqual(published);
});

test('--expose takes a port with or without its protocol', () => {
  expect(['5432', '53/udp'].map(parseExposed)).toEqual([
    { port: 5432, protocol: 'tcp' },
    { port: 53, protocol: 'udp' },
  ]);
});

test('--egress takes rules, or none', () => {
  expect(parseEgress(['none'])).toEqual([]);
  expect(parseEgress(['tcp:10.0.0.0/8,192.168.1.7:443,8000-8100', 'all:10.1.0.0/16'])).toEqual([
    {
      protocol: 'tcp',
      destinations: ['10.0.0.0/8', '192.168.1.7'],
      ports: [
        { from: 443, to: 443 },
        { from: 8000, to: 8100 },
      ],
    },
    { protocol: 'all', destinations: ['10.1.0.0/16'] },
  ]);
});

test.each<[() => unknown, string, string?]>([
  [() => parsePublished('8080:'), '-p: "8080:" is not PORT or HOST-PORT:PORT'],
  [() => parsePublished('8080:80/sctp'), '-p: "8080:80/sctp" is not PORT'],
  [() => parsePublished('70000:80'), '-p: "70000" is not a whole number from 1 to 65535'],
  [() => parsePublished('10.0.0.7:8080:80'), 'cannot bind a published port to 10.0.0.7', '--allow-from'],
  [() => parsePublished('[::1]:8080:80'), 'cannot bind a published port to [::1]', '--allow-from'],
  [() => parsePort('53/udp'), 'requires a host port', '-p 53:53/udp'],
  [() => parsePort('web'), '-p: "web" is not a whole number'],
  [() => parseExposed('80:80'), '--expose: "80:80" is not a port such as 5432'],
  [() => parseEgress(['none', 'all:0.0.0.0/0']), 'none cannot be combined with other rules'],
  [() => parseEgress(['10.0.0.0/8']), '--egress: "10.0.0.0/8" is not none, or PROTOCOL:RANGE'],
  [() => parseEgress(['tcp:10.0.0.0/8:0']), '--egress: "0" is not a whole number'],
])('rejects %s: %s', async (parse, message, hint = '') => {
  const refused = await refusal((async () => parse())());
  expect(refused.message).toContain(message);
  expect(refused.hint ?? '').toContain(hint);
});
