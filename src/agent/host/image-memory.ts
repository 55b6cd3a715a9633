/** Tracks the images that Skep pulled to this host, in `images.json` in the data directory. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import type { Log } from '../../base/log.ts';
import type { ImageMemory } from '../images/pulled-images.ts';

export const imagesFileSchema = z.object({
  v: z.literal(1),
  images: z.array(
    z.object({
      id: z.string(),
      names: z.array(z.string()),
      at: z.number(),
      isPushed: z.boolean().optional(),
    }),
  ),
});

export function imageMemory(dataDir: string, log: Log): ImageMemory {
  const path = join(dataDir, 'images.json');
  return {
    read() {
      if (!existsSync(path)) return [];
      try {
        return imagesFileSchema.parse(JSON.parse(readFileSync(path, 'utf8'))).images;
      } catch (error) {
        log.warn('image.list_unread', { path, reason: messageOf(error) });
        return [];
      }
    },
    write(images) {
      // Write in the background, so a busy disk does not delay heartbeats.
      writeDurably(path, `${JSON.stringify({ v: 1, images })}\n`).catch((error: unknown) =>
        log.warn('image.not_remembered', { reason: messageOf(error) }),
      );
    },
  };
}
