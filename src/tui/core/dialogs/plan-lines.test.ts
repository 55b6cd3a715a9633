import { expect, test } from 'vitest';
import { updatePlan } from '../../../../test/kit/tui/tui-update.ts';
import type { Status } from '../../../api/status/status-shapes.ts';
import { planLines, survivesLines } from './plan-lines.ts';

test('the lines of a plan have its warnings', () => {
  const text = 'db leaves its data in /data behind';
  expect(planLines({ ...updatePlan, warnings: [text] })).toContainEqual({ text, role: 'warn' });
});

test('a cluster that needs every cell does not read as one that loses nothing', () => {
  const survives = { cell: false, cellCount: 1, worstCells: [], zone: false, worstZones: [] };
  expect(survivesLines({ survives } as unknown as Status)).toMatchObject([
    { text: 'no host failure (unchanged)' },
  ]);
});
