import { expect, test, vi } from 'vitest';
import { buildState } from '../../test/kit/builders.ts';
import { memoryBbs } from '../../test/kit/store/memory/memory-bbs.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { seededRng } from '../base/core/rng.ts';
import type { ClusterEvent } from '../model/event.ts';
import type { ProcessGuid } from '../model/ids.ts';
import { encode } from '../store/core/codec.ts';
import { eventPrefix, leaderKey, restoredKey, strayEndKey, strayPrefix } from '../store/core/keys.ts';
import { TermWriter } from './term-writer.ts';

const { signal } = new AbortController();

async function fixture() {
  const clock = virtualClock();
  const bbs = memoryBbs({ clock });
  await bbs.commit([{ compare: [], puts: [{ key: leaderKey, value: '{}' }] }], { signal });
  const fence = { key: leaderKey, revision: (await bbs.read([leaderKey], { signal })).revision };
  const writer = new TermWriter({ bbs, clock, rng: seededRng(1), fence, expect: () => undefined, signal });
  return { clock, bbs, writer };
}

test('deletes stray records once the retention period after a restore ends', async () => {
  const { clock, bbs, writer } = await fixture();
  const at = clock.now();
  const restored = { v: 1, from: 'backup', at, asOf: 1, revision: 1, keepUntil: at + 10 } as const;
  const end = { v: 1, guid: 'web' as ProcessGuid, at } as const;
  const raw = {
    [restoredKey]: encode('restored', restored),
    [strayEndKey(end.guid)]: encode('strayEnd', end),
  };
  const puts = Object.entries(raw).map(([key, value]) => ({ key, value }));
  await bbs.commit([{ compare: [], puts }], { signal });
  const left = async () => (await bbs.list(strayPrefix, { signal })).records.length;
  await writer.trimStrays(buildState({ raw }));
  expect(await left()).toBe(1);
  await clock.advance(10);
  await writer.trimStrays(buildState({ raw }));
  expect(await left()).toBe(0);
});

test('writes the first 500 events of a type, and a count of the rest', async () => {
  const { clock, bbs, writer } = await fixture();
  const line = (type: ClusterEvent['type'], index: number): ClusterEvent => {
    return { v: 1, type, at: clock.now(), subject: `web/${index}`, message: 'm' };
  };
  writer.note([line('cell.lost', 0)]);
  writer.note(Array.from({ length: 1_200 }, (_, index) => line('instance.suspect', index)));
  await writer.flush();
  await writer.flush();
  const { records } = await bbs.list(eventPrefix, { signal });
  const events = records.map(({ value }) => JSON.parse(value) as ClusterEvent);
  const suspects = events.filter(({ type }) => type === 'instance.suspect');
  expect(events).toHaveLength(502);
  expect(events[0]).toMatchObject({ type: 'cell.lost' });
  expect(suspects.at(-1)).toMatchObject({ subject: 'brain', message: expect.stringMatching('^700 similar') });
});

test('limits a batch to 1,000 records, even with several per mutation', async () => {
  const { bbs, writer } = await fixture();
  const commit = vi.spyOn(bbs, 'commit');
  const items = Array.from({ length: 1_200 }, (_, at) => at);
  const twoRecords = (at: number) => ({
    compare: [],
    puts: ['a', 'b'].map((key) => ({ key: `${key}${at}`, value: '' })),
  });
  expect(await writer.commit(items, twoRecords)).toEqual(items);
  expect(commit.mock.calls.map(([mutations]) => mutations.length)).toEqual([500, 500, 200]);
});
