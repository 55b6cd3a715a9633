import { describe, expect, it } from 'vitest';
import { definedBy } from './definition.ts';
import {
  assignCells,
  desiredLrpSchema,
  desiredLrpSpecSchema,
  desireLrp,
  indexesText,
  isWanted,
  redefineLrp,
  removeLrp,
  updateLrp,
  wantedIndexes,
  wantedInstances,
} from './desired-lrp.ts';
import type { CellId } from './ids.ts';

const spec = desiredLrpSpecSchema.parse({ guid: 'web', image: 'nginx:1.27' });
const refusedField = (input: object): string | undefined => {
  const parsed = desiredLrpSpecSchema.safeParse({ guid: 'web', image: 'nginx', ...input });
  return parsed.success ? undefined : parsed.error.issues[0]?.path.join('.');
};

it('a new definition keeps no fields from the previous one', () => {
  const lrp = desireLrp({ ...spec, instances: 3, entrypoint: ['/bin/web'] }, 1, 'epoch');
  const next = redefineLrp(lrp, definedBy(spec), 2, 5);
  expect(next).toEqual({
    ...desireLrp({ ...spec, instances: 3 }, 1, 'epoch'),
    generation: 2,
    modificationIndex: 1,
    updatedAt: 5,
  });
});

describe('spec validation', () => {
  it.each(['a b', 'a/b', 'a,b', 'a.b', 'ü', ''])('[diego 2] rejects the guid %j', (guid) => {
    expect(refusedField({ guid })).toBe('guid');
  });

  it.each([
    [{ instances: -1 }, 'instances'],
    [{ instances: 1.5 }, 'instances'],
    [{ instances: 1e9 }, 'instances'],
    [{ memoryMb: -5 }, 'memoryMb'],
    [{ maxPids: -1 }, 'maxPids'],
    [{ cpuWeight: 101 }, 'cpuWeight'],
    [{ image: '' }, 'image'],
    [{ image: 'two words' }, 'image'],
    [{ ports: [0] }, 'ports.0'],
    [{ ports: [65_536] }, 'ports.0'],
    [{ env: [{ name: '', value: 'x' }] }, 'env.0.name'],
    [{ checks: [{ kind: 'http', port: 80, path: 'ping' }] }, 'checks.0.path'],
    [{ checks: [{ kind: 'command', args: [] }] }, 'checks.0.args'],
    [{ annotation: 'x'.repeat(10_241) }, 'annotation'],
    [{ annotation: 'ü'.repeat(5_121) }, 'annotation'],
    [{ routes: { router: 'x'.repeat(131_072) } }, 'routes'],
    [{ memory: 5 }, ''],
  ])('rejects %j', (input, field) => {
    expect(refusedField(input)).toBe(field);
  });

  it.each([{ instances: 0 }, { memoryMb: 0 }, { maxPids: 0 }, { annotation: 'x'.repeat(10_240) }])(
    'accepts %j',
    (input) => {
      expect(refusedField(input)).toBeUndefined();
    },
  );

  it('[diego 187] deduplicates ports and preserves their order', () => {
    expect(desiredLrpSpecSchema.parse({ ...spec, ports: [9, 8, 9] }).ports).toEqual([9, 8]);
  });

  it('[diego 154] applies the default check path, timeout and interval', () => {
    const [check] = desiredLrpSpecSchema.parse({ ...spec, checks: [{ kind: 'http', port: 80 }] }).checks;
    expect(check).toMatchObject({ path: '/', timeoutMs: 1_000, intervalMs: 30_000 });
  });
});

describe('LRP lifecycle', () => {
  const lrp = desireLrp(spec, 5, 'e1');

  it('a new LRP passes the record schema', () => {
    expect(desiredLrpSchema.safeParse(lrp).success).toBe(true);
  });

  it('an empty update only changes the modification index and timestamp', () => {
    expect(updateLrp(lrp, {}, 9)).toEqual({ ...lrp, modificationIndex: 1, updatedAt: 9 });
  });

  it('a removed LRP has no desired instances but keeps its instance count', () => {
    const removed = removeLrp(updateLrp(lrp, { instances: 4 }, 6), 9);
    expect([wantedInstances(removed), removed.instances, removed.removedAt]).toEqual([0, 4, 9]);
    expect([...wantedIndexes(removed)]).toEqual([]);
  });

  it('desired indexes start at 0', () => {
    const three = updateLrp(lrp, { instances: 3 }, 6);
    expect([...wantedIndexes(three)]).toEqual([0, 1, 2]);
    expect([isWanted(three, 2), isWanted(three, 3)]).toEqual([true, false]);
    expect([indexesText(three), indexesText(lrp)]).toEqual(['0 to 2', '0']);
  });

  it('with everyCell, only indexes assigned to a cell are desired', () => {
    const cells = ['a', null, 'c', 'd'] as (CellId | null)[];
    const every = assignCells({ ...lrp, everyCell: true }, cells, 7);
    expect([...wantedIndexes(every)]).toEqual([0, 2, 3]);
    expect([isWanted(every, 1), isWanted(every, 4)]).toEqual([false, false]);
    expect([wantedInstances(every), indexesText(every)]).toEqual([3, '0, 2 to 3']);
    expect(indexesText({ ...lrp, everyCell: true, instances: 0 })).toBe('none');
  });
});
