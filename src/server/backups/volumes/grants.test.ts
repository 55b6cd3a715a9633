/** Backup commands run inside a live container, so an application user needs the jobs-inside grant. */

import { expect, test } from 'vitest';
import { backedUp } from '../../../../test/kit/volumes/backed-up-shop.ts';
import { keyOf } from '../../../store/core/keys.ts';

const params = { domain: 'shop', name: 'files' };
const ci = { kind: 'user', name: 'ci', roles: ['deployer'], application: 'shop' } as never;

async function withDump(rights: string[]) {
  const world = await backedUp();
  await world.addVolume('shop/files', 'a');
  await world.clock.advance(60_000);
  await world.call('setVolumeBackup', { params, body: { before: 'dump' } });
  const grants = { v: 1, application: 'shop', at: 0, by: 'ann', rights, backupTargets: ['/own/*'] };
  await world.server.put(keyOf('grants', grants), JSON.stringify(grants));
  return world;
}

test.each([
  { before: 'id' },
  { before: '' },
  { after: 'id' },
  { runIn: 'shop_db' },
  { target: '/own/files', before: 'id' },
])('%j is refused without the grant', async (body) => {
  const world = await withDump([]);
  await expect(world.call('setVolumeBackup', { params, body }, ci)).rejects.toThrow('jobs-inside');
  expect(world.volume('shop/files')?.backup?.before).toBe('dump');
});

test.each([
  [{ before: 'id' }, ['jobs-inside']],
  [{ before: 'dump', after: '', schedule: 'hourly' }, []],
])('%j is accepted with the grants %j', async (body, rights) => {
  const world = await withDump(rights);
  expect((await world.call('setVolumeBackup', { params, body }, ci)).backup).toMatchObject(body);
});
