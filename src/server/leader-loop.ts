/**
 * A loop that runs only on the leader. It restarts each term and its call carries that term's fence, so `write` has no
 * effect after the term ends, even before this server notices.
 */
import type { Timer } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { type LoopOptions, startLoop } from '../base/loop.ts';
import type { Millis } from '../model/ids.ts';
import { leaderKey } from '../store/core/keys.ts';
import type { ClusterState, Touched } from '../store/core/state.ts';
import type { ApiContext, Call } from './context.ts';

export interface Term {
  /** Use for every write. Its signal aborts when the term ends. To override the actor: `{ ...call, actor }`. */
  readonly call: Call;
  /** Schedules a pass soon. */
  readonly wake: () => void;
}

/** May return the wall-clock time of the next pass. After an error, the loop waits and retries. */
export type Pass = (cause: { readonly sweep: boolean }) => Promise<Millis | undefined | void>;

interface Definition<C> extends Pick<LoopOptions, 'name' | 'everyMs' | 'debounceMs' | 'maxDelayMs'> {
  /** The loop is stopped while this is false. Called after every state change, so it must be cheap. */
  isNeeded(state: ClusterState): boolean;
  wakesOn?(touched: Touched, state: ClusterState): boolean;
  /** Called once per term. The pass's in-memory state is discarded when the term ends. */
  begin(context: C, term: Term): Pass;
}

export interface LeaderLoop<C extends ApiContext = ApiContext> {
  readonly name: string;
  /** Resolves when the signal has aborted and the last pass has ended. */
  readonly run: (context: C, signal: AbortSignal) => Promise<void>;
}

export function leaderLoop<C extends ApiContext = ApiContext>(definition: Definition<C>): LeaderLoop<C> {
  return { name: definition.name, run: (context, signal) => followLead(definition, context, signal) };
}

async function followLead<C extends ApiContext>(
  definition: Definition<C>,
  context: C,
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return;
  const { replica, server } = context;
  let term: ReturnType<typeof beginTerm> | undefined;
  let ended: Promise<unknown> = Promise.resolve();
  const follow = (): void => {
    const { leader } = replica.state;
    const isNeeded = !signal.aborted && leader?.value.server === server && definition.isNeeded(replica.state);
    const revision = isNeeded ? leader.revision : undefined;
    if (revision === term?.revision) return;
    const last = term?.end();
    ended = ended.then(() => last);
    term = revision === undefined ? undefined : beginTerm(definition, context, revision);
  };
  const unsubscribe = replica.subscribe((touched, state) => {
    if (term !== undefined && (touched.all || definition.wakesOn?.(touched, state) === true)) term.wake();
    follow();
  });
  signal.addEventListener('abort', follow, { once: true });
  follow();
  await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
  unsubscribe();
  await ended;
}

/** @param revision the revision of `brain/leader` */
function beginTerm<C extends ApiContext>(definition: Definition<C>, context: C, revision: number) {
  const { clock, log, rng, server } = context;
  const over = new AbortController();
  const { signal } = over;
  const wake = (): void => loop.wake();
  let timer: Timer | undefined;
  const loop = startLoop({
    ...definition,
    clock,
    log,
    rng,
    signal,
    async pass(cause) {
      timer?.cancel();
      const waitMs = ((await pass(cause)) ?? Infinity) - clock.now();
      if (waitMs < definition.everyMs && !signal.aborted) timer = clock.after(Math.max(0, waitMs), wake);
    },
  });
  const call = { actor: `server ${server}`, fence: { key: leaderKey, revision }, signal };
  const pass = definition.begin(context, { call, wake });
  const end = (): Promise<void> => {
    timer?.cancel();
    over.abort(new SkepError('Cancelled', 'this server is no longer the leader'));
    return loop.done;
  };
  return { revision, wake, end };
}
