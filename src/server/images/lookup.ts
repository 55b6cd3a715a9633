/** What a server can ask cells and registries about an image. images.ts does it. */
import type { CellId } from '../../model/ids.ts';
import type { Held, InRegistry } from './core/image-outlook.ts';

export interface ImageLookup {
  /** The last answer about an image. */
  lastAnswer(image: string): InRegistry | undefined;
  /** The `VOLUME`s of an image, by the last answers of cells. */
  volumesOf(image: string): readonly string[] | undefined;
  /** A new question begins, so the cells may answer this time. */
  forget(image: string): void;
  /** Notes that no registry was asked, because none of so many cells has answered. */
  unanswered(image: string, cells: number): InRegistry;
  /**
   * What these cells have under a name, in their order. Cells that do not answer in time are missing.
   * @param firstMs how long to wait while none has answered
   */
  held(cells: readonly CellId[], image: string, signal: AbortSignal, firstMs?: number): Promise<Held>;
  /** What the registry has under a name. Never waits for longer than `withinMs`. */
  inRegistry(
    cells: readonly CellId[],
    image: string,
    limits: { readonly withinMs: number; readonly signal: AbortSignal },
  ): Promise<InRegistry>;
}
