/** Tests how a commit is combined with the values that users stored in the cluster. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { directoryItem, fileItem, specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { beforeFollowing, begin, shop } from '../../../test/kit/applications/follow-fixture.ts';
import { type Files, writeTree } from '../../../test/kit/applications/git-server.ts';
import { buildVolume } from '../../../test/kit/volumes/volume-play.ts';
import type { CheckoutRequest } from '../../api/gitops/checkout.ts';
import { itemAt } from '../../cli/applications/disk.ts';
import { readCheckout } from '../../cli/git/reader/read-checkout.ts';
import { secretVersionsKept } from '../../model/secret-use.ts';
import { encode } from '../../store/core/codec.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { followLines } from '../../wording/gitops/follow-text.ts';

const web = (more: string, image = 'web:1') => `services: {web: {image: "${image}", ${more}}}`;
const filesOf = (compose: string, env?: string) => ({ 'compose.yaml': compose, ...(env && { '.env': env }) });
const byHand = (compose: string, env?: string) =>
  specOf(translated(filesOf(compose, env), { files: ['compose.yaml'] }));

function directoryWith(files: Files): string {
  const root = mkdtempSync(join(tmpdir(), 'skep-commit-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  writeTree(root, files);
  return root;
}

/** Builds a commit for the real reader. Without mounts it awaits no disk I/O, which the virtual clock would outrun. */
function commit(compose: string, env?: string) {
  const root = directoryWith(filesOf(compose, env));
  return (request: CheckoutRequest) => readCheckout({ ...request, root, links: [] });
}

const optional = web('env_file: [{path: .env, required: false}]');
const waits = (text: string) => ({ state: 'waiting', text: expect.stringContaining(text) });

describe('the first commit', () => {
  test.each([
    [1, false, 'applied'],
    [2, false, 'waiting'],
    [2, true, 'applied'],
  ])('with web:%i replacing web:1 and --yes %s is %s', async (tag, approvesFirst, state) => {
    const { world, follow, push } = await beforeFollowing();
    await world.up(shop(1));
    world.git.push(shop(tag));
    expect(await follow({ approvesFirst })).toMatchObject({
      state,
      ...(state === 'waiting' && { isHarmless: true }),
    });
    expect((await push(shop(3)))?.state).toBe(state);
  });

  test.each([
    [
      web('', 'web:${TAG:-1}'),
      'TAG=2',
      'the commit has no value for ${TAG}, so web would use web:1 instead of web:2',
    ],
    [optional, 'DB_PASSWORD=hunter2x\nMODE=live', 'it drops DB_PASSWORD, MODE from web'],
    [web('environment: [EMPTY]'), 'EMPTY=', 'it drops EMPTY from web'],
  ])('of %s needs approval to drop Git-ignored values, even with --yes', async (compose, env, reason) => {
    const { world, follow, approve, settled } = await beforeFollowing();
    await world.up(byHand(compose, env));
    world.git.push(commit(compose));
    expect(await follow({ approvesFirst: true })).toMatchObject(waits(reason));
    await approve();
    expect((await settled())?.state).toBe('applied');
  });

  test('is rejected if an env file is missing, and the suggested fix causes no redeploy', async () => {
    const { world, follow, push, history } = await beforeFollowing();
    await world.up(byHand(web('env_file: .env'), 'DB_PASSWORD=hunter2x'));
    world.git.push(commit(web('env_file: .env')));
    expect((await follow())?.details.join()).toMatch(/NAME: \$\{NAME\}.*has values for DB_PASSWORD/);
    expect((await push(commit(web('environment: {DB_PASSWORD: "${DB_PASSWORD}"}'))))?.state).toBe('applied');
    expect(history()).toHaveLength(1);
  });

  test('needs approval if a mounted directory lacks a Git-ignored file', async () => {
    const withConf = async (files: Files) => {
      const conf = await itemAt(directoryWith(files), new AbortController().signal);
      return specOf(translated(web('volumes: ["./conf:/conf:ro"]'), { disk: { conf } }));
    };
    const { world, follow } = await beforeFollowing();
    await world.up(await withConf({ site: 'a', users: 'b' }));
    world.git.push(await withConf({ site: 'c' }));
    expect(await follow({ approvesFirst: true })).toMatchObject(waits('it is missing users in /conf'));
  });

  test('after a branch switch needs no approval', async () => {
    const { world, follow } = await begin();
    world.git.push(shop(2));
    expect((await follow({ branch: 'live' }))?.state).toBe('applied');
  });
});

