/** Warnings about data that instances store in their image's `VOLUME` paths. */
import { directoriesAt, type ImageDirectories } from '../../model/image-data.ts';
import type { Cli } from '../session/cli.ts';

/** One page is enough: an LRP's instances share an image, and few cells run more than this. */
const limit = 500;

type Sentence = (guid: string, folders: readonly string[]) => string;

/**
 * Warns once per LRP with such data. Best effort: server errors do not fail the command.
 * @param said messages that the command has already printed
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
