import { expect, test } from 'vitest';
import { buildCell, buildState } from '../../../test/kit/builders.ts';
import type { CellId } from '../../model/ids.ts';
import { reinstallHint } from '../../wording/release-text.ts';
import { lostCellProblems } from './problems.ts';

test('a refused host needs an upgrade, while other lost hosts need power or a network', () => {
  const lost = { zone: 'z', lostAt: 1, settled: true };
  const roster = { v: 1, cells: { a: { zone: 'z' }, old: lost, off: lost } } as const;
  const state = buildState({ cells: [buildCell('a')], roster });

  expect(lostCellProblems(state, 2, new Map([['old' as CellId, '0.4.0']]))).toMatchObject([
    { subject: 'old', text: 'old cannot rejoin the cluster without an upgrade', hint: reinstallHint },
    { subject: 'off', hint: expect.stringContaining('power it on') },
  ]);
});
