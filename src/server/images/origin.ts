/** Decides whether an image on a host could be pulled again if that host were lost. */
import type { HeldImage } from '../../api/images/image-shapes.ts';
import type { CellId } from '../../model/ids.ts';
import { splitImage } from '../../model/image-name.ts';
import type { ApiContext } from '../context.ts';
import { askable, isPodman } from './images.ts';

export type OriginContext = Pick<ApiContext, 'replica' | 'images' | 'dispatcher'>;

const registryDeadlineMs = 8_000;

/**
 * Docker's classic store records a repository digest only on a pull or push. Podman and the containerd store (where the
 * digest is the image ID) also give one to local builds, so there the registry must confirm it.
 */
export async function isProvenInRegistry(
  context: OriginContext,
  { cellId, image, held }: { readonly cellId: CellId; readonly image: string; readonly held: HeldImage },
  signal: AbortSignal,
): Promise<boolean> {
  if (!held.isFromRegistry) return false;

  const { state } = context.replica;
  const cell = state.cells.get(cellId)?.value;
  const { name, digest = held.repoDigest ?? held.id } = splitImage(image);
  if (digest !== held.id && cell !== undefined && !isPodman(cell)) return true;

  const cells = [...new Set([cellId, ...askable(context, state)])];
  const limits = { withinMs: registryDeadlineMs, signal };
  const answer = await context.images.inRegistry(cells, `${name}@${digest}`, limits);
  return 'digest' in answer;
}
