/** Stores this host's latest runs and starts in `runs.json` in the data directory. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { z } from 'zod';
import { messageOf } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import type { Log } from '../../base/log.ts';
import { hostnamesSchema } from '../../model/hostname.ts';
import { lastStartSchema, lastStartsMax } from '../../model/last-start.ts';
import { runSchema, runsMax } from '../../model/one-shot-run.ts';
import { noNotes, type RunFile } from '../workloads/run-notes.ts';

export const runsFileSchema = z.object({
  v: z.literal(1),
  runs: z.array(runSchema).max(runsMax),
  lastStarts: z.array(lastStartSchema).max(lastStartsMax).default([]),
  hostnames: hostnamesSchema.optional(),
  plannedStops: z.array(z.string()).optional(),
});

export function runFile(dataDir: string, log: Log): RunFile {
  const path = join(dataDir, 'runs.json');
  return {
    read() {
      try {
        return existsSync(path) ? runsFileSchema.parse(JSON.parse(readFileSync(path, 'utf8'))) : noNotes;
      } catch (error) {
        log.warn('instance.runs_unread', { path, reason: messageOf(error) });
        return noNotes;
      }
    },
    write: (notes) => writeDurably(path, `${JSON.stringify({ v: 1, ...notes })}\n`),
  };
}
