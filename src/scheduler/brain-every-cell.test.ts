/** Tests `everyCell` LRPs as cells join, leave and are drained. */
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildDrained,
  type ClusterRecords,
} from '../../test/kit/builders.ts';
import {
  type BrainBench,
  brainBench,
  events,
  forever,
  soonMs,
} from '../../test/kit/scheduler/brain-bench.ts';
import { type ActualLrp, awaitingHome } from '../model/actual-lrp.ts';
import { defaults } from '../model/defaults.ts';
import { definedBy } from '../model/definition.ts';
import { type DesiredLrp, redefineLrp } from '../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../model/ids.ts';
import { placementSchema } from '../model/placement.ts';
import { encode } from '../store/core/codec.ts';
import { inlineDefinition } from '../store/core/definitions.ts';
import {
  actualKey,
  cellSpecKey,
  definitionKey,
  desiredKey,
  presenceKey,
  rolloutKey,
  rosterKey,
} from '../store/core/keys.ts';

const shipper = 'shipper' as ProcessGuid;
const lrpOf = ({ state }: BrainBench): DesiredLrp => state.desired.get(shipper)?.value as DesiredLrp;
const recordsOf = ({ state }: BrainBench, guid = shipper): ActualLrp[] =>
  [...(state.actual.get(guid)?.values() ?? [])].flatMap(({ ordinary, suspect, evacuating }) =>
    [ordinary, suspect, evacuating].flatMap((record) => record?.value ?? []),
  );
/** Lists the instances in index order, as in `a: RUNNING`. */
const picture = (b: BrainBench, guid = shipper): string[] =>
  recordsOf(b, guid)
    .sort((x, y) => x.index - y.index)
    .map(({ cellId, home, state, presence }) =>
      [cellId ?? home ?? '-', presence === 'ORDINARY' ? state : presence].join(': '),
    );

/** Simulates the online cells: starts claimed instances and stops retired ones. */
async function playCells(b: BrainBench): Promise<void> {
  const { bbs, state, clock } = b;
  for (const indexes of state.actual.values()) {
    for (const record of [...indexes.values()].flatMap(({ ordinary, evacuating }) => [
      ordinary,
      evacuating,
    ])) {
      if (record?.value.cellId === undefined || !state.cells.has(record.value.cellId)) continue;
      const { retire, home, presence } = record.value;
      const now = clock.now();
      const waits = home !== undefined && presence === 'ORDINARY';
      const runs: ActualLrp = {
        ...record.value,
        state: 'RUNNING',
        routable: true,
        since: now,
        updatedAt: now,
      };
      const next = retire === undefined ? runs : awaitingHome(record.value, now);
      if (retire === undefined && record.value.state !== 'CLAIMED') continue;
      const isGone = retire !== undefined && !waits;
      const write = isGone
        ? { puts: [], deletes: [record.key] }
        : { puts: [{ key: record.key, value: encode('actual', next) }] };
      await bbs.commit([{ compare: [], ...write }], { signal: forever });
    }
  }
  await clock.settle();
}

async function settle(b: BrainBench, rounds = 4): Promise<void> {
  for (let round = 0; round < rounds; round++) {
    await b.clock.advance(soonMs);
    await playCells(b);
  }
  await b.clock.advance(soonMs);
}

async function shipping(records: ClusterRecords, change: Partial<DesiredLrp> = {}): Promise<BrainBench> {
  const b = await brainBench(onTestFinished, {
    ...records,
    desired: [
      buildDesired({ guid: 'shipper', everyCell: true, instances: 0, ...change }),
      ...(records.desired ?? []),
    ],
  });
  await b.lead();
  await settle(b);
  return b;
}

const lose = (b: BrainBench, cellId: string) => b.change(presenceKey(cellId as CellId), undefined);

