/** A rehearsal finishes and cleans up whenever its leader dies, without affecting the real application. */

import { expect, test } from 'vitest';
import { messageOf } from '../../src/base/core/errors.ts';
import { seededRng } from '../../src/base/core/rng.ts';
import { desiredLrpSpecSchema } from '../../src/model/desired-lrp.ts';
import type { ProcessGuid } from '../../src/model/ids.ts';
import type { ApiContext, Call } from '../../src/server/context.ts';
import { operations } from '../../src/server/http/operations.ts';
import { findProblems } from '../../src/server/status/problems.ts';
import { desiredKey } from '../../src/store/core/keys.ts';
import { isLongRun } from '../kit/long-run.ts';
import { bringUpLab, labVolume, rehearsalProblems, rehearsalsIn, rehearseLab } from './rehearsal-work.ts';
import type { SimServer } from './server.ts';
import { Stage } from './stage.ts';

/** Two servers, and one cell that runs `lab`. */
async function labScenario(canSnapshot: boolean) {
  const options = { servers: 2, cells: 1, alike: true, hasApplications: true, duplicates: 0, lostAnswers: 0 };
  const stage = new Stage({ rng: seededRng(1), ...options });
  const { cluster } = stage;
  const [host] = cluster.hosts;
  if (host?.disk === undefined) throw new Error('the host has no disk');
  const { folders } = host.disk;
  folders.state.canSnapshot = canSnapshot;
  cluster.calm();
  cluster.start();
  await stage.advance(5_000);
  const [leader, follower] = cluster.servers.toSorted(
    (a, b) => Number(b.isLeading) - Number(a.isLeading),
  ) as [SimServer, SimServer];
  const ask = async (work: (context: ApiContext, call: Call) => Promise<unknown>): Promise<string> => {
    let answer = '';
    const call = { actor: 'operator', signal: new AbortController().signal };
    void work(follower.running?.api as ApiContext, call)
      .then(() => 'done', messageOf)
      .then((text) => (answer = text));
    await stage.until(() => answer !== '', 120_000);
    return answer;
  };
  expect(await ask(bringUpLab)).toBe('done');
  await stage.advance(10_000);
  const rows = labVolume(cluster, 'data').set?.files;
  rows?.set('rows', 'real');
  const real = host.engine.running().map(({ id }) => id);
  /** Waits for the cleanup and returns the rehearsal's report. */
  const ended = async () => {
    const isClean = () => rehearsalProblems(cluster).length === 0;
    for (let seconds = 0; seconds < 300 && !isClean(); seconds++) {
      for (const server of cluster.servers) server.start();
      await stage.advance(1_000);
    }
    expect(rehearsalProblems(cluster)).toEqual([]);
    expect(labVolume(cluster, 'data').set?.files.get('rows')).toBe('real');
    expect(host.engine.running().map(({ id }) => id)).toEqual(real);
    return rehearsalsIn(cluster)[0];
  };
  return { stage, cluster, host, folders, leader, follower, ask, ended };
}

test.each([true, false])(
  'a rehearsal passes whichever write the leader dies after (snapshots: %s)',
  async (canSnapshot) => {
    const calm = await labScenario(canSnapshot);
    const before = calm.leader.writes;
    expect(await calm.ask(rehearseLab('job'))).toBe('done');
    expect((await calm.ended())?.result?.outcome).toBe('passed');
    const writes = calm.leader.writes - before;
    expect(writes).toBeGreaterThan(12);
    // The two kinds of disk split the crash points. The long run tests all of them with both.
    for (let count = canSnapshot || isLongRun ? 1 : 2; count <= writes; count += isLongRun ? 1 : 2) {
      const { leader, ask, ended } = await labScenario(canSnapshot);
      const { running } = leader;
      leader.dieAfterWrites(count);
      expect(await ask(rehearseLab('job'))).toBe('done');
      expect((await ended())?.result?.outcome, `write ${count} of ${writes}`).toBe('passed');
      if (count < writes - 2)
        expect(leader.running === running, `write ${count} did not kill it`).toBe(false);
    }
  },
);

test('a rehearsal fails and cleans up if the server dies while storing the new secret', async () => {
  for (const count of [1, 2]) {
    const { stage, follower, ended } = await labScenario(true);
    const { running } = follower;
    follower.dieAfterWrites(count);
    const call = { actor: 'operator', signal: new AbortController().signal };
    void rehearseLab('job')(running?.api as ApiContext, call).catch(() => undefined);
    await stage.until(() => follower.running !== running, 10_000);
    expect((await ended())?.result).toMatchObject({
      outcome: 'failed',
      text: 'it was still preparing after 3 min',
    });
  }
});

