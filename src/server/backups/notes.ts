/**
 * Notes are facts that must survive a store restore or `skep backup off`, so they live in `TARGET/store`. Each is a
 * snapshot with its value in a tag: listing the repository is enough to read it.
 */
import type { z } from 'zod';
import { readJson } from '../../base/core/read-json.ts';
import type { FileRepository } from '../../base/file-repository.ts';
import { type Tagged, tagValue } from '../../model/backup-manifest.ts';

export interface NoteKind<T> {
  readonly tag: string;
  readonly schema: z.ZodType<T>;
}

const generationOf = (note: Tagged | undefined): number => Number(note && tagValue(note, 'generation')) || 0;

/** Returns a note's versions, newest first. An interrupted write can leave more than one. */
const versionsOf = (tag: string, snapshots: readonly Tagged[]): Tagged[] =>
  snapshots.filter(({ tags }) => tags.includes(tag)).sort((a, b) => generationOf(b) - generationOf(a));

export function noteIn<T>({ tag, schema }: NoteKind<T>, snapshots: readonly Tagged[]): T | undefined {
  const [newest] = versionsOf(tag, snapshots);
  return newest && readJson(schema, Buffer.from(tagValue(newest, 'value') ?? '', 'base64url').toString());
}

/** Replaces the note, unless it already has this value. */
export async function writeNote<T>(
  store: FileRepository,
  { tag, schema }: NoteKind<T>,
  value: T,
  snapshots: readonly Tagged[],
): Promise<void> {
  const json = Buffer.from(JSON.stringify(schema.parse(value)));
  const valueTag = `value=${json.toString('base64url')}`;
  const old = versionsOf(tag, snapshots);
  if (old[0]?.tags.includes(valueTag)) return;

  await store.write({ 'note.json': json }, [tag, `generation=${generationOf(old[0]) + 1}`, valueTag]);
  // An append-only target refuses this. That is harmless, because the highest generation wins.
  await store.forget(old.map(({ id }) => id)).catch(() => undefined);
}
