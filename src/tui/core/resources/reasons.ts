/** Explains a resource's current state, or what happened to it at a given time. Used by both the page and the pane. */

import { subjectName } from '../actions/subject.ts';
import { answerOf, problemLines } from '../answer-lines.ts';
import { applicationReasons } from '../applications/application-lines.ts';
import { whyText } from '../details/describe-page.ts';
import { severalText } from '../details/several-page.ts';
import { storyText } from '../details/story-page.ts';
import type { Facts } from '../facts.ts';
import { type PageContext, poll, type Want } from '../page.ts';
import {
  applicationResource,
  lrpsOf,
  type Resource,
  routeResource,
  scheduleResource,
  volumeResource,
} from '../resource.ts';
import { routeText } from '../routes/route-page.ts';
import { scheduleLines } from '../schedules/schedule-lines.ts';
import type { TextLine } from '../text-line.ts';
import type { TextSpec } from '../text-page.ts';
import { volumeDetails } from '../volumes/volume-lines.ts';

const everyMs = 2_000;
/** Limits the number of timelines, because each makes cells search their files. */
const storiesMax = 12;

export const reasonText = (resource: Resource, at: number | undefined): TextSpec =>
  at === undefined ? presentText(resource) : { ...pastText(resource, at), resource: () => resource };

function presentText(resource: Resource): TextSpec {
  const { name } = resource;
  switch (resource.kind) {
    case 'application':
      return polled(
        resource,
        poll('why', 'getApplication', { params: { name } }, everyMs),
        applicationResource,
        applicationReasons,
      );
    case 'volume': {
      const params = { domain: resource.volume.domain, name: resource.volume.name };
      return polled(resource, poll('why', 'getVolume', { params }, everyMs), volumeResource, volumeDetails);
    }
    case 'schedule':
      return polled(
        resource,
        poll('why', 'getSchedule', { params: { name } }, everyMs),
        scheduleResource,
        scheduleLines,
      );
    case 'route':
      return {
        ...routeText(name),
        resource: (facts) => routeResource(answerOf(facts, 'trace', 'traceRoute')?.route ?? resource.route),
      };
    default:
      return whyText(resource.subject);
  }
}

/** `T` is the response type of `want`. */
function polled<T>(
  resource: Resource,
  want: Want,
  newest: (answer: T) => Resource,
  lines: (answer: T, context: PageContext) => readonly TextLine[],
): TextSpec {
  const known = ({ answers }: Facts): T[] => (want.id in answers ? [answers[want.id] as T] : []);
  return {
    crumb: `why(${resource.name})`,
    title: `why ${resource.name}`,
    wants: [want],
    resource: (facts) => known(facts).map(newest)[0] ?? resource,
    lines: (facts, context) => [
      ...problemLines(facts),
      ...known(facts).flatMap((one) => lines(one, context)),
    ],
    command: () => `skep why ${resource.name}`,
  };
}

/** Applications, volumes and routes show the timelines of their services. */
function pastText(resource: Resource, at: number): TextSpec {
  if (resource.kind === 'schedule') return storyText({ kind: 'schedule', name: resource.name, at });
  if ('subject' in resource) {
    const { subject } = resource;
    return storyText({
      kind: subject.kind === 'instance' ? 'lrp' : subject.kind,
      name: subjectName(subject),
      at,
    });
  }
  const all = lrpsOf(resource);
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
    title: `what happened to ${resource.name}`,
    lines: (facts, context) => [...rest, ...text.lines(facts, context)],
  };
}
