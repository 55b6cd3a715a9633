/** An API whose cells search real files, and whose engines serve log lines supplied by the test. */

import { onTestFinished } from 'vitest';
import { sendControl, sendError } from '../../../src/agent/links/send.ts';
import type { StreamRequest } from '../../../src/api/cells/cell-protocol.ts';
import { type LogFrame, packFrame } from '../../../src/api/cells/stream-frames.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import type { Socket } from '../../../src/base/socket.ts';
import type { ClusterRecords } from '../builders.ts';
import { cliFixture } from '../cli/cli-fixture.ts';
import { testDispatcher } from '../server-context.ts';
import { socketPair } from '../socket-pair.ts';
import { searchingCell } from './searching-cells.ts';

/** Call once at the top of a test file. */
export function logFixture() {
  const cells = new Map<string, ReturnType<typeof searchingCell>>();
  /** The engine's log lines, by instance guid. */
  const engine = new Map<string, LogFrame[]>();

  async function serveEngine(
    socket: Socket,
    request: Extract<StreamRequest, { kind: 'logs' }>,
  ): Promise<void> {
    const { instanceGuid, tail = Infinity, since = 0, follow } = request;
    const lines = engine.get(instanceGuid);
    if (lines === undefined)
      return await sendError(socket, new SkepError('NotRunning', 'its container does not exist'));
    await sendControl(socket, { kind: 'opened' });
    for (const line of lines.slice(Math.max(0, lines.length - tail)))
      if (line.at >= since) await socket.send(packFrame('stdout', Buffer.from(JSON.stringify(line))));
    if (!follow) await sendControl(socket, { kind: 'exit' });
  }

  const scene = cliFixture({
    dispatcher: testDispatcher({
      isConnected: () => true,
      async openStream(cellId, request) {
        const { left, right } = socketPair();
        if (request.kind === 'logs') serveEngine(right, request).catch(() => undefined);
        else void (cells.get(cellId)?.serve(right, request) ?? right.close(1006, ''));
        return left;
      },
    }),
  });

  /** Adds the cells `a` and `b`, which support log search. Call it inside a test. */
  async function seed(records: ClusterRecords = {}) {
    const [a, b] = [searchingCell('a'), searchingCell('b')];
    a.store.keptMs = b.store.keptMs = Infinity;
    cells.set('a', a).set('b', b);
    onTestFinished(() => engine.clear());
    await scene.seed({ ...records, cells: [a.presence, b.presence, ...(records.cells ?? [])] });
    return { a: a.store, b: b.store };
  }

  return { scene, engine, seed };
}
