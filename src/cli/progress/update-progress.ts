/** Formats an update's progress and determines its outcome. */
import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import { plural } from '../../base/core/text.ts';
import { instanceName } from '../../model/instance-name.ts';
import { preparingText } from '../../wording/updates/rollout-text.ts';
import { exitCodes } from '../core/exit-codes.ts';
import { formatDuration } from '../core/format.ts';

/** Returns progress lines for what has changed since `before`. */
export function updateProgressLines(
  guid: string,
  before: RolloutView | undefined,
  now: RolloutView,
  at: number,
  skipsWatch = false,
): string[] {
  const isSamePhase = now.phase === before?.phase;
  const known = before?.turns ?? [];
  const word = now.phase === 'returning' ? 'rolled back' : 'updated';
  // After a problem, an instance may have left `turns` without being replaced.
  const mayHaveFailed = now.problem !== undefined && !isSamePhase;
  const ended = mayHaveFailed ? [] : known.filter((index) => !now.turns.includes(index));
  const begun = now.turns.filter((index) => !known.includes(index));
  const preparing = (now.preparingOn ?? []).filter((cell) => before?.preparingOn?.includes(cell) !== true);
  return [
    ...ended.map((index) => `${instanceName(guid, index)} ${word} (${now.done} of ${now.of})`),
    ...(isSamePhase || (skipsWatch && now.phase === 'watching') ? [] : phaseNews(guid, now, at)),
    ...begun.map((index) => `${instanceName(guid, index)} is being replaced`),
    ...(preparing.length === 0 ? [] : [`${guid}: ${preparingText(preparing)}`]),
  ];
}

function phaseNews(guid: string, { phase, before, from, to, of, until, problem }: RolloutView, at: number) {
  switch (phase) {
    case 'preparing':
      return [`Running the pre-update command. To see its output: skep task logs ${before}`];
    case 'watching': {
      const left = Math.ceil(((until ?? at) - at) / 1_000) * 1_000;
      const time = left <= 0 ? '' : ` for ${formatDuration(left)}`;
      return [
        `${plural(of, 'instance')} of ${guid} ${of === 1 ? 'is' : 'are'} running version ${to}. Monitoring ${of === 1 ? 'it' : 'them'}${time}`,
      ];
    }
    case 'returning': {
      const what = problem?.code === 'before' ? 'is unchanged' : `is rolling back to version ${from}`;
      return [`${guid} ${what}: ${problem?.text ?? 'requested by a user'}`];
    }
    default:
      return [];
  }
}

/** Puts each of the ways back on its own line. */
export const sentencesOf = (text: string): string[] => text.replaceAll('. To ', '\n  To ').split('\n');

export interface UpdateOutcome {
  readonly exit: number;
  /** The result in one line. */
  readonly result: string;
  /** Why the update failed. */
  readonly why?: string;
  /** Suggested next steps. */
  readonly advice: readonly string[];
}

/**
 * Returns undefined while the update is in progress.
 * @param wasAborted the user requested the rollback, so completing it is a success
 */
export function updateOutcome(
  guid: string,
  now: RolloutView,
  wasAborted: boolean,
  skipsWatch = false,
): UpdateOutcome | undefined {
  const { phase, from, to, done, of, problem } = now;
  const steer = `To continue: skep resume ${guid}. To roll back to version ${from}: skep cancel ${guid}`;
  const data = now.data === undefined ? [] : [`Warning: ${now.data}`];
  const why = problem?.text ?? 'an operator paused it';
  if (phase === 'canary') {
    const result = `${guid}: ${done} of ${of} running version ${to}; the update is awaiting approval`;
    return { exit: exitCodes.done, result, advice: [steer] };
  }
  if (phase === 'paused') {
    const result = `${guid}: the update is paused with ${done} of ${of} instances replaced: ${why}`;
    return {
      exit: exitCodes.partial,
      result,
      advice: now.data === undefined ? [steer] : sentencesOf(now.data),
    };
  }
  const isHealthy = phase === 'watching' && now.turns.length === 0;
  if (now.endedAt === undefined && !(skipsWatch && isHealthy)) return undefined;
  if (problem === undefined) {
    return { exit: exitCodes.done, result: `${guid}: ${done} of ${of} running version ${to}`, advice: [] };
  }
  const isUntouched = problem.code === 'before';
  return {
    exit: wasAborted ? exitCodes.done : exitCodes.failed,
    result: isUntouched
      ? `${guid}: no instances were replaced; version ${from} is still running`
      : `${guid} was rolled back: ${done} of ${of} running version ${from}`,
    ...(wasAborted ? {} : { why }),
    advice: wasAborted ? data : [...data, `For details: skep events ${guid}`],
  };
}
