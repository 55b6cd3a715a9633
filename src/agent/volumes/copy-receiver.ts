/** Receives volumes into the sets that the server has named. The sender only chooses among them. */
import type { ReceiveAsk } from '../../api/core/copy-asks.ts';
import { sizeText } from '../../api/core/volume-text.ts';
import type { CopyMessageOf } from '../../base/copy-wire.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Copying } from './copy-sender.ts';

type Wanted = ReceiveAsk['sets'][number];

/** A copy must not fill the disk that other volumes live on. */
const reserveOf = (totalBytes: number): number => Math.min(2 ** 30, totalBytes / 20);

export async function receiveVolumes(copying: Copying, { sets, images }: ReceiveAsk): Promise<void> {
  const { volumes, copier, wire, signal } = copying;
  const { folders } = volumes;
  await copier.check(signal);
  await refuseOldEpochs(copying, sets);
  for (const image of images) await copying.images.ensure(image, { signal });
  await wire.send({ kind: 'ready', sets: await prepare(copying, sets) });
  const paths = sets.map(({ id }) => folders.pathOf(id));
  const next = () => wire.receive('run', 'flush', 'complete');
  let order = await next();
  for (; order.kind !== 'complete'; order = await next()) {
    if (order.kind === 'flush') {
      for (const path of paths) await copier.flush(path, signal);
      await wire.send({ kind: 'flushed' });
      continue;
    }
    const path = paths[order.set];
    if (path === undefined) throw new SkepError('InvalidRequest', `this copy has no set ${order.set}`);
    await copier.receive(path, wire.line(), signal);
  }
  for (const [place, { id, name }] of sets.entries()) {
    const { fingerprint } = await copier.survey(folders.pathOf(id), { since: 0 }, signal);
    if (fingerprint !== order.fingerprints[place])
      throw new SkepError(
        'ResourceConflict',
        `the copy of ${name} differs from the original; does a program of the host write to it?`,
      );
    await folders.complete(id, { signal });
  }
  await wire.send({ kind: 'done' });
}

async function refuseOldEpochs({ volumes }: Copying, sets: readonly Wanted[]): Promise<void> {
  for (const label of await volumes.folders.list()) {
    const known = Math.max(label.epoch, label.replacedIn ?? 0);
    const old = sets.find(({ volumeId, epoch }) => volumeId === label.volumeId && epoch < known);
    if (old !== undefined)
      throw new SkepError(
        'InvalidStateTransition',
        `it has ${old.name} of epoch ${known}, and takes no copy of epoch ${old.epoch}`,
      );
  }
}

async function prepare(copying: Copying, sets: readonly Wanted[]): Promise<CopyMessageOf<'ready'>['sets']> {
  const { volumes, copier, signal } = copying;
  const { folders } = volumes;
  const survey = (id: string) => copier.survey(folders.pathOf(id), { since: 0 }, signal);
  const first = async (ids: readonly (string | undefined)[], { volumeId }: Wanted) => {
    for (const id of ids) if (id !== undefined && (await folders.read(id))?.volumeId === volumeId) return id;
    return undefined;
  };
  const plans = [];
  let needed = 0;
  for (const set of sets) {
    const spare = await first(set.spares, set);
    const held = spare === undefined ? undefined : await survey(spare);
    needed += Math.max(0, set.bytes - (held?.bytes ?? 0));
    plans.push({ set, spare, held });
  }
  const { freeBytes, totalBytes } = await folders.disk();
  if (needed > 0 && needed + reserveOf(totalBytes) > freeBytes) {
    const message = `it has ${sizeText(freeBytes)} free, but the copy needs ${sizeText(needed)} and leaves ${sizeText(reserveOf(totalBytes))} free`;
    throw new SkepError('InsufficientResources', message, {
      hint: 'make room there, or choose another cell',
    });
  }
  const ready = [];
  for (const { set, spare, held } of plans) {
    if (spare !== undefined) await folders.rename(spare, set.id);
    await folders.begin(set);
    const seed = spare === undefined ? await first([set.seed], set) : undefined;
    if (seed !== undefined)
      await folders.copy(seed, set.id, { isSnapshot: await volumes.canSnapshot(seed), signal });
    ready.push({ origin: spare ?? seed, hasLinks: (held ?? (await survey(set.id))).hasLinks });
  }
  return ready;
}
