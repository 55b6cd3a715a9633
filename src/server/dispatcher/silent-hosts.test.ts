import { expect, onTestFinished, test } from 'vitest';
import { buildCell } from '../../../test/kit/builders.ts';
import { memoryBbs } from '../../../test/kit/store/memory/memory-bbs.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { silentLog } from '../../base/log.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { presenceKey } from '../../store/core/keys.ts';
import { endLeasesOfSilentHosts } from './silent-hosts.ts';

const cellId = 'h1' as CellId;

async function fixture() {
  const clock = virtualClock();
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const { signal } = stop;
  const bbs = memoryBbs({ clock });
  const leaseId = await bbs.grantLease(defaults.presenceTtlMs, { signal });
  const key = presenceKey(cellId);
  await bbs.commit([{ compare: [], puts: [{ key, value: '{}', leaseId }] }], { signal });
  const replica = stateReplica({ cells: [buildCell(cellId, { leaseId })] });
  const silent = new Set([cellId]);
  endLeasesOfSilentHosts({ bbs, replica, clock, log: silentLog, signal, silent: () => silent })();
  const isPresent = async () => (await bbs.read([key], { signal })).records[0] !== undefined;
  return { clock, silent, isPresent, beat: () => bbs.keepAlive(leaseId, { signal }) };
}

test('revokes the lease after the host has been unresponsive for three seconds', async () => {
  const { clock, isPresent } = await fixture();
  await clock.advance(2_900);
  expect(await isPresent()).toBe(true);
  await clock.advance(200);
  expect(await isPresent()).toBe(false);
});

test('a host that responds again keeps its full lease, even if its agent is down', async () => {
  const { clock, silent, isPresent } = await fixture();
  await clock.advance(2_500);
  silent.clear();
  await clock.advance(3_000);
  expect(await isPresent()).toBe(true);
});

test('keeps a cell that can reach another server, whatever its neighbours report', async () => {
  const { clock, beat, isPresent } = await fixture();
  for (let beats = 0; beats < 10; beats++) {
    await clock.advance(defaults.heartbeatMs);
    await beat();
  }
  expect(await isPresent()).toBe(true);
});
