/** Backups and `skep host rm` rely on a registry only for images that provably came from one. */
import { expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { digest, runLrp, shop } from '../../../test/kit/volumes/backed-up-shop.ts';
import { presenceKey } from '../../store/core/keys.ts';
import { imagesOnlyOn } from '../hosts/only-images.ts';

const [id, other] = [digest('a'), digest('b')];
const image = 'own.test/app:1';

test.each([
  ['built with the containerd store', 'docker', id, other, [image]],
  ['pulled with the containerd store', 'docker', id, id, []],
  ['built with Podman', 'podman', other, id, [image]],
  ['pulled with Podman', 'podman', other, other, []],
  ['built on a host with an older agent', 'docker', undefined, other, [image]],
  ['pulled with overlay2', 'docker', other, undefined, []],
])(
  'backs up an image only if it was built locally: %s',
  async (_name, engine, repoDigest, inRegistry, unique) => {
    const world = await shop();
    const cell = knowingCell('a');
    await world.put(presenceKey(cell.cellId), { ...cell, engine: { ...cell.engine, name: `${engine} 1` } });
    world.images.set(`a ${image}`, { id, isFromRegistry: true, ...(repoDigest && { repoDigest }) });
    if (inRegistry) world.registry.add(`own.test/app@${inRegistry}`);
    await runLrp(world, { guid: 'web', image });

    const onlyOnHost = imagesOnlyOn(world.context, cell.cellId, world.server.life.signal);
    await world.backUpTo();
    await world.backUpNow();

    expect((await world.manifests())[0]?.images.flatMap(({ names }) => names)).toEqual(unique);
    expect(await onlyOnHost).toEqual(unique);
  },
);

test('a local build is backed up although another host pulled an image of the same name', async () => {
  const world = await shop();
  world.images.set(`a ${image}`, { id, isFromRegistry: true, repoDigest: other });
  world.images.set(`b ${image}`, { id: digest('c'), isFromRegistry: false });
  await runLrp(world, { guid: 'web', image });
  await world.backUpTo();
  await world.backUpNow();
  expect((await world.manifests())[0]?.images).toMatchObject([{ id: digest('c') }]);
});
