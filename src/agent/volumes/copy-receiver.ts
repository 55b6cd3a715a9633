/** Receives volumes into the sets that the server has named. The sender only chooses among them. */
import type { ReceiveAsk } from '../../api/volumes/copy-asks.ts';
import { sizeText } from '../../api/volumes/volume-text.ts';
import type { CopyMessageOf } from '../../base/copy-wire.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Listed, Prover } from './copier.ts';
import { beside, type Copying } from './copy-sender.ts';
import { tickMs, totalsOf } from './core/listing.ts';
import type { ReceivingLine } from './direct-line.ts';

type Wanted = ReceiveAsk['sets'][number];
type Target = Wanted & { readonly path: string; readonly prover: Prover; listed?: Listed };

/** A copy must not fill the disk that other volumes live on. */
const reserveOf = (totalBytes: number): number => Math.min(2 ** 30, totalBytes / 20);

export async function receiveVolumes(
  copying: Copying,
  { sets, images, listenAt, isStandby }: ReceiveAsk,
): Promise<void> {
  const { volumes, copier, wire, signal } = copying;
  const { folders } = volumes;
  await copier.check(signal);
  await refuseOldEpochs(copying, sets);
  for (const image of images) await copying.images.ensure(image, { signal });
  const ready = await prepare(copying, sets);
  const targets: Target[] = [];
  for (const [place, set] of sets.entries()) {
    const path = folders.pathOf(set.id);
    const prover = await copier.prover(path, `${folders.root}/${set.id}`, ready[place]?.origin === undefined);
    targets.push({ ...set, path, prover });
  }
  const direct = listenAt === undefined ? undefined : await copying.direct?.listen(listenAt, signal);
  try {
    await wire.send({ kind: 'ready', sets: ready, direct: direct && { port: direct.port, key: direct.key } });
    await obey(copying, targets, direct, isStandby !== true);
  } finally {
    direct?.close();
  }
}

async function obey(
  copying: Copying,
  targets: readonly Target[],
  direct: ReceivingLine | undefined,
  readsAhead: boolean,
): Promise<void> {
  const { volumes, copier, wire, signal } = copying;
  const next = () => wire.receive('run', 'flush', 'complete');
  let order = await next();
  for (; order.kind !== 'complete'; order = await next()) {
    if (order.kind === 'flush') {
      for (const target of targets) {
        await beside(
          signal,
          (inner) => copier.flush(target.path, inner),
          async (inner) => readsAhead && (await readAhead(copying, target, inner)),
        );
      }
      await wire.send({ kind: 'flushed' });
      continue;
    }
    const { path } = targets[order.set] ?? {};
    if (path === undefined) throw new SkepError('InvalidRequest', `this copy has no set ${order.set}`);
    const line = direct?.line();
    await copier.receive(path, order.isDirect === true && line !== undefined ? line : wire.line(), signal);
  }
  for (const [place, target] of targets.entries())
    await compare(copying, target, order.proofs?.[place], order.fingerprints[place]);
  for (const { id } of targets) await volumes.folders.complete(id, { signal });
  await wire.send({ kind: 'done' });
  for (const { prover } of targets) await prover.remember();
}

/** So the comparison reads only what the last pass brings. */
async function readAhead({ copier, clock }: Copying, target: Target, signal: AbortSignal): Promise<void> {
  // What has just arrived settles in a moment.
  await clock.sleep(2 * tickMs, signal);
  const settledAt = clock.now() - tickMs;
  target.listed = await copier.list(target.path, { before: target.listed }, signal);
  await target.prover.read(target.listed.listing, { settledAt, isLive: true }, signal);
}

/** A set that differs stays incomplete. So the next try compares all of its content. */
async function compare(
  { copier, clock, signal }: Copying,
  { name, path, prover, listed: before }: Target,
  proof: string | undefined,
  fingerprint: string | undefined,
): Promise<void> {
  const settledAt = clock.now() - tickMs;
  const { listing } = await copier.list(path, { before }, signal);
  const own = await prover.prove(listing, settledAt, signal);
  if (proof === undefined ? own.fingerprint === fingerprint : own.text === proof) return;
  throw new SkepError(
    'ResourceConflict',
    `the copy of ${name} differs from the original; does a program of the host write to it?`,
    { hint: 'try again: the next copy reads all files' },
  );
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
  const first = async (ids: readonly (string | undefined)[], { volumeId }: Wanted) => {
    for (const id of ids) {
      const label = id === undefined ? undefined : await folders.read(id);
      if (label?.volumeId !== volumeId) continue;
      const { listing } = await copier.list(folders.pathOf(label.id), {}, signal);
      const { diskBytes: bytes, hasLinks, changedAt } = totalsOf(listing);
      return { id: label.id, bytes, hasLinks, isAsProved: label.isComplete && changedAt <= label.at };
    }
    return undefined;
  };
  const plans = [];
  let needed = 0;
  for (const set of sets) {
    const spare = await first(set.spares, set);
    needed += Math.max(0, set.bytes - (spare?.bytes ?? 0));
    plans.push({ set, spare });
  }
  const { freeBytes, totalBytes } = await folders.disk();
  if (needed > 0 && needed + reserveOf(totalBytes) > freeBytes) {
    const message = `it has ${sizeText(freeBytes)} free, but the copy needs ${sizeText(needed)}, and ${sizeText(reserveOf(totalBytes))} must stay free`;
    throw new SkepError('InsufficientResources', message, {
      hint: 'make room there, or choose another cell',
    });
  }
  const ready = [];
  for (const { set, spare } of plans) {
    if (spare !== undefined) await folders.rename(spare.id, set.id);
    await folders.begin(set);
    const seed = spare === undefined ? await first([set.seed], set) : undefined;
    if (seed !== undefined)
      await folders.copy(seed.id, set.id, { isSnapshot: await volumes.canSnapshot(seed.id), signal });
    const { id, isAsProved = false, hasLinks = false } = spare ?? seed ?? {};
    ready.push({ origin: isAsProved ? id : undefined, hasLinks });
  }
  return ready;
}
