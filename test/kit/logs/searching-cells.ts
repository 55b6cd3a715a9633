/** Cells that serve log searches from real files, behind a server's dispatcher. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { sendError } from '../../../src/agent/links/send.ts';
import { answerLines } from '../../../src/agent/logs/search/search-main.ts';
import type { RunSearch } from '../../../src/agent/logs/search/search-process.ts';
import { searchService } from '../../../src/agent/logs/search/serve-search.ts';
import type { StreamRequest } from '../../../src/api/cells/cell-protocol.ts';
import type { Clock } from '../../../src/base/clock.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { Socket } from '../../../src/base/socket.ts';
import { featureFields } from '../../../src/model/host-features.ts';
import { buildCell } from '../builders.ts';
import { FakeLogStore } from './fake-log-store.ts';

/** Searches in process, to avoid the cost of spawning. */
export const searchHere: RunSearch = async (job, { onOutput }) => {
  for await (const line of answerLines(job)) await onOutput(Buffer.from(line));
};

/** Creates a cell that serves log searches. Must be called inside a test. */
export function searchingCell(cellId: string, search = searchHere, clock: Clock = systemClock) {
  const directory = mkdtempSync(join(tmpdir(), 'skep-search-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const store = new FakeLogStore({ directory });
  const service = searchService({ store, clock, cellId }, search);
  return {
    store,
    presence: buildCell(cellId, featureFields()),
    /** Serves a stream request the way `serveStreams` does. */
    async serve(socket: Socket, request: StreamRequest): Promise<void> {
      const ending = new AbortController();
      void socket.closed.then(() => ending.abort());
      if (request.kind === 'logSearch')
        await service(socket, request, ending.signal).catch((error: unknown) =>
          sendError(socket, error).catch(() => undefined),
        );
      socket.close(1000, 'the stream has ended');
    },
  };
}
