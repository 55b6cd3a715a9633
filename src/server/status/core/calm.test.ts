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
  ['summarises a healthy cluster', {}, ['all 15 services running']],
  ['summarises a single service', { wanted: 1 }, ['1 service running']],
  ['summarises services that are starting', { starting: 2 }, ['13 of 15 services running, 2 starting']],
  ['summarises services that are all asleep', { wanted: 0, known: 2, asleep: 2 }, ['2 services, 2 asleep']],
  ['summarises services that are all stopped', { wanted: 0, known: 2 }, ['2 services, all stopped']],
  ['summarises an empty cluster', { wanted: 0, known: 0 }, ['5 hosts are ready; no services yet']],
  [
    'names the services that losing a host would stop',
    { survives },
    ['all 15 services running', 'losing host-e would stop metrics and search'],
  ],
  [
    'counts the instances that losing a host would leave unschedulable',
    { survives: { ...survives, worstCells: survives.worstCells.slice(0, 1) } },
    ['all 15 services running', 'losing host-a would leave 4 instances unschedulable'],
  ],
  [
    'summarises a single-host cluster',
    { survives: { ...survives, cellCount: 1 } },
    ['all 15 services running'],
  ],
])('%s', (_what, change, expected) => expect(calmTexts({ ...fine, ...change })).toEqual(expected));
