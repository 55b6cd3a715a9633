/** Reports problems with Git deployments. */

import { type FoundProblem, problem } from '../../../api/status/problem.ts';
import { advice, lookAt } from '../../../base/core/advice.ts';
import type { Follow } from '../../../model/follow.ts';
import type { Millis } from '../../../model/ids.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { awaitsRehearsal, headMessage, pauseText } from '../../../wording/gitops/follow-text.ts';

/** Hides transient failures, such as a Git server restart or a network outage. */
export const failureShownAfterMs = 5 * 60_000;

export const followProblems = ({ follows }: Pick<ClusterState, 'follows'>, now: Millis): FoundProblem[] =>
  [...follows.values()].flatMap(({ value }) => problemsOf(value, now));

function problemsOf(follow: Follow, now: Millis): FoundProblem[] {
  const { name, paused, failure, head } = follow;
  const about = { subject: name, concerns: { application: name } };
  if (paused !== undefined) {
    if (paused.cause === 'asked' || paused.cause === 'down') return [];
    const text = `Git deployments for ${name} are paused because ${pauseText(paused)}`;
    const draft = {
      since: paused.at,
      short: `Git deployments for ${name} are paused`,
      text,
      ...advice({
        text: 'deploy the latest commit',
        command: ['app', 'resume', name],
        loses: 'rollbacks and manual changes',
      }),
    };
    return [problem('follow.paused', { ...about, ...draft })];
  }
  const found: FoundProblem[] = [];
  const status = lookAt('app', 'status', name);
  if (failure !== undefined && now - failure.since >= failureShownAfterMs) {
    const short = `${name} cannot deploy from Git`;
    found.push(
      problem('follow.failing', {
        ...about,
        since: failure.since,
        short,
        text: `${short}: ${failure.text}`,
        ...status,
      }),
    );
  }
  const news = headMessage(follow);
  const draft = { ...about, since: head?.since, text: `${name}: ${news.text}` };
  const isHeld = awaitsRehearsal(head) && now - (head?.since ?? now) >= failureShownAfterMs;
  if (isHeld && found.length === 0)
    found.push(
      problem('follow.failing', {
        ...draft,
        short: `${name} cannot deploy from Git`,
        ...lookAt('rehearsal', 'ls'),
      }),
    );
  if (head?.state === 'waiting')
    found.push(
      problem('follow.waiting', {
        ...draft,
        short: `a commit for ${name} needs approval`,
        ...advice({
          text: "review and approve the commit's deployment plan",
          command: ['app', 'approve', name],
          loses: 'anything the plan removes',
        }),
      }),
    );
  if (head?.state === 'refused' || head?.state === 'failed')
    found.push(
      problem('follow.failed', {
        ...draft,
        short: `a commit for ${name} ${head.state === 'failed' ? 'failed' : 'was rejected'}`,
        ...status,
      }),
    );
  return found;
}
