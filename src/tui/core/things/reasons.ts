/** Why a thing is as it is, or what happened to it at a time. Both the page and the pane show this text. */

import { applicationReasons } from '../applications/application-lines.ts';
import { whyText } from '../details/describe-page.ts';
import { answerOf, problemLines } from '../details/lines.ts';
import { severalText } from '../details/several-page.ts';
import { storyText } from '../details/story-page.ts';
import type { Facts } from '../facts.ts';
import { type PageContext, poll, type Want } from '../page.ts';
import { routeText } from '../routes/route-page.ts';
import { scheduleLines } from '../schedules/schedule-lines.ts';
import { subjectName } from '../subject.ts';
import type { TextLine } from '../text-line.ts';
import type { TextSpec } from '../text-page.ts';
import { volumeDetails } from '../volumes/volume-lines.ts';
import { applicationThing, lrpsOf, routeThing, scheduleThing, type Thing, volumeThing } from './thing.ts';

const everyMs = 2_000;
/** Each story makes cells search their files. */
const storiesMax = 12;

export const reasonText = (thing: Thing, at: number | undefined): TextSpec =>
  at === undefined ? presentText(thing) : { ...pastText(thing, at), thing: () => thing };

function presentText(thing: Thing): TextSpec {
  const { name } = thing;
  switch (thing.kind) {
    case 'application':
      return polled(
        thing,
        poll('why', 'getApplication', { params: { name } }, everyMs),
        applicationThing,
        applicationReasons,
      );
    case 'volume': {
      const params = { domain: thing.volume.domain, name: thing.volume.name };
      return polled(thing, poll('why', 'getVolume', { params }, everyMs), volumeThing, volumeDetails);
    }
    case 'schedule':
      return polled(
        thing,
        poll('why', 'getSchedule', { params: { name } }, everyMs),
        scheduleThing,
        scheduleLines,
      );
    case 'route':
      return {
        ...routeText(name),
        thing: (facts) => routeThing(answerOf(facts, 'trace', 'traceRoute')?.route ?? thing.route),
      };
    default:
      return whyText(thing.subject);
  }
}

/** `T` is the answer of `want`. */
function polled<T>(
  thing: Thing,
  want: Want,
  newest: (answer: T) => Thing,
  lines: (answer: T, context: PageContext) => readonly TextLine[],
): TextSpec {
  const known = ({ answers }: Facts): T[] => (want.id in answers ? [answers[want.id] as T] : []);
  return {
    crumb: `why(${thing.name})`,
    title: `why ${thing.name}`,
    wants: [want],
    thing: (facts) => known(facts).map(newest)[0] ?? thing,
    lines: (facts, context) => [
      ...problemLines(facts),
      ...known(facts).flatMap((one) => lines(one, context)),
    ],
    command: () => `skep why ${thing.name}`,
  };
}

/** Applications, volumes and routes have the stories of their services. */
function pastText(thing: Thing, at: number): TextSpec {
  if (thing.kind === 'schedule') return storyText({ kind: 'schedule', name: thing.name, at });
  if ('subject' in thing) {
    const { subject } = thing;
    return storyText({
      kind: subject.kind === 'instance' ? 'lrp' : subject.kind,
      name: subjectName(subject),
      at,
    });
  }
  const all = lrpsOf(thing);
  const names = all.slice(0, storiesMax);
  const text = severalText(
    'why',
    names,
    names.map((name) => storyText({ kind: 'lrp', name, at })),
  );
  const rest =
    all.length > names.length
      ? [
          {
            text: `Showing ${names.length} of ${all.length} services. Select another service to see its report.`,
          },
        ]
      : [];
  return {
    ...text,
    title: `what happened to ${thing.name}`,
    lines: (facts, context) => [...rest, ...text.lines(facts, context)],
  };
}
