/** Tests command output. No leader is running, so no commits are fetched. */
import { expect, test } from 'vitest';
import { FakeGit } from '../../../test/kit/applications/fake-git.ts';
import { shop } from '../../../test/kit/applications/follow-fixture.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { until } from '../../../test/kit/wait.ts';
import { applicationSpecSchema } from '../../model/application.ts';
import { digestOf } from '../../server/gitops/read.ts';
import { followKey } from '../../server/records/gitops.ts';

const git = new FakeGit();
const fixture = cliFixture({ git });
const follow = (...words: string[]) => fixture.skep(['app', 'follow', 'shop', ...words, '-d']);
const stored = () => fixture.api.replica.state.follows.get('shop')?.value;
const url = 'https://git.test/shop';

test('requires --host-key without a terminal', async () => {
  expect(await follow('git@git.test:shop')).toMatchObject({
    code: 2,
    err: expect.stringContaining('--host-key SHA256:'),
  });
  expect((await follow('git@git.test:shop', '--host-key', 'SHA256:a')).code).toBe(0);
});

test.each([
  [['--every', '1s'], '--every: must be at least 5 seconds'],
  [['--branch', 'a b'], '--branch: must be'],
  [['../x'], 'PATH: must be'],
])('rejects %j before prompting and names the argument', async (words, said) => {
  expect(await follow('git@other.test:shop', ...words)).toMatchObject({
    code: 2,
    err: expect.stringContaining(said),
  });
});

test('skep apps mentions an application with no deployed commit', async () => {
  await follow(url);
  expect((await fixture.skep(['apps'])).err).toContain('No commit has been deployed yet for shop');
  expect(await fixture.skep(['apps', '-o', 'name'])).toMatchObject({ out: '', err: '' });
});

test('history identifies a local user as root or by uid', async () => {
  const run = fixture.start(['up', '-f', '-', 'shop', '--yes', '-d']);
  run.stdin.type('services: { web: { image: "web:1" } }');
  run.stdin.type(undefined);
  expect(await run.code, run.err.text).toBe(0);
  expect((await fixture.skep(['history', '--app', 'shop'])).out).toMatch(/deploying +(root|uid \d+) +\d/);
});

test('sync reports the commit that is already being deployed', async () => {
  await follow(url);
  const head = { commit: 'a'.repeat(40), subject: '', state: 'applying', since: 0 };
  const value = JSON.stringify({ ...fixture.api.replica.state.follows.get('shop')?.value, head });
  await fixture.api.seed({ puts: [{ key: followKey('shop'), value }] });
  const run = fixture.start(['app', 'sync', 'shop']);
  await expect.poll(() => run.err.text).toContain('commit aaaaaaa is being deployed');
  run.signal('SIGINT');
  await run.code;
});

test('does not print an invalid token in the error', async () => {
  const run = fixture.start(['app', 'follow', 'shop', url, '--token-stdin']);
  run.stdin.type('Bearer hunter2');
  run.stdin.type(undefined);
  expect(await run.code).toBe(2);
  expect(run.err.text).toContain('the token: must be a single line');
  expect(run.err.text).not.toContain('hunter2');
});

test('rerunning follow requires confirmation to reset omitted options', async () => {
  await follow(url, 'a', '--branch', 'live', '--env-file', 'b', '--profile', 'c', '--every', '9s');
  const { code, err } = await follow(url, '--every', '20s');
  expect(err).toContain('omits options that shop currently uses: a --branch live --env-file b --profile c\n');
  expect([code, stored()?.branch]).toEqual([2, 'live']);
  expect((await follow(url, '--yes')).code).toBe(0);
  expect(stored()?.branch).toBe('main');
  expect((await follow(url)).code).toBe(0);
});

/** Simulates the leader marking the commit as awaiting approval. */
async function followUntilWaiting(isHarmless: boolean, ...flags: string[]) {
  const [commit, digest] = [git.push(shop(2)), digestOf(applicationSpecSchema.parse(shop(2)))];
  const run = fixture.start(['app', 'follow', 'shop', url, ...flags]);
  const head = { commit, digest, isHarmless, subject: '', state: 'waiting', since: 0 };
  const value = JSON.stringify({ ...(await until(stored)), head, isDue: false });
  await fixture.api.seed({ puts: [{ key: followKey('shop'), value }] });
  return run;
}

test.each([
  [true, []],
  [false, ['--yes']],
])('follow shows the plan and approves nothing: harmless %s, with %j', async (isHarmless, flags) => {
  const run = await followUntilWaiting(isHarmless, ...flags);
  expect([await run.code, stored()?.approval], run.err.text).toEqual([11, undefined]);
  expect(run.err.text).toMatch(/web:2.*hint: skep app approve shop/s);
});

test('follow --yes shows the plan of a harmless first commit, and approves it', async () => {
  const run = await followUntilWaiting(true, '--yes');
  await until(() => stored()?.approval);
  run.signal('SIGINT');
  await run.code;
  expect(run.err.text).toContain('web:2');
});

test('follow stores --yes in the cluster when it returns without waiting', async () => {
  await fixture.skep(['app', 'follow', 'shop', 'git@git.test:shop', '--yes']);
  expect(stored()?.approvesFirst).toBe(true);
  await follow(url);
  expect(stored()?.approvesFirst).toBeUndefined();
});
