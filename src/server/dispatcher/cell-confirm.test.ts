/** Tests which unassigned containers a cell may keep, and how a restore affects that. */
import { beforeEach, describe, expect, test } from 'vitest';
import { buildDesired } from '../../../test/kit/builders.ts';
import { cell, cellRequests, netInfo, other, presence, web } from '../../../test/kit/cells/cell-requests.ts';
import { silentLog } from '../../base/log.ts';
import { type ActualLrp, start, withPresence } from '../../model/actual-lrp.ts';
import { cellPresenceSchema } from '../../model/cell.ts';
import { definitionOf, desiredLrpSpecSchema, desireLrp } from '../../model/desired-lrp.ts';
import type { InstanceGuid, TaskGuid } from '../../model/ids.ts';
import { replacedMs } from '../../model/restored.ts';
import { desireTask, taskSpecSchema } from '../../model/task.ts';
import { encode } from '../../store/core/codec.ts';
import {
  actualKey,
  desiredKey,
  presenceKey,
  restoredKey,
  strayEndKey,
  straysKey,
  taskKey,
} from '../../store/core/keys.ts';
import { createReplica } from '../../store/follow-replica.ts';
import { answerCellRequest } from './cell-requests.ts';

const s = cellRequests();

test("confirm lists the cell's instances in every slot, and those with unreadable records", async () => {
  await s().put(actualKey(web, 0), encode('actual', s().claimed('i-0')));
  await s().put(actualKey(web, 1), encode('actual', s().claimed('i-1', other, 1)));
  await s().put(
    actualKey(web, 2, 'suspect'),
    encode('actual', withPresence(s().claimed('i-2', cell, 2), 'SUSPECT', s().clock.now())),
  );
  await s().put(actualKey(web, 3), 'broken');
  const leaving = withPresence(s().claimed('i-5', cell, 5), 'EVACUATING', s().clock.now());
  await s().put(actualKey(web, 5, 'evacuating'), encode('actual', leaving));
  const ref = (index: number) => ({ guid: 'web', index, instanceGuid: `i-${index}` });
  const task = desireTask(taskSpecSchema.parse({ guid: 't1', image: 'busybox' }), s().clock.now());
  await s().put(
    taskKey('t1' as TaskGuid),
    encode('task', { ...task, state: 'RUNNING', cellId: cell, attempt: 'a' }),
  );
  const answer = await answerCellRequest(s().contextOf(), 'confirm', {
    instances: [ref(0), ref(1), ref(2), ref(3), ref(4), ref(5)],
    tasks: [
      { guid: 't1', attempt: 'a' },
      { guid: 't2', attempt: 'a' },
    ],
  });
  expect(answer).toEqual({ result: { instances: ['i-0', 'i-2', 'i-3', 'i-5'], tasks: ['t1'] } });
});

test('confirm lists the images that LRPs need, unless the replica may be incomplete', async () => {
  await s().put(desiredKey(web), encode('desired', buildDesired({ image: 'web:1' })));
  const asked = { instances: [], tasks: [], images: ['web:1', 'old:1'] };
  expect(await answerCellRequest(s().contextOf(), 'confirm', asked)).toEqual({
    result: { instances: [], tasks: [], images: ['web:1'], olderImages: [] },
  });
  const behind = createReplica({ bbs: s().bbs, clock: s().clock, log: silentLog });
  const answer = answerCellRequest(s().contextOf(cell, behind), 'confirm', asked);
  await s().clock.advance(2_000);
  expect(await answer).toEqual({ result: { instances: [], tasks: [], images: undefined } });
});

test('confirm lists crashed containers whose LRP exists, even if the replica is behind', async () => {
  const desired = buildDesired();
  await s().put(desiredKey(web), encode('desired', desired));
  const ref = (guid: string, instanceGuid: string, definition?: string) => ({
    guid,
    index: 0,
    instanceGuid,
    ...(definition === undefined ? {} : { definition }),
  });
  const kept = [
    ref('web', 'i-0', definitionOf(desired)),
    ref('web', 'i-old-agent'),
    ref('web', 'i-removed-before', 'another/0'),
    ref('gone', 'i-gone'),
  ];
  const asked = { instances: [], tasks: [], kept };
  const answer = { result: { instances: [], tasks: [], kept: ['i-0', 'i-old-agent'] } };
  const behind = createReplica({ bbs: s().bbs, clock: s().clock, log: silentLog });
  for (const context of [s().contextOf(), s().contextOf(cell, behind)])
    expect(await answerCellRequest(context, 'confirm', asked)).toEqual(answer);
});

