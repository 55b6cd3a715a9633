/** The real API, CLI and image transfer code of each cell. The engines are in memory, and the registry is down. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { StartError } from '../../../src/agent/core/start-error.ts';
import { layerSpool } from '../../../src/agent/host/layer-spool.ts';
import { ImageExchange } from '../../../src/agent/images/exchange.ts';
import { PulledImages } from '../../../src/agent/images/pulled-images.ts';
import { sendData } from '../../../src/agent/links/send.ts';
import type { HeldImage } from '../../../src/api/images/image-shapes.ts';
import { silentLog as log } from '../../../src/base/log.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { wsDial } from '../../../src/base/node/ws-socket.ts';
import type { Socket } from '../../../src/base/socket.ts';
import type { CrashCode } from '../../../src/model/crash-cause.ts';
import { featureFields } from '../../../src/model/host-features.ts';
import type { CellId } from '../../../src/model/ids.ts';
import type { Dispatcher } from '../../../src/server/context.ts';
import { confirmClaims } from '../../../src/server/dispatcher/cell-confirm.ts';
import { ImageCensus } from '../../../src/server/images/census.ts';
import { SecondCopies } from '../../../src/server/images/second-copies.ts';
import { encode } from '../../../src/store/core/codec.ts';
import { presenceKey, taskKey } from '../../../src/store/core/keys.ts';
import { type ApiServer, startApiServer } from '../api-server.ts';
import { buildCell, buildTask } from '../builders.ts';
import { runCli } from '../cli/cli-run.ts';
import { testDispatcher } from '../server-context.ts';
import { socketPair } from '../socket-pair.ts';
import { FakeImageEngine } from './fake-image-engine.ts';

/** Skips the delays between retries. */
const clock = { ...systemClock, sleep: async () => undefined };

function heldIn(engine: FakeImageEngine, image: string): HeldImage | undefined {
  const found = engine.find(image);
  const facts = {
    isFromRegistry: false,
    platform: { os: 'linux', arch: 'x64' },
    volumes: [],
    entrypoint: [],
  };
  return found && { ...facts, id: found.id, isCopy: engine.copied.has(image) };
}

class ImageCell {
  readonly engine: FakeImageEngine;
  readonly exchange: ImageExchange;
  readonly folder = mkdtempSync(join(tmpdir(), 'skep-layers-'));
  /** The images requested from the registry. */
  readonly pulls: string[] = [];
  pullFails: CrashCode = 'image-unreachable';
  beforeRemoval = async (): Promise<unknown> => undefined;
  /** Intercepts each chunk pushed to this cell. May modify it or drop the connection. */
  onPiece = (piece: Uint8Array, _cut: () => void): Uint8Array => piece;

  constructor(cellId: string, server: ApiServer, dispatcher: Dispatcher) {
    const engine = new FakeImageEngine(cellId);
    this.engine = engine;
    const runtime = {
      heldImage: async (image: string) => heldIn(engine, image),
      ensureImage: async (image: string, { pull }: { readonly pull?: string | undefined }) => {
        if (engine.find(image) !== undefined && pull !== 'always') return undefined;
        this.pulls.push(image);
        throw new StartError('Unavailable', 'the registry gave nothing', { code: this.pullFails });
      },
      images: async () =>
        [...Map.groupBy(engine.held, ([, { id }]) => id)].map(([id, all]) => ({
          id,
          names: all.map(([name]) => name),
          isUsed: false,
          bytes: 1,
        })),
      removeImage: async (id: string) => {
        await this.beforeRemoval();
        for (const [name, image] of engine.held) if (image.id === id) engine.held.delete(name);
        return true;
      },
    };
    const links = {
      status: [{ address: server.listening.address, live: true }],
      request: (_: 'confirm', asked: never) =>
        confirmClaims({ ...server, cellId, dispatcher, clock } as never, asked),
    };
    const parts = { runtime, links: links as never, clock, log, signal: server.signal };
    const spool = layerSpool(this.folder, clock);
    this.exchange = new ImageExchange({
      ...parts,
      cellId,
      engine,
      spool,
      pulled: new PulledImages(parts),
      dial: wsDial,
    });
  }
}

type Name = 'a' | 'b' | 'c';

export async function imageWorld() {
  const dispatcher = testDispatcher({
    isConnected: () => true,
    async openStream(cellId, request): Promise<Socket> {
      const pair = socketPair({ maxQueued: 1 });
      const cell = cells[cellId as Name];
      if (request.kind === 'pruneImages') void sendData(pair.right, await cell.exchange.prune(request.ids));
      else if (request.kind === 'image')
        void sendData(pair.right, { held: heldIn(cell.engine, request.image) });
      else if (request.kind === 'imageCopy')
        cell.exchange.serve(pair.right, request, server.signal).catch(() => undefined);
      else throw new Error(`a cell was asked for ${request.kind}`);
      return {
        ...pair.left,
        send: (data) =>
          pair.left.send(typeof data === 'string' ? data : cell.onPiece(data, () => pair.cut())),
      };
    },
  });
  const isBuiltOnHosts = (image: string): boolean => secondCopies.isBuiltOnHosts(image);
  const server = await startApiServer({ dispatcher, monitor: { isBuiltOnHosts } });
  const cellOf = (name: Name) => new ImageCell(name, server, dispatcher);
  const cells = { a: cellOf('a'), b: cellOf('b'), c: cellOf('c') };
  const files = mkdtempSync(join(tmpdir(), 'skep-archives-'));
  onTestFinished(async () => {
    await server.close();
    for (const folder of [files, ...Object.values(cells).map((cell) => cell.folder)])
      rmSync(folder, { recursive: true });
  });
  const puts = Object.keys(cells).map((name) => ({
    key: presenceKey(name as CellId),
    value: encode('presence', buildCell(name, { ...featureFields(), arch: 'x64' })),
  }));
  await server.seed({ puts });
  async function assign(cellId: Name, image: string): Promise<void> {
    const task = buildTask({ guid: `on-${cellId}`, image, cellId });
    await server.seed({ puts: [{ key: taskKey(task.guid), value: encode('task', task) }] });
  }
  let skippedMs = 0;
  const skipping = { ...clock, monotonic: () => clock.monotonic() + skippedMs };
  const secondCopies = new SecondCopies({
    ...server.context,
    server: 'host-a',
    dispatcher,
    clock: skipping,
    log,
  });
  return {
    ...cells,
    server,
    assign,
    census: new ImageCensus({ ...server, server: 'host-a', dispatcher, clock, log }),
    secondCopies,
    /** Advances the clock of `secondCopies`. */
    skipTime: (ms: number) => void (skippedMs += ms),
    async load(archive: Buffer, ...flags: string[]) {
      const file = join(files, 'image.tar');
      writeFileSync(file, archive);
      const run = runCli(['image', 'load', file, ...flags], { server: server.socketPath, clock });
      return { code: await run.code, said: run.err.text + run.out.text };
    },
    /** Assigns the cell a workload that uses the image, and fetches the image. */
    async need(cellId: Name, image: string) {
      await assign(cellId, image);
      return await cells[cellId].exchange.ensureImage(image, { signal: server.signal });
    },
  };
}
