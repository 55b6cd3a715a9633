/** The failover verdicts of running applications, as lists, the status, problems and `skep plan lose` show them. */

import type { FailoverVerdict } from '../../../api/failover/verdict.ts';
import type { Plan, PlanRequest } from '../../../api/status/plan-shapes.ts';
import { type FoundProblem, problem } from '../../../api/status/problem.ts';
import type { Status } from '../../../api/status/status-shapes.ts';
import { advice } from '../../../base/core/advice.ts';
import { plural, someLines } from '../../../base/core/text.ts';
import type { Application } from '../../../model/application-record.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { canLoseServer } from '../../../wording/status/status-text.ts';
import type { ApiContext } from '../../context.ts';
import { outageHeadline } from '../../outages/outage.ts';
import type { ServerHealth } from '../../quorum/server-health.ts';
import { currentParts, usesFailover } from './parts.ts';
import { type Judgement, judge } from './verdict.ts';

type Context = Pick<ApiContext, 'replica' | 'explainer' | 'unrestricted'>;

/** Clients poll, and a verdict changes only with the state and `isQuorumAtRisk`. */
const caches = new WeakMap<ClusterState, { revision: number; byKey: Map<string, Judgement | undefined> }>();
const summariesMax = 5;

function judgementOf(context: Context, name: string, isQuorumAtRisk = false): Judgement | undefined {
  const {
    replica: { state },
    explainer,
  } = context.unrestricted ?? context;
  let cache = caches.get(state);
  if (cache?.revision !== state.revision) {
    cache = { revision: state.revision, byKey: new Map() };
    caches.set(state, cache);
  }

  const application = state.applications.get(name)?.value;
  const key = `${name}/${isQuorumAtRisk}`;
  if (application !== undefined && !cache.byKey.has(key))
    cache.byKey.set(key, judge({ state, explainer, isQuorumAtRisk }, currentParts(state, application)));
  return cache.byKey.get(key);
}

export const currentVerdict = (context: Context, name: string): FailoverVerdict | undefined =>
  judgementOf(context, name)?.verdict;

const applicationsWithFailover = (state: ClusterState): Application[] =>
  [...state.applications.values()]
    .flatMap(({ value }) => (usesFailover(state, value) ? value : []))
    .sort((a, b) => (a.name < b.name ? -1 : 1));

/** Omits applications that are failing over, because "would not survive" would seem to contradict the headline. */
export function verdictSummaries(
  context: Context & Pick<ApiContext, 'monitor' | 'clock' | 'memberStatuses'>,
  { servers }: ServerHealth,
): Pick<Status, 'failover'> {
  // Use the same live check as the Tolerance line. Skep does not monitor an external etcd.
  const isQuorumAtRisk = context.memberStatuses !== undefined && !canLoseServer(servers);
  const summaries = applicationsWithFailover(context.replica.state)
    .filter(({ name }) => outageHeadline(context, context.replica.state, name) === undefined)
    .flatMap(({ name }) => judgementOf(context, name, isQuorumAtRisk)?.verdict ?? [])
    .sort((a, b) => Number(a.state === 'protected') - Number(b.state === 'protected'))
    .map(briefText);
  return summaries.length === 0 ? {} : { failover: someLines(summaries, summariesMax) };
}

const briefText = ({ summary, obstacles }: FailoverVerdict): string =>
  obstacles.length === 0 ? summary : `${summary}: ${reasonsText(obstacles, 1)}`;

function reasonsText(obstacles: readonly { readonly text: string }[], max: number): string {
  const shown = obstacles.slice(0, max).map(({ text }) => text);
  const rest = obstacles.length - max;
  return (rest > 0 ? [...shown, `and ${plural(rest, 'more reason')}`] : shown).join('; ');
}

export const verdictProblems = (context: Context): FoundProblem[] =>
  applicationsWithFailover(context.replica.state).flatMap(({ name }) => {
    const obstacles =
      judgementOf(context, name)?.findings.filter((one) => !one.state && !one.isReported) ?? [];
    if (obstacles[0] === undefined) return [];

    const short = `${name} would not survive the loss of a host`;
    return problem('app.unprotected', {
      subject: name,
      concerns: { application: name },
      short,
      text: `${short}: ${reasonsText(obstacles, 2)}`,
      ...advice({ text: 'see what to change', command: ['apps', name], onlyReads: true }),
    });
  });

/** Adds the verdict of each application that the simulated failure affects. */
export function withLossVerdicts(
  { replica: { state }, explainer }: Context,
  request: PlanRequest,
  plan: Plan,
): Plan {
  if (request.kind !== 'loseCells' && request.kind !== 'loseZone') return plan;

  const lost = new Set(
    request.kind === 'loseCells'
      ? request.cells
      : [...state.cells].flatMap(([host, { value }]) => (value.zone === request.zone ? host : [])),
  );
  const applications = [...state.applications.values()].flatMap(({ value }) => {
    const parts = currentParts(state, value);
    const verdict = judge({ state, explainer }, parts, lost)?.verdict;
    const runsThere = parts.services.some(({ hosts }) => hosts.some((host) => lost.has(host)));
    return verdict && (runsThere || verdict.state === 'unprotected') ? { name: value.name, ...verdict } : [];
  });
  return applications.length === 0 ? plan : { ...plan, applications };
}
