/** An image in the container engine's store. */

/** An image as the engine lists it. */
export interface StoredImage {
  readonly id: string;
  /** With tags and with digests. */
  readonly names: readonly string[];
  /** A container needs it, running or not. */
  readonly isUsed: boolean;
  readonly bytes: number;
}
