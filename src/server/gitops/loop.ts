/** The leader loop for Git deployments. Polls run independently, so a slow repository does not block the others. */
import { messageOf } from '../../base/core/errors.ts';
import type { Follow } from '../../model/follow.ts';
import { gitActor } from '../../model/secret-origin.ts';
import type { ApiContext } from '../context.ts';
import { leaderLoop, type Pass, type Term } from '../leader-loop.ts';
import { pauseFollowing } from '../records/gitops.ts';
import { pauseMsOf } from './core/decide.ts';
import { isBusy, rehearsalOf } from './core/view.ts';
import { look, settle } from './look.ts';

const looksMax = 8;

export const follower = leaderLoop({
  name: 'follow',
  everyMs: 30_000,
  debounceMs: 100,
  maxDelayMs: 1_000,
  isNeeded: ({ follows }) => follows.size > 0,
  wakesOn: ({ follows, applications, definitions, rehearsals }) =>
    follows || applications || definitions || rehearsals,
  begin(context, term) {
    return passOf(context, { ...term, call: { ...term.call, actor: gitActor } });
  },
});

function passOf(context: ApiContext, { call, wake }: Term): Pass {
  const { replica, clock, log } = context;
  const going = new Set<string>();
  /** When each application's last poll ended, on the monotonic clock. */
  const looked = new Map<string, { readonly at: number; readonly cause: string }>();
  /** A user command or a finished rehearsal triggers an immediate poll. */
  const causeOf = (follow: Follow): string => `${follow.turn} ${rehearsalOf(replica.state, follow)?.name}`;
  const waitMsOf = (follow: Follow): number => {
    const last = looked.get(follow.name);
    return last?.cause === causeOf(follow) ? last.at + pauseMsOf(follow, clock.now()) - clock.monotonic() : 0;
  };
  const begin = (follow: Follow): void => {
    const [{ name }, cause] = [follow, causeOf(follow)];
    going.add(name);
    void look({ context, call, follow })
      .catch(
        (error: unknown) =>
          call.signal.aborted || log.warn('follow.failed', { name, reason: messageOf(error) }),
      )
      .finally(() => {
        going.delete(name);
        looked.set(name, { at: clock.monotonic(), cause });
        wake();
      });
  };
  return async () => {
    const { state } = replica;
    for (const name of looked.keys()) if (!state.follows.has(name)) looked.delete(name);
    const idle = () =>
      [...state.follows.values()].flatMap(({ value }) => (going.has(value.name) ? [] : value));
    for (const follow of idle()) {
      // The backup may be older than a rollback and its pause.
      if (follow.paused === undefined && follow.restoredAt !== (state.restored?.value.at ?? 0))
        await pauseFollowing(context, call, follow.name, 'restore');
      else if (follow.head?.state === 'applying') await settle({ context, call, follow }, follow.head);
    }
    const waits = idle()
      .filter(({ name, paused, head }) => !paused && head?.state !== 'applying' && !isBusy(state, name))
      .filter((follow) => (rehearsalOf(state, follow)?.phase ?? 'over') === 'over')
      .filter(({ restoredAt }) => restoredAt === (state.restored?.value.at ?? 0))
      .map((follow) => ({ follow, ms: waitMsOf(follow) }))
      .sort((a, b) => a.ms - b.ms);
    for (const { follow, ms } of waits) if (ms <= 0 && going.size < looksMax) begin(follow);
    const next = waits.find(({ ms }) => ms > 0);
    return next && clock.now() + next.ms;
  };
}
