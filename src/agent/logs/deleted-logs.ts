/** Remembers whose logs the limits of the cell have deleted whole, so that a search can say what it lacks. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { writeDurably } from '../../base/durable.ts';
import type { StoredLog } from './core/stored-log.ts';

const fileName = 'deleted.json';
const rowsMax = 1_000;

/** One for each index and task: the lowest and the highest time of what was deleted. */
const rowSchema = z.object({
  kind: z.enum(['lrp', 'task']),
  guid: z.string(),
  index: z.number(),
  application: z.string().optional(),
  firstAt: z.number(),
  lastAt: z.number(),
});
export type DeletedLog = z.infer<typeof rowSchema>;

export async function readDeleted(directory: string): Promise<DeletedLog[]> {
  try {
    return z.array(rowSchema).parse(JSON.parse(await readFile(join(directory, fileName), 'utf8')));
  } catch {
    // On most cells the limits have never deleted a log.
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
  // Tasks have many names, so their rows go first.
  const kept = [...rows.values()].sort((a, b) => a.kind.localeCompare(b.kind) || b.lastAt - a.lastAt);
  await writeDurably(join(directory, fileName), JSON.stringify(kept.slice(0, rowsMax)));
}
