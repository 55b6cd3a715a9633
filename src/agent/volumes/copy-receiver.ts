/** Receives volumes into the copies specified by the server. The sender can only choose among those. */
import type { ReceiveAsk } from '../../api/volumes/copy-asks.ts';
import type { CopyMessageOf } from '../../base/copy-wire.ts';
import { SkepError } from '../../base/core/errors.ts';
import { fingerprintListing } from './check-copy.ts';
import type { Listed, Prover } from './copier.ts';
import type { Copying } from './copy-sender.ts';
import { type Listing, tickMs, totalsOf } from './core/listing.ts';
import type { ReceivingLine } from './direct-line.ts';
import { requireFreeSpace } from './free-space.ts';
import { beside } from './nesting.ts';

type Wanted = ReceiveAsk['sets'][number];
type Target = Wanted & { readonly path: string; readonly prover: Prover; listed?: Listed };

export async function receiveVolumes(
  copying: Copying,
  { sets, images, listenAt, isStandby }: ReceiveAsk,
): Promise<void> {
  const { volumes, copier, rereads, wire, signal } = copying;
  const { folders } = volumes;
  await copier.check(signal);
  await refuseOldEpochs(copying, sets);
  for (const image of images) await copying.images.ensure(image, { signal });
  const ready = await prepare(copying, sets);
  const targets: Target[] = [];
  for (const [place, set] of sets.entries()) {
    const [path, setFolder] = [folders.pathOf(set.id), `${folders.root}/${set.id}`];
    const mayResume =
      ready[place]?.origin !== undefined &&
      (await rereads.mayTrustTimestamps(copier, { path, setFolder }, isStandby === true));
    targets.push({ ...set, path, prover: await copier.prover(path, setFolder, !mayResume) });
  }

  const direct = listenAt === undefined ? undefined : await copying.direct?.listen(listenAt, signal);
  try {
    await wire.send({ kind: 'ready', sets: ready, direct: direct && { port: direct.port, key: direct.key } });
    await obey(copying, targets, direct, isStandby === true);
  } finally {
    direct?.close();
  }
}

async function obey(
  copying: Copying,
  targets: readonly Target[],
  direct: ReceivingLine | undefined,
  isStandby: boolean,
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
          async (inner) => !isStandby && (await readAhead(copying, target, inner)),
        );
      }
      await wire.send({ kind: 'flushed' });
      continue;
    }

    const { path } = targets[order.set] ?? {};
    if (path === undefined)
      throw new SkepError('InvalidRequest', `volume copy ${order.set} is not part of this transfer`);
    const line = direct?.line();
    await copier.receive(path, order.isDirect === true && line !== undefined ? line : wire.line(), signal);
  }

  const sets = [];
  for (const [place, target] of targets.entries()) {
    const listing = await compare(copying, target, order, place);
    if (isStandby) sets.push(await fingerprintListing(copying, listing, target.sample));
  }

  for (const { id } of targets) await volumes.folders.complete(id, { signal });
  await wire.send({ kind: 'done', sets });
  for (const { prover } of targets) await prover.remember();
}

/** Hashes files early, so that verification only has to read the changes from the last pass. */
async function readAhead({ copier, clock }: Copying, target: Target, signal: AbortSignal): Promise<void> {
  // Wait for the ctimes of newly received files to settle.
  await clock.sleep(2 * tickMs, signal);
  const settledAt = clock.now() - tickMs;
  target.listed = await copier.list(target.path, { before: target.listed }, signal);
  await target.prover.read(target.listed.listing, { settledAt, isLive: true }, signal);
}

