import { expect, test } from 'vitest';
import { buildDesired } from '../../../test/kit/builders.ts';
import { serial, sh, tried } from '../../../test/kit/steps/steps.ts';
import type { Step } from '../../model/step-tree.ts';
import { hiddenDifference } from '../../rules/hidden-values.ts';
import { differencesOf, differenceText } from '../../wording/updates/definition-diff.ts';
import { changeOf } from '../updates/update-change.ts';
import { setupOf, uploadsOf } from './step-flags.ts';

const download = (from: string, more = {}): Step => ({ kind: 'download', from, to: '/app', ...more });

test('builds a step tree from the flags and runs plain commands without a shell', () => {
  const flags = {
    download: ['https://a:8443/x.tgz?a=1,b=2:/app', 'http://b/y:/app,sha256=0a'],
    setup: ['pip install  -r x.txt', 'cd /app && make', 'A=1 make'],
  };
  expect(setupOf(flags).setup).toEqual(
    serial(
      download('https://a:8443/x.tgz?a=1,b=2'),
      download('http://b/y', { checksum: 'sha256:0a' }),
      { kind: 'run', path: 'pip', args: ['install', '-r', 'x.txt'] },
      sh('cd /app && make'),
      sh('A=1 make'),
    ),
  );
  expect(uploadsOf(['/a=b=PUT:https://c/?d=e']).main).toEqual(
    serial({ kind: 'run' }, { kind: 'upload', from: '/a=b', to: 'https://c/?d=e', method: 'PUT' }),
  );
});

test('rejects an invalid flag without echoing its URL', () => {
  expect(() => setupOf({ download: ['https://a/s3cret'] })).toThrow(
    /^--download requires a URL and a directory[^3]*$/,
  );
  expect(() => uploadsOf(['https://a/s3cret'])).toThrow(/^--upload requires a file and a URL[^3]*$/);
});

test('an update replaces downloads or commands separately, but not part of a nested tree', () => {
  const after = (setup: Step, given: Record<string, Step>, ...reset: string[]) =>
    changeOf(buildDesired({ setup }), { given, reset, envRm: [], labelRm: [] }).setup;
  const [before, next] = [serial(download('http://a/1'), sh('make')), download('http://a/2')];
  expect(after(before, { setup: next })).toEqual(serial(next, sh('make')));
  expect(after(before, {}, 'setup.download')).toEqual(sh('make'));
  expect(after(before, {}, 'setup.download', 'setup.run')).toBeNull();
  expect(() => after(tried(before), { setup: next })).toThrow('flags cannot change individually');
  expect(after(tried(before), { setup: next }, 'setup.download', 'setup.run')).toEqual(next);
});

test('a plan describes the setup but hides it from viewers', () => {
  const setup = serial(download('http://a/1', { user: 'app' }), tried(sh('make all')));
  const differences = differencesOf(buildDesired(), buildDesired({ setup }));
  expect(differences.map(differenceText)).toEqual([
    "set-up none → download http://a/1 to /app [user app], then try (run sh -c 'make all')",
  ]);
  expect(differences.map(hiddenDifference).map(differenceText)).toEqual(['set-up (hidden) → (hidden)']);
});

test('a plan shows only changed steps and redacts URL credentials and query strings', () => {
  const planOf = (...urls: string[]) => {
    const [before, after] = urls.map((url) =>
      buildDesired({ setup: serial(sh('a'), download(url), sh('b')) }),
    );
    return differencesOf(before as never, after as never).map(differenceText);
  };
  expect(planOf('http://bob:s3cret@a/1?t=s3cret', 'http://a/2?t=${TOKEN}')).toEqual([
    'set-up download http://(hidden)@a/1?(hidden) to /app → download http://a/2?(hidden) to /app',
  ]);
  expect(planOf('http://a/1?old', 'http://a/1?new')).toEqual([
    'set-up download http://a/1?(hidden) to /app → unchanged, except for the credentials or query string in a URL',
  ]);
});

test('rejects a setup command that would affect only its own shell', () => {
  for (const line of ['cd /tmp', 'export A=1', '. venv/bin/activate'])
    expect(() => setupOf({ setup: [line] })).toThrow('has no effect on the commands');
});
