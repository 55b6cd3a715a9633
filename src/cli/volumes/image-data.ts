/** What commands say about the data that instances have in a `VOLUME` of their image. */
import { directoriesAt, type ImageDirectories } from '../../model/image-data.ts';
import type { Cli } from '../cli.ts';

/** The instances of one LRP have the same image, and few cells run more. */
const limit = 500;

type Sentence = (guid: string, folders: readonly string[]) => string;

/**
 * Warns once for each LRP that has such data. It is only a hint, so a server that does not answer fails no command.
 *
 * @param said sentences that the command has printed already
 */
export async function tellImageData(
  cli: Cli,
  query: { readonly guid: string } | { readonly domain: string } | { readonly cell: string },
  sentences: Partial<Record<ImageDirectories[number]['place'], Sentence>>,
  alreadyShown: readonly string[] = [],
): Promise<void> {
  const { rows } = await cli.client
    .call('listInstances', { query: { ...query, limit } }, { signal: cli.signal })
    .catch(() => ({ rows: [] }));
  const texts = rows.flatMap((row) =>
    (['container', 'joining', 'volume'] as const).flatMap((place) => {
      const folders = directoriesAt(row, place);
      return (folders.length > 0 && sentences[place]?.(row.guid, folders)) || [];
    }),
  );
  for (const text of new Set(texts)) if (!alreadyShown.includes(text)) cli.warn(text);
}
