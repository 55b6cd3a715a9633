import { expect, test } from 'vitest';
import type { Survives } from '../../../api/status/plan-shapes.ts';
import { type CalmFacts, calmTexts } from './calm.ts';

const survives: Survives = {
  revision: 1,
  cellCount: 5,
  zoneCount: 1,
  cell: false,
  worstCells: [
    { name: 'host-a', unplaced: 4, reason: 'memory' },
    { name: 'host-e', unplaced: 2, reason: 'memory', stops: ['metrics', 'search'], stopCount: 2 },
  ],
  zone: false,
  worstZones: [],
};
const fine: CalmFacts = {
  wanted: 15,
  known: 15,
  starting: 0,
  asleep: 0,
  hasCompleted: false,
  cells: 5,
  tasks: 0,
  survives: undefined,
};

test.each<readonly [what: string, change: Partial<CalmFacts>, expected: readonly string[]]>([
  ['all is well', {}, ['all 15 services running']],
  ['one LRP', { wanted: 1 }, ['1 service running']],
  ['some start', { starting: 2 }, ['13 of 15 services running, 2 starting']],
  ['all sleep', { wanted: 0, known: 2, asleep: 2 }, ['2 services, 2 asleep']],
  ['all are stopped', { wanted: 0, known: 2 }, ['2 services, all stopped']],
  ['nothing running yet', { wanted: 0, known: 0 }, ['5 hosts are ready; no services yet']],
  [
    'a loss would hurt',
    { survives },
    ['all 15 services running', 'losing host-e would stop metrics and search'],
  ],
  [
    'a loss would hurt less',
    { survives: { ...survives, worstCells: survives.worstCells.slice(0, 1) } },
    ['all 15 services running', 'losing host-a would leave 4 instances unschedulable'],
  ],
  ['a single host', { survives: { ...survives, cellCount: 1 } }, ['all 15 services running']],
])('%s', (_what, change, expected) => expect(calmTexts({ ...fine, ...change })).toEqual(expected));
