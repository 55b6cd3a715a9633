import { expect, test } from 'vitest';
import { updatePlan } from '../../../../test/kit/tui/tui-update.ts';
import type { Status } from '../../../api/status/status-shapes.ts';
import { planLines, survivesLines } from './plan-lines.ts';

test("planLines includes the plan's warnings", () => {
  const text = 'db leaves its data in /data behind';
  expect(planLines({ ...updatePlan, warnings: [text] })).toContainEqual({ text, role: 'warn' });
});

test('reports that a single-host cluster tolerates no host failure', () => {
  const survives = { cell: false, cellCount: 1, worstCells: [], zone: false, worstZones: [] };
  expect(survivesLines({ survives } as unknown as Status)).toMatchObject([
    { text: 'no host failure (unchanged)' },
  ]);
});
