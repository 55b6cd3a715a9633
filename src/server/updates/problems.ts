/** Updates and restarts that wait for an operator, or have failed. */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { lookAt, type Way } from '../../base/core/advice.ts';
import type { Rollout } from '../../model/rollout.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { needOf, rolloutText } from '../../wording/updates/rollout-text.ts';
import { haltAdvice } from '../mounts/halt-advice.ts';
import { rolloutView } from '../views/rollouts.ts';

const steering = (guid: string): Way[] => [
  { text: 'continue', command: ['resume', guid] },
  { text: 'roll back', command: ['cancel', guid], loses: 'the new instances' },
];

/** Whether the update's failed deployment was followed by a successful one, such as after reverting the file. */
function isSuperseded(state: ClusterState, { guid, ended }: Rollout): boolean {
  const application = state.applications.get(state.desired.get(guid)?.value.domain ?? '')?.value;
  if (application === undefined || ended === undefined) return false;

  const [latest, previous] = application.history;
  return application.apply.at >= ended.at && latest.outcome === 'done' && previous?.outcome === 'failed';
}

function haltProblem(state: ClusterState, rollout: Rollout): FoundProblem | undefined {
  const { guid, kind, change } = rollout;
  const halt = haltAdvice(state, rollout);
  if (halt === undefined) return undefined;

  // The reason comes last, because alert channels may truncate long text.
  const text = `${guid}: the ${kind} failed and is paused. ${halt.text}. Reason: ${change?.pause?.problem?.text}`;
  const short = `${kind} of ${guid} failed`;
  return problem('update.failed', { ...halt, subject: guid, short, text, since: change?.pause?.at });
}

export function updateProblems(state: ClusterState): FoundProblem[] {
  return [...state.rollouts.values()].flatMap(({ value }) => {
    const view = rolloutView(state, value);
    const halt = view.phase === 'paused' ? haltProblem(state, value) : undefined;
    if (halt !== undefined) return halt;

    const need = needOf(view);
    if (need === undefined || (view.data === undefined && isSuperseded(state, value))) return [];
    const { guid, kind, change, ended } = value;
    const draft = {
      subject: guid,
      text: `${guid}: ${rolloutText(guid, view)}`,
      ...lookAt('why', guid),
    };
    const [waits, failed] = [`${kind} of ${guid} needs attention`, `${kind} of ${guid} failed`];
    // The PROBLEM line leaves the data out, because each volume has a line of its own.
    const text = view.data === undefined ? draft.text : `${draft.text}. Check ${view.data}`;
    const lines = [draft.text];
    return need === 'waits'
      ? problem(
          'update.waiting',
          {
            ...draft,
            text,
            ways: [...draft.ways, ...steering(guid)],
            short: waits,
            since: change?.pause?.at,
          },
          lines,
        )
      : problem(
          'update.failed',
          { ...draft, text, short: failed, since: change?.back?.at ?? ended?.at },
          lines,
        );
  });
}
