/** Deduplicates concurrent pulls of an image, and cancels a pull once no instance is waiting for it. */
import type { Clock } from '../../base/clock.ts';
import type { CellPresence } from '../../model/cell.ts';
import { defaults } from '../../model/defaults.ts';
import type { Millis } from '../../model/ids.ts';
import { registryHostOf, repositoryOf } from '../../model/image-name.ts';
import type { Source } from '../../model/registry.ts';
import type { PullPolicy } from '../../model/workload.ts';
import { type PullProgress, pullText } from '../core/pull-progress.ts';
import type { Links } from '../links/links.ts';
import type { PulledImages } from './pulled-images.ts';

export interface Images {
  /**
   * Resolves once the image is on this host. Throws the errors of `Runtime.ensureImage` or the signal's abort reason.
   */
  ensure(
    image: string,
    options: {
      readonly signal: AbortSignal;
      readonly pull?: PullPolicy | undefined;
      readonly sources?: readonly Source[] | undefined;
    },
  ): Promise<void>;
  /** Returns the state of an image's pull. `progress` is undefined while the engine checks whether it has the image. */
  pulling(image: string): PullState | undefined;
  /** Returns the presence fields that report slow pulls to the servers. */
  forPresence(): Pick<CellPresence, 'slowImages' | 'pulls'>;
  /** Frees disk space by removing some old images. Resolves to true if any were removed. */
  makeRoom(): Promise<boolean>;
}

export interface PullState {
  readonly since: Millis;
  readonly progress: PullProgress | undefined;
}

type SourceLinks = Pick<Links, 'request'>;

interface Pull {
  readonly image: string;
  readonly policy: PullPolicy;
  readonly done: Promise<void>;
  readonly stop: AbortController;
  waiters: number;
  readonly since: Millis;
  /** The start time on the monotonic clock. */
  readonly begunAt: number;
  /** The progress last reported in the presence. */
  told?: { readonly at: number; readonly text: string };
  progress: PullProgress | undefined;
}

/** The brain must learn of a slow pull before an update times out. */
const slowAfterMs = 10_000;
const slowMax = 32;

/** Each progress update is a store write, so short pulls report nothing and long ones report less often. */
const tellEveryMs = (pulledMs: number): number => Math.min(15_000, Math.max(1_500, pulledMs / 5));

/** Credentials are not cached, so each pull uses the current ones. */
async function askSources(
  links: SourceLinks,
  image: string,
  signal: AbortSignal,
): Promise<readonly Source[]> {
  const params = { host: registryHostOf(image), repository: repositoryOf(image) };
  return (await links.request('sources', params, { signal })).sources ?? [];
}

export function sharedImages(
  runtime: Pick<PulledImages, 'ensureImage' | 'makeRoom'>,
  clock: Pick<Clock, 'now' | 'monotonic'>,
  links: SourceLinks,
): Images {
  const pulls = new Set<Pull>();
  /** When the slow pull of each image ended. */
  const arrived = new Map<string, number>();

  function begin(image: string, policy: PullPolicy, given: readonly Source[] | undefined): Pull {
    const stop = new AbortController();
    const onProgress = (progress: PullProgress): void => {
      pull.progress = progress;
    };
    const sources = async () => given ?? (await askSources(links, image, stop.signal));
    const done = runtime
      .ensureImage(image, { signal: stop.signal, onProgress, pull: policy, sources })
      .then(() => void (isSlow(pull) && arrived.set(image, clock.monotonic())))
      .finally(() => pulls.delete(pull));
    const times = { since: clock.now(), begunAt: clock.monotonic() };
    const pull: Pull = { image, policy, done, stop, waiters: 0, ...times, progress: undefined };
    pulls.add(pull);
    return pull;
  }

  const isSlow = ({ begunAt }: Pull): boolean => clock.monotonic() - begunAt >= slowAfterMs;

  return {
    makeRoom: () => runtime.makeRoom(),
    forPresence() {
      const now = clock.monotonic();
      for (const [image, at] of arrived) if (now - at > defaults.claimDeadlineMs) arrived.delete(image);
      const going = [...pulls].filter(isSlow).map(({ image }) => image);
      const slowImages = [...new Set([...going, ...arrived.keys()])].sort().slice(0, slowMax);
      const told = [...pulls].flatMap((pull) => tell(pull, now)).slice(0, slowMax);
      return { ...(slowImages.length > 0 && { slowImages }), ...(told.length > 0 && { pulls: told }) };
    },
    async ensure(image, { signal, pull: policy = 'missing', sources }) {
      signal.throwIfAborted();
      const pull =
        [...pulls].find((one) => one.image === image && one.policy === policy) ??
        begin(image, policy, sources);
      pull.waiters += 1;
      const { promise: aborted, reject } = Promise.withResolvers<never>();
      const giveUp = (): void => reject(signal.reason as Error);
      signal.addEventListener('abort', giveUp, { once: true });
      try {
        await Promise.race([pull.done, aborted]);
      } finally {
        signal.removeEventListener('abort', giveUp);
        pull.waiters -= 1;
        if (pull.waiters === 0) {
          pulls.delete(pull);
          pull.stop.abort();
        }
      }
    },
    pulling(image) {
      const pull = [...pulls].find((one) => one.image === image);
      return pull === undefined ? undefined : { since: pull.since, progress: pull.progress };
    },
  };
}

function tell(pull: Pull, now: number): NonNullable<CellPresence['pulls']> {
  const { image, progress, begunAt, told } = pull;
  if (progress !== undefined && now - (told?.at ?? begunAt) >= tellEveryMs(now - begunAt))
    pull.told = { at: now, text: pullText(progress) ?? 'waiting for the first layer' };
  return pull.told === undefined ? [] : [{ image, progress: pull.told.text }];
}
