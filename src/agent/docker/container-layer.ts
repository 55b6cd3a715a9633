/** Reads the files that a container has written outside its mounts. The container may be running or stopped. */

import { posix } from 'node:path';
import { addAbortSignal, type Readable } from 'node:stream';
import { extract } from 'tar-stream';
import type { Layer } from '../../api/applications/container-data.ts';
import { stat } from './container-archives.ts';
import type { Engine } from './engine.ts';

/** The engine compares every file with the image. */
const scanDeadlineMs = 120_000;
/** A directory whose first GiB is all new counts as having no files from the image. */
const scannedMaxBytes = 2 ** 30;
const kinds = ['modified', 'added', 'deleted'] as const;

export interface Change {
  readonly path: string;
  readonly kind: (typeof kinds)[number];
}

/** The paths that differ from the image, as in `docker diff`. */
export async function changesOf(engine: Engine, id: string, signal: AbortSignal): Promise<Change[]> {
  const call = { what: `list the files in container ${id.slice(0, 12)}`, signal, deadlineMs: scanDeadlineMs };
  const all = await engine.getJson<{ Path: string; Kind: 0 | 1 | 2 }[] | null>(
    call,
    `/containers/${id}/changes`,
  );
  // Without changes, Docker sends `null`, which docker-modem returns unparsed.
  return (Array.isArray(all) ? all : []).map(({ Path, Kind }) => ({ path: Path, kind: kinds[Kind] }));
}

export const withoutDeletions = (changes: readonly Change[]): Awaited<ReturnType<Layer['changes']>> =>
  changes.flatMap(({ path, kind }) => (kind === 'deleted' ? [] : { path, isAdded: kind === 'added' }));

/** Streams a directory's contents as a tar archive. */
export async function openDirectory(
  engine: Engine,
  id: string,
  path: string,
  signal: AbortSignal,
): Promise<Readable> {
  const call = { what: `read ${path} from container ${id.slice(0, 12)}`, signal };
  return addAbortSignal(
    signal,
    await engine.openStream(call, `/containers/${id}/archive`, { path: `${path}/.` }),
  );
}

export function layerOf(engine: Engine, id: string, signal: AbortSignal): Layer {
  const call = { what: `list the files in container ${id.slice(0, 12)}`, signal, deadlineMs: scanDeadlineMs };
  return {
    changes: () => changesOf(engine, id, signal).then(withoutDeletions),
    stat: (path) => engine.call(call, (docker, inner) => stat(docker, id, path, inner)),
    hasOtherFiles: (directory, paths) =>
      engine.call(call, async (_docker, inner) => {
        const [archive, entries] = [await openDirectory(engine, id, directory, inner), extract()];
        archive.on('error', (error) => entries.destroy(error)).pipe(entries);
        try {
          let bytes = 0;
          for await (const entry of entries) {
            const { name, size = 0 } = entry.header;
            if (size > 0 && !paths.has(posix.join(directory, name))) return true;
            bytes += size;
            if (bytes > scannedMaxBytes) break;
            entry.resume();
          }
          return false;
        } finally {
          archive.destroy();
        }
      }),
  };
}
