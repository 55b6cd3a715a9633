/** Records logs that retention limits deleted entirely, so a search can report what is missing. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { writeDurably } from '../../base/durable.ts';
import type { StoredLog } from './core/stored-log.ts';

const fileName = 'deleted.json';
const rowsMax = 1_000;

/** One row per instance index or task, with the time range that was deleted. */
export const deletedLogSchema = z.object({
  kind: z.enum(['lrp', 'task']),
  guid: z.string(),
  index: z.number(),
  application: z.string().optional(),
  firstAt: z.number(),
  lastAt: z.number(),
});
export type DeletedLog = z.infer<typeof deletedLogSchema>;

export async function readDeleted(directory: string): Promise<DeletedLog[]> {
  try {
    return z.array(deletedLogSchema).parse(JSON.parse(await readFile(join(directory, fileName), 'utf8')));
  } catch {
    // The file usually does not exist, because no log has been deleted.
    return [];
  }
}

export async function noteDeleted(directory: string, logs: readonly StoredLog[]): Promise<void> {
  if (logs.length === 0) return;
  const rows = new Map<string, DeletedLog>();
  for (const { kind, guid, index, application, firstAt, lastAt } of [
    ...(await readDeleted(directory)),
    ...logs,
  ]) {
    const key = `${kind} ${guid} ${index}`;
    const before = rows.get(key) ?? { firstAt, lastAt };
    const times = { firstAt: Math.min(firstAt, before.firstAt), lastAt: Math.max(lastAt, before.lastAt) };
    rows.set(key, { kind, guid, index, application, ...times });
  }
  // Drop task rows first, since task names are numerous.
  const kept = [...rows.values()].sort((a, b) => a.kind.localeCompare(b.kind) || b.lastAt - a.lastAt);
  await writeDurably(join(directory, fileName), JSON.stringify(kept.slice(0, rowsMax)));
}
