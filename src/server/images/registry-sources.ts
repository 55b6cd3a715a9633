/**
 * Gives cells the registries, mirrors and credentials for an image. Reads the store each time, so new credentials apply
 * immediately.
 */
import { SkepError } from '../../base/core/errors.ts';
import { registryHostOf, repositoryOf } from '../../model/image-name.ts';
import { hostOfPlace, placesOf, registrySchema, type Source } from '../../model/registry.ts';
import { loginKey, registryKey } from '../../store/core/keys.ts';
import { imagesOfCell } from '../../store/core/needed-images.ts';
import { read } from '../auth/records.ts';
import type { CellContext } from '../cell-report.ts';

type Reading = Pick<CellContext, 'bbs' | 'vault'>;

/**
 * Returns the mirrors, followed by the registry itself.
 * @param repository the result of `repositoryOf`, or just the registry
 */
export async function sourcesOf(
  context: Reading,
  repository: string,
  signal: AbortSignal,
): Promise<Source[]> {
  const { source, mirrors } = await readRegistry(context, repository, signal);
  const first = mirrors.map(async (mirror) => ({
    ...(
      await readRegistry(
        context,
        repository.replace(/^[^/]+/, () => placeOfMirror(mirror)),
        signal,
      )
    ).source,
    mirror,
  }));
  return [...(await Promise.all(first)), source];
}

const placeOfMirror = (mirror: string): string => mirror.replace(/^[^/]+/, registryHostOf(`${mirror}/a`));

/**
 * Uses the credentials, CA and plain HTTP setting of the longest matching path. Mirrors apply to the whole registry.
 */
async function readRegistry({ bbs, vault }: Reading, repository: string, signal: AbortSignal) {
  const places = placesOf(repository);
  const { records } = await bbs.read([...places.map(registryKey), ...places.map(loginKey)], { signal });
  const found = places.map((_place, at) => read(registrySchema, records[at]));
  const at = found.findIndex((registry) => registry !== undefined);
  const { username, ca, plainHttp } = found[at] ?? {};
  const sealed = username === undefined ? undefined : records[places.length + at];
  const opened = sealed && (await vault.open(sealed.key, sealed.value, { signal }));
  const login = username && opened ? { username, password: new TextDecoder().decode(opened) } : undefined;
  const host = hostOfPlace(repository).toLowerCase();
  return { source: { host, login, ca, plainHttp }, mirrors: found.at(-1)?.mirrors ?? [] };
}

interface Asked {
  readonly host: string;
  readonly repository?: string | undefined;
}

/** A cell gets sources only for the registries and paths that its workloads use. */
export async function sourcesForCell(context: CellContext, { host, repository }: Asked) {
  const { replica, cellId, signal } = context;
  const isMeant = (image: string): boolean =>
    repository === undefined ? registryHostOf(image) === host : repositoryOf(image) === repository;
  if (imagesOfCell(replica.state, cellId).some(isMeant))
    return { sources: await sourcesOf(context, repository ?? host, signal) };
  // This server may be behind, so the cell should ask the next one.
  throw new SkepError(
    'Unavailable',
    `no workload on host ${cellId} uses an image from ${repository ?? host}`,
  );
}