test('a kept copy has the data, raises no alert when it fails, and expires', async () => {
  const { stage, cluster, folders, leader, ask, ended } = await labScenario(false);
  await ask(rehearseLab('failing-job', 240_000));
  await stage.advance(200_000);
  const [kept] = rehearsalsIn(cluster);
  expect(kept).toMatchObject({ phase: 'kept', result: { outcome: 'failed' } });
  expect(kept?.services.map(({ state }) => state)).toEqual(['done', 'failed']);
  const copy = [...folders.sets.values()].find(
    ({ label }) => label.domain === kept?.name && label.name === 'data',
  );
  expect(copy?.files.get('rows')).toBe('real');
  copy?.files.set('rows', 'migrated');
  const context = leader.running?.api as ApiContext;
  const problems = findProblems(
    context,
    context.replica.state,
    { servers: [], statuses: undefined, reason: '' },
    stage.now,
  );
  // The replica looks stale because an idle store sends no updates.
  expect(problems.filter(({ code }) => code !== 'state.stale')).toEqual([]);
  await ended();
});

test('rejects a rehearsal that does not fit on the disk, and stops one that fills it', async () => {
  const { stage, cluster, folders, ask, ended } = await labScenario(false);
  const { freeBytes } = folders.state;
  folders.state.freeBytes = 2 ** 28;
  expect(await ask(rehearseLab('job'))).toMatch(
    /^not enough disk space for the test copy: it requires .* on c1/,
  );
  expect(rehearsalsIn(cluster)).toEqual([]);
  folders.state.freeBytes = freeBytes;
  await ask(rehearseLab('long-job', 3_600_000));
  await stage.advance(20_000);
  folders.state.freeBytes = 2 ** 27;
  expect((await ended())?.result?.text).toMatch(/^the disk on c1 is almost full/);
});

test('the real service keeps running if the agent dies during the pause', async () => {
  const { stage, host, ask, ended } = await labScenario(false);
  await ask(rehearseLab('job'));
  await stage.until(() => host.engine.running().some(({ isPaused }) => isPaused), 10_000);
  host.killAgent();
  await stage.advance(1_000);
  host.startAgent();
  expect((await ended())?.result?.outcome).toBe('failed');
});

test("cleanup keeps resources that a user created in place of the copy's", async () => {
  const { stage, cluster, ask } = await labScenario(true);
  await ask(rehearseLab('job', 600_000));
  await stage.until(() => rehearsalsIn(cluster)[0]?.phase === 'kept', 60_000);
  const { name: domain = '' } = rehearsalsIn(cluster)[0] ?? {};
  const [guid, params] = [`${domain}_db` as ProcessGuid, { domain, name: 'data' }];
  const must = async (work: Parameters<typeof ask>[0]) => {
    expect(await ask(work)).toBe('done');
    await stage.advance(10_000);
  };
  await must((context, call) => operations.removeLrp(context, { params: { guid }, query: {} }, call));
  await must((context, call) => operations.removeVolume(context, { params, query: { lost: false } }, call));
  await must((context, call) => operations.createVolume(context, { params, body: {} }, call));
  const body = desiredLrpSpecSchema.parse({ guid, domain, image: 'web' });
  await must((context, call) => operations.desireLrp(context, { body }, call));
  await must((context, call) =>
    operations.endRehearsal(context, { params: { name: 'lab', id: domain } }, call),
  );
  await stage.advance(20_000);
  expect(rehearsalsIn(cluster)[0]).toMatchObject({ phase: 'over', result: { outcome: 'passed' } });
  const left = rehearsalProblems(cluster).map((text) => text.replace(domain, 'COPY'));
  expect(left.filter((text) => /^(desired|volume|secret)\//.test(text)).sort()).toEqual([
    'desired/COPY_db is left',
    'volume/COPY/data is left',
  ]);
  expect(cluster.checker.desired.get(desiredKey(guid))?.removedAt).toBeUndefined();
});

test.each([true, false])(
  "a test copy gets the real instance's hostname (snapshots: %s)",
  async (canSnapshot) => {
    const { stage, host, ask } = await labScenario(canSnapshot);
    const hostnames = () =>
      host.engine
        .running()
        .filter(({ spec }) => spec.identity.guid.endsWith('_db'))
        .map(({ spec }) => spec.options?.hostname);
    const real = hostnames()[0] ?? expect.unreachable();

    expect(await ask(rehearseLab('job', 60_000))).toBe('done');
    await stage.until(() => hostnames().length === 2, 60_000);
    expect(hostnames()).toEqual([real, real]);
  },
);
