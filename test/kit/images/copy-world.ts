/**
 * The API, the leader's jobs and the volume copy code of three cells, with in-memory disks. `db/0` runs on cell `a`
 * with the volumes `data` and `wal`. As with the real brain, it stops during a hold and starts on the volume's host.
 */

import { onTestFinished } from 'vitest';
import { sendData, sendError } from '../../../src/agent/links/send.ts';
import type { Container, Runtime } from '../../../src/agent/runtime.ts';
import { CellCopies } from '../../../src/agent/volumes/cell-copies.ts';
import { CellVolumes } from '../../../src/agent/volumes/cell-volumes.ts';
import { checkCopy } from '../../../src/agent/volumes/check-copy.ts';
import { compareWithIndex, sendIndex } from '../../../src/agent/volumes/compare-copy.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog as log } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import type { Socket } from '../../../src/base/socket.ts';
import type { DesiredLrp } from '../../../src/model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import type { Volume } from '../../../src/model/volume.ts';
import { volumeIdOf } from '../../../src/model/volume-use.ts';
import { createExplainer } from '../../../src/scheduler/planner.ts';
import type { Dispatcher } from '../../../src/server/context.ts';
import { jobKinds } from '../../../src/server/job-kinds.ts';
import { volumeJobs } from '../../../src/server/volumes/jobs.ts';
import { encodeAt, type RecordValue } from '../../../src/store/core/codec.ts';
import { actualKey, desiredKey, leaderKey, presenceKey, volumeKey } from '../../../src/store/core/keys.ts';
import { volumeOf } from '../../../src/store/core/volumes.ts';
import { startApiServer } from '../api-server.ts';
import { buildActual, buildDesired } from '../builders.ts';
import { runCli } from '../cli/cli-run.ts';
import { testContext, testDispatcher } from '../server-context.ts';
import { socketPair } from '../socket-pair.ts';
import { fakeCopier } from '../volumes/fake-copier.ts';
import { fakeVolumeDirectories } from '../volumes/fake-volume-directories.ts';
import { buildVolume, mountOf, volumeCell } from '../volumes/volume-play.ts';

const names = ['data', 'wal'];
const instanceKey = actualKey('db' as ProcessGuid, 0, 'ordinary');
const volumeDisk = { folder: '/fake/volumes', freeMb: 1_000, totalMb: 2_000, canSnapshot: false };

/** @param runsHere whether the container is on this cell now */
function copyCell(cellId: string, runsHere: () => boolean, signal: AbortSignal) {
  const folders = fakeVolumeDirectories(clock);
  folders.state.canSnapshot = false;
  const copier = fakeCopier(folders, clock);
  const engine = { isPaused: false, pauses: 0, images: [] as string[] };
  const identity = { guid: 'db', volumes: names.map((name) => ({ volumeId: `id-${name}` })) };
  const list = async () =>
    runsHere()
      ? [{ id: 'db', state: 'running', isPaused: engine.isPaused, identity } as unknown as Container]
      : [];
  const runtime: Partial<Runtime> = {
    list,
    inspect: async () => (await list())[0],
    pause: async () => void Object.assign(engine, { isPaused: true, pauses: engine.pauses + 1 }),
    unpause: async () => void Object.assign(engine, { isPaused: false }),
  };
  const owner = () => ({ clusterId: 'test', cellId: cellId as CellId, address: '' });
  const volumes = new CellVolumes({
    volumeDirectories: folders,
    runtime: runtime as Runtime,
    clock,
    log,
    signal,
    owner,
  });
  const images = { ensure: async (image: string) => void engine.images.push(image) };
  const copies = new CellCopies({ volumes, images, clock, log, rng: seededRng(7), signal }, { copier });
  const sockets = new Set<Socket>();
  const openStream = (request: Parameters<Dispatcher['openStream']>[1]): Socket => {
    const { left, right } = socketPair();
    const ended = new AbortController();
    sockets.add(right);
    void right.closed.then(() => ended.abort(new Error('the stream has ended')));
    const ask = request.kind === 'volume' ? request.ask : undefined;
    const scanning = { folders, clock, signal: ended.signal };
    const serve = async (): Promise<void> => {
      if (request.kind === 'prepare') await sendData(right, {});
      else if (ask?.action === 'send' || ask?.action === 'receive')
        await copies.serve(right, ask, ended.signal);
      else if (ask?.action === 'check') await sendData(right, await checkCopy(scanning, ask));
      else if (ask?.action === 'index') await sendIndex(scanning, right, ask);
      else if (ask?.action === 'compare') await sendData(right, await compareWithIndex(scanning, right, ask));
      else if (ask?.action === 'ready' && (await folders.read(ask.setId))?.isComplete)
        await sendData(right, {});
    };
    void serve()
      .catch((error: unknown) => sendError(right, error).catch(() => undefined))
      .finally(() => right.close());
    return left;
  };
  return { folders, copier, engine, sockets, openStream };
}

