/** Backs up one of this cell's images to the cluster's backup target, and restores it from there. */

import type { AskOf } from '../../../api/volumes/backup-asks.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { withFileStream } from '../../../base/file-repository.ts';
import { imageFile, imageTag } from '../../../model/backup-manifest.ts';
import { bytesOf, distinctLayers } from '../../../model/image-content.ts';
import type { Work } from './work.ts';

export async function backUpImage(work: Work, { repository, image, id, names }: AskOf<'backUpImage'>) {
  const { images, signal } = work;
  if (images === undefined) throw new SkepError('InvalidConfig', 'this host does not support image backups');
  work.report('uploading the image');
  await images.engine.pack(
    image,
    names,
    ({ platform, layers }, tar) => {
      const tags = [
        imageTag,
        `image=${id}`,
        `platform=${platform}`,
        `bytes=${bytesOf(distinctLayers(layers))}`,
      ];
      return images.repositories.open(repository, signal, (open) => open.writeStream(imageFile, tar, tags));
    },
    signal,
  );
}

export async function loadBackedUpImage({ images, signal }: Work, ask: AskOf<'restoreImage'>): Promise<void> {
  if (images === undefined) throw new SkepError('InvalidConfig', 'this host does not support image backups');
  await images.repositories.open(ask.repository, signal, (open) =>
    withFileStream(open, ask.snapshot, imageFile, (tar) => images.engine.unpack(ask, tar, signal)),
  );
}