describe('after a store restore', () => {
  const asOf = 1_000_000;
  const at = 2_000_000;
  const keepUntil = 9_000_000;
  const restored = { v: 1, from: 'backup', at, asOf, revision: 7, keepUntil } as const;
  beforeEach(async () => {
    await s().put(restoredKey, encode('restored', restored));
    await s().clock.advance(at - s().clock.now() + 1_000);
  });
  const begun = (instanceGuid: string, startedAt?: number) => ({
    guid: 'web',
    index: 0,
    instanceGuid,
    startedAt,
  });
  const asked = {
    instances: [begun('before', asOf - 600_000), begun('between', asOf + 1), begun('after', at + 600_000)],
    tasks: [{ guid: 't1', attempt: 'a', startedAt: asOf + 1 }],
  };

  test('a finished task is not a stray, even if its container is kept', async () => {
    const [task] = asked.tasks;
    const ended = { instances: [], tasks: [{ ...task, hasEnded: true }], epoch: at };
    expect(await answerCellRequest(s().contextOf(), 'confirm', ended)).toEqual({
      result: { instances: [], tasks: [] },
    });
    await s().clock.settle();
    expect(s().replica.state.strays.get(cell)?.value.tasks).toEqual([]);
  });

  test('containers started after the backup are kept for a limited time and logged once', async () => {
    await s().put(actualKey(web, 0), encode('actual', s().claimed('other', other)));
    for (let times = 0; times < 2; times++) {
      const answer = await answerCellRequest(s().contextOf(), 'confirm', asked);
      expect(answer).toEqual({ result: { instances: ['between'], tasks: ['t1'] } });
    }
    await s().clock.settle();
    const kept = [...s().replica.state.events.values()].filter(({ type }) => type === 'instance.kept');
    expect(kept.map(({ subject }) => subject).sort()).toEqual(['t1', 'web/0']);
    await s().clock.advance(keepUntil - s().clock.now());
    expect(await answerCellRequest(s().contextOf(), 'confirm', asked)).toEqual({
      result: { instances: [], tasks: [] },
    });
  });

  describe('an unknown container with a replacement', () => {
    const replacement = async (changes: Partial<ActualLrp> = {}): Promise<void> => {
      const { clock } = s();
      const move = start(
        s().claimed('new', other),
        { instanceGuid: 'new' as InstanceGuid, cellId: other, netInfo, containerId: 'c', routable: true },
        clock.now(),
      );
      if (!move.ok) throw new Error(move.refusal);
      await s().put(actualKey(web, 0), encode('actual', { ...move.next, ...changes }));
    };
    const lrp = desireLrp(desiredLrpSpecSchema.parse({ guid: 'web', image: 'x' }), 1, 'epoch-1');
    const surplus = { ...begun('between', asOf + 1), definition: definitionOf(lrp) };
    const confirmed = async (asked: object = surplus): Promise<unknown> => {
      const answer = await answerCellRequest(s().contextOf(), 'confirm', { instances: [asked], tasks: [] });
      await s().clock.settle();
      return answer;
    };
    const isKept = { result: { instances: ['between'], tasks: [] } };
    const ends = { result: { instances: [], tasks: [] } };
    beforeEach(async () => {
      await s().put(desiredKey(web), encode('desired', lrp));
      await s().put(
        presenceKey(other),
        encode('presence', cellPresenceSchema.parse({ ...presence, cellId: other })),
      );
    });

    test('is stopped once the replacement has run for ten minutes, and the reason is logged', async () => {
      await replacement();
      await s().clock.advance(replacedMs - 1);
      expect(await confirmed()).toEqual(isKept);
      expect(s().events()).toEqual([
        expect.stringMatching(/^instance.kept web\/0.*, or until a replacement with the same configuration/),
      ]);
      await s().clock.advance(1);
      expect(await confirmed()).toEqual(ends);
      expect(s().events()).toContain(
        'instance.retired web/0: stopping unknown container between on cell-1: its replacement has been running for 10 minutes',
      );
    });

    test.each<[string, Partial<ActualLrp>]>([
      ['is only claimed', { state: 'CLAIMED' }],
      ['is not ready', { routable: false }],
      ['is stopping', { retire: { reason: 'moved', since: 1 } }],
      ['is pinned to the cell that has its data', { home: other }],
    ])('is kept if the replacement %s', async (_name, changes) => {
      await replacement(changes);
      await s().clock.advance(replacedMs);
      expect(await confirmed()).toEqual(isKept);
    });

    test('is stopped if the replacement is only tied to its cell by a global LRP', async () => {
      await s().put(desiredKey(web), encode('desired', { ...lrp, everyCell: true, cells: [other] }));
      await replacement({ home: other });
      await s().clock.advance(replacedMs);
      expect(await confirmed()).toEqual(ends);
    });

    test('is kept if the replacement is only known from the backup', async () => {
      await replacement();
      await s().put(restoredKey, encode('restored', restored));
      await s().clock.advance(replacedMs);
      expect(await confirmed()).toEqual(isKept);
    });

    test("is stopped ten minutes after the replacement's cell has confirmed the backup's record", async () => {
      await replacement();
      await s().put(restoredKey, encode('restored', restored));
      const saidAt = s().clock.now();
      const said = { v: 1, cellId: other, epoch: at, saidAt, instances: [], tasks: [] } as const;
      await s().put(straysKey(other), JSON.stringify(said));
      await s().clock.advance(replacedMs - 1);
      expect(await confirmed()).toEqual(isKept);
      await s().clock.advance(1);
      expect(await confirmed()).toEqual(ends);
    });

    test("is kept if the replacement's cell is lost", async () => {
      await replacement();
      await s().bbs.commit([{ compare: [], puts: [], deletes: [presenceKey(other)] }], {
        signal: s().life.signal,
      });
      await s().clock.advance(replacedMs);
      expect(await confirmed()).toEqual(isKept);
    });

    test.each([
      ['of another definition', { ...surplus, definition: 'epoch-2/1' }],
      ['with no definition label', begun('between', asOf + 1)],
    ])('is kept if it is a container %s', async (_name, asked) => {
      await replacement();
      await s().clock.advance(replacedMs);
      expect(await confirmed(asked)).toEqual(isKept);
    });
  });

  describe('once a cell has reported all its containers', () => {
    const names = async (instances: readonly object[], more: object = {}): Promise<readonly string[]> => {
      const answer = await answerCellRequest(s().contextOf(), 'confirm', { instances, tasks: [], ...more });
      await s().clock.settle();
      if ('error' in answer) throw new Error(answer.error.message);
      return (answer.result as { instances: readonly string[] }).instances;
    };
    const all = { epoch: at };
    const known = (...known: string[]) =>
      s().put(
        straysKey(cell),
        encode('strays', { v: 1, cellId: cell, epoch: at, known, instances: [], tasks: [] }),
      );
    const left = (): string[] =>
      (s().replica.state.strays.get(cell)?.value.instances ?? []).map(({ instanceGuid }) => instanceGuid);

    test('a container that is reported later is not kept', async () => {
      await known();
      expect(await names([begun('between', asOf + 1)], all)).toEqual(['between']);
      const flapped = begun('replaced', asOf + 1);
      expect(await names([begun('between', asOf + 1), flapped], all)).toEqual(['between']);
      expect(await names([flapped])).toEqual([]);
    });

    test('a later container is not kept even if the cell reported none', async () => {
      expect(await names([], all)).toEqual([]);
      expect(await names([begun('replaced', asOf + 1)], all)).toEqual([]);
    });

    test('a container that the restored state knew is not a stray, whenever it started', async () => {
      await known('old');
      expect(await names([begun('old', asOf - 1), begun('between', asOf + 1)], all)).toEqual(['between']);
    });

    test("an older cell's strays are kept without finalising the list", async () => {
      await known('old');
      expect(await names([begun('one', asOf + 1)])).toEqual(['one']);
      expect(await names([begun('old', asOf - 1), begun('two', asOf + 1)])).toEqual(['two']);
      expect(await names([begun('one', asOf + 1), begun('two', asOf + 1)])).toEqual(['one', 'two']);
    });

    test('a stray is stopped when its LRP is removed, and tracked until it has exited', async () => {
      const [one, two] = [begun('one', asOf + 1), begun('two', asOf + 1)];
      expect(await names([one, two], all)).toEqual(['one', 'two']);
      await s().put(strayEndKey(web), encode('strayEnd', { v: 1, guid: web, at }));
      expect(await names([one, two], all)).toEqual([]);
      expect(left()).toEqual(['one', 'two']);
      expect(await names([two], all)).toEqual([]);
      expect(left()).toEqual(['two']);
      await names([], all);
      expect(left()).toEqual([]);
      const retired = s()
        .events()
        .filter((line) => line.startsWith('instance.retired'));
      expect(retired).toEqual([
        'instance.retired web/0: stopping unknown container one on cell-1: its service was removed',
        'instance.retired web/0: stopping unknown container two on cell-1: its service was removed',
      ]);
    });

    test('strays are not kept if their LRP was removed before the cell reported', async () => {
      await s().put(strayEndKey(web), encode('strayEnd', { v: 1, guid: web, at }));
      expect(await names([begun('between', asOf + 1)], all)).toEqual([]);
    });

    test('a start report for a replaced instance is rejected, which stops it immediately', async () => {
      await names([], all);
      await s().put(actualKey(web, 0), encode('actual', s().claimed('new', other)));
      const started = { ...begun('replaced'), netInfo, containerId: 'c', routable: true };
      expect(await s().ask('started', started)).toBe('ActualLRPCannotBeStarted');
    });
  });

  test('a start report for an unknown container is deferred, because rejecting it would stop the container', async () => {
    const started = { ...begun('between'), netInfo, containerId: 'c', routable: true };
    expect(await s().ask('started', started)).toBe('Unavailable');
    await s().put(actualKey(web, 0), encode('actual', s().claimed('mine')));
    expect(await s().ask('started', { ...started, instanceGuid: 'mine' })).toBe('');
    await s().clock.advance(keepUntil - s().clock.now());
    expect(await s().ask('started', started)).toBe('ActualLRPCannotBeStarted');
  });
});

test('confirm fails without a quorum', async () => {
  s().bbs.setAvailable(false);
  const params = { instances: [{ guid: 'web', index: 0, instanceGuid: 'i' }], tasks: [] };
  expect(await s().ask('confirm', params)).toBe('Unavailable');
});