export async function copyWorld(lrp: Partial<Omit<DesiredLrp, 'guid'>> = {}) {
  const dispatcher = testDispatcher({
    openStream: async (cellId, request) => cells[cellId as Name].openStream(request),
    isConnected: () => true,
  });
  const api = await startApiServer({ dispatcher });
  onTestFinished(() => api.close());
  const { replica, bbs, signal } = api;
  const runsOn = () => replica.state.actual.get('db' as ProcessGuid)?.get(0)?.ordinary?.value.cellId;
  const cell = (name: string) => copyCell(name, () => runsOn() === name, signal);
  const cells = { a: cell('a'), b: cell('b'), c: cell('c') };
  type Name = keyof typeof cells;
  const put = (key: string, noun: RecordValue) => api.seed({ puts: [{ key, value: encodeAt(key, noun) }] });
  const volume = (name = 'data') => volumeOf(replica.state, volumeIdOf(name)) as Volume;
  const join = (name: Name) =>
    put(presenceKey(name as CellId), volumeCell(name, { volumeDisk, zone: name === 'c' ? 'far' : 'near' }));
  for (const name of ['a', 'b', 'c'] as const) await join(name);
  await put(
    desiredKey('db' as ProcessGuid),
    buildDesired({
      guid: 'db',
      instances: 1,
      memoryMb: 64,
      diskMb: 0,
      mounts: names.map((name) => mountOf(name)),
      ...lrp,
    }),
  );
  for (const made of names.map((name) => buildVolume(name, 'a'))) {
    const label = { ...made, id: made.data, volumeId: made.id, isComplete: true, hasCounted: true, at: 0 };
    cells.a.folders.sets.set(made.data, { label, files: new Map([['rows', '1']]) });
    await put(volumeKey(made), made);
  }
  /** While this is set, the instance does not stop. */
  const brain = { isStuck: false };
  const follow = async (): Promise<void> => {
    const { hold, home } = volume();
    const wanted = hold === undefined ? home : undefined;
    if (runsOn() === wanted || brain.isStuck) return;
    if (wanted === undefined) await api.seed({ deletes: [instanceKey] });
    else await put(instanceKey, buildActual({ guid: 'db', state: 'RUNNING', cellId: wanted }));
  };
  await follow();
  replica.subscribe(({ volumes }) => void (volumes.size > 0 && follow().catch(() => undefined)));
  let term = 0;
  const elect = () => put(leaderKey, { v: 1, server: 'host-a', since: 0, raftTerm: ++term });
  await elect();
  const context = { replica, bbs, dispatcher, explainer: createExplainer(), server: 'host-a', clock, log };
  void volumeJobs(jobKinds).run(testContext({ ...context, rng: seededRng(2) }), signal);
  const start = (words: string, terminal = false) =>
    runCli(words.split(' '), { server: api.socketPath, terminal });
  return {
    api,
    cells,
    brain,
    put,
    volume,
    runsOn,
    join,
    start,
    /** Starts a new leader term, without the previous term's in-memory state. */
    elect,
    async skep(words: string) {
      const run = start(words);
      return { code: await run.code, text: run.out.text + run.err.text };
    },
    async lose(name: Name) {
      for (const socket of cells[name].sockets) socket.close(1011);
      await api.seed({ deletes: [presenceKey(name as CellId)] });
    },
    write: (rows: string) =>
      cells[volume().home as Name].folders.sets.get(volume().data)?.files.set('rows', rows),
    rowsOf: ({ cellId, id }: { readonly cellId?: string | undefined; readonly id: string }) =>
      cells[cellId as Name].folders.sets.get(id)?.files.get('rows'),
    journal: () => [...replica.state.events.values()].filter(({ subject }) => subject === 'data'),
  };
}
