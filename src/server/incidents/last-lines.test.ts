/** Uses a complete cell with a fake engine, and real secret files in a tmpfs. */
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { crashedOn, event, joined, lrp, update } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import {
  type ActualChange,
  buildCell,
  buildTask,
  builtAt,
  type ClusterRecords,
} from '../../../test/kit/builders.ts';
import { cellWorld } from '../../../test/kit/cells/cell-world.ts';
import { socketPair } from '../../../test/kit/socket-pair.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { secretDirectory } from '../../agent/host/secret-directory.ts';
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import type { CellId } from '../../model/ids.ts';
import type { Incident } from './incident.ts';
import { lastLinesOf } from './last-lines.ts';

const { signal } = new AbortController();

/** An instance with a secret has crashed, and the next one runs. */
async function afterCrash(writes: string[]) {
  const dataDir = mkdtempSync('/dev/shm/skep-test-');
  const folder = secretDirectory({ socket: join(dataDir, 'skep.sock'), dataDir });
  const app = { writes };
  const world = await cellWorld({ secretsDirectory: folder, images: { app } });
  onTestFinished(async () => {
    await world.stopAgent();
    rmSync(dataDir, { recursive: true });
  });
  const { servers, clock } = world;
  const secrets = [{ name: 'db', version: 1 }];
  let registeredAt = clock.now();
  servers.desire({ guid: 'web', image: 'app', secrets });
  servers.claim('web');
  await world.until(() => servers.actual('web').state === 'RUNNING');
  world.runtime.exit('c1', 1);
  await world.until(() => servers.actual('web').crashCount === 1);
  app.writes = ['a fresh start'];
  servers.claim('web');
  await world.until(() => servers.actual('web').state === 'RUNNING');
  return {
    reason: servers.actual('web').crashCause?.line,
    async restart(of: 'agent' | 'host') {
      await world.stopAgent();
      if (of === 'host') for (const owner of folder.owners()) folder.remove(owner);
      await clock.advance(1_000);
      registeredAt = clock.now();
      world.startAgent();
      await clock.advance(10_000);
    },
    async lines() {
      const record = { ...servers.actual('web'), crashCount: 3 } as ActualChange;
      const cells = [buildCell('cell-a', { registeredAt })];
      const replica = stateReplica(joined([lrp('web', [record], { secrets }), { cells }]));
      const dispatcher = { openStream: (_: CellId, request: StreamRequest) => servers.open(request) };
      const lines = lastLinesOf({ replica, dispatcher, clock }, { logOf: { lrp: 'web' } }, signal);
      await clock.advance(100);
      return await lines;
    },
  };
}

const counted = Array.from({ length: 30 }, (_, at) => `line ${at}`);

test("returns the crashed container's last ten lines, with secrets masked", async () => {
  const world = await afterCrash([...counted, 'login with value of db failed']);
  expect(await world.lines()).toEqual([...counted.slice(-9), 'login with [secret db] failed']);
});

test('a long stack trace does not push its exception out of the alert or the reason', async () => {
  const frames = Array.from({ length: 120 }, (_, at) => `\tat org.x.Y(Z.java:${at})`);
  const world = await afterCrash([...counted, 'x.Bad: no port', ...frames]);
  expect(await world.lines()).toEqual(['x.Bad: no port', ...frames.slice(0, 8), '…']);
  expect(world.reason).toBe('x.Bad: no port');
});

test.each(['agent', 'host'] as const)('the secret stays hidden after a restart of the %s', async (of) => {
  const world = await afterCrash(['login with value of db failed']);
  await world.restart(of);
  expect(await world.lines()).toEqual(['login with [secret db] failed']);
});

test('truncates long lines after masking secrets, and drops the oldest to fit', async () => {
  const world = await afterCrash([...counted.map(() => '€'.repeat(5_000)), `${'x'.repeat(295)}value of db`]);
  const lines = await world.lines();
  expect(lines.at(-1)).toBe(`${'x'.repeat(295)}[secr…`);
  expect(Buffer.byteLength(lines.join('\n'))).toBeLessThanOrEqual(2_000);
});

/** The cell accepts the stream, and sends nothing. */
async function askSilentCell(parts: ClusterRecords[], logOf: NonNullable<Incident['logOf']>) {
  const clock = virtualClock();
  const asked: object[] = [];
  const openStream = (cellId: CellId, request: StreamRequest) => {
    asked.push({ cellId, ...request });
    return Promise.resolve(socketPair().left);
  };
  const replica = stateReplica(joined([...parts, { cells: ['a', 'b'] }]));
  const lines = lastLinesOf({ replica, dispatcher: { openStream }, clock }, { logOf }, signal);
  await clock.advance(3_000);
  return { asked, lines: await lines };
}

test('falls back to the recorded lines if the cell does not respond', async () => {
  expect(await askSilentCell([lrp('web', [crashedOn('b')])], { lrp: 'web' })).toMatchObject({
    asked: [{ cellId: 'b', previous: true }],
    lines: ['starting', 'no config'],
  });
});

test("returns the engine's error, not an earlier log, for a container that never ran", async () => {
  const record = { ...crashedOn('b'), crashCause: { code: 'image-not-found', said: 'no such tag' } };
  expect(await askSilentCell([lrp('web', [record])], { lrp: 'web' })).toEqual({
    asked: [],
    lines: ['no such tag'],
  });
});

test("fetches a rollback's log from the cell of the crash, and a task's from its own cell", async () => {
  const parts = [
    update('web', { back: { at: builtAt, problem: { code: 'crashed', index: 1, text: '' } } }),
    event({ type: 'instance.crashed', at: builtAt, subject: 'web/1', cellId: 'b' }),
    { tasks: [buildTask({ state: 'COMPLETED', cellId: 'a', attempt: 'try' })] },
  ];
  expect((await askSilentCell(parts, { lrp: 'web', which: 'update' })).asked).toMatchObject([
    { cellId: 'b', previous: true, instance: { guid: 'web', index: 1 } },
  ]);
  expect((await askSilentCell(parts, { task: 'job' })).asked).toMatchObject([
    { cellId: 'a', instanceGuid: 'try' },
  ]);
});
