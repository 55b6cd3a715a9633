import { expect, test } from 'vitest';
import { buildCell } from '../../test/kit/builders.ts';
import { memoryBbs } from '../../test/kit/store/memory/memory-bbs.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import type { CellId } from '../model/ids.ts';
import { put } from '../server/write.ts';
import type { Put } from '../store/bbs.ts';
import { presenceKey, serverKey } from '../store/core/keys.ts';
import { refuseSkippingServer } from './version-gate.ts';

const { signal } = new AbortController();
const cell = (version: string) => put(presenceKey('c' as CellId), buildCell('c', { version }));
const server = (name: string, version: string) =>
  put(serverKey(name), { v: 1, server: name, apiAddress: 'h:1', memberId: name, version, startedAt: 0 });

async function startBeside(puts: Put[]): Promise<string> {
  const bbs = memoryBbs({ clock: virtualClock() });
  if (puts.length > 0) await bbs.commit([{ compare: [], puts }], { signal });
  return await refuseSkippingServer(bbs, '0.6.0', signal).then(() => 'starts', String);
}

test.each([
  ['a new cluster', [], 'starts'],
  ['the previous release', [server('a', '0.5.0'), cell('0.5.0')], 'starts'],
  ['an upgraded server and a host that fell behind', [server('a', '0.6.0'), cell('0.4.0')], 'starts'],
  ['a server that is two releases behind', [server('a', '0.4.0')], 'a runs Skep 0.4.0'],
  ['a host that is two releases behind', [server('a', '0.5.0'), cell('0.4.0')], 'c runs Skep 0.4.0'],
])('the first start of a server with %s', async (_cluster, puts, outcome) => {
  expect(await startBeside(puts)).toContain(outcome);
});
