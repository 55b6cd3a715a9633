/** Tells cells where to ask for an image, and with which logins. It reads the store each time, so a new login counts at once. */
import { SkepError } from '../base/core/errors.ts';
import { registryHostOf } from '../model/image-name.ts';
import { registrySchema, type Source } from '../model/registry.ts';
import { registryKey, sealedKey } from '../store/core/keys.ts';
import { imagesOfCell } from '../store/core/needed-images.ts';
import type { CellContext } from './cell-report.ts';
import { read } from './handlers/auth/records.ts';

type Reading = Pick<CellContext, 'bbs' | 'vault'>;

/** The mirrors first, and the registry itself last. */
export async function sourcesOf(context: Reading, host: string, signal: AbortSignal): Promise<Source[]> {
  const { source, mirrors } = await readRegistry(context, host, signal);
  const first = mirrors.map(async (mirror) => ({
    ...(await readRegistry(context, registryHostOf(`${mirror}/a`), signal)).source,
    mirror,
  }));
  return [...(await Promise.all(first)), source];
}

async function readRegistry({ bbs, vault }: Reading, host: string, signal: AbortSignal) {
  const { records } = await bbs.read([registryKey(host), sealedKey('login', host)], { signal });
  const [plain, sealed] = records;
  const { username, ca, plainHttp, mirrors = [] } = read(registrySchema, plain) ?? {};
  const opened = sealed && (await vault?.open(sealed.key, sealed.value, { signal }));
  const login = username && opened ? { username, password: new TextDecoder().decode(opened) } : undefined;
  return { source: { host, login, ca, plainHttp }, mirrors };
}

/** A cell learns only about the registries of what it must run. */
export async function sourcesForCell(context: CellContext, { host }: { readonly host: string }) {
  const { replica, cellId, signal } = context;
  if (imagesOfCell(replica.state, cellId).some((image) => registryHostOf(image) === host))
    return { sources: await sourcesOf(context, host, signal) };
  // This server may be behind, so the cell should ask the next one.
  throw new SkepError('Unavailable', `cell ${cellId} has nothing to run from ${host}`);
}
