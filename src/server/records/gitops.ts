/** Helpers for a tracked repository's record, including pausing it from other commands. */

import { SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { Follow, PauseCause } from '../../model/follow.ts';
import { clipReason } from '../../model/workload.ts';
import type { Put, StoredRecord } from '../../store/bbs.ts';
import { keyOf, sealedKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { pauseText, sourceText } from '../../wording/gitops/follow-text.ts';
import type { ApiContext, Call } from '../context.ts';
import { decodeRecord, put, putEvent, write } from '../write.ts';

export const followKey = (name: string): string => keyOf('follow', { name });
export const loginKey = (name: string): string => sealedKey('git', name);

export const notFollowed = (name: string): SkepError =>
  new SkepError('ResourceNotFound', `${name} does not track a Git repository`, {
    hint: "list tracked repositories with 'skep app status', or add one with 'skep app follow'",
  });

export const followLine = (context: ApiContext, call: Call, subject: string, message: string): Put =>
  putEvent(context, call, { type: 'follow.changed', subject, message: clipReason(message) });

/** Returns writes that pause Git deployments, so the next commit cannot revert this change. */
export function pausePuts(
  context: ApiContext,
  call: Call,
  record: StoredRecord | undefined,
  cause: PauseCause,
): Put[] {
  const follow = decodeRecord('follow', record);
  if (follow === undefined || follow.paused !== undefined) return [];
  const paused = { at: context.clock.now(), by: call.actor, cause };
  const next: Follow = {
    ...follow,
    paused,
    // Abandon a commit that is being rehearsed.
    head: follow.head?.state === 'rehearsing' ? undefined : follow.head,
    approval: undefined,
    failure: undefined,
    isDue: false,
    turn: randomName(context.rng),
  };
  return [
    put(followKey(follow.name), next),
    followLine(context, call, follow.name, `Git deployments are paused because ${pauseText(paused)}`),
  ];
}

/** Returns notes to show the user. */
export async function pauseFollowing(
  context: ApiContext,
  call: Call,
  name: string,
  cause: PauseCause,
): Promise<string[]> {
  if (!context.replica.state.follows.has(name)) return [];
  const { result } = await write(context, call, [followKey(name)], ([record]) => {
    const puts = pausePuts(context, call, record, cause);
    return { puts, result: puts.length > 0 };
  });
  return result ? [pauseNote(name)] : [];
}

const pauseNote = (name: string): string =>
  `a rollback pauses Git deployments for ${name}, so that a new commit cannot undo it. To resume: skep app resume ${name}`;

/** Warnings for the plan of a manual deployment. */
export function followWarnings({ follows }: ClusterState, name: string, isRollback: boolean): string[] {
  const follow = follows.get(name)?.value;
  if (follow === undefined || follow.paused !== undefined) return [];
  if (isRollback) return [pauseNote(name)];
  return [
    `${name} tracks ${sourceText(follow)}. The next commit that changes ${name} will revert any changes that are not in Git. To prevent this: skep app pause ${name}`,
  ];
}
