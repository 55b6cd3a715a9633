/** Tracks how much input a console has received from each writer, so that resent bytes are delivered only once. */

/** Writers are never evicted, because a forgotten writer could deliver its input twice. */
export const writersMax = 10_000;

/** The position of one connection in its writer's input. */
export interface InputCursor {
  readonly writer: string;
  offset: number;
}

export class InputOffsets {
  readonly #received = new Map<string, number>();

  /**
   * Advances the cursor past `data` and returns the new bytes. A writer's old connection may still deliver frames after
   * its new one has opened. Returns undefined if the input would leave a gap or there are too many writers.
   */
  accept(cursor: InputCursor, data: Uint8Array): Uint8Array | undefined {
    const { writer, offset } = cursor;
    const received = this.#received.get(writer) ?? 0;
    const isFull = !this.#received.has(writer) && this.#received.size >= writersMax;
    if (isFull || offset > received) return undefined;

    cursor.offset += data.length;
    this.#received.set(writer, Math.max(received, cursor.offset));
    return data.subarray(received - offset);
  }
}
