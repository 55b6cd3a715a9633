import { expect, test } from 'vitest';
import { buildCell, buildDrained } from '../../../../test/kit/builders.ts';
import { type CellSituation, cellHealth } from './cell-health.ts';

const presence = buildCell('host-b');
const ready: CellSituation = { state: 'ready', presence, spec: undefined, work: 7, ran: [] };
const spec = buildDrained('host-b');

test.each<readonly [change: Partial<CellSituation>, expected: string]>([
  [{}, 'ok'],
  [{ diskPercent: 84.9 }, 'ok'],
  [{ diskPercent: 85 }, 'warn disk 85% full'],
  [{ diskPercent: 98 }, 'bad disk 98% full'],
  [
    { state: 'lost', presence: undefined, ran: ['search', 'metrics'], work: 2 },
    'bad no answer; ran search, metrics',
  ],
  [{ state: 'lost', presence: undefined, ran: ['search'], work: 4 }, 'bad no answer; ran search and 3 more'],
  [{ state: 'lost', presence: undefined, work: 0 }, 'bad no answer'],
  [
    {
      state: 'engine down',
      presence: { ...presence, engine: { ok: false, name: 'docker', reason: 'refused' } },
    },
    'bad docker is not responding: refused',
  ],
  [
    { presence: { ...presence, troubles: [{ code: 'disk.full', path: '/var', figure: 0, ofEngine: true }] } },
    'bad the disk at /var cannot store new containers',
  ],
  [
    { presence: { ...presence, troubles: [{ code: 'memory.low', figure: 64 }] } },
    'warn only 64 MiB of memory is available',
  ],
  [{ state: 'draining', spec }, 'warn draining; 7 left'],
  [{ state: 'drained', spec, work: 0 }, 'idle drained by uid 0: disk swap'],
])('%j', (change, expected) => {
  const { health, why } = cellHealth({ ...ready, ...change });
  expect(`${health} ${why}`.trim()).toBe(expected);
});
