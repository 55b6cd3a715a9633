/** Decides which images an application-scoped user may run: the application's own, and public ones. */
import { SkepError } from '../../base/core/errors.ts';
import type { ApplicationSpec } from '../../model/application.ts';
import { imageToRun, isBuiltName, repositoryOf, splitImage } from '../../model/image-name.ts';
import { placesOf, registrySchema } from '../../model/registry.ts';
import { containersOf } from '../../model/sidecar-use.ts';
import { registryKey } from '../../store/core/keys.ts';
import { read } from '../auth/records.ts';
import type { ApiContext } from '../context.ts';
import { isOnlyOnHosts } from '../images/core/image-outlook.ts';
import { askable } from '../images/images.ts';
import { readPushed } from '../images/pushed.ts';
import type { Need } from './core/granted.ts';

interface Named {
  readonly image: string;
  readonly imageDigest?: string | undefined;
}

const firstAnswerMs = 4_000;

/** Engines also resolve ID prefixes and the tags that cells give to copied images. */
const isEnginesName = (image: string): boolean => /^(sha256:)?[a-f\d]+$|:skep-/.test(image);

/** @param digests pinned digests by LRP, for a rollback */
export async function needsOfImages(
  context: ApiContext,
  { name, services }: ApplicationSpec,
  digests: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<Need[]> {
  const all = services.flatMap(({ lrp }) => containersOf<Named>({ ...lrp, imageDigest: digests[lrp.guid] }));
  const distinct = new Map(all.map((one) => [imageToRun(one), one]));
  return (await Promise.all([...distinct.values()].map((one) => needsOf(context, name, one, signal)))).flat();
}

async function needsOf(
  context: ApiContext,
  application: string,
  named: Named,
  signal: AbortSignal,
): Promise<Need[]> {
  const { bbs, images, replica } = context;
  const exact = imageToRun(named);
  const [own] = await readPushed(bbs, [exact], signal, application);
  if (own !== undefined) return [];
  const granted: Need[] = [{ kind: 'images', name: named.image }];
  const [pushed] = await readPushed(bbs, [exact], signal);
  if (pushed !== undefined || isEnginesName(named.image)) return granted;
  const cells = askable(context, replica.state);
  const held = await images.held(cells, exact, signal, firstAnswerMs);
  if (isOnlyOnHosts(held)) return granted;
  if (cells.length > 0 && held.size === 0)
    throw new SkepError('Unavailable', `could not verify who owns image ${named.image}: no host responded`, {
      hint: 'try again',
    });
  // A plan may reference an image that has not been built yet.
  if (isBuiltName(named.image) && splitImage(exact).digest === undefined) return [];
  const repository = repositoryOf(named.image);
  const { records } = await bbs.read(placesOf(repository).map(registryKey), { signal });
  const registry = records.map((record) => read(registrySchema, record)).find((one) => one !== undefined);
  return registry?.username === undefined ? [] : [{ kind: 'registries', name: repository }];
}
