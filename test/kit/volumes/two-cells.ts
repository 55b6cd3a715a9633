/** Two hosts that copy a volume between real directories, with real rsync. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, vi } from 'vitest';
import { pointDirectories } from '../../../src/agent/host/point-directories.ts';
import { rsyncCopier } from '../../../src/agent/host/rsync-copier.ts';
import { findStrayWrites } from '../../../src/agent/host/stray-writes.ts';
import { volumeDirectories } from '../../../src/agent/host/volume-directories.ts';
import type { Runtime } from '../../../src/agent/runtime.ts';
import { CellCopies } from '../../../src/agent/volumes/cell-copies.ts';
import { CellVolumes } from '../../../src/agent/volumes/cell-volumes.ts';
import type { ReceiveAsk, SendAsk } from '../../../src/api/volumes/copy-asks.ts';
import { silentLog as log } from '../../../src/base/log.ts';
import { directSockets } from '../../../src/base/node/direct-sockets.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { systemRng as rng } from '../../../src/base/node/system-rng.ts';
import type { CellId } from '../../../src/model/ids.ts';
import type { Volume } from '../../../src/model/volume.ts';
import { standbyCopyOf, withNewStandbyCopy } from '../../../src/rules/standby.ts';
import { withTransfer } from '../../../src/server/volumes/transfer.ts';
import { buildState } from '../builders.ts';
import { socketPair } from '../socket-pair.ts';
import { shell, signal } from './backup-cell.ts';
import { buildVolume, volumeCell } from './volume-play.ts';

const listing = `find . -printf '%p %y %m %U:%G %l\\n' -type f -printf '%p %n %T@\\n' -exec cksum {} ';' | sort`;

function cellOn(disk: string, engine: Partial<Runtime> = {}) {
  const dataDir = mkdtempSync(join(disk, 'skep-copies-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const [folders, copier] = [volumeDirectories({ dataDir, clock }), rsyncCopier(clock)];
  const users: object[] = [];
  const runtime = { list: async () => users, ...engine } as unknown as Runtime;
  const owner = () => ({}) as never;
  const volumes = new CellVolumes({
    volumeDirectories: folders,
    pointDirectories: pointDirectories(folders.root, clock),
    runtime,
    clock,
    log,
    signal,
    owner,
    findStrayWrites,
  });
  const images = { ensure: async () => undefined };
  const sockets = directSockets(0);
  const copies = new CellCopies(
    { volumes, images, clock, log, rng, signal },
    { copier, directSockets: sockets },
  );
  return { volumes, folders, copier, sockets, copies, users };
}

export async function twoCells(disk = tmpdir(), engine: Partial<Runtime> = {}, standbyDisk = disk) {
  const cells = { a: cellOn(disk, engine), b: cellOn(standbyDisk) };
  const standby = { everyMs: 300_000, pauseLimitMs: 60_000, since: 0 };
  let volume = buildVolume('data', 'a', { standby });
  await cells.a.folders.begin({ ...volume, id: volume.data, volumeId: volume.id });
  await cells.a.folders.complete(volume.data, { signal });
  const home = () => cells.a.folders.pathOf(volume.data);
  const progress = vi.fn<(text: string, bytes?: number) => void>();

  /** @param between runs before the last pass */
  async function copy({
    isMove = false,
    isCompared = true,
    between = (_newSet: string): unknown => undefined,
    limitMs = standby.pauseLimitMs,
  } = {}): Promise<void> {
    const served: Promise<void>[] = [];
    const openStream = async (cellId: 'a' | 'b', { ask }: { ask: SendAsk | ReceiveAsk }) => {
      const { left, right } = socketPair();
      const ended = new AbortController();
      void right.closed.then(() => ended.abort(new Error('the stream has ended')));
      served.push(cells[cellId].copies.serve(right, ask, ended.signal).finally(() => right.close()));
      return left;
    };
    const state = buildState({
      cells: (['a', 'b'] as const).map((id) => volumeCell(id, { address: '127.0.0.1' })),
    });
    const context = { rng, clock, dispatcher: { openStream }, replica: { state } };
    const save = async (change: (one: Volume) => Volume) => void (volume = change(volume));
    const job = { context, signal, volumes: [volume], save, progress };
    const route = {
      from: 'a' as CellId,
      to: 'b' as CellId,
      maySnapshot: !isMove,
      isStandby: !isMove,
      images: [],
    };
    const failure = await withTransfer(job as never, route, async (transfer) => {
      await transfer.live();
      await between(cells.b.folders.pathOf(volume.spares?.at(-1)?.id ?? ''));
      const arrival = await transfer.last(isMove ? undefined : limitMs);
      if (!('setOf' in arrival)) throw arrival;
      volume = withNewStandbyCopy(volume, arrival.setOf(volume), 0);
    }).then(
      () => undefined,
      (error: unknown) => error,
    );
    await Promise.all(served);
    if (failure !== undefined) throw failure;
    if (isCompared) expect(shell(listing, copied())).toBe(shell(listing, home()));
  }
  const copied = () => cells.b.folders.pathOf(standbyCopyOf(volume)?.id ?? '');
  const standbyCopy = () => standbyCopyOf(volume) ?? expect.unreachable();
  return { ...cells, standbyCopy, progress, copy, home, copied, data: volume.data, volumeId: volume.id };
}
