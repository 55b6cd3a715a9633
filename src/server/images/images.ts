/**
 * Resolves an image name to its current digest. Servers may have no container engine, so cells query their engines and
 * registries for them. The definition pins the digest so that all cells run the same image.
 */

import { uncheckedImageText } from '../../api/images/image-copies.ts';
import { type HeldImage, type RegistryImage } from '../../api/images/image-shapes.ts';
import type { UpdateRequest } from '../../api/updates/update-shapes.ts';
import { pause, untilAborted, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { CellPresence } from '../../model/cell.ts';
import { type Defined } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import {
  imagesToRun,
  imageToRun,
  isBuiltName,
  isExact,
  registryHostOf,
  repositoryOf,
} from '../../model/image-name.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { sharedQuestions } from '../shared-questions.ts';
import {
  digestToPin,
  type Held,
  type InRegistry,
  isOnlyOnHosts,
  notPinned,
  warningsOf,
} from './core/image-outlook.ts';
import { locatePushed } from './holders.ts';
import type { ImageLookup } from './lookup.ts';
import { pushedId, readPushed } from './pushed.ts';
import { sourcesOf } from './registry-sources.ts';

/** Total time budget while a user waits for `skep run`. */
export const patienceMs = 3_000;
/** Time budget for a registry whose last query timed out. */
const shortPatienceMs = 300;
/** Hosts whose engines take longer than this are skipped. */
const heldDeadlineMs = 1_000;
/** If every host is that slow, how long to wait for the first response. */
export const firstAnswerMs = 4_000;
/** A query outlives its caller, so the next request knows whether the registry has recovered. */
const registryDeadlineMs = 6_000;
/** Delay before also trying other cells, which may have access to the registry or credentials for it. */
const nextCellMs = 1_000;
const registryCells = 3;
/** Maximum number of cells to query for local images. */
const heldCells = 32;
const rememberedMax = 1_000;
const noCell = 'no host is available to query the registry';
/** Never aborts. Queries are shared between callers, so only their deadline ends them. */
const forAll = new AbortController().signal;

/** Images pushed by this application's users take precedence. */
export interface OfApplication {
  readonly domain?: string | undefined;
}

export type Asking = Pick<ApiContext, 'clock' | 'dispatcher' | 'bbs' | 'vault'>;

/**
 * Returns the digest to pin for an image name, or undefined to leave it unpinned.
 * @param before the current image
 */
export async function pinImage(
  context: ApiContext,
  state: ClusterState,
  before: Pick<Defined, 'image' | 'imageDigest'> | undefined,
  { image, pull, domain }: Pick<Defined, 'image' | 'pull'> & OfApplication,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { images, clock } = context;
  if (isExact(image)) return undefined;
  images.forget(image);
  const since = clock.monotonic();
  const mayAsk = pull !== 'always' && pull !== 'never';
  const cells = askable(context, state);
  // Query the cells and the store in parallel, since either can be slow: the store during an election, the cells when a
  // host is down.
  const asked = mayAsk ? images.held(cells, image, signal, firstAnswerMs) : undefined;
  // Rejects only on abort, and is never awaited for a pushed image.
  asked?.catch(() => undefined);
  const pushed = await pushedId(context, image, signal, domain);
  if (pushed !== undefined) return pushed;
  if (pull === 'always' || isBuiltName(image)) return undefined;
  if (asked === undefined) return digestToPin(image, before, { reason: 'not checked' });
  const held = await asked;
  // Do not leak a host-local image's name to a registry.
  if (isOnlyOnHosts(held)) return undefined;
  // With no responses, the image might be host-local, so skip the registry.
  if (held.size === 0) return digestToPin(image, before, images.unanswered(image, cells.length));
  const withinMs = patienceMs - Math.min(clock.monotonic() - since, heldDeadlineMs);
  return digestToPin(image, before, await images.inRegistry([...held.keys()], image, { withinMs, signal }));
}

/** Returns a note for the user if `pinImage` just left the tag unpinned because no cell responded. */
export function pinNotes(
  { images }: ApiContext,
  image: string | undefined,
  digest: string | undefined,
): string[] {
  const said = image === undefined || digest !== undefined ? undefined : images.lastAnswer(image);
  return image !== undefined && said !== undefined && 'isUnanswered' in said ? [notPinned(image)] : [];
}

/** Like `pinImage`, for an update. Returns undefined if it sets neither an image nor a pull policy. */
export async function pinRequested(
  context: ApiContext,
  state: ClusterState,
  before: Defined & OfApplication,
  { change }: UpdateRequest,
  signal: AbortSignal,
): Promise<string | undefined> {
  const { image, pull = before.pull } = change ?? {};
  if (image === undefined && change?.pull === undefined) return undefined;
  if (image === undefined && pull !== 'always' && before.pull !== 'always') return before.imageDigest;
  return await pinImage(
    context,
    state,
    before,
    { image: image ?? before.image, pull: pull ?? undefined, domain: before.domain },
    signal,
  );
}

/**
 * Returns the cells that lack an update's image, if it was not found in a registry. Other cells may have it.
 *
 * @param imageDigest the result of `pinRequested`
 */
export async function cellsWithout(
  context: ApiContext,
  state: ClusterState,
  before: Defined,
  { change }: UpdateRequest,
  imageDigest: string | undefined,
  signal: AbortSignal,
): Promise<CellId[]> {
  const { images } = context;
  const { image, pull = before.pull } = change ?? {};
  if (image === undefined || imageDigest !== undefined || isExact(image)) return [];
  const held = await images.held(askable(context, state), image, signal);
  const asking = { withinMs: patienceMs, signal };
  // This policy pins no digest, even when the registry has the image.
  if (pull === 'always' && 'digest' in (await images.inRegistry([...held.keys()], image, asking))) return [];
  return [...held].flatMap(([cellId, one]) => (one === undefined ? [cellId] : []));
}

/**
 * Warns about a definition's images.
 * @param after the new definition, with its digest
 * @param pendingImages images that a restore or migration loads first, so they do not count as missing
 */
export async function imageWarnings(
  context: ApiContext,
  state: ClusterState,
  before: Pick<DesiredLrp, 'guid'>,
  after: Defined,
  signal: AbortSignal,
  pendingImages: readonly string[] = [],
): Promise<string[]> {
  const { images } = context;
  const platforms = [...state.cells.values()].map(({ value: { os, arch } }) => ({ os, arch }));
  const factsOf = async (named: Pick<Defined, 'image' | 'imageDigest'>) => {
    const isFree = named.imageDigest === undefined && !isExact(named.image);
    const cells = isFree ? askable(context, state) : [];
    const held = await images.held(cells, named.image, signal);
    const silent = cells.filter((cellId) => !held.has(cellId));
    const isPending = pendingImages.includes(imageToRun(named));
    const said = isPending ? undefined : images.lastAnswer(named.image);
    const isAbout = said === undefined || !('digest' in said) || said.digest === named.imageDigest;
    return {
      after: named,
      held,
      silent,
      isPending,
      found: isAbout ? said : undefined,
      platforms,
    };
  };
  const [lost, main, sidecars] = await Promise.all([
    lostImageWarnings(
      context,
      state,
      before,
      imagesToRun(after).filter((image) => !pendingImages.includes(image)),
      signal,
    ),
    factsOf(after),
    Promise.all((after.sidecars ?? []).map(factsOf)),
  ]);
  return [...lost, ...[main, ...sidecars].flatMap(warningsOf)];
}

/** Returns the cells running an LRP's instances, once for each definition that they run. */
export function runningInstances(state: ClusterState, { guid }: Pick<DesiredLrp, 'guid'>) {
  const found = new Map<string, { readonly cellId: CellId; readonly definition: DesiredLrp }>();
  for (const { ordinary, suspect, evacuating } of state.actual.get(guid)?.values() ?? []) {
    for (const record of [ordinary, suspect, evacuating]) {
      const { cellId, state: phase } = record?.value ?? {};
      const definition = record && lrpOf(state, record.value);
      if (cellId === undefined || phase !== 'RUNNING' || definition === undefined) continue;
      found.set(`${cellId} ${imagesToRun(definition).join()}`, { cellId, definition });
    }
  }
  return [...found.values()].slice(0, heldCells);
}

/** Returns the cells running an LRP's instances, each with its main image. */
export const runningImages = (
  state: ClusterState,
  lrp: Pick<DesiredLrp, 'guid'>,
): readonly (readonly [CellId, string])[] =>
  runningInstances(state, lrp).map(({ cellId, definition }) => [cellId, imageToRun(definition)]);

/** Returns cells with a working engine. Docker comes first, because older Podman cannot query a registry. */
export function askable(
  { dispatcher }: Pick<Asking, 'dispatcher'>,
  { cells }: ClusterState,
): readonly CellId[] {
  const all = [...cells.values()]
    .map(({ value }) => value)
    .filter(({ cellId, engine }) => engine.ok && dispatcher.isConnected(cellId))
    .sort((a, b) => Number(isPodman(a)) - Number(isPodman(b)));
  const step = Math.max(1, all.length / heldCells);
  const isChosen = (place: number) => Math.floor(place / step) !== Math.floor((place - 1) / step);
  return all.flatMap(({ cellId }, place) => (isChosen(place) ? [cellId] : []));
}

export const isPodman = ({ engine }: CellPresence): boolean => engine.name.startsWith('podman');

export class CellImageLookup implements ImageLookup {
  readonly #asking: Asking;
  readonly #shareHeld = sharedQuestions<HeldImage | undefined>();
  readonly #shareRegistry = sharedQuestions<RegistryImage>();
  /** Registries that timed out. */
  readonly #slow = new Set<string>();
  /** The last registry result per image, reused by the plan that follows. */
  readonly #said = new Map<string, InRegistry>();
  /** The `VOLUME`s that cells last reported for each image. */
  readonly #volumes = new Map<string, readonly string[]>();

  constructor(asking: Asking) {
    this.#asking = asking;
  }

  lastAnswer(image: string): InRegistry | undefined {
    return this.#said.get(image);
  }

  volumesOf(image: string): readonly string[] | undefined {
    return this.#volumes.get(image);
  }

  forget(image: string): void {
    if ('isUnanswered' in (this.#said.get(image) ?? {})) this.#said.delete(image);
  }

  unanswered(image: string, cells: number): InRegistry {
    const answer = { reason: noCell, ...(cells > 0 && { isUnanswered: true as const }) };
    remember(this.#said, image, answer);
    return answer;
  }

  async held(
    cells: readonly CellId[],
    image: string,
    signal: AbortSignal,
    firstMs = heldDeadlineMs,
  ): Promise<Held> {
    const held = new Map<CellId, HeldImage | undefined>();
    const first = Promise.withResolvers<void>();
    const ask = async (cellId: CellId): Promise<void> => {
      const question = async (): Promise<HeldImage | undefined> =>
        (await askCell(this.#asking, cellId, 'heldImage', { image }, forAll, firstMs)).held;
      try {
        held.set(cellId, await this.#shareHeld(`${cellId} ${image} ${firstMs}`, question));
        first.resolve();
      } catch {
        // Ignore cells that fail to respond.
      }
    };
    const enough = Promise.withResolvers<void>();
    const timer = this.#asking.clock.after(heldDeadlineMs, () => enough.resolve(first.promise));
    await Promise.race([Promise.all(cells.map(ask)), enough.promise, untilAborted(signal)]).finally(() =>
      timer.cancel(),
    );
    // A timeout must not replace the known `VOLUME`s with none.
    if (held.size > 0 || cells.length === 0)
      remember(this.#volumes, image, [...new Set([...held.values()].flatMap((one) => one?.volumes ?? []))]);
    return new Map(cells.filter((cellId) => held.has(cellId)).map((cellId) => [cellId, held.get(cellId)]));
  }

  async inRegistry(
    cells: readonly CellId[],
    image: string,
    { withinMs, signal }: { readonly withinMs: number; readonly signal: AbortSignal },
  ): Promise<InRegistry> {
    const { clock } = this.#asking;
    const registry = registryHostOf(image);
    const ms = this.#slow.has(registry) ? Math.min(withinMs, shortPatienceMs) : withinMs;
    const late = (): SkepError => {
      this.#slow.add(registry);
      return new SkepError('Timeout', `${registry} did not respond within ${ms / 1_000} s`);
    };
    const question = async (): Promise<RegistryImage> => {
      const since = clock.monotonic();
      try {
        return await this.#askInTurn(cells, image);
      } finally {
        if (clock.monotonic() - since < patienceMs) this.#slow.delete(registry);
      }
    };
    let answer: InRegistry;
    try {
      answer = await withDeadline(clock, ms, signal, late, () => this.#shareRegistry(image, question));
    } catch (error) {
      signal.throwIfAborted();
      answer = { reason: messageOf(error) };
    }
    remember(this.#said, image, answer);
    return answer;
  }

  /** Queries the first cell, then others in parallel if it fails or is slow. */
  async #askInTurn([first, ...others]: readonly CellId[], image: string): Promise<RegistryImage> {
    if (first === undefined) throw new SkepError('Unavailable', noCell);
    const { clock } = this.#asking;
    const stop = new AbortController();
    const sources = await sourcesOf(this.#asking, repositoryOf(image), stop.signal);
    const ask = (cellId: CellId): Promise<RegistryImage> =>
      askCell(this.#asking, cellId, 'registryImage', { image, sources }, stop.signal, registryDeadlineMs);
    const alone = ask(first);
    try {
      const inTime = alone.catch(() => undefined);
      const answer = await Promise.race([
        inTime,
        pause(clock, nextCellMs, stop.signal).then(() => undefined),
      ]);
      if (answer !== undefined) return answer;
      return await Promise.any([alone, ...others.slice(0, registryCells - 1).map(ask)]);
    } catch (error) {
      throw error instanceof AggregateError ? error.errors[0] : error;
    } finally {
      stop.abort(new SkepError('Cancelled', 'another host responded first'));
    }
  }
}

function remember<T>(answers: Map<string, T>, image: string, answer: T): void {
  answers.delete(image);
  answers.set(image, answer);
  const [oldest] = answers.keys();
  if (answers.size > rememberedMax && oldest !== undefined) answers.delete(oldest);
}

const lostDeadlineMs = 3_000;

/** Warns about pushed images that no cell has any more. A rollback may reference them, and no registry has them. */
async function lostImageWarnings(
  context: ApiContext,
  state: ClusterState,
  before: Pick<DesiredLrp, 'guid'>,
  images: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const running = runningImages(state, before).map(([, image]) => image);
  const pinned = images.filter((image) => isExact(image) && !running.includes(image));
  if (pinned.length === 0) return [];
  const late = () => new SkepError('Timeout', 'timed out reading the cluster state');
  // Plans must work without quorum.
  const pushes = await withDeadline(context.clock, lostDeadlineMs, signal, late, (within) =>
    readPushed(context.bbs, pinned, within),
  ).catch(() => []);
  const warnings: string[] = [];
  for (const pushed of pushes) {
    if (pushed === undefined) continue;
    const { isOnCells, silent } = await locatePushed(context, state, pushed, signal, lostDeadlineMs);
    if (isOnCells) continue;

    const way = isBuiltName(pushed.image)
      ? "Rebuild the image by running 'skep up' with the original source files"
      : `Push the image again: skep image push ${pushed.image}`;
    warnings.push(
      silent
        ? uncheckedImageText(pushed.image, silent)
        : `no reachable host has image ${pushed.image}, so ${before.guid} cannot start with it. ${way}`,
    );
  }
  return warnings;
}
