/** Whatever Skep reports as restorable is restorable, apart from damage that no check has read yet. */

import fc from 'fast-check';
import { expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import {
  backedUp,
  hour,
  loss,
  markRestored,
  push,
  runLrp,
  store,
} from '../../../test/kit/volumes/backed-up-shop.ts';
import { type BackupWorld, login, target } from '../../../test/kit/volumes/backup-world.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { ManifestVolume } from '../../model/backup-manifest.ts';
import { repositoryOfVolume } from '../../model/backup-manifest.ts';
import type { CellId } from '../../model/ids.ts';
import { presenceKey, root } from '../../store/core/keys.ts';
import type { StoredRecord } from '../../store/core/records.ts';
import { restoredValue } from '../../store/core/restored-orders.ts';

const names = ['data', 'dumps', 'queue'];
const paramsOf = (pick: number) => ({ domain: 'default', name: names[pick % names.length] ?? '' });

interface Play {
  readonly world: BackupWorld;
  saved: readonly StoredRecord[];
}

const saveState = ({ server }: BackupWorld) =>
  server.bbs.store.list(root).filter(({ key }) => /\/(volume|backup|sealed)\//.test(key));

const actions = {
  backUp: ({ world }, pick) => world.backUpNow(pick % 2 === 0),
  backUpVolume: ({ world }, pick) =>
    world.call('startVolumeBackup', { params: paramsOf(pick), body: { verify: pick > 5 } }),
  setRetention: ({ world }, pick) => world.backUpTo({ keep: { last: 1 + (pick % 3) }, schedule: 'never' }),
  setVolumeRetention: ({ world }, pick) =>
    world.call('setVolumeBackup', { params: paramsOf(pick), body: { keep: { last: 1 } } }),
  toggleVolume: ({ world }, pick) =>
    world.call('coverVolume', { params: paramsOf(pick), body: { isCovered: pick > 4 } }),
  turnOff: ({ world }) => world.call('removeClusterBackup', {}),
  async recreateVolume({ world }) {
    await world.call('removeVolume', { params: paramsOf(2), query: {} });
    await world.addVolume('queue', 'b', { id: `id-${world.state.revision}`, createdAt: world.clock.now() });
  },
  toggleHost: ({ world }) =>
    world.state.cells.size > 1 ? world.lose('b') : world.put(presenceKey('b' as CellId), knowingCell('b')),
  async saveState(play) {
    play.saved = saveState(play.world);
  },
  async restoreState({ world, saved }) {
    const puts = saved.map(({ key, value }) => ({
      key,
      value: restoredValue(key, value, world.clock.now()),
    }));
    const deletes = saveState(world).flatMap(({ key }) => (saved.some((one) => one.key === key) ? [] : key));
    world.server.bbs.store.commit([{ compare: [], puts, deletes }], undefined);
    await markRestored(world);
    await world.elect();
  },
  jumpClock: async ({ world }, pick) => world.clock.set((pick - 6) * 50 * hour),
  async damage({ world }, pick) {
    const stored = [...world.target.all.values()][pick % world.target.all.size];
    if (stored) stored.damage ??= { foundFrom: [0, 10, 100][pick % 3] ?? 0 };
  },
  /** Follows the printed remedy. */
  async repair({ world }, pick) {
    for (const [place, stored] of world.target.all) {
      if (!stored.damage?.isRead) continue;
      if (place === store || pick % 2 === 0) stored.damage = undefined;
      else world.target.all.delete(place);
    }
  },
} satisfies Record<string, (play: Play, pick: number) => Promise<unknown>>;

/** Reads the target directly, without Skep's notes. */
function isReadable({ target: memory }: BackupWorld, place: string, id: string): boolean {
  const stored = memory.all.get(place);
  return stored?.snapshots.some((one) => one.id === id) === true && !stored.damage?.isRead;
}

async function expectHonest(world: BackupWorld): Promise<void> {
  if (world.record === undefined) return;
  const { rows } = await world.call('listClusterBackups', {});
  const manifests = await world.manifests();
  const hasVolume = (entry: ManifestVolume) =>
    isReadable(world, repositoryOfVolume(target, login, entry).target, entry.backup.id);
  const areWhole = manifests.map(
    ({ volumes, images }, place) =>
      isReadable(world, store, rows[place]?.id ?? '') &&
      volumes.every(hasVolume) &&
      images.every(({ snapshot }) => isReadable(world, `${target}/images`, snapshot)),
  );

  // The target numbers its snapshots in the order of their creation.
  const ids = rows.map(({ id }) => id);
  expect(ids).toEqual(ids.toSorted().reverse());
  expect(rows.filter(({ failures }, place) => failures === 0 && !areWhole[place])).toEqual([]);

  if (world.record.last !== undefined && world.problems().length === 0) expect(areWhole[0]).toBe(true);
  const claimed = Number(/cluster state and (\d+) volume/.exec(loss(world))?.[1] ?? 0);
  const restorable = manifests[0]?.volumes.filter(
    (entry) => world.volume(entry.name)?.id === entry.id && hasVolume(entry),
  );
  expect(claimed, loss(world)).toBeLessThanOrEqual(restorable?.length ?? 0);
}

test('the status stays accurate through random backups, changes, restores, clock jumps and damage', async () => {
  const kinds = Object.keys(actions) as (keyof typeof actions)[];
  const step = fc.tuple(fc.constantFrom(...kinds, 'backUp', 'backUp', 'damage', 'setRetention'), fc.nat(11));

  const property = fc.asyncProperty(fc.array(step, { maxLength: 30, size: 'max' }), async (steps) => {
    const world = await backedUp({ schedule: 'never' });
    await runLrp(world, { guid: 'web', image: await push(world, 'app:1', 'a', 'a') });
    const play = { world, saved: saveState(world) };

    for (const [kind, pick] of steps) {
      const damaged = [...world.target.all].flatMap(([place, { damage }]) =>
        damage?.isRead ? `prune ${place}` : [],
      );
      world.target.changes.length = 0;
      await actions[kind](play, pick).catch((error: unknown) => expect(error).toBeInstanceOf(SkepError));
      await world.clock.advance(5_000);

      expect(world.target.changes.filter((change) => damaged.includes(change))).toEqual([]);
      await expectHonest(world);
    }
    world.server.life.abort();
  });
  await fc.assert(property, { numRuns: Number(process.env['BACKUP_RUNS'] ?? 25) });
}, 600_000);
