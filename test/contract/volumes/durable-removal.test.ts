/** The servers forget a copy once its host reports the deletion, so the deletion must be on disk by then. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { volumeDirectories } from '../../../src/agent/host/volume-directories.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { smallDisk } from '../../kit/volumes/small-disk.ts';

test.for(['ext4', 'xfs'] as const)(
  'a deleted copy does not return after a power cut on %s',
  async (type, { signal }) => {
    const disk = smallDisk(320, type);
    onTestFinished(() => disk.close());
    const directories = volumeDirectories({ dataDir: disk.path, clock });
    for (const id of ['deleted', 'kept']) {
      await directories.begin({ id, volumeId: 'volume', domain: 'shop', name: 'data', epoch: 1 });
      writeFileSync(join(directories.pathOf(id), 'orders'), '1');
      await directories.complete(id, { signal });
    }

    await directories.remove('deleted', { signal });
    await disk.cutPower();

    expect((await directories.list()).map(({ id }) => id)).toEqual(['kept']);
  },
);
