/** A cluster with a problem, and the commands that the problem's hint should suggest. */
import { expect, onTestFinished } from 'vitest';
import { packFrame } from '../../../src/api/cells/stream-frames.ts';
import type { ProblemCode } from '../../../src/api/status/problem-codes.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { featureFields } from '../../../src/model/host-features.ts';
import type { ApiContext } from '../../../src/server/context.ts';
import { sealedPut } from '../../../src/server/records/sealed.ts';
import { backupKeysKey } from '../../../src/store/core/keys.ts';
import { FakeSender } from '../alerts/fake-sender.ts';
import { joined } from '../alerts/unhealthy-cluster.ts';
import { type ApiServer, startApiServer } from '../api-server.ts';
import { type ClusterRecords, clusterRecords } from '../builders.ts';
import { testVault } from '../secrets/vault.ts';
import { volumeCell } from '../volumes/volume-play.ts';
import { until } from '../wait.ts';

export interface Scenario {
  /** Records in addition to the leader and cell `a`. */
  readonly records?: readonly ClusterRecords[];
  /** Overrides for the server's components. */
  readonly context?: () => Parameters<typeof startApiServer>[0];
  /** Sets up state that is not stored in records, such as cell reports. */
  readonly prepare?: (api: ApiServer) => unknown;
  /** The suggested commands without `skep`, in the hint's order. Omit if the hint suggests none. */
  readonly advises?: readonly string[];
}

export type Scenarios = Partial<Record<ProblemCode, Scenario | readonly Scenario[]>>;

export const now = Date.now();
export const backupTarget = '/backups';

export const cell = (name: string, disk: object = {}) =>
  volumeCell(name, {
    address: '192.0.2.1',
    ...featureFields(),
    volumeDisk: { folder: '/v', canSnapshot: false, ...disk },
  });

/** The server stops when the test ends. */
export async function startScenario({ records = [], context, prepare }: Scenario): Promise<ApiServer> {
  const api = await startApiServer({ alertSender: new FakeSender(systemClock), ...context?.() });
  onTestFinished(() => api.close());
  const all = clusterRecords(joined([{ cells: [cell('a')] }, ...records]));
  const password = await sealedPut(
    { vault: testVault() } as ApiContext,
    backupKeysKey('backup', { domain: 'default', name: 'data' }),
    JSON.stringify({ target: backupTarget, keys: { password: 'password' } }),
    api.signal,
  );
  await api.seed({ puts: [password, ...all.map(([key, value]) => ({ key, value }))] });
  expect([...api.replica.state.corrupt]).toEqual([]);
  await prepare?.(api);
  return api;
}

/** Responds to the server's next request on behalf of the cell. */
export async function answerCell({ opened }: ApiServer, answer: object): Promise<void> {
  const { cell: socket } = await until(() => opened.pop());
  await socket.send(packFrame('stdout', Buffer.from(JSON.stringify(answer))));
}
