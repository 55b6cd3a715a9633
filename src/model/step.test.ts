import { expect, test } from 'vitest';
import { serial, sh, tried } from '../../test/kit/steps/steps.ts';
import { validate } from '../api/validation.ts';
import { stepSchema } from './step.ts';
import { leafName, type Step, shownSteps } from './step-tree.ts';
import { taskSpecSchema } from './task.ts';

const issuesOf = (tree: unknown) =>
  stepSchema.safeParse(tree).error?.issues.map(({ path, message }) => `${path.join('.')}: ${message}`);
const nested = (depth: number): Step => Array.from({ length: depth - 1 }).reduce<Step>(tried, sh('true'));
const download = (from: string, more = {}): Step => ({ kind: 'download', from, to: '/app', ...more });

test('rejects a tree that is too deep, too wide or too large', () => {
  expect(issuesOf(nested(12))).toBeUndefined();
  for (const depth of [13, 100_000])
    expect(issuesOf(nested(depth))).toEqual([': may be nested at most 12 levels deep']);
  const wide = (length: number) => ({ kind: 'parallel', actions: Array.from({ length }, () => sh('true')) });
  expect(issuesOf(wide(99))).toBeUndefined();
  expect(issuesOf(wide(100))?.join()).toMatch('at most 100 steps');
  expect(issuesOf(serial(sh('x'.repeat(70_000)), sh('x'.repeat(70_000))))?.join()).toMatch(
    'at most 131072 characters',
  );
});

test.each([
  [
    serial(sh('true'), download('https://a/b', { checksum: 'crc32:0a0b0c0d' })),
    'actions.1.checksum: must be a full md5, sha1',
  ],
  [
    download('https://a/b', { checksum: 'sha256:0a' }),
    'checksum: must be a full md5, sha1, sha256 or sha512 checksum',
  ],
  [download('file:///etc/shadow'), 'from: must begin with http'],
  [download('https://a/b', { to: 'app' }), 'to: must be an absolute path'],
  [download('https://a/b', { sum: '1' }), 'sum'],
  [serial(), 'actions: must have at least one step'],
  [{ kind: 'timeout', timeoutMs: 0, action: sh('true') }, 'timeoutMs'],
  [{ kind: 'run', args: ['ls'] }, 'path: is required'],
  [{ kind: 'try' }, 'action'],
  [{ kind: 'timeout', timeout: '5m', action: sh('true') }, 'timeoutMs: is missing,: has no field "timeout"'],
  [[sh('true')], 'must be a single step'],
  [serial({ kind: 'exec' } as never), 'actions.0.kind: must be run, download'],
])('[diego 34, 79] rejects an invalid step and reports its path: %#', (tree, words) => {
  expect(issuesOf(tree)?.join()).toMatch(words);
});

test.each([
  ['https://ann:s3cret@files.example:8443/s3cret?sig=s3cret', 'https://files.example:8443/(hidden)'],
  ['http://[::1]/s3cret', 'http://[::1]/(hidden)'],
  ['https://s3cret:1/x@files.example/a', 'https://(hidden)'],
  ['https://ann:s3cret@x@files.example', 'https://(hidden)'],
  ['${URL}/s3cret', 'https://(hidden)'],
])('redacts %s to at most its host, and keeps the tree valid', (url, shown) => {
  const tree = shownSteps(serial(download(url), { kind: 'upload', from: '/out', to: url }));
  expect(tree).toEqual(serial(download(shown), { kind: 'upload', from: '/out', to: shown }));
  expect([issuesOf(tree), shownSteps(tree)]).toEqual([undefined, tree]);
});

test("redacts a step's arguments and variables, including in its name", () => {
  const steps = [sh('pip install s3cret', { env: [{ name: 'A', value: 's3cret' }] }), sh('PW=s3cret psql')];
  expect(JSON.stringify(shownSteps(serial(...steps)))).not.toMatch('s3cret');
  expect(steps.map(leafName)).toEqual(['run pip', 'run sh']);
});

test('does not quote an invalid URL in the error', () => {
  const body = { guid: 'job', image: 'job:1', setup: download('ftp://ann:s3cret@files') };
  expect(() => validate(taskSpecSchema, body, 'body')).toThrow(/must begin with http[^3]*$/);
});

test('names a step after its program, or after the shell for compound commands', () => {
  const programs = ['python3', '/usr/bin/php8.2', 'PW=1'].map((path) => ({ kind: 'run', path }) as const);
  const lines = ['pip3 install "a"', 'cd /app && make', 'echo a; exit 7'].map((line) => sh(line));
  expect([...programs, ...lines].map(leafName).join()).toBe(
    'run python3,run /usr/bin/php8.2,run (hidden),run pip3,run sh,run sh',
  );
});
