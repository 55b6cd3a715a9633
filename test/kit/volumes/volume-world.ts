/** One cell with volumes, connected to a real dispatcher on a virtual clock. The test acts as the brain. */

import { onTestFinished } from 'vitest';
import { startCell } from '../../../src/agent/cell.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import { silentLog } from '../../../src/base/log.ts';
import type { DesiredLrp } from '../../../src/model/desired-lrp.ts';
import type { HostMounts } from '../../../src/model/host-mounts.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import type { Volume } from '../../../src/model/volume.ts';
import { createDispatcher } from '../../../src/server/dispatcher/dispatcher.ts';
import { encodeAt, type RecordValue } from '../../../src/store/core/codec.ts';
import { actualKey, desiredKey, volumeKey } from '../../../src/store/core/keys.ts';
import { volumeOf } from '../../../src/store/core/volumes.ts';
import { buildActual, buildDesired } from '../builders.ts';
import { CellRequests, cell } from '../cells/cell-requests.ts';
import { fakeMeter } from '../cells/fake-meter.ts';
import { fakeRuntime } from '../cells/fake-runtime.ts';
import { fakeEmulator } from '../console/fake-emulator.ts';
import { recordingLog } from '../recording-log.ts';
import { testVault } from '../secrets/vault.ts';
import { socketPair } from '../socket-pair.ts';
import { fakeHostPaths, fakeVolumeDirectories } from './fake-volume-directories.ts';

export const dataVolume = { domain: 'default', name: 'data' } as const;

const volumeRecord = (change: Partial<Volume> = {}): Volume => ({
  v: 1,
  ...dataVolume,
  id: 'v1',
  home: cell,
  epoch: 1,
  data: 's1',
  sets: [],
  createdAt: 0,
  ...change,
});

export const buildDb = (change: Parameters<typeof buildDesired>[0] = {}): DesiredLrp =>
  buildDesired({ guid: 'db', mounts: [{ kind: 'volume', volume: 'data', path: '/data' }], ...change });

export async function volumeWorld(allowed: Partial<HostMounts> = {}) {
  const server = new CellRequests();
  await server.begin();
  const { clock, bbs, replica } = server;
  const dispatcher = createDispatcher({
    vault: testVault(),
    replica,
    bbs,
    clusterId: 'c',
    server: 's',
    clock,
    rng: seededRng(1),
    log: silentLog,
  });
  const runtime = fakeRuntime({ clock });
  const folders = fakeVolumeDirectories(clock);
  const links = new Map<string, string>();
  const hostPaths = fakeHostPaths(allowed, links);
  const { log, lines } = recordingLog();
  let agent = new AbortController();
  let starts = 0;
  const startAgent = (): void => {
    agent = new AbortController();
    startCell({
      config: {
        cellId: cell,
        zone: 'z',
        address: '192.0.2.7',
        servers: ['s:1'],
        version: '0',
        allowPrivileged: false,
      },
      runtime,
      host: { facts: async () => ({ memoryMb: 16_000, diskMb: 1_000, os: 'linux', arch: 'x64' }) },
      async dial() {
        const { left, right } = socketPair();
        void dispatcher.serve(cell, right);
        return left;
      },
      prober: runtime.prober,
      meter: fakeMeter(clock),
      createEmulator: fakeEmulator,
      volumeDirectories: folders,
      hostPaths,
      clock,
      rng: seededRng(++starts),
      log,
      signal: agent.signal,
    });
  };
  startAgent();
  onTestFinished(() => {
    agent.abort();
    dispatcher.close();
    server.life.abort();
  });
  const put = (key: string, noun: RecordValue) => server.put(key, encodeAt(key, noun));
  return {
    server,
    clock,
    runtime,
    folders,
    links,
    hostPaths,
    put,
    /** Returns the last logged reason why a container is waiting for a mount. */
    waitsFor: () => String(lines.findLast(({ event }) => event === 'mount.waits')?.fields['reason']),
    volume: () => volumeOf(replica.state, dataVolume),
    disk: () => replica.state.cells.get(cell)?.value.volumeDisk,
    actual: (guid = 'db') => replica.state.actual.get(guid as ProcessGuid)?.get(0)?.ordinary?.value,
    putVolume: (change: Partial<Volume> = {}) => put(volumeKey(dataVolume), volumeRecord(change)),
    /** Writes the LRP, and claims its first instance for the cell. */
    async claim(instanceGuid: string, lrp = buildDb()) {
      await put(desiredKey(lrp.guid), lrp);
      const claimed = {
        guid: lrp.guid,
        state: 'CLAIMED',
        cellId: cell,
        instanceGuid,
        definition: lrp.generation,
      } as const;
      await put(actualKey(lrp.guid, 0), buildActual(claimed));
    },
    /** Creates a data set on disk that was the active copy in this epoch. */
    async onDisk(id: string, epoch: number, volumeId = 'v1') {
      await folders.begin({ ...dataVolume, id, volumeId, epoch });
      await folders.complete(id, agent);
      await folders.stamp(id, { hasCounted: true });
    },
    async restartAgent() {
      agent.abort();
      await clock.advance(0);
      startAgent();
    },
    until: (condition: () => boolean) => clock.advanceUntil(condition, 120_000),
  };
}