describe('one instance on every cell', () => {
  test('runs on every eligible cell, including those that join later', async () => {
    const placement = placementSchema.parse({ tags: ['edge'] });
    const edge = (name: string) => buildCell(name, { optionalTags: ['edge'] });
    const b = await shipping({ cells: ['a', edge('b'), edge('c')] }, { placement });
    expect(picture(b)).toEqual(['b: RUNNING', 'c: RUNNING']);
    await b.put({ cells: [edge('d')] });
    await settle(b);
    expect(picture(b)).toEqual(['b: RUNNING', 'c: RUNNING', 'd: RUNNING']);
    expect(lrpOf(b)).toMatchObject({ instances: 3, cells: ['b', 'c', 'd'] });
    expect(events(b.state, 'lrp.changed')).toEqual([
      'shipper: 2 hosts are eligible; adding an instance on b, c',
      'shipper: 3 hosts are eligible; adding an instance on d',
    ]);
    await b.put({ cells: [buildCell('c')] });
    await settle(b);
    expect(picture(b)).toEqual(['b: RUNNING', 'd: RUNNING']);
    expect(events(b.state, 'instance.retired')).toContain(
      'shipper/1: stopping: host c is no longer eligible',
    );
  });

  test('waits for a lost cell instead of moving, and is reinstated when the cell reconnects', async () => {
    const b = await shipping({ cells: ['a', 'b', 'c'] });
    const [, before] = recordsOf(b);
    await lose(b, 'b');
    await settle(b);
    await b.clock.advance(10 * 60_000);
    expect(picture(b)).toEqual(['a: RUNNING', 'b: SUSPECT', 'c: RUNNING']);
    expect(lrpOf(b).instances).toBe(3);
    expect(events(b.state, 'instance.suspect')).toEqual([
      'shipper/1: host b is lost; waiting for the host to reconnect',
    ]);
    await b.put({ cells: ['b'] });
    await settle(b);
    expect(recordsOf(b)[1]).toMatchObject({ instanceGuid: before?.instanceGuid, presence: 'ORDINARY' });
  });

  test('is removed when its cell is forgotten, and a new cell reuses its index', async () => {
    const b = await shipping({ cells: ['a', 'b', 'c'] });
    await lose(b, 'b');
    await settle(b);
    const { ['b' as CellId]: _gone, ...known } = b.state.roster?.value.cells ?? {};
    await b.change(rosterKey, encode('roster', { v: 1, cells: known }));
    await b.clock.advance(soonMs);
    expect(picture(b)).toEqual(['a: RUNNING', 'c: RUNNING']);
    expect(lrpOf(b)).toMatchObject({ instances: 2, cells: ['a', null, 'c'] });
    await b.put({ cells: ['d'] });
    await settle(b);
    expect(picture(b)).toEqual(['a: RUNNING', 'd: RUNNING', 'c: RUNNING']);
  });

  test('stays on a cordoned cell, and skips a new cell until it is uncordoned', async () => {
    const b = await shipping({ cells: ['a', 'b'] });
    const cordon = { by: 'ann', at: 0, reason: '' };
    const specs = ['b', 'c'].map((name) => ({ v: 1 as const, cellId: name as CellId, cordon }));
    await b.put({ specs });
    await b.put({ cells: ['c'] });
    await settle(b);
    expect(picture(b)).toEqual(['a: RUNNING', 'b: RUNNING']);
    await b.change(cellSpecKey('c' as CellId), undefined);
    await settle(b);
    expect(picture(b)).toEqual(['a: RUNNING', 'b: RUNNING', 'c: RUNNING']);
  });

  test('is stopped last in a drain, even a throttled one, and returns afterwards', async () => {
    const web = buildDesired({ instances: 2, memoryMb: 10 });
    const actual = [0, 1].map((index) =>
      buildActual({ index, state: 'RUNNING', cellId: 'a', routable: true }),
    );
    const b = await shipping({ cells: ['a', 'b'], desired: [web], actual });
    await b.put({ specs: [buildDrained('a', { maxParallel: 1 })] });
    const left: string[] = [];
    for (let round = 0; round < 12; round++) {
      await b.clock.advance(defaults.turnAwayMs + soonMs);
      const held = [...(b.state.claimsByCell.get('a' as CellId)?.values() ?? [])];
      left.push(
        held
          .map(({ guid }) => guid)
          .sort()
          .join(),
      );
      await playCells(b);
    }
    expect([...new Set(left)]).toEqual(['shipper,web,web', 'shipper,web', 'shipper', '']);
    expect(events(b.state, 'cell.drained')).toHaveLength(1);
    expect([lrpOf(b).instances, picture(b)]).toEqual([1, ['b: RUNNING']]);
    await b.change(cellSpecKey('a' as CellId), undefined);
    await settle(b);
    expect(picture(b)).toEqual(['a: RUNNING', 'b: RUNNING']);
  });

  test('waits for capacity on its cell and reports why', async () => {
    const small = buildCell('b', { capacity: { memoryMb: 100 } });
    const b = await shipping({ cells: ['a', small] }, { memoryMb: 300 });
    const waiting = b.state.actual.get(shipper)?.get(1)?.ordinary?.value;
    expect(picture(b)).toEqual(['a: RUNNING', '-: UNCLAIMED']);
    expect(waiting?.placementError).toMatchObject({
      message: 'insufficient resources: memory',
      cells: 1,
      nearest: { cellId: 'b', missing: { memoryMb: 200 } },
    });
  });

  test('reclaims its capacity on restart, ahead of other pending instances', async () => {
    const b = await shipping({ cells: [buildCell('a', { capacity: { memoryMb: 300 } })] }, { memoryMb: 100 });
    const web = buildDesired({ memoryMb: 250 });
    await b.put({ desired: [web] });
    await settle(b);
    const [running] = recordsOf(b);
    expect([picture(b), picture(b, web.guid)]).toEqual([['a: RUNNING'], ['-: UNCLAIMED']]);
    const retire = { reason: 'somebody asked to stop it', since: b.clock.now() };
    await b.change(actualKey(shipper, 0), encode('actual', { ...(running as ActualLrp), retire }));
    await settle(b);
    expect([picture(b), picture(b, web.guid)]).toEqual([['a: RUNNING'], ['-: UNCLAIMED']]);
    expect(recordsOf(b)[0]?.instanceGuid).not.toBe(running?.instanceGuid);
  });

  test('reports that its cell is down if the cell is lost while it is pending', async () => {
    const b = await shipping(
      { cells: ['a', buildCell('b', { capacity: { memoryMb: 100 } })] },
      { memoryMb: 300 },
    );
    await lose(b, 'b');
    await b.clock.advance(defaults.convergeSweepMs);
    expect(b.state.actual.get(shipper)?.get(1)?.ordinary?.value.placementError).toMatchObject({
      message: 'it can only run on host b, which is down',
      cause: { code: 'own-cell', cellId: 'b' },
      change: 'bring host b back',
    });
  });
});

