/** Tests log masking after a reboot, which erases containers' secrets but keeps their logs. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrpInput } from '../../model/desired-lrp.ts';
import { identityOf, labelsOf } from '../docker/container-view.ts';
import { secretDirectory } from '../host/secret-directory.ts';
import { sourceOf } from '../logs/cell-logs.ts';

const withSecret = { secrets: [{ name: 'db', version: 1 }] };
const withPassword = { env: [{ name: 'PASSWORD', value: 'value of db' }] };
const refusal = /cannot mask the secrets.*docker logs c1/;

async function fixture() {
  const dataDir = mkdtempSync('/dev/shm/skep-test-');
  const folder = secretDirectory({ socket: join(dataDir, 'skep.sock'), dataDir });
  const world = await cellWorld({
    secretsDirectory: folder,
    images: { app: { writes: ['got value of db'] } },
  });
  onTestFinished(async () => {
    await world.stopAgent();
    rmSync(dataDir, { recursive: true });
  });
  const { servers, clock, runtime } = world;
  return {
    ...world,
    async crash(lrp: Partial<DesiredLrpInput>) {
      servers.desire({ guid: 'web', image: 'app', ...lrp });
      servers.claim('web');
      await world.until(() => servers.actual('web').state === 'RUNNING');
      runtime.exit('c1', 1);
      await world.until(() => servers.actual('web').crashCount === 1);
    },
    async restartHost() {
      await world.stopAgent();
      for (const owner of folder.owners()) folder.remove(owner);
      world.startAgent();
      await clock.advance(10_000);
    },
    /** @param attempt defaults to the crashed container of web/0 */
    async log(attempt?: string) {
      const of = attempt
        ? { instanceGuid: attempt, previous: false }
        : { instanceGuid: '', previous: true, instance: { guid: 'web', index: 0 } };
      const stream = await servers.open({ kind: 'logs', follow: false, ...of });
      const frames = Readable.from(stream.messages).toArray();
      await clock.advance(1_000);
      return (await frames).map((data) => Buffer.from(data).toString()).join();
    },
  };
}

test.each([
  [withSecret, 'got [secret db]'],
  [withPassword, 'got [variable PASSWORD]'],
])('masks the log after a reboot if the cell still runs the same definition: %#', async (lrp, line) => {
  const world = await fixture();
  await world.crash(lrp);
  world.servers.claim('web');
  await world.until(() => world.servers.actual('web').state === 'RUNNING');
  await world.restartHost();
  expect(await world.log()).toContain(line);
});

test.each([
  [withSecret, refusal],
  [withPassword, refusal],
  [{}, /got value of db/],
])('without the definition, serves a log only if it has nothing to mask: %#', async (lrp, answer) => {
  const world = await fixture();
  await world.crash(lrp);
  world.servers.desire({ guid: 'other', image: 'app' });
  await world.restartHost();
  expect(await world.log()).toMatch(answer);
});

test("withholds a finished task's log until its secret can be fetched again", async () => {
  const world = await fixture();
  const { servers } = world;
  servers.keepsFailures = true;
  servers.task({ guid: 'job', image: 'app', ...withSecret });
  await world.until(() => world.runtime.running().length === 1);
  world.runtime.exit('c1', 1);
  await world.until(() => servers.taskOf('job').state === 'COMPLETED');
  await world.restartHost();
  servers.secret = () => {
    throw new SkepError('Unavailable', 'the key is missing');
  };
  expect(await world.log(servers.taskOf('job').attempt)).toMatch(
    /cannot mask the secrets.*the key is missing/,
  );
  servers.secret = () => 'value of db';
  expect(await world.log(servers.taskOf('job').attempt)).toContain('got [secret db]');
});

test.each([
  [withSecret, 'secrets'],
  [withPassword, 'passwords'],
  [{}, undefined],
])('labels a container with what its log must mask: %#', async (lrp, hides) => {
  const world = await fixture();
  world.servers.task({ guid: 'job', image: 'app', ...lrp });
  await world.until(() => world.runtime.running().length === 1);
  const read = world.runtime.running().map(({ spec }) => identityOf(labelsOf(spec.identity))?.hides);
  expect(read).toEqual([hides]);
});

test.each([
  ['1', /got \[secret db\]/],
  ['2', /cannot mask the secrets.*has changed since/],
])('after a reboot, withholds the log only if the secret was rotated: stamp %s', async (stamp, answer) => {
  const world = await fixture();
  const { servers } = world;
  servers.secretsStamp = '1';
  await world.crash({ secrets: [{ name: 'db', signal: 'SIGHUP' }] });
  expect(identityOf(labelsOf(world.runtime.containers.get('c1')!.spec.identity))?.secretsStamp).toBe('1');
  servers.secretsStamp = stamp;
  servers.claim('web');
  await world.until(() => servers.actual('web').state === 'RUNNING');
  await world.restartHost();
  // On the second read, the cell already has the latest values.
  for (const _time of [1, 2]) expect(await world.log()).toMatch(answer);
});

test('keeps masking a value after several rotations', async () => {
  const world = await fixture();
  const { servers } = world;
  servers.secretsStamp = '1';
  servers.desire({ guid: 'web', image: 'app', secrets: [{ name: 'db', signal: 'SIGHUP' }] });
  const instanceGuid = servers.claim('web');
  await world.until(() => servers.actual('web').state === 'RUNNING');
  for (const stamp of ['2', '3', '4']) {
    servers.secret = () => `another ${stamp}`;
    servers.secretsStamp = stamp;
    servers.update('web', {});
    await world.clock.advance(2_000);
  }
  expect(await world.log(instanceGuid)).toContain('got [secret db]');
});

test('labels a log with its application, even without service addresses', async () => {
  const world = await fixture();
  await world.crash({ domain: 'shop' });
  const read = [...world.runtime.containers.values()].map(({ spec }) => identityOf(labelsOf(spec.identity)));
  expect(read.map((identity) => identity && sourceOf(identity).application)).toEqual(['shop']);
});
