/** Both ends of a comparison: the home indexes the active data, and the copy's host checks its files against that. */
import { unpackFrame } from '../../api/cells/stream-frames.ts';
import {
  type CompareAsk,
  type Difference,
  type IndexAsk,
  type IndexBatch,
  indexBatchSchema,
} from '../../api/volumes/copy-comparison.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';
import { sendData } from '../links/send.ts';
import { requireComplete, type Scanning } from './check-copy.ts';
import { DifferenceFinder, indexEntry } from './core/difference.ts';
import { filesOf } from './core/listing.ts';
import { eachDirectory } from './each-directory.ts';

const batchSize = 2_000;

export async function sendIndex(
  { folders, clock, signal }: Scanning,
  socket: Socket,
  ask: IndexAsk,
): Promise<void> {
  await requireComplete(folders, ask);
  const listing = await folders.scan(ask.setId, { isLive: true, signal });

  const batch: IndexBatch = [];
  for await (const directory of eachDirectory(listing, clock, signal))
    for (const file of filesOf(directory))
      if (batch.push(indexEntry(file)) === batchSize) await sendData(socket, batch.splice(0));

  if (batch.length > 0) await sendData(socket, batch);
  await sendData(socket, []);
}

export async function compareWithIndex(
  { folders, clock, signal }: Scanning,
  socket: Socket,
  ask: CompareAsk,
): Promise<Difference> {
  const finder = await receiveIndex(socket);
  await requireComplete(folders, ask);
  const listing = await folders.scan(ask.setId, { signal });

  // Listings use one character for each byte of a path.
  const root = Buffer.from(ask.path.slice(1)).toString('latin1');
  if (!listing.has(root))
    throw new SkepError('ResourceNotFound', `${ask.path} is not a directory in this copy`);
  const prefix = root === '' ? '' : `${root}/`;

  for await (const directory of eachDirectory(listing, clock, signal))
    for (const file of `${directory.path}/`.startsWith(prefix) ? filesOf(directory) : [])
      finder.compare(file, Buffer.from(file.path.slice(prefix.length), 'latin1').toString());
  return finder.difference;
}

async function receiveIndex(socket: Socket): Promise<DifferenceFinder> {
  const finder = new DifferenceFinder();
  const messages = socket.messages[Symbol.asyncIterator]();

  for (;;) {
    const { value } = await messages.next();
    const frame = value instanceof Uint8Array ? unpackFrame(value) : undefined;
    if (frame === undefined) throw new SkepError('Unavailable', 'the list of active files is incomplete');

    const batch = indexBatchSchema.parse(JSON.parse(new TextDecoder().decode(frame.payload)));
    if (batch.length === 0) return finder;
    finder.addActive(batch);
  }
}
