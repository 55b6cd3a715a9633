/** One night's events, and the page that `skep why --at` builds from them. */
import type { Series } from '../../../src/api/metrics/history-shapes.ts';
import { storySchema } from '../../../src/api/timeline/story-shapes.ts';
import type { ClusterEvent, EventType } from '../../../src/model/event.ts';
import { composeStory, type Evidence } from '../../../src/server/timeline/core/compose.ts';
import { kindOf, type Question, storyContextOf } from '../../../src/server/timeline/core/context.ts';
import type { ClusterState } from '../../../src/store/core/state.ts';
import { storyPage } from '../../../src/wording/timeline/story-page.ts';
import { buildState } from '../builders.ts';

export const at = (time: string): number => Date.parse(`2026-03-01T${time}Z`);
export const event = (
  time: string,
  type: EventType,
  subject: string,
  more: Partial<ClusterEvent> = {},
): ClusterEvent => ({
  v: 1,
  at: at(time),
  type,
  subject,
  message: type.split('.')[1] ?? '',
  ...more,
});
export const runs = (time: string, name = 'web/0', cellId = 'a') =>
  event(time, 'instance.running', name, { cellId, message: `running on ${cellId}` });
export const killed = (time: string, facts: object = {}) =>
  event(time, 'instance.crashed', 'web/0', {
    cellId: 'a',
    cause: { code: 'out-of-memory', status: 137, ...facts },
  });
export const alert = (time: string, subject: string) =>
  event(time, 'alert.sent', 'ops', {
    message: `sent: error: ${subject} is down`,
    cause: { code: 'x', subject, title: `${subject} is down` },
  });

export const begun = [event('01:00:00', 'lrp.desired', 'web', { actor: 'ann' }), runs('01:00:05')];
export const update = event('03:05:00', 'lrp.changed', 'web', {
  actor: 'bob',
  message: 'update to version 2: env',
  cause: {
    code: 'update',
    previous: 1,
    definition: 2,
    differences: [{ field: 'image', before: 'web:1', after: 'web:2' }],
  },
});

interface Given {
  readonly question?: Partial<Question>;
  readonly records?: Parameters<typeof buildState>[0];
  readonly state?: Partial<ClusterState>;
  readonly evidence?: Partial<Evidence>;
  readonly offsetMinutes?: number;
}

export function tell(events: readonly ClusterEvent[], time: string, given: Given = {}) {
  const journal = new Map(events.toSorted((a, b) => a.at - b.at).map((one, id) => [`${id}`, one]));
  const built: ClusterState = buildState(given.records ?? {});
  const state = { ...built, events: journal, ...given.state } as ClusterState;
  const name = given.question?.name ?? 'web';
  const scene = storyContextOf(state, {
    name,
    kind: kindOf(state, name) ?? 'lrp',
    at: at(time),
    now: at('23:00:00'),
    ...given.question,
  });
  const none = {
    lines: [],
    missingLines: [],
    byMemory: [],
    byCpu: [],
    missingMetrics: [],
    cellId: scene.cellId,
  };
  const story = storySchema.parse(composeStory(state, scene, { ...none, ...given.evidence }, true));
  const page = storyPage(story, () => given.offsetMinutes ?? 0).map(({ text }) => text);
  return { ...story, scene, page: page.join('\n') };
}

export function series(name: string, ...mb: number[]): Series {
  const points = mb.map((one, place) => ({
    at: at('03:10:00') + place * 60_000,
    minutes: 1,
    memoryBytes: one * 2 ** 20,
    memoryLimitBytes: 64 * 2 ** 20,
    cpuPercent: 12,
    cpuPeakPercent: 12,
  }));
  return { name, cells: ['a'], points, total: points.at(-1) ?? { at: 0, minutes: 0 } };
}
