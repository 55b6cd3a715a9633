/** Syncs of a recovery group that nothing writes to. test/contract/volumes/idle-syncs.test.ts covers real disks. */
import { expect, test, vi } from 'vitest';
import { standbyCopyOf } from '../../../src/rules/standby.ts';
import { blogScene, blogSpec, withVolume } from './blog-scene.ts';

test('an idle group stays protected without pauses or events, and a write to one member pauses them all', async () => {
  const { deploy, shop, stage, hostOf, view } = await blogScene();
  await deploy(blogSpec({ db: withVolume('db'), web: withVolume('files') }));
  const home = hostOf('db');
  const { copier = expect.unreachable(), folders } = home.disk ?? expect.unreachable();
  const volume = () => shop.volume('blog/files') ?? expect.unreachable();
  copier.state.hasCtimes = true;
  await stage.advance(120_000);

  const pause = vi.spyOn(home.engine, 'pause');
  const [{ standby }, events] = [volume(), [...shop.state.events.values()]];
  await stage.advance(330_000);
  expect(pause).not.toHaveBeenCalled();
  expect(volume()).toMatchObject({
    standby,
    ended: { copy: { text: expect.stringContaining('Nothing had changed') } },
  });
  expect([...shop.state.events.values()]).toEqual(events);
  expect((await view()).failover).toMatchObject({ state: 'protected', notes: [] });

  folders.sets.get(volume().data)?.files.set('upload', 'photo');
  await stage.advance(330_000);
  expect(pause).toHaveBeenCalledTimes(2);

  const next = shop.host(standbyCopyOf(volume())?.cellId);
  home.lose();
  await stage.until(() => volume().home === next.name, 120_000);
  expect(next.disk?.folders.sets.get(volume().data)?.files.get('upload')).toBe('photo');
});
