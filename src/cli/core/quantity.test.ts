import { describe, expect, test } from 'vitest';
import { parseCheck } from '../workloads/check-flag.ts';
import {
  parseCpuMilli,
  parseDurationMs,
  parseFixedPort,
  parseLabel,
  parseMebibytes,
  parseWhole,
} from './quantity.ts';

describe('durations', () => {
  test.each([
    ['0', 0],
    ['500ms', 500],
    ['90s', 90_000],
    ['1m30s', 90_000],
    ['1.5h', 5_400_000],
    ['2d', 172_800_000],
  ])('%s', (text, ms) => expect(parseDurationMs('--timeout', text)).toBe(ms));

  test.each(['', '5', '-5s', '5 s', 's', '5x', '5s5', '1e3s', '99999999999999d'])('rejects %j', (text) => {
    expect(() => parseDurationMs('--timeout', text)).toThrow(
      `--timeout: ${JSON.stringify(text)} is not a duration`,
    );
  });
});

describe('sizes', () => {
  test.each([
    ['0', 0],
    ['256', 256],
    ['256M', 256],
    ['256mb', 256],
    ['1.5G', 1536],
    ['1GiB', 1024],
    ['1t', 1_048_576],
    ['1.3G', 1332],
    ['0.1g', 103],
    ['0.7T', 734_004],
    ['2048k', 2],
    ['536870912b', 512],
    ['0b', 0],
  ])('%s', (text, mb) => expect(parseMebibytes('-m', text)).toBe(mb));

  test.each(['', '-1', '12potatoes', '1.5', 'G', '1e3', '1bb', '256ib'])('rejects %j', (text) => {
    expect(() => parseMebibytes('-m', text)).toThrow(`-m: ${JSON.stringify(text)} is not a size`);
  });

  test.each(['512b', '1k', '0.0001G'])('rejects %j, which is less than 1 MiB', (text) => {
    expect(() => parseMebibytes('-m', text)).toThrow(`-m: ${JSON.stringify(text)} is not at least 1 MiB`);
  });
});

describe('whole numbers', () => {
  test('accepts the upper bound of the range', () =>
    expect(parseWhole('-n', '100000', 0, 100_000)).toBe(100_000));
  test.each(['-1', '100001', '1.5', 'lots', '', '0x10', '1e3', ' 1', '99999999999999999999'])(
    'rejects %j',
    (text) => {
      expect(() => parseWhole('-n', text, 0, 100_000)).toThrow('a whole number from 0 to 100000');
    },
  );
});

test.each([
  ['0.5', 500],
  ['2', 2000],
  ['0.001', 1],
])('parses %s cores', (text, milli) => expect(parseCpuMilli('--cpus', text)).toBe(milli));
test.each(['-1', '0.0001', 'half', '1025'])('rejects %j as a number of cores', (text) => {
  expect(() => parseCpuMilli('--cpus', text)).toThrow('a number of cores');
});

test('labels', () => {
  expect(parseLabel('a=b=c')).toEqual(['a', 'b=c']);
  expect(() => parseLabel('a')).toThrow('--label');
});

describe('checks', () => {
  test.each([
    ['tcp:8080', { kind: 'tcp', port: 8080 }],
    ['http:80', { kind: 'http', port: 80, path: '/' }],
    ['http:80/a/b?c=d:e', { kind: 'http', port: 80, path: '/a/b?c=d:e' }],
    ['cmd:test -f /ready', { kind: 'command', args: ['sh', '-c', 'test -f /ready'] }],
    ['http,timeout=5s:80/a,b=1:2', { kind: 'http', port: 80, path: '/a,b=1:2', timeoutMs: 5_000 }],
    ['tcp,every=1m,failures=5:80', { kind: 'tcp', port: 80, intervalMs: 60_000, failures: 5 }],
  ])('%s', (text, check) => expect(parseCheck('--check', text)).toEqual(check));
  test.each([
    '',
    'tcp',
    'tcp:',
    'udp:1',
    'tcp:0',
    'tcp:65536',
    'http:/ping',
    'cmd:',
    'tcp,failures=0:80',
    'tcp,timeout:80',
    'tcp,wait=5s:80',
  ])('rejects %j', (text) => {
    expect(() => parseCheck('--check', text)).toThrow('--check');
  });
  test.each([
    ['http://localhost:8080/ping?a=b', 'use http:8080/ping?a=b without a host'],
    ['http://localhost', 'use http:80/ without a host'],
    ['http:/ping', '"" is not a port, as in tcp:8080 or http:8080/ping'],
  ])('rejects %s and suggests the correct syntax', (text, remedy) => {
    expect(() => parseCheck('--check', text)).toThrow(remedy);
  });
});

test('parses a fixed port as CONTAINER:HOST', () => {
  expect(parseFixedPort('8080:80')).toEqual({ containerPort: 8_080, hostPort: 80 });
  for (const wrong of ['80', '80:', '0:80', '80:65536', '1:2:3', 'a:b'])
    expect(() => parseFixedPort(wrong)).toThrow('--host-port');
});
