/** `why` over HTTP, with a cell that answers on its stream. */
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildActual, buildCell, buildDesired, clusterRecords } from '../../../test/kit/builders.ts';
import { packFrame } from '../../api/cells/stream-frames.ts';
import type { InstanceActivity } from '../../api/workloads/instance-activity.ts';

let server: ApiServer;
beforeEach(async () => {
  server = await startApiServer();
});
afterEach(() => server.close());

test("includes the cell's details for a starting instance as both text and data", async () => {
  const actual = buildActual({ cellId: 'a', state: 'CLAIMED', instanceGuid: 'i1' });
  const records = clusterRecords({
    desired: [buildDesired()],
    actual: [actual],
    cells: [buildCell('a')],
  });
  await server.seed({ puts: records.map(([key, value]) => ({ key, value })) });
  const doing: InstanceActivity = {
    cellId: 'a',
    at: 90_000,
    phase: 'checking',
    since: 50_000,
    checks: [{ check: 'tcp:80', purpose: 'liveness', failures: 3, output: 'no \u001b[31mroute' }],
    nextAt: 100_000,
  };
  const { signal } = server;
  // Respond as soon as the stream opens. On a busy machine, the server could time out before the test polls.
  const answer = packFrame('stdout', new TextEncoder().encode(JSON.stringify(doing)));
  server.opened.push = (...streams) => {
    for (const { cell } of streams) void cell.send(answer);
    return Array.prototype.push.apply(server.opened, streams);
  };
  const why = await server.client.call('why', { params: { guid: 'web' }, query: { index: 0 } }, { signal });
  const request = { kind: 'consoles', doing: true, instanceGuid: 'i1' };
  expect(server.opened).toHaveLength(1);
  expect(server.opened[0]).toMatchObject({ cellId: 'a', request });
  expect(why.instances[0]?.doing).toEqual(doing);
  expect(why.summary).toMatch(
    /: its container has been running since \S+Z and has not passed tcp:80 yet, failed 3 times, last output: no .\[31mroute; it will be treated as crashed at \S+Z/,
  );
});