describe('updating an everyCell LRP', () => {
  const update = async (b: BrainBench): Promise<void> => {
    const before = lrpOf(b);
    const next = redefineLrp(before, { ...definedBy(before), image: 'shipper:2' }, 2, b.clock.now());
    const change = { from: 1, to: 2, steadyMs: 1_000, watchMs: 1_000, stopFirst: false };
    const asked = { kind: 'update', by: 'ann', at: b.clock.now(), atOnce: 1, timeoutMs: 300_000 } as const;
    for (const lrp of [before, next]) {
      await b.change(
        definitionKey(shipper, lrp.generation),
        encode('definition', inlineDefinition(lrp, 'ann')),
      );
    }
    await b.change(desiredKey(shipper), encode('desired', next));
    const rollout = { v: 1, guid: shipper, id: 'r', turns: [], change, ...asked } as const;
    await b.change(rolloutKey(shipper), JSON.stringify(rollout));
  };

  test('stops each old instance first, one cell at a time, and skips offline cells', async () => {
    const b = await shipping({ cells: ['a', 'b', 'c'] });
    await lose(b, 'c');
    await settle(b);
    await update(b);
    const running: number[] = [];
    for (let round = 0; round < 30; round++) {
      await b.clock.advance(soonMs);
      const cellIds = recordsOf(b).flatMap(({ cellId }) => cellId ?? []);
      expect(new Set(cellIds).size).toBe(cellIds.length);
      running.push(
        recordsOf(b).filter(({ state, presence }) => state === 'RUNNING' && presence === 'ORDINARY').length,
      );
      await playCells(b);
    }
    expect(Math.min(...running)).toBe(1);
    expect(b.state.rollouts.get(shipper)?.value.ended).toMatchObject({ done: 2, of: 2 });
    const definitions = () => recordsOf(b).map(({ definition = 1 }) => definition);
    expect([picture(b), definitions()]).toEqual([
      ['a: RUNNING', 'b: RUNNING', 'c: SUSPECT'],
      [2, 2, 1],
    ]);
    await b.put({ cells: ['c'] });
    await settle(b, 6);
    expect([picture(b), definitions()]).toEqual([
      ['a: RUNNING', 'b: RUNNING', 'c: RUNNING'],
      [2, 2, 2],
    ]);
  });
});
