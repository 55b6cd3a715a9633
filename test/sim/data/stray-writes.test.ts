/** A service that writes outside its volume's directory. test/contract/volumes/stray-writes.test.ts covers the detection. */
import { expect, test } from 'vitest';
import { blogScene, blogSpec, withVolume } from './blog-scene.ts';

test('the volume is unprotected, with a problem that names both directories, until a sync succeeds', async () => {
  const { deploy, shop, stage, hostOf, view } = await blogScene();
  await deploy(blogSpec({ db: withVolume('db') }));
  const disk = hostOf('db').disk ?? expect.unreachable();
  const volume = () => shop.volume('blog/db') ?? expect.unreachable();
  await stage.until(() => volume().failover?.isReady === true, 120_000);

  disk.strayDirectory = '/data.bak';
  await stage.until(() => volume().ended?.['copy']?.outcome === 'failed', 120_000);
  await stage.advance(15_000);
  const { failover } = await view();
  expect(failover?.state).toBe('unprotected');
  expect(JSON.stringify(failover)).toContain(
    `writes to /data.bak instead of ${disk.folders.pathOf(volume().data)}`,
  );

  disk.strayDirectory = undefined;
  await stage.until(() => volume().failover?.isReady === true, 300_000);
});
