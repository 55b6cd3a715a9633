/** Pushes an image from a client to cells. The push is recorded if at least one cell receives it. */

import type { Caller } from '../../api/access.ts';
import { doubtAbout, type PushCell, type PushQuery, pushTargets } from '../../api/images/image-copies.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { engineDeadlineMs, ImageWire, offered, pieceDeadlineMs } from '../../base/image-wire.ts';
import type { Socket } from '../../base/socket.ts';
import type { CellId } from '../../model/ids.ts';
import type { ImageContent } from '../../model/image-content.ts';
import { imageIdOf, isExact, repositoryOf } from '../../model/image-name.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ApiContext, type Call, currentState } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { batchesOf, cellsRunning } from './holders.ts';
import { notePushed, readPushed } from './pushed.ts';
import { type Receiver, relay } from './relay.ts';

/** Never throws. Errors are sent to the client. */
export async function servePush(
  context: ApiContext,
  query: PushQuery,
  { actor, requestId, application }: Pick<Caller, 'actor' | 'requestId' | 'application'>,
  socket: Socket,
): Promise<void> {
  const client = new ImageWire(socket, 'the client', context.clock);
  const { signal } = client;
  const { image } = query;
  const push = async (): Promise<void> => {
    const content = offered(await client.receive(['offer'], pieceDeadlineMs));
    const { id, platform } = content;
    const cells: CellId[] = [];
    // Use an exact name for a scoped push. Otherwise the cell would tag the image, and the tag would apply to every
    // application.
    const onCells = application === undefined ? image : `${image}@${id}`;
    for (const batch of batchesOf(pushTargets(await pushCells(context, query, signal), query, platform))) {
      for (const [cellId, { bytes, error }] of await pushTo(context, batch, client, onCells, content)) {
        if (error === undefined) cells.push(cellId);
        const reason = error === undefined ? undefined : messageOf(error);
        await client.send({ kind: 'cell', cellId, bytes, error: reason }, pieceDeadlineMs);
      }
    }
    if (cells.length > 0)
      await notePushed(
        context,
        { actor, requestId, signal },
        { v: 1, image, id, platform, cells },
        application,
      );
    await client.send({ kind: 'done' }, pieceDeadlineMs);
  };
  await client
    .use(push)
    .catch((error: unknown) =>
      context.log.info('image.push_failed', { image, requestId, by: actor, reason: messageOf(error) }),
    );
}

/** Pushes an image from a cell's own engine under the name `image`, to that cell and to a second one. */
export async function pushFromCell(
  context: ApiContext,
  call: Call,
  cellId: CellId,
  imageId: string,
  image: string,
): Promise<void> {
  const { signal } = call;
  const query = { image, cell: [], all: false };
  const sender = await openSender(context, cellId, imageId, signal);

  await sender.use(async () => {
    const content = offered(await sender.receive(['offer'], engineDeadlineMs));
    const { id, platform } = content;
    const hosts = (await pushCells(context, query, signal)).map((one) => ({
      ...one,
      runsIt: one.cellId === cellId,
    }));
    const targets = pushTargets(hosts, query, platform);
    const results = new Map(await pushTo(context, targets, sender, image, content));
    const failure = results.get(cellId)?.error;
    if (failure !== undefined) throw failure;

    const cells = targets.filter((target) => results.get(target)?.error === undefined);
    await notePushed(context, call, { v: 1, image, id, platform, cells });
    await sender.send({ kind: 'done' }, pieceDeadlineMs);
  });
}

/** Copies an image from one cell to another. The copy gets a name of its own, so that no tag changes. */
export async function copyBetweenCells(
  context: Pick<ApiContext, 'dispatcher' | 'clock' | 'bbs'>,
  { image, from, to }: { readonly image: string; readonly from: CellId; readonly to: CellId },
  signal: AbortSignal,
): Promise<void> {
  const [pushed] = await readPushed(context.bbs, [image], signal);
  const sender = await openSender(context, from, image, signal);

  await sender.use(async () => {
    const content = offered(await sender.receive(['offer'], engineDeadlineMs));
    const doubt = doubtAbout(content, pushed?.id ?? imageIdOf(image), []);
    if (doubt !== undefined) throw new SkepError('ResourceConflict', `host ${from}: ${doubt}`);

    const failure = new Map(await pushTo(context, [to], sender, image, content, isExact(image))).get(
      to,
    )?.error;
    if (failure !== undefined) throw failure;
    await sender.send({ kind: 'done' }, pieceDeadlineMs);
  });
}

async function openSender(
  { dispatcher, clock }: Pick<ApiContext, 'dispatcher' | 'clock'>,
  cellId: CellId,
  image: string,
  signal: AbortSignal,
): Promise<ImageWire> {
  const socket = await dispatcher.openStream(
    cellId,
    { kind: 'imageCopy', action: 'send', images: [image] },
    { signal },
  );
  return new ImageWire(socket, `host ${cellId}`, clock, signal);
}

async function pushCells(context: ApiContext, query: PushQuery, signal: AbortSignal): Promise<PushCell[]> {
  const state = await currentState(context, signal);
  const unknown = [query.cell].flat().find((cellId) => !state.cells.has(cellId));
  if (unknown !== undefined) throw noSuchCell(state, unknown);
  const repository = repositoryOf(query.image);
  const running = await cellsRunning(context, (image) => repositoryOf(image) === repository, signal);
  return describeCells(context, state, running);
}

/** Sorted by name, so a retried push picks the cells that already have part of the image. */
export function describeCells(
  context: Pick<ApiContext, 'dispatcher'>,
  state: ClusterState,
  running: ReadonlySet<CellId>,
): PushCell[] {
  return [...state.cells.values()]
    .map(({ value }) => {
      const { cellId, engine, troubles = [] } = value;
      const { cordon, drain } = state.cellSpecs.get(cellId)?.value ?? {};
      const isOpen = (cordon ?? drain) === undefined && !troubles.some(({ code }) => code === 'disk.full');
      return {
        ...value,
        runsIt: running.has(cellId),
        isWell: isOpen && engine.ok && context.dispatcher.isConnected(cellId),
      };
    })
    .sort((a, b) => (a.cellId < b.cellId ? -1 : 1));
}

async function pushTo(
  { dispatcher, clock }: Pick<ApiContext, 'dispatcher' | 'clock'>,
  cells: readonly CellId[],
  client: ImageWire,
  image: string,
  content: ImageContent,
  isPushed = true,
) {
  const { signal } = client;
  const receivers: Receiver[] = [];
  const open = async (cellId: CellId): Promise<[CellId, Omit<Receiver, 'wire'>]> => {
    try {
      const socket = await dispatcher.openStream(
        cellId,
        { kind: 'imageCopy', action: 'receive', images: [image] },
        { signal },
      );
      const receiver = { wire: new ImageWire(socket, `host ${cellId}`, clock, signal), bytes: 0 };
      receivers.push(receiver);
      return [cellId, receiver];
    } catch (error) {
      return [cellId, { bytes: 0, error }];
    }
  };
  const ends = await Promise.all(cells.map(open));
  await relay(client, content, isPushed, receivers);
  return ends;
}
