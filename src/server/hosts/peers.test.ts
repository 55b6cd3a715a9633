import { expect, onTestFinished, test } from 'vitest';
import { startApiServer } from '../../../test/kit/api-server.ts';
import { buildCell, clusterRecords } from '../../../test/kit/builders.ts';
import { memberPut } from '../auth/records.ts';
import type { Call } from '../context.ts';
import { peerHandlers } from './peers.ts';

test('lists offline members, and fails without quorum', async () => {
  const server = await startApiServer({});
  onTestFinished(() => server.close());
  const cells = clusterRecords({ cells: [buildCell('here', { address: '10.0.0.7' })] });
  await server.seed({ puts: [...cells.map(([key, value]) => ({ key, value })), memberPut('away')] });
  const ask = () =>
    peerHandlers.listPeers(server.context, {} as never, { signal: AbortSignal.timeout(2_000) } as Call);
  expect((await ask()).rows).toEqual(
    expect.arrayContaining([{ name: 'away' }, { name: 'here', address: '10.0.0.7' }]),
  );
  await server.loseQuorum();
  await expect(ask()).rejects.toThrow(/./);
});
