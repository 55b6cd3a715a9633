/** The failover verdicts of running applications, as lists, the status, problems and `skep plan lose` show them. */

import type { FailoverVerdict } from '../../../api/failover/verdict.ts';
import type { Plan, PlanRequest } from '../../../api/status/plan-shapes.ts';
import { type FoundProblem, problem } from '../../../api/status/problem.ts';
import type { Status } from '../../../api/status/status-shapes.ts';
import { advice } from '../../../base/core/advice.ts';
import { someLines, someOf } from '../../../base/core/text.ts';
import type { Application } from '../../../model/application-record.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { ApiContext } from '../../context.ts';
import { outageHeadline } from '../../outages/outage.ts';
import { currentParts, usesFailover } from './parts.ts';
import { type Judgement, judge } from './verdict.ts';

type Context = Pick<ApiContext, 'replica' | 'explainer' | 'unrestricted'>;

/** Clients poll, and a verdict changes only with the state. */
const caches = new WeakMap<ClusterState, { revision: number; byName: Map<string, Judgement | undefined> }>();
const summariesMax = 5;

function judgementOf(context: Context, name: string): Judgement | undefined {
  const {
    replica: { state },
    explainer,
  } = context.unrestricted ?? context;
  let cache = caches.get(state);
  if (cache?.revision !== state.revision) {
    cache = { revision: state.revision, byName: new Map() };
    caches.set(state, cache);
  }

  const application = state.applications.get(name)?.value;
  if (application !== undefined && !cache.byName.has(name))
    cache.byName.set(name, judge({ state, explainer }, currentParts(state, application)));
  return cache.byName.get(name);
}

export const currentVerdict = (context: Context, name: string): FailoverVerdict | undefined =>
  judgementOf(context, name)?.verdict;

const applicationsWithFailover = (state: ClusterState): Application[] =>
  [...state.applications.values()]
    .flatMap(({ value }) => (usesFailover(state, value) ? value : []))
    .sort((a, b) => (a.name < b.name ? -1 : 1));

/** Omits applications that are failing over, because "would not survive" would seem to contradict the headline. */
export function verdictSummaries(
  context: Context & Pick<ApiContext, 'monitor' | 'clock'>,
): Pick<Status, 'failover'> {
  const summaries = applicationsWithFailover(context.replica.state)
    .filter(({ name }) => outageHeadline(context, context.replica.state, name) === undefined)
    .flatMap(({ name }) => currentVerdict(context, name) ?? [])
    .sort((a, b) => Number(a.state === 'protected') - Number(b.state === 'protected'))
    .map(briefText);
  return summaries.length === 0 ? {} : { failover: someLines(summaries, summariesMax) };
}

const briefText = ({ summary, obstacles }: FailoverVerdict): string =>
  obstacles.length === 0
    ? summary
    : `${summary}: ${someOf(
        obstacles.map(({ text }) => text),
        1,
        ';',
      )}`;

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
      text: `${short}: ${someOf(
        obstacles.map(({ text }) => text),
        2,
        ';',
      )}`,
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
