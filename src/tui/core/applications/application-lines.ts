/** Formats an application's details for pages and panes. */

import type { ApplicationRow, ApplicationView } from '../../../api/applications/application-shapes.ts';
import { stepWord } from '../../../wording/applications/application-text.ts';
import {
  addressFacts,
  applicationState,
  failoverFacts,
  gitFacts,
} from '../../../wording/descriptions/application.ts';
import { type Fact, factText } from '../../../wording/descriptions/description.ts';
import { personOf } from '../../../wording/status/event-text.ts';
import { timeText, withLocalTimes } from '../answer-lines.ts';
import { imageName } from '../columns-format.ts';
import type { PageContext } from '../page.ts';
import type { TextLine } from '../text-line.ts';

/** Omits the labels to save space. */
const linesOf = (facts: readonly Fact[]): TextLine[] =>
  facts.map(({ text, tone }) => ({ text, role: tone ?? 'text' }));

export const gitLines = (row: ApplicationRow): TextLine[] => linesOf(gitFacts(row));

const statePhrases: Readonly<Record<string, string>> = {
  changing: 'is deploying',
  failed: 'failed to deploy',
};

export function headLines(row: ApplicationRow, context: PageContext): TextLine[] {
  const { name, state, revision, at, by, outage } = row;
  const word = applicationState(row);
  const phrase = statePhrases[word] ?? `is ${word}`;
  const stands = state === 'up' && outage !== undefined ? 'is affected by a host failure' : phrase;
  return [
    {
      text: `${name} ${stands}: revision ${revision}, by ${personOf(by)} ${timeText(at, context)}`,
      role: state === 'failed' ? 'warn' : 'strong',
    },
    ...gitLines(row),
    ...linesOf(failoverFacts(row)).slice(0, row.failover?.isRequested ? 2 : 0),
    ...addressFacts(row).map((one) => ({ text: factText(one) })),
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
  ...linesOf(failoverFacts(view)),
  ...stepLines(view, context),
  { text: view.versions.map(({ service, image }) => `${service}=${imageName(image)}`).join('  ') },
];
