/**
 * Keeps each image that no registry has on two hosts, in two zones if possible. Every server tracks the copies for its
 * status, and the leader makes them.
 */
import { askedCopiesMax, currentBuilds, type ImageCopies } from '../../api/images/image-copies.ts';
import type { Survives } from '../../api/status/plan-shapes.ts';
import { pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { inSlices } from '../../base/slices.ts';
import type { CellId } from '../../model/ids.ts';
import { imagesToRun, isExact } from '../../model/image-name.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isUpgraded } from '../../store/core/version-gate.ts';
import { askCell } from '../ask-cell.ts';
import type { CensusContext } from './census.ts';
import { copyTargets, type ImageSpread, isSpread, withImageRisks } from './core/image-spread.ts';
import { askForCopies, batchesOf } from './holders.ts';
import { scheduledPushes } from './named.ts';
import { isProvenInRegistry, type OriginContext } from './origin.ts';
import { copyBetweenCells, describeCells } from './push.ts';
import { readPushed } from './pushed.ts';

export type SpreadContext = CensusContext & OriginContext;

const passEveryMs = 5_000;
/** `docker system prune` can delete an unused copy at any time. A tag can be rebuilt, so it always counts as at risk. */
const recheckMs = { atRisk: 30_000, safe: 300_000 };
const answerDeadlineMs = 8_000;

type Users = Pick<ImageSpread, 'services' | 'instances'>;

interface Tracked extends ImageSpread {
  /** In monotonic time. */
  readonly dueAt: number;
  /** `registry` also stands for an image that no host has: it is pulled later, or reported as lost. */
  readonly origin: 'registry' | 'hosts' | 'unknown';
}

/** The copies that a host has of the images in `names`. */
type Answer = ImageCopies & { readonly cellId: CellId; readonly names: readonly string[] };

const zonesOf = ({ cells }: ClusterState) => new Map([...cells].map(([id, { value }]) => [id, value.zone]));

export class SecondCopies {
  readonly #context: SpreadContext;
  /** Undefined until the first pass. */
  #images: Map<string, Tracked> | undefined;
  #hosts = '';
  /** Rotates through the hosts, so that one that fails does not block the copy. */
  #attempts = 0;

  constructor(context: SpreadContext) {
    this.#context = context;
  }

  /** Limits what the cluster is said to survive to what its images allow. */
  correct(survives: Survives): Survives {
    if (survives.cellCount < 2) return survives;
    if (this.#images === undefined) return { ...survives, unchecked: 'images have not been checked yet' };
    return withImageRisks(survives, this.#atRisk(), zonesOf(this.#context.replica.state));
  }

  isBuiltOnHosts(image: string): boolean {
    return !isExact(image) && this.#images?.get(image)?.origin === 'hosts';
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, log } = this.#context;
    do {
      await this.pass(signal).catch((error: unknown) =>
        log.debug('image.census_failed', { reason: messageOf(error) }),
      );
    } while (await pause(clock, passEveryMs, signal));
  }

  async pass(signal: AbortSignal): Promise<void> {
    const { replica, clock, server } = this.#context;
    if (replica.state.cells.size < 2) {
      this.#images = undefined;
      return;
    }

    const images = await this.#updateList(signal);
    const due = [...images.values()].filter(({ dueAt }) => dueAt <= clock.monotonic());
    for (let at = 0; at < due.length; at += askedCopiesMax)
      for (const found of await this.#locate(due.slice(at, at + askedCopiesMax), signal))
        images.set(found.image, found);

    if (replica.state.leader?.value.server !== server) return;
    for (const spread of this.#atRisk())
      if (due.some(({ image }) => image === spread.image))
        images.set(spread.image, await this.#copy(spread, signal));
  }

  #atRisk(): Tracked[] {
    const zones = zonesOf(this.#context.replica.state);
    return [...(this.#images?.values() ?? [])]
      .map((one) => ({ ...one, holders: one.holders.filter((host) => zones.has(host)) }))
      .filter((one) => one.origin !== 'registry' && !isSpread(one, zones));
  }

  /** Tracks the images in use. Those from hosts are due again when a host joins or leaves. */
  async #updateList(signal: AbortSignal): Promise<Map<string, Tracked>> {
    const { replica, clock } = this.#context;
    const used = await inSlices(usersByImage(replica.state), clock, signal);
    for (const { image, schedule } of await scheduledPushes(this.#context, signal))
      if (!used.has(image)) used.set(image, { services: [`schedule ${schedule}`], instances: 1 });

    const hosts = [...replica.state.cells.keys()].join();
    const images = new Map<string, Tracked>();
    for (const [image, users] of used) {
      const known = this.#images?.get(image) ?? {
        image,
        holders: [],
        lacking: [],
        outdated: [],
        origin: 'unknown',
        dueAt: 0,
      };
      const isOutdated = hosts !== this.#hosts && known.origin !== 'registry';
      images.set(image, { ...known, ...users, ...(isOutdated && { dueAt: 0 }) });
    }

    this.#hosts = hosts;
    this.#images = images;
    return images;
  }

  async #locate(due: readonly Tracked[], signal: AbortSignal): Promise<Tracked[]> {
    const { replica, clock } = this.#context;
    const zones = zonesOf(replica.state);
    const answers: Answer[] = [];
    const likely = [...new Set(due.flatMap(({ holders }) => holders))].filter((host) => zones.has(host));
    const others = [...zones.keys()].filter((host) => !likely.includes(host));
    const isSafe = (one: Tracked) => isExact(one.image) && isSpread(withAnswers(one, answers), zones);

    for (const batch of [...batchesOf(likely), ...batchesOf(others)]) {
      const names = due.flatMap((one) => (isSafe(one) ? [] : one.image));
      if (names.length === 0) break;
      const found = await askForCopies(this.#context, batch, names, signal, answerDeadlineMs);
      answers.push(...found.map((answer) => ({ ...answer, names })));
    }

    const results: Tracked[] = [];
    for (const one of due.map((tracked) => withAnswers(tracked, answers))) {
      const origin = isSafe(one) ? 'unknown' : await this.#originOf(one, zones.size, signal);
      const isSettled = origin === 'registry' && one.holders.length > 0;
      const restMs = isSettled
        ? Infinity
        : recheckMs[isSafe(one) || origin === 'registry' ? 'safe' : 'atRisk'];
      results.push({ ...one, origin, dueAt: clock.monotonic() + restMs });
    }
    return results;
  }

  async #originOf({ image, holders: [cellId], lacking }: Tracked, hostCount: number, signal: AbortSignal) {
    const context = this.#context;
    if (cellId === undefined) return lacking.length >= hostCount ? 'registry' : 'unknown';
    if ((await readPushed(context.bbs, [image], signal))[0] !== undefined) return 'hosts';

    const answer = await askCell(context, cellId, 'heldImage', { image }, signal, answerDeadlineMs).catch(
      () => undefined,
    );
    if (answer?.held === undefined) return 'unknown';
    return (await isProvenInRegistry(context, { cellId, image, held: answer.held }, signal))
      ? 'registry'
      : 'hosts';
  }

  async #copy(spread: Tracked, signal: AbortSignal): Promise<Tracked> {
    const { replica, log } = this.#context;
    const { image, holders, origin } = spread;
    const targets = copyTargets(spread, describeCells(this.#context, replica.state, new Set()));
    const [from, to] = [holders[this.#attempts % holders.length], targets[this.#attempts % targets.length]];
    if (origin !== 'hosts' || from === undefined || to === undefined) return spread;
    // An agent of the previous release would start an outdated copy without asking for the current build.
    if (!isExact(image) && !isUpgraded(replica.state)) return spread;

    try {
      await copyBetweenCells(this.#context, { image, from, to }, signal);
      log.info('image.copied', { image, from, to });
      const outdated = spread.outdated.filter((host) => host !== to);
      // Further outdated copies are renewed in the next pass.
      const dueAt = outdated.length > 0 ? 0 : spread.dueAt;
      return { ...spread, holders: [...holders, to], outdated, dueAt, failure: undefined };
    } catch (error) {
      signal.throwIfAborted();
      this.#attempts += 1;
      log.warn('image.copy_failed', { cell: to, image, reason: messageOf(error) });
      return { ...spread, failure: `copying it to ${to} failed: ${messageOf(error)}` };
    }
  }
}

function withAnswers(tracked: Tracked, answers: readonly Answer[]): Tracked {
  const asked = answers.filter(({ names }) => names.includes(tracked.image));
  const all = asked.flatMap(({ cellId, copies }) =>
    copies.flatMap((copy) => (copy.image === tracked.image ? { ...copy, cellId } : [])),
  );
  const holders = currentBuilds(all).map(({ cellId }) => cellId);
  const without = (hosts: readonly { readonly cellId: CellId }[]) =>
    hosts.flatMap(({ cellId }) => (holders.includes(cellId) ? [] : cellId));
  return { ...tracked, holders, lacking: without(asked), outdated: without(all) };
}

/** Includes stopped services, which need their images to start again. */
function* usersByImage(state: ClusterState): Generator<void, Map<string, Users>> {
  const users = new Map<string, { services: string[]; instances: number }>();
  for (const { value: lrp } of state.desired.values()) {
    for (const image of new Set(lrp.removedAt === undefined ? imagesToRun(lrp) : [])) {
      const entry = users.get(image) ?? { services: [], instances: 0 };
      entry.services.push(lrp.guid);
      entry.instances += lrp.instances;
      users.set(image, entry);
    }
    yield;
  }
  return users;
}
