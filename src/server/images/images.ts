/**
 * Finds out what an image's name means now. Servers may have no container engine, so they ask cells, which ask their
 * engines and registries. A definition then pins the digest, and all cells run the same image.
 */

import { uncheckedImageText } from '../../api/images/image-copies.ts';
import { type HeldImage, type RegistryImage } from '../../api/images/image-shapes.ts';
import type { UpdateRequest } from '../../api/updates/update-shapes.ts';
import { pause, untilAborted, withDeadline } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { capabilities } from '../../model/capabilities.ts';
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
import { hasOlderHost } from '../../store/core/older-hosts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { sharedQuestions } from '../shared-questions.ts';
import {
  digestToPin,
  type Held,
  type ImageOutlook,
  type InRegistry,
  isOnlyOnHosts,
  notPinned,
  outlookOf,
} from './core/image-outlook.ts';
import { locatePushed } from './holders.ts';
import type { ImageLookup } from './lookup.ts';
import { pushedId, readPushed } from './pushed.ts';
import { sourcesOf } from './registry-sources.ts';

/** For everything that happens while somebody waits for `skep run`. */
export const patienceMs = 3_000;
/** For a registry that did not answer in time when it was last asked. */
const shortPatienceMs = 300;
/** A host whose engine is busier than this is left out. */
const heldDeadlineMs = 1_000;
/** If all are so busy, a tag is pinned when one of them answers within this time. */
export const firstAnswerMs = 4_000;
/** A question continues when nobody waits any more. So the next user hears whether the registry answers again. */
const registryDeadlineMs = 6_000;
/** Then other cells ask too. One of them may reach the registry, or have a login. */
const nextCellMs = 1_000;
const registryCells = 3;
/** In a larger cluster, only some cells are asked what they have. */
const heldCells = 32;
const rememberedMax = 1_000;
const noCell = 'no host is available to query the registry';
/** Others may wait for the same answer, so a question ends only by its deadline. */
const forAll = new AbortController().signal;

/** The names that its users have pushed count first. */
export interface OfApplication {
  readonly domain?: string | undefined;
}

type Asking = Pick<ApiContext, 'clock' | 'dispatcher' | 'bbs' | 'vault'>;

/**
 * The digest to pin when somebody names an image. Undefined: the name is kept.
 * @param before what should run so far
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
  const mayAsk = pull !== 'always' && pull !== 'never' && !hasOlderHost(state, capabilities.definitions);
  const cells = askable(context, state);
  // Ask the cells while the store answers. An election delays the store, and a dead host delays the cells.
  const asked = mayAsk ? images.held(cells, image, signal, firstAnswerMs) : undefined;
  // It fails only when the signal aborts, and a pushed image never waits for it.
  asked?.catch(() => undefined);
  const pushed = await pushedId(context, image, signal, domain);
  if (pushed !== undefined) return pushed;
  if (pull === 'always' || isBuiltName(image)) return undefined;
  if (asked === undefined) return digestToPin(image, before, { reason: 'not checked' });
  const held = await asked;
  // The name of an image that is only on hosts is nobody else's business.
  if (isOnlyOnHosts(held)) return undefined;
  // Nobody knows then whether the image is only on hosts.
  if (held.size === 0) return digestToPin(image, before, images.unanswered(image, cells.length));
  const withinMs = patienceMs - Math.min(clock.monotonic() - since, heldDeadlineMs);
  return digestToPin(image, before, await images.inRegistry([...held.keys()], image, { withinMs, signal }));
}

/** What to tell a user whose tag `pinImage` has just left as it is, because no cell answered. */
export function pinNotes(
  { images }: ApiContext,
  image: string | undefined,
  digest: string | undefined,
): string[] {
  const said = image === undefined || digest !== undefined ? undefined : images.lastAnswer(image);
  return image !== undefined && said !== undefined && 'isUnanswered' in said ? [notPinned(image)] : [];
}

/** The same for an update. Undefined when it names neither an image nor a pull policy. */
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
 * The cells that do not have the image of an update, when no registry gave it. Another cell may have it.
 *
 * @param imageDigest what `pinRequested` found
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
 * What an update means for images and data.
 * @param after the definition that is to run, with its digest
 * @param pendingImages images that a restore loads first, and that are therefore not missing
 */
export async function imageOutlook(
  context: ApiContext,
  state: ClusterState,
  before: Pick<DesiredLrp, 'guid'>,
  after: Defined,
  signal: AbortSignal,
  pendingImages: readonly string[] = [],
): Promise<ImageOutlook> {
  const { images } = context;
  if (hasOlderHost(state, capabilities.definitions)) return { warnings: [], deletes: [] };
  const platforms = [...state.cells.values()].map(({ value: { os, arch } }) => ({ os, arch }));
  const factsOf = async (named: Pick<Defined, 'image' | 'imageDigest'>) => {
    const isFree = named.imageDigest === undefined && !isExact(named.image);
    const cells = isFree ? askable(context, state) : [];
    const held = await images.held(cells, named.image, signal);
    const silent = cells.filter((cellId) => !held.has(cellId));
    const said = pendingImages.includes(imageToRun(named)) ? undefined : images.lastAnswer(named.image);
    const isAbout = said === undefined || !('digest' in said) || said.digest === named.imageDigest;
    return { guid: before.guid, after: named, held, silent, found: isAbout ? said : undefined, platforms };
  };
  const [lost, main, sidecars, running] = await Promise.all([
    lostImageWarnings(
      context,
      state,
      before,
      imagesToRun(after).filter((image) => !pendingImages.includes(image)),
      signal,
    ),
    factsOf(after),
    Promise.all((after.sidecars ?? []).map(factsOf)),
    Promise.all(
      runningImages(state, before).map(async ([cellId, image]) =>
        (await images.held([cellId], image, signal)).get(cellId),
      ),
    ),
  ]);
  const { warnings, deletes } = outlookOf({ ...main, running });
  return {
    warnings: [
      ...lost,
      ...warnings,
      ...sidecars.flatMap((facts) => outlookOf({ ...facts, running: [] }).warnings),
    ],
    deletes,
  };
}

/** The cells with instances of an LRP, and what they run. */
export function runningImages(
  state: ClusterState,
  { guid }: Pick<DesiredLrp, 'guid'>,
): readonly (readonly [CellId, string])[] {
  const images = new Map<string, readonly [CellId, string]>();
  for (const { ordinary, suspect, evacuating } of state.actual.get(guid)?.values() ?? []) {
    for (const record of [ordinary, suspect, evacuating]) {
      const { cellId, state: phase } = record?.value ?? {};
      const lrp = record && lrpOf(state, record.value);
      if (cellId === undefined || phase !== 'RUNNING' || lrp === undefined) continue;
      images.set(`${cellId} ${imageToRun(lrp)}`, [cellId, imageToRun(lrp)]);
    }
  }
  return [...images.values()].slice(0, heldCells);
}

/** Cells whose engine can answer. Docker comes first, because older Podman cannot ask a registry. */
export function askable({ dispatcher }: Asking, { cells }: ClusterState): readonly CellId[] {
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
  /** Registries that took too long. */
  readonly #slow = new Set<string>();
  /** The last answer about each image, for the plan that follows. */
  readonly #said = new Map<string, InRegistry>();
  /** The `VOLUME`s that cells have named last for each image. */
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
        // A cell that cannot say has no part in the decision.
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

  /** The first cell alone, and when it fails or takes long the others with it. */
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

/** A rollback names pushed images that no registry has, and that every cell may have lost since. */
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
  // A plan also works without a majority.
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