test('a later commit needs approval to drop a value set by skep up, but not one from an earlier commit', async () => {
  const { world, push } = await begin();
  await world.up(byHand(optional, 'DB_PASSWORD=hunter2x'));
  expect(await push(commit(optional))).toMatchObject(waits('it drops DB_PASSWORD from web'));
  await push(commit(web('environment: [DB_PASSWORD]')));
  expect((await push(commit(web(''))))?.state).toBe('applied');
});

test.each(['', ':ro'])('a commit needs approval if the file for a bind mount%s is missing', async (mode) => {
  const compose = web(`volumes: ["./config.yml:/config.yml${mode}"]`);
  const { push } = await begin(specOf(translated(compose, { disk: { 'config.yml': fileItem('a') } })));
  expect(await push(specOf(translated(compose)))).toMatchObject(
    waits('the commit is missing the file that web mounts at /config.yml'),
  );
  expect((await push(byHand(web(''))))?.state).toBe('applied');
});

const manyCommits = Array.from({ length: secretVersionsKept }, (_, at) => `commit v${at}`).join(', ');

test.each([
  ['commit a', 'normal'],
  ['up a, up b, commit b', 'normal'],
  ['commit a, commit b, rollback', 'normal'],
  ['up a', 'a'],
  ['up a, commit b', 'a'],
  ['set a, commit a', 'a'],
  ['commit a, set a', 'a'],
  ['commit a, set b', 'b'],
  [`up a, ${manyCommits}`, 'a'],
])('after "%s", a commit without the value gives %s', async (steps, expected) => {
  const compose = web(
    'environment: {MODE: "${MODE:-normal}"}, deploy: {update_config: {delay: 0s, monitor: 0s}}',
  );
  const { world, push, steer } = await begin();
  for (const [step, value = ''] of steps.split(', ').map((one) => one.split(' '))) {
    if (step === 'commit') await push(commit(compose, `MODE=${value}`));
    else if (step === 'up') await world.up(byHand(compose, `MODE=${value}`));
    else if (step === 'rollback') await world.up({ to: 2 });
    else
      await world.call('setSecret', {
        params: { name: 'shop_MODE' },
        query: {},
        body: { base64: btoa(value) },
      });
  }
  world.git.push(commit(compose));
  for (const order of ['resume', 'sync'] as const) {
    expect((await steer(order))?.state).toBe('applied');
    const plan = await world.plan(byHand(compose, expected === 'normal' ? '' : `MODE=${expected}`));
    expect(plan).toMatchObject({ hasChanges: false });
  }
});

test('the status reports a changed directory until its volume is refilled', async () => {
  const withConf = (letter: string) =>
    specOf(
      translated(web('volumes: ["./conf:/conf"]'), { disk: { conf: directoryItem(letter.repeat(64)) } }),
    );
  const { world, push, approve, settled, view } = await begin();
  const name = withConf('a').volumes[0]?.name ?? '';
  const volume = buildVolume(`shop/${name}`, 'a');
  await world.server.put(volumeKey(volume), encode('volume', volume));
  await push(withConf('a'));
  const said = async () =>
    [await view()]
      .flatMap((one) => (one ? followLines(one).slice(1) : []))
      .map(({ text }) => text)
      .join();
  expect(await said()).toBe('');
  await push(withConf('b'));
  await approve();
  await settled();
  await push(withConf('b'));
  expect(await said()).toMatch(new RegExp(`conf were not applied.*skep up -p shop --refill ${name}$`));
  await world.up({ spec: withConf('b'), refill: [name] });
  expect(await said()).not.toContain('were not applied');
});
