/** Tests secret access control, version retention and automatic updates. */

import { beforeEach, expect, test } from 'vitest';
import { buildActual, buildTask } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { testVault } from '../../../test/kit/secrets/vault.ts';
import { testContext, testDispatcher } from '../../../test/kit/server-context.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import { silentLog } from '../../base/log.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { systemRng } from '../../base/node/system-rng.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { SecretUse } from '../../model/secret.ts';
import { definitionKey, desiredKey, leaderKey, rolloutKey, sealedPrefix } from '../../store/core/keys.ts';
import { returnUpdate } from '../../store/core/updates.ts';
import type { CellContext } from '../cell-report.ts';
import { AssignmentTracker } from '../dispatcher/cell-assignments.ts';
import { beginDueUpdates } from '../updates/secret-updater.ts';
import { put } from '../write.ts';
import { valueForCell } from './values.ts';

const fixture = cliFixture();
const guid = 'web' as ProcessGuid;
const db = { params: { name: 'db' }, query: {} };
const state = () => fixture.api.replica.state;
const web = () => state().desired.get(guid)?.value;
const versions = () => web()?.secrets?.map(({ version }) => version);
const user = async () => (await fixture.api.client.call('getSecret', db, fixture.api)).users[0];
const endUpdate = () => fixture.api.seed({ deletes: [rolloutKey(guid)] });
const storedValues = async () => (await fixture.api.bbs.list(sealedPrefix, fixture.api)).records;

const set = (value: string, { name = 'db', update = true } = {}) =>
  fixture.api.client.call(
    'setSecret',
    { ...db, params: { name }, body: { base64: btoa(value), update } },
    fixture.api,
  );

async function run(secrets: SecretUse[] = [{ name: 'db' }], instances = 1): Promise<void> {
  await fixture.api.client.call(
    'desireLrp',
    { body: { guid, image: 'app', instances, secrets } },
    fixture.api,
  );
  if (instances > 0) await fixture.seed({ actual: [buildActual({ state: 'RUNNING', cellId: 'c-1' })] });
}

/**
 * Runs one leader pass with no state other than the store.
 * @param volumes the image's VOLUMEs, or null if the cell does not respond
 */
function pass(volumes: string[] | null = []): Promise<void> {
  const { bbs, replica, signal } = fixture.api;
  const held = {
    id: 'a',
    isFromRegistry: true,
    platform: { os: 'linux', arch: 'x64' },
    volumes,
    entrypoint: [],
  };
  const openStream = async () => {
    const { left, right } = socketPair();
    if (volumes === null) right.close(1000, 'no engine');
    else await right.send(packFrame('stdout', Buffer.from(JSON.stringify({ held }))));
    return left;
  };
  const tools = { clock: systemClock, rng: systemRng, log: silentLog };
  const dispatcher = testDispatcher({ openStream, isConnected: () => true });
  const context = testContext({ ...tools, bbs, replica, server: 'host-b', dispatcher });
  return beginDueUpdates(context, { actor: 'server host-b', signal });
}

async function ask(cellId: string, name: string, version?: number): Promise<string> {
  const context = { ...fixture.api, cellId, vault: testVault() } as unknown as CellContext;
  return atob((await valueForCell(context, { kind: 'secret', name, version })).base64);
}

beforeEach(async () => {
  await fixture.api.seed({ puts: [put(leaderKey, { v: 1, server: 'host-b', raftTerm: 1, since: 1 })] });
  await set('one');
});

test('a cell gets only the versions that its instances and tasks name', async () => {
  await run();
  await set('two');
  await set('other', { name: 'key' });
  const task = { ...buildTask({ cellId: 'c-2' }), secrets: [{ name: 'db', version: 2 }] };
  await fixture.seed({ tasks: [task] });
  expect([await ask('c-1', 'db', 1), await ask('c-2', 'db', 2)]).toEqual(['one', 'two']);
  // The cell keeps a failed task's log and needs the value to redact it.
  const failed = { ...task, state: 'COMPLETED', failed: true, attempt: 'a', createdAt: Date.now() } as const;
  await fixture.seed({ tasks: [failed] });
  expect(await ask('c-2', 'db', 2)).toBe('two');
  // A secret that was removed and recreated reuses version numbers for different values.
  await fixture.seed({ tasks: [{ ...failed, createdAt: 1 }] });
  await expect(ask('c-2', 'db', 2)).rejects.toThrow('no version 2');
  await fixture.seed({ tasks: [{ ...failed, failed: false }] });
  const refused: Parameters<typeof ask>[] = [
    ['c-1', 'db', 2],
    ['c-1', 'db'],
    ['c-1', 'key', 1],
    ['c-2', 'db', 1],
    ['c-2', 'db', 2],
  ];
  for (const asked of refused) await expect(ask(...asked)).rejects.toThrow('no instance or task on host');
});

