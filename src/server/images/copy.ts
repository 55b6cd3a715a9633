/** Copies an image from one cell to another through this server. */

import {
  type CopyQuery,
  currentBuilds,
  doubtAbout,
  type Holder,
  uncheckedImageText,
} from '../../api/images/image-copies.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { engineDeadlineMs, ImageWire, offered, pieceDeadlineMs } from '../../base/image-wire.ts';
import type { Socket } from '../../base/socket.ts';
import { defaults } from '../../model/defaults.ts';
import { type CellId } from '../../model/ids.ts';
import { platformText } from '../../model/image-content.ts';
import { fullImageName, imageIdOf, splitImage } from '../../model/image-name.ts';
import { imagesOfCell } from '../../store/core/needed-images.ts';
import type { ApiContext } from '../context.ts';
import { askForCopies, batchesOf, cellsRunning, silentAmong } from './holders.ts';
import { type PushedImage, readPushed } from './pushed.ts';
import { relay } from './relay.ts';

/** Never throws. Errors are sent to the cell. */
export async function serveCopy(context: ApiContext, query: CopyQuery, socket: Socket): Promise<void> {
  const { cell, image } = query;
  const wire = new ImageWire(socket, `host ${cell}`, context.clock);
  const copy = async (): Promise<void> => {
    const [pushed] = await readPushed(context.bbs, [image], wire.signal);
    const isBuilt = query.ifBuilt && context.monitor.isBuiltOnHosts(image);
    const isOn = pushed !== undefined || query.pullFailed || isBuilt;
    const platform = isOn ? await admit(context, query, pushed) : undefined;
    await wire.send({ kind: 'search', isOn }, pieceDeadlineMs);
    if (platform === undefined) return;
    const exact = pushed === undefined ? image : `${splitImage(image).name}@${pushed.id}`;
    const reasons: string[] = [];
    const unchecked: CellId[] = [];
    for await (const { holders, silent } of holdersOf(context, exact, platform, pushed, wire.signal)) {
      if (isBuilt && !pushed && holders.some(({ cellId }) => cellId === cell))
        return await wire.send({ kind: 'done' }, pieceDeadlineMs);

      unchecked.push(...silent);
      const first = query.tried % holders.length;
      for (const { cellId } of [...holders.slice(first), ...holders.slice(0, first)]) {
        const refusal = await copyFrom(context, { cellId, image: exact, pushed, holders }, wire);
        if (refusal === undefined) return;
        reasons.push(`host ${cellId}: ${refusal}`);
      }
    }
    if (reasons.length === 0 && unchecked.length > 0)
      throw new SkepError('Timeout', uncheckedImageText(splitImage(image).name, unchecked));
    throw new SkepError('ResourceNotFound', reasons[0] ?? 'no reachable host has the image');
  };
  await wire
    .use(copy)
    .catch((error: unknown) =>
      context.log.info('image.copy_failed', { cell, image, reason: messageOf(error) }),
    );
}

/** Throws unless the cell may have the image and can run it. Returns the platform of the cell. */
async function admit(
  { replica }: ApiContext,
  { cell, image }: CopyQuery,
  pushed: PushedImage | undefined,
): Promise<string> {
  await replica.untilCurrent();
  const presence = replica.state.cells.get(cell)?.value;
  // Retryable, because the cell may have its assignment from a more up-to-date server.
  if (presence === undefined || !imagesOfCell(replica.state, cell).includes(image)) {
    throw new SkepError('ResourceConflict', `no workload on host ${cell} uses this image`);
  }
  const platform = platformText(presence);
  if (pushed === undefined || pushed.platform === platform) return platform;
  throw new SkepError(
    'InvalidRequest',
    `the image is built for ${pushed.platform}, but host ${cell} is ${platform}`,
  );
}

/** Queries cells in batches, likely holders first. */
async function* holdersOf(
  context: ApiContext,
  image: string,
  platform: string,
  pushed: PushedImage | undefined,
  signal: AbortSignal,
): AsyncGenerator<{ holders: readonly Holder[]; silent: CellId[] }> {
  const { cells } = context.replica.state;
  const name = fullImageName(image);
  const running = await cellsRunning(context, (one) => fullImageName(one) === name, signal);
  const able = [...new Set([...(pushed?.cells ?? []), ...running, ...cells.keys()])].filter((cellId) => {
    const presence = cells.get(cellId)?.value;
    return presence?.engine.ok && platformText(presence) === platform;
  });
  for (const batch of batchesOf(able)) {
    const answers = await askForCopies(context, batch, [image], signal, defaults.cellRequestDeadlineMs);
    const holders = answers.flatMap(({ cellId, copies: [copy] }) =>
      copy === undefined ? [] : [{ ...copy, cellId, runsIt: running.has(cellId) }],
    );
    yield { holders: currentBuilds(holders), silent: silentAmong(batch, answers) };
    // A later batch must not overrule holders that disagreed about the image.
    if (pushed === undefined && holders.length > 0) return;
  }
}

interface Source extends Pick<Holder, 'cellId' | 'image'> {
  readonly pushed: PushedImage | undefined;
  readonly holders: readonly Holder[];
}

/**
 * Returns the reason if this cell has no usable copy. Throws if the transfer fails midway, and the receiver then
 * retries.
 */
async function copyFrom(
  { dispatcher, clock }: ApiContext,
  { cellId, image, pushed, holders }: Source,
  wire: ImageWire,
): Promise<string | undefined> {
  const { signal } = wire;
  let sender: ImageWire | undefined;
  let hasBegun = false;
  try {
    const socket = await dispatcher.openStream(
      cellId,
      { kind: 'imageCopy', action: 'send', images: [image] },
      { signal },
    );
    sender = new ImageWire(socket, `host ${cellId}`, clock, signal);
    const content = offered(await sender.receive(['offer'], engineDeadlineMs));
    const doubt = doubtAbout(content, pushed?.id ?? imageIdOf(image), holders);
    if (doubt !== undefined) return doubt;
    hasBegun = true;
    await relay(sender, content, pushed !== undefined, [{ wire, bytes: 0 }]);
    return undefined;
  } catch (error) {
    if (hasBegun || signal.aborted) throw error;
    return messageOf(error);
  } finally {
    sender?.close();
  }
}
