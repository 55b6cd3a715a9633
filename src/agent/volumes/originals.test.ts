import { expect, test } from 'vitest';
import type { CellParts } from '../cell-parts.ts';
import type { Container } from '../core/container.ts';
import type { EngineContainer, Foreign } from '../foreign.ts';
import { checkOriginals, requireNoOriginal } from './originals.ts';

const { signal } = new AbortController();
const assigned = { records: [], discards: [], originals: [{ project: 'shop', services: ['db'] }] };

const container = (id: string, source: string, fields: Partial<EngineContainer> = {}): EngineContainer => ({
  id,
  name: id,
  isRunning: true,
  isManaged: false,
  composeProject: 'shop',
  composeService: 'db',
  mounts: [{ source, target: '/data' }],
  readOnlyMounts: [],
  ...fields,
});

function setUp(other: EngineContainer) {
  const frozen: string[] = [];
  const cell = {
    signal,
    hostPaths: { resolve: async (path: string) => ({ path: path.replace('/srv/link', '/srv/pg') }) },
    foreign: { freeze: async (id: string) => void frozen.push(id), containers: async () => [other] },
  } as unknown as CellParts & { foreign: Foreign };
  return { cell, frozen };
}

test.each<[string, EngineContainer, boolean]>([
  ['the original', container('old', '/srv/pg'), true],
  ['an original that mounts it through a link', container('old', '/srv/link/base'), true],
  ['an original on a copied directory', container('old', '/srv/shop/data'), false],
  ['an original that is already frozen', container('old', '/srv/pg', { isPaused: true }), false],
  ['a service that was not migrated', container('old', '/srv/pg', { composeService: 'backup' }), false],
  ['another project', container('old', '/srv/pg', { composeProject: 'blog' }), false],
])('%s is frozen, and delays a start, only if it writes to live data', async (_what, other, isDangerous) => {
  const { cell, frozen } = setUp(other);
  const own = container('new', '/srv/pg', { isManaged: true, composeProject: undefined });
  const running = [{ id: 'new', identity: { domain: 'shop' } } as Container];
  await checkOriginals(cell, assigned, running, [own, other]);
  expect(frozen).toEqual(isDangerous ? ['old'] : []);

  const mounts = [{ kind: 'folder', source: '/srv/pg', target: '/data', isReadOnly: false } as const];
  const wait = await requireNoOriginal(cell, assigned, { domain: 'shop', mounts }, signal).catch(String);
  expect(wait?.includes('in use by the original container old') ?? false).toBe(isDangerous);
});