/** Throws if the copy differs from the original. It then stays incomplete, so the next attempt compares all files. */
async function compare(
  { copier, clock, signal }: Copying,
  { name, path, prover, listed: before }: Target,
  { proofs, fingerprints, samples }: CopyMessageOf<'complete'>,
  place: number,
): Promise<Listing> {
  const settledAt = clock.now() - tickMs;
  const { listing } = await copier.list(path, { before }, signal);
  const own = await prover.prove(listing, settledAt, signal);
  const proof = proofs?.[place];
  if (proof === undefined ? own.fingerprint === fingerprints[place] : own.text === proof) return listing;

  const file = prover.findMismatch(listing, samples?.[place] ?? []);
  const where = file === undefined ? '' : ` at ${JSON.stringify(Buffer.from(file, 'latin1').toString())}`;
  throw new SkepError(
    'ResourceConflict',
    `the copy of ${name} differs from the original${where}; is a process on the host writing to it?`,
    { hint: 'try again; the next attempt rereads all files' },
  );
}

/** Throws if this disk has seen a later epoch of a volume than the one being sent. */
async function refuseOldEpochs({ volumes }: Copying, sets: readonly Wanted[]): Promise<void> {
  for (const label of await volumes.folders.list()) {
    const known = Math.max(label.epoch, label.replacedIn ?? 0);
    const old = sets.find(({ volumeId, epoch }) => volumeId === label.volumeId && epoch < known);
    if (old !== undefined)
      throw new SkepError(
        'InvalidStateTransition',
        `the destination host already has a newer version of ${old.name} (epoch ${known}), so it rejected a copy from epoch ${old.epoch}`,
      );
  }
}

/** Initializes each new copy from a spare, from an older copy, or empty. Throws if there is not enough disk space. */
async function prepare(copying: Copying, sets: readonly Wanted[]): Promise<CopyMessageOf<'ready'>['sets']> {
  const plans: Plan[] = [];
  for (const set of sets) plans.push({ set, spare: await findOrigin(copying, set, set.spares) });

  await requireRoom(copying, plans);

  const ready = [];
  for (const plan of plans) {
    const { id, isAsProved = false, hasLinks = false } = (await beginSet(copying, plan)) ?? {};
    ready.push({ origin: isAsProved ? id : undefined, hasLinks });
  }
  return ready;
}

/** A local copy that can seed a transfer. */
interface Origin {
  readonly id: string;
  readonly bytes: number;
  readonly hasLinks: boolean;
  /** Whether it is unchanged since it was verified against its original. */
  readonly isAsProved: boolean;
}

interface Plan {
  readonly set: Wanted;
  readonly spare: Origin | undefined;
}

/** Finds the first of these copies that is on disk and belongs to the volume. */
async function findOrigin(
  { volumes: { folders }, copier, signal }: Copying,
  { volumeId }: Wanted,
  ids: readonly (string | undefined)[],
): Promise<Origin | undefined> {
  for (const id of ids) {
    const label = id === undefined ? undefined : await folders.read(id);
    if (label?.volumeId !== volumeId) continue;
    const { listing } = await copier.list(folders.pathOf(label.id), {}, signal);
    const { diskBytes: bytes, hasLinks, changedAt } = totalsOf(listing);
    return { id: label.id, bytes, hasLinks, isAsProved: label.isComplete && changedAt <= label.at };
  }
  return undefined;
}

async function requireRoom({ volumes }: Copying, plans: readonly Plan[]): Promise<void> {
  const needed = plans.reduce((sum, { set, spare }) => sum + Math.max(0, set.bytes - (spare?.bytes ?? 0)), 0);
  await requireFreeSpace(volumes, needed);
}

/** Initializes one copy and returns its origin. A spare is consumed, while an older copy is duplicated and kept. */
async function beginSet(copying: Copying, { set, spare }: Plan): Promise<Origin | undefined> {
  const { volumes, signal } = copying;
  const { folders } = volumes;
  if (spare !== undefined) await folders.rename(spare.id, set.id);
  await folders.begin(set);
  if (spare !== undefined) return spare;

  const seed = await findOrigin(copying, set, [set.seed]);
  if (seed !== undefined)
    await folders.copy(seed.id, set.id, { isSnapshot: await volumes.canSnapshot(seed.id), signal });
  return seed;
}
