/**
 * Relays an image from one sender to several cells. Each chunk is received once, and the server buffers only one at a
 * time.
 */
import { free } from '../../base/buffers.ts';
import { SkepError } from '../../base/core/errors.ts';
import { engineDeadlineMs, type ImageWire, offerOf, pieceDeadlineMs } from '../../base/image-wire.ts';
import { type ImageContent, type LayerPart, partsFor, piecesOf } from '../../model/image-content.ts';

export interface Receiver {
  readonly wire: ImageWire;
  /** Bytes received so far. */
  bytes: number;
  /** Set if the transfer to this receiver failed. */
  error?: unknown;
}

/** A cell requests layers again if its engine needs all of them, if one was corrupt, or after freeing disk space. */
const roundsMax = 16;

/** Throws when the sender fails. A receiver that fails gets its `error`, and the others continue. */
export async function relay(
  sender: ImageWire,
  image: ImageContent,
  isPushed: boolean,
  receivers: readonly Receiver[],
): Promise<void> {
  const waiting = new Map<Receiver, readonly LayerPart[]>(receivers.map((one) => [one, []]));
  const withEach = (work: (one: Receiver, parts: readonly LayerPart[]) => Promise<void>) =>
    Promise.all(
      [...waiting].map(([one, parts]) =>
        work(one, parts).catch((error: unknown) => {
          one.error = error;
          waiting.delete(one);
        }),
      ),
    );
  const offer = { ...offerOf(image), isPushed };
  await withEach(({ wire }) => wire.send(offer, pieceDeadlineMs));
  for (let round = 0; ; round++) {
    await withEach(async (one) => {
      const answer = await one.wire.receive(['want', 'done'], engineDeadlineMs);
      if (answer.kind === 'done') waiting.delete(one);
      else if (round < roundsMax) waiting.set(one, partsFor(image, answer.parts));
      else throw new SkepError('Unavailable', `the host requested image layers more than ${roundsMax} times`);
    });
    if (waiting.size === 0) return;
    const parts = partsFor(image, [...waiting.values()].flat());
    await sender.send({ kind: 'want', parts }, pieceDeadlineMs);
    for (const { digest, at, bytes } of piecesOf(parts)) {
      const piece = await sender.receivePiece(pieceDeadlineMs);
      const count = waiting.size;
      await withEach(async (one, wanted) => {
        if (!wanted.some((part) => part.digest === digest && part.from <= at)) return;
        await one.wire.send(piece, pieceDeadlineMs);
        one.bytes += bytes;
      });
      // A timed-out write may still be using the buffer.
      if (waiting.size === count) free(piece);
    }
  }
}
