/** A protected volume whose directories root can change behind Skep's back. */
import { expect } from 'vitest';
import type { DataSet, Volume } from '../../../src/model/volume.ts';
import { volumeIdOf } from '../../../src/model/volume-use.ts';
import { standbyCopyOf } from '../../../src/rules/standby.ts';
import type { FakeSet } from '../../kit/volumes/fake-volume-directories.ts';
import { data, side, untilGrouped } from './grouped-shop.ts';
import { Shop } from './shop.ts';

/** The longest time that the manual allows between a change and its detection. */
export const detectionMs = 90_000;

export async function copyScene(seed = 1) {
  const shop = await Shop.open(seed, { hasFailover: true });
  const { stage } = shop;
  const text = `shop/${shop.file.places.db}`;
  const params = volumeIdOf(text);

  const volume = (): Volume => shop.volume(text) ?? expect.unreachable();
  const standby = (): DataSet => standbyCopyOf(volume()) ?? expect.unreachable();
  const onDisk = (id: string): FakeSet =>
    stage.cluster.hosts.flatMap(({ disk }) => disk?.folders.sets.get(id) ?? [])[0] ?? expect.unreachable();
  const until = (isMet: () => unknown) => stage.until(() => Boolean(isMet()), 400_000);
  const sync = async (): Promise<void> => {
    await until(() => volume().job === undefined);
    const { job } = await shop.ask('setStandby', { params, body: { now: true } });
    await until(() => volume().ended?.['copy']?.id === job);
  };

  // Syncs must be rare, or they would replace a damaged copy before any check could find it.
  shop.file.failover = { maxLossMs: 1_800_000 };
  await shop.up();
  // Some seeds have disks so slow that the recovery group would split at the default pause limit.
  for (const name of [data, side])
    await shop.ask('setStandby', { params: volumeIdOf(name), body: { pauseLimitMs: 15_000 } });
  await stage.advance(20_000);
  await shop.untilProtected(text);
  onDisk(volume().data).files.set('a', 'first').set('b', 'second');
  await sync();
  // Rejoining its recovery group takes one more sync.
  await untilGrouped(shop, text);

  return {
    shop,
    stage,
    text,
    params,
    volume,
    standby,
    onDisk,
    until,
    sync,
    isProtected: async () => (await shop.ask('getVolume', { params })).failsOverTo !== undefined,
    problems: async () => (await shop.problemsOf(text)).join('\n'),
    /** The write checker allows only a short loss limit, so these tests compare the files themselves. */
    cutPower(name: string | undefined) {
      for (const service of Object.keys(shop.file.places)) shop.writes.agreeToLeave(service);
      shop.host(name).lose();
      return shop.host(name);
    },
  };
}
export type CopyScene = Awaited<ReturnType<typeof copyScene>>;
