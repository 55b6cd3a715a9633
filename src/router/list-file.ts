/** Stores the last service list in `network/services.json` in the agent's data directory. */

import { existsSync, readFileSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { messageOf } from '../base/core/errors.ts';
import { writeDurably } from '../base/durable.ts';
import type { Log } from '../base/log.ts';
import { readKeptList } from './core/kept-list.ts';
import type { ListMemory } from './list.ts';

export function listFile(dataDir: string, log: Log): ListMemory {
  const path = join(dataDir, 'network', 'services.json');
  return {
    read() {
      if (!existsSync(path)) return undefined;
      try {
        return readKeptList(readFileSync(path, 'utf8'));
      } catch (error) {
        log.warn('services.list_unread', { path, reason: messageOf(error) });
        return undefined;
      }
    },
    async write(text) {
      await mkdir(dirname(path), { recursive: true });
      await writeDurably(path, text);
    },
  };
}
