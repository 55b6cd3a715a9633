/**
 * Records of pushed images. Each push is stored under its tag, which the next push overwrites, and under `NAME@ID`,
 * which definitions pin. They are rarely read, so they are not in the replica.
 *
 * A push by an application-scoped user stores both under that application. Only `NAME@ID` is also stored globally,
 * because cells look it up and the ID guarantees the content.
 */
import { z } from 'zod';
import { SkepError } from '../../base/core/errors.ts';
import { readJson } from '../../base/core/read-json.ts';
import { someOf } from '../../base/core/text.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { digestSchema } from '../../model/image-content.ts';
import { fullImageName, isExact } from '../../model/image-name.ts';
import type { Bbs, StoredRecord } from '../../store/bbs.ts';
import { pushedImageKey, pushedImagePrefix } from '../../store/core/keys.ts';
import type { ApiContext, Call } from '../context.ts';
import { putEvent, readBeforeWrite, write } from '../write.ts';

export const pushedSchema = z.object({
  v: z.literal(1),
  /** The name with its tag. */
  image: z.string(),
  id: digestSchema,
  platform: z.string(),
  /** Some of the cells that received the image. These are queried first. */
  cells: z.array(cellIdSchema),
});
export type PushedImage = z.infer<typeof pushedSchema>;

const notedCells = 8;

function pushedOf(record: StoredRecord | undefined): PushedImage | undefined {
  const pushed = record && readJson(pushedSchema, record.value);
  if (record === undefined || pushed !== undefined) return pushed;
  throw new SkepError('Internal', `cannot read record ${record.key}`, {
    hint: 'push the image again',
  });
}

/** Returns one entry per name, in order, with undefined for images that were not pushed. */
export async function readPushed(
  bbs: Bbs,
  images: readonly string[],
  signal: AbortSignal,
  application?: string,
): Promise<(PushedImage | undefined)[]> {
  return (
    await bbs.read(
      images.map((image) => pushedImageKey(image, application)),
      { signal },
    )
  ).records.map(pushedOf);
}

/**
 * Returns the ID last pushed under a name, preferring this application's pushes. Without quorum, it fails as fast as a
 * write.
 */
export async function pushedId(
  context: ApiContext,
  image: string,
  signal: AbortSignal,
  application: string | undefined,
): Promise<string | undefined> {
  if (isExact(image)) return undefined;
  const keys = new Set([pushedImageKey(image, application), pushedImageKey(image)]);
  const records = await Promise.all([...keys].map((key) => readBeforeWrite(context, key, signal)));
  return pushedOf(records.find((record) => record !== undefined))?.id;
}

export async function notePushed(
  context: ApiContext,
  call: Call,
  pushed: PushedImage,
  application?: string,
): Promise<void> {
  const { image, id } = pushed;
  const cells = pushed.cells.slice(0, notedCells);
  const message = `pushed ${id.slice(7, 19)} to ${someOf(pushed.cells, notedCells)}${application === undefined ? '' : `, for ${application} only`}`;
  const value = JSON.stringify({ ...pushed, cells });
  const puts = [
    ...[image, `${image}@${id}`].map((name) => ({ key: pushedImageKey(name, application), value })),
    ...(application === undefined ? [] : [{ key: pushedImageKey(`${image}@${id}`), value }]),
    putEvent(context, call, { type: 'image.pushed', subject: image, message }),
  ];
  await write(context, call, [], () => ({ puts, result: undefined }));
}

/** One of the records of a push. */
export interface PushRecord extends PushedImage, Pick<StoredRecord, 'key' | 'revision'> {
  /** The full `NAME@ID`. */
  readonly exact: string;
}

/** Skips unreadable records. */
export async function listPushes(bbs: Bbs, signal: AbortSignal): Promise<PushRecord[]> {
  return (await bbs.list(pushedImagePrefix, { signal })).records.flatMap(({ key, revision, value }) => {
    const pushed = readJson(pushedSchema, value);
    return pushed ? { ...pushed, key, revision, exact: fullImageName(`${pushed.image}@${pushed.id}`) } : [];
  });
}

/** Deletes push records, so their tags resolve to the registry again. Records overwritten by a newer push are kept. */
export async function forgetPushes(
  bbs: Bbs,
  records: readonly PushRecord[],
  { signal, fence }: Pick<Call, 'signal' | 'fence'>,
): Promise<void> {
  const deletions = records.map(({ key, revision }) => ({
    compare: [{ key, revision }],
    puts: [],
    deletes: [key],
  }));
  if (deletions.length > 0) await bbs.commit(deletions, { signal, ...(fence && { fence }) });
}
