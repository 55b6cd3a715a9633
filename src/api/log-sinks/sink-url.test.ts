import { expect, test } from 'vitest';
import { parseSinkUrl } from './sink-url.ts';

test.each([
  ['syslog://logs.test', { kind: 'syslog', isTls: false, port: 514, shown: 'syslog://logs.test' }],
  ['SYSLOG-TLS://[::1]/', { kind: 'syslog', isTls: true, host: '::1', port: 6514 }],
  ['http://loki.test:3100', { kind: 'loki', port: 3100, path: '/loki/api/v1/push' }],
  [
    'https://a:s3cret@loki.test/x/',
    { port: 443, path: '/x/loki/api/v1/push', shown: 'https://loki.test/...' },
  ],
  ['https://loki.test/loki/api/v1/push?k=1', { path: '/loki/api/v1/push?k=1' }],
])('%s', (url, address) => {
  expect(parseSinkUrl(url)).toMatchObject(address);
});

test.each([
  ['logs.test:514', {}, 'must start with syslog://'],
  ['constructor://logs.test', {}, 'must start with syslog://'],
  ['udp://logs.test', {}, 'syslog over UDP is not supported'],
  ['syslog://', {}, 'invalid URL'],
  ['syslog://logs.test:0', {}, 'must not be 0'],
  ['syslog://logs.test:70000', {}, 'invalid URL'],
  ['syslog://a:s3cret@logs.test', {}, 'cannot include credentials or a path'],
  ['https://a:12#s3cret@loki.test', {}, 'invalid URL'],
  ['syslog://logs.test', { tenant: 'a' }, 'only supported for Loki'],
  ['http://loki.test', { ca: 'x' }, 'a CA can only be used with TLS'],
])('%s with %j is refused', (url, options, words) => {
  expect(() => parseSinkUrl(url, options)).toThrow(words);
  expect(() => parseSinkUrl(url, options)).not.toThrow('s3cret');
});
