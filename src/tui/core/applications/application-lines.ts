/** Formats an application's details for pages and panes. */

import type { ApplicationRow, ApplicationView } from '../../../api/applications/application-shapes.ts';
import { verdictLines } from '../../../api/failover/verdict.ts';
import { stepWord } from '../../../wording/applications/application-text.ts';
import { followLines } from '../../../wording/gitops/follow-text.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import { timeText, withLocalTimes } from '../answer-lines.ts';
import { imageName } from '../columns-format.ts';
import type { PageContext } from '../page.ts';
import type { TextLine } from '../text-line.ts';

export const gitLines = ({ follow }: ApplicationRow): TextLine[] =>
  (follow ? followLines(follow) : []).map(({ text, needsLook }) => ({
    text,
    role: needsLook ? 'warn' : 'text',
  }));

function failoverLines({ failover, outage }: ApplicationRow): TextLine[] {
  if (failover === undefined || outage !== undefined) return [];

  const isWarning = failover.isRequested && failover.state === 'unprotected';
  return verdictLines(failover).map((text, at) => ({ text, role: isWarning && at === 0 ? 'warn' : 'text' }));
}

export function headLines(row: ApplicationRow, context: PageContext): TextLine[] {
  const { name, state, revision, at, by, addresses } = row;
  const deployed = row.isStopped === true ? 'is stopped' : 'is up';
  const stands = {
    up: row.outage === undefined ? deployed : 'is affected by a host failure',
    changing: 'is deploying',
    failed: 'failed to deploy',
    stopping: 'is stopping',
    down: 'is down',
  }[state];
  return [
    {
      text: `${name} ${stands}: revision ${revision}, by ${personOf(by)} ${timeText(at, context)}`,
      role: state === 'failed' ? 'warn' : 'strong',
    },
    ...gitLines(row),
    ...failoverLines(row).slice(0, row.failover?.isRequested ? 2 : 0),
    ...(addresses.length === 0 ? [] : [{ text: `reachable at ${addresses.join(', ')}` }]),
  ];
}

const stepsShown = 5;

/** The steps that have failed or are in progress, and then those that wait. */
export function stepLines({ state, apply: { steps } }: ApplicationView, context: PageContext): TextLine[] {
  if (state === 'up' || state === 'down') return [];
  const open = (['failed', 'going', 'waiting', 'skipped'] as const).flatMap((one) =>
    steps.filter((step) => step.state === one),
  );
  const lines = open.slice(0, stepsShown).map((step): TextLine => {
    const text = `  ${step.name}: ${stepWord(step)}${step.text ? `, ${withLocalTimes(step.text, context)}` : ''}`;
    return { text, role: step.state === 'failed' ? 'bad' : 'text' };
  });
  return [{ text: `${steps.length - open.length} of ${steps.length} steps done` }, ...lines];
}

const reasonsShown = 2;
/** The minimum width of the status icon, name, READY and CELL columns. */
const beforeReason = 32;

/** Repeats long failure reasons in full, since the row truncates the end, which is often the useful part. */
export function reasonLines({ services }: ApplicationView, context: PageContext): TextLine[] {
  const longest = Math.max(0, ...services.map(({ name }) => name.length));
  return services
    .filter(
      ({ health, why }) => health === 'bad' && beforeReason + longest + why.length > context.size.columns,
    )
    .slice(0, reasonsShown)
    .map(({ name, why }) => ({ text: `${name}: ${withLocalTimes(why, context)}`, role: 'bad' }));
}

export const applicationReasons = (view: ApplicationView, context: PageContext): TextLine[] => [
  ...(view.outage === undefined ? [] : [{ text: view.outage, role: 'strong' } as const]),
  ...view.services.flatMap(({ name, health, why }) =>
    health === 'bad' || health === 'warn'
      ? [{ text: `${name}: ${withLocalTimes(why, context)}`, role: health }]
      : [],
  ),
  ...(view.why === (view.outage ?? '') || view.services.some(({ name }) => view.why.startsWith(`${name}: `))
    ? []
    : [{ text: withLocalTimes(view.why, context) }]),
  ...headLines({ ...view, failover: undefined }, context),
  ...failoverLines(view),
  ...stepLines(view, context),
  { text: view.versions.map(({ service, image }) => `${service}=${imageName(image)}`).join('  ') },
];
