/** Interface for querying cells and registries about an image. Implemented in images.ts. */
import type { CellId } from '../../model/ids.ts';
import type { Held, InRegistry } from './core/image-outlook.ts';

export interface ImageLookup {
  /** The last registry result for an image. */
  lastAnswer(image: string): InRegistry | undefined;
  /** An image's `VOLUME`s, as last reported by cells. */
  volumesOf(image: string): readonly string[] | undefined;
  /** Clears a cached no-response result before a new lookup. */
  forget(image: string): void;
  /** Records that the registry was not queried because none of the cells responded. */
  unanswered(image: string, cells: number): InRegistry;
  /**
   * Returns each cell's image for a name, in cell order. Cells that time out are omitted.
   * @param firstMs how long to wait for the first response
   */
  held(cells: readonly CellId[], image: string, signal: AbortSignal, firstMs?: number): Promise<Held>;
  /** Looks up a name in its registry, waiting at most `withinMs`. */
  inRegistry(
    cells: readonly CellId[],
    image: string,
    limits: { readonly withinMs: number; readonly signal: AbortSignal },
  ): Promise<InRegistry>;
}
