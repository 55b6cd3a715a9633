/** Tests the descriptions of differences between definitions. */
import { expect, test } from 'vitest';
import { buildDesired } from '../../../test/kit/builders.ts';
import type { DesiredLrpInput } from '../../model/desired-lrp.ts';
import { desiredLrpSpecSchema } from '../../model/desired-lrp.ts';
import { differencesOf, differenceText } from './definition-diff.ts';

const spec = (change: Partial<DesiredLrpInput> = {}) =>
  desiredLrpSpecSchema.parse({ guid: 'web', image: 'nginx:1.26', ...change });
const texts = (before: Partial<DesiredLrpInput>, after: Partial<DesiredLrpInput>): string[] =>
  differencesOf(spec(before), spec(after)).map(differenceText);

test.each<[Partial<DesiredLrpInput>, Partial<DesiredLrpInput>, string[]]>([
  [{}, {}, []],
  [{}, { image: 'nginx:1.27' }, ['image nginx:1.26 → nginx:1.27']],
  [{ memoryMb: 128 }, { memoryMb: 2_048 }, ['memory 128 MiB → 2 GiB']],
  [{}, { memoryMb: 0, image: 'a' }, ['image nginx:1.26 → a', 'memory 128 MiB → no limit']],
  [{}, { env: [{ name: 'LOG_LEVEL', value: 'debug' }] }, ['env LOG_LEVEL added: debug']],
  [{ env: [{ name: 'A', value: '' }] }, { env: [{ name: 'A', value: 'x' }] }, ['env A "" → x']],
  [{ labels: { a: '1', b: '2' } }, { labels: { b: '2' } }, ['label a removed']],
  [{ labels: { a: '1', b: '2' } }, { labels: { b: '2', a: '1' } }, []],
  [
    {},
    { action: { kind: 'run', args: ['sh', '-c', "echo it's"] } },
    ["command image default → sh -c 'echo it'\\''s'"],
  ],
  [{}, { entrypoint: ['/start'] }, ['entrypoint image default → /start']],
  [
    { checks: [{ kind: 'http', port: 80 }] },
    {
      checks: [
        { kind: 'http', port: 80, timeoutMs: 5_000 },
        { kind: 'tcp', port: 1 },
      ],
    },
    ['health checks http:80/ → http,timeout=5s:80/, tcp:1'],
  ],
  [
    {},
    { startTimeoutMs: 90_000, stopGraceMs: 1 },
    ['start timeout 1 min → 90 s', 'stop grace period 10 s → 1 ms'],
  ],
  [{}, { logLinesPerSecond: 5, logBytesPerSecond: 0 }, ['log limit no limit → 5 lines and 0 bytes a second']],
  [{}, { placement: { sticky: true, maxPerCell: 1 } }, ['sticky no → yes', 'max per host no limit → 1']],
  [{ expose: [{ port: 53, protocol: 'udp' }] }, { expose: [{ port: 80 }] }, ['exposed ports 53/udp → 80']],
  [{}, { fixedPorts: [{ containerPort: 80, hostPort: 8_080 }] }, ['host ports none → 80:8080']],
])('describes the change from %j to %j', (before, after, expected) => {
  expect(texts(before, after)).toEqual(expected);
});

test('shows digests when a tag points to a new image', () => {
  const of = (digit: string) => buildDesired({ image: 'web:1', imageDigest: `sha256:${digit.repeat(64)}` });
  expect(differencesOf(of('a'), of('b')).map(differenceText)).toEqual([
    'image web:1 (sha256:aaaaaaaaaaaa) → web:1 (sha256:bbbbbbbbbbbb)',
  ]);
});

test('shows only the differing part of a long value', () => {
  const env = (value: string) => ({ env: [{ name: 'LONG', value }] });
  const [text = ''] = texts(env('x'.repeat(5_000)), env(`${'x'.repeat(4_999)}y`));
  expect(text).toBe(`env LONG …${'x'.repeat(21)} → …${'x'.repeat(20)}y`);
  expect(texts({}, env('x'.repeat(5_000)))[0]).toHaveLength('env LONG added: '.length + 201);
});