test('another server starts the update, and a later version waits for it to finish', async () => {
  await run();
  await set('two');
  expect(await user()).toMatchObject({ state: 'due' });
  await pass();
  expect(await user()).toMatchObject({ state: 'updating', versions: [1, 2] });
  await set('three');
  await pass();
  expect(await user()).toMatchObject({ state: 'queued' });
  await endUpdate();
  await pass();
  expect(versions()).toEqual([3]);
});

test('does not retry a failed update, but rolls out the next version', async () => {
  await run();
  await set('wrong');
  await pass();
  const [desired, rollout] = [web(), state().rollouts.get(guid)?.value];
  if (!desired || !rollout?.change) throw new Error('no update has begun');
  const back = { now: 1, problem: { code: 'crashed', text: 'web/0 crashed' } };
  const { lrp, failed } = returnUpdate(state(), desired, { ...rollout, change: rollout.change }, back);
  if (!lrp || !failed) throw new Error('it did not return');
  await fixture.api.seed({ puts: [put(desiredKey(guid), lrp), put(definitionKey(guid, 2), failed.value)] });
  await endUpdate();
  await pass();
  expect(await user()).toMatchObject({ state: 'behind', why: 'its update failed: web/0 crashed' });
  await set('right');
  await pass();
  expect(versions()).toEqual([3]);
});

test('does not start an update that would lose data, or that cannot be checked for it', async () => {
  await run();
  await set('two');
  await expect(pass(null)).rejects.toThrow('did not respond');
  await pass(['/var/lib/db']);
  await pass();
  expect(await user()).toMatchObject({
    state: 'behind',
    why: expect.stringContaining('without the anonymous volume data in /var/lib/db'),
  });
});

test("starts the update if a volume is mounted at the image's VOLUME", async () => {
  const mounts = [{ kind: 'volume', volume: 'data', path: '/var/lib/db' } as const];
  await fixture.api.client.call(
    'desireLrp',
    { body: { guid, image: 'app', secrets: [{ name: 'db' }], mounts } },
    fixture.api,
  );
  await fixture.seed({ actual: [buildActual({ state: 'RUNNING', cellId: 'c-1' })] });
  await set('two');
  await pass(['/var/lib/db']);
  expect(versions()).toEqual([2]);
});

test('a version stored without an update is included in the next update', async () => {
  await set('one', { name: 'key' });
  await run([{ name: 'db' }, { name: 'key' }]);
  await set('two', { update: false });
  await pass();
  expect(versions()).toEqual([1, 1]);
  await set('two', { name: 'key' });
  await pass();
  expect(versions()).toEqual([2, 2]);
});

test('with a signal, notifies the cell of a new version instead of updating', async () => {
  await run([{ name: 'db', signal: 'SIGHUP' }]);
  const told = new AssignmentTracker('c-1' as CellId);
  told.tellAll(state());
  await set('two', { update: false });
  expect(told.tellAll(state()).changed).toBe(false);
  expect(await user()).toMatchObject({ state: 'signal', why: 'version 2 was stored with --no-update' });
  await set('three');
  await pass();
  expect(told.tellAll(state()).lrps).toMatchObject([{ desired: { generation: 1 } }]);
  expect(await ask('c-1', 'db')).toBe('three');
  expect(state().rollouts.size).toBe(0);
});

test('the newest 20 versions are kept, and those in use', async () => {
  await run();
  for (let number = 2; number <= 25; number++) await set(`value ${number}`);
  expect(await storedValues()).toHaveLength(21);
  expect(await ask('c-1', 'db', 1)).toBe('one');
});

test('a value that can no longer be decrypted can be set again', async () => {
  await fixture.api.seed({ puts: (await storedValues()).map(({ key }) => ({ key, value: 'damaged' })) });
  expect(await set('one')).toMatchObject({ isNew: true, version: 2 });
});

test('a rollback never uses a different secret with the same name', async () => {
  const { client } = fixture.api;
  await run(undefined, 0);
  await client.call('startUpdate', { params: { guid }, body: { change: { secrets: [] } } }, fixture.api);
  // The update could still be rolled back.
  await expect(client.call('removeSecret', db, fixture.api)).rejects.toThrow('in use by web');
  await endUpdate();
  await client.call('removeSecret', db, fixture.api);
  expect(await storedValues()).toEqual([]);
  await set('another');
  const back = client.call('startUpdate', { params: { guid }, body: { to: 1 } }, fixture.api);
  await expect(back).rejects.toThrow('secret db has no version 1');
});

test.each([
  ['must be base64', 'hunter2!'],
  ['the limit of 512000', btoa('x'.repeat(512_001))],
])('rejects an invalid value without echoing it: %s', async (reason, base64) => {
  const call = fixture.api.client.call('setSecret', { ...db, body: { base64 } }, fixture.api);
  await expect(call).rejects.toThrow(new RegExp(`${reason}$`));
});
