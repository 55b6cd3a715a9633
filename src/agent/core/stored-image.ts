/** An image in the container engine's store. */

/** An image as the engine lists it. */
export interface StoredImage {
  readonly id: string;
  /** The image's references, by tag and by digest. */
  readonly names: readonly string[];
  /** A running or stopped container uses the image. */
  readonly isUsed: boolean;
  readonly bytes: number;
}
