/** Tests the output of `skep why --at`, built from events, records and cell responses. */
import { expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../../../test/kit/builders.ts';
import {
  alert,
  at,
  begun,
  event,
  killed,
  runs,
  series,
  tell,
  update,
} from '../../../../test/kit/timeline/story-events.ts';
import type { ClusterEvent } from '../../../model/event.ts';
import type { ClusterState } from '../../../store/core/state.ts';

test('describes an OOM kill after an update, for a service that has since been removed', () => {
  const log = { id: 0, kind: 'lrp', guid: 'web', index: 0, instanceGuid: 'i', cellId: 'a' } as const;
  const events = [
    ...begun,
    update,
    event('03:10:00', 'task.started', 'backup', { cellId: 'a' }),
    event('03:10:00', 'task.started', 'elsewhere', { cellId: 'b' }),
    killed('03:12:04'),
    runs('03:12:06'),
    killed('03:14:00'),
    event('03:14:01', 'lrp.changed', 'web', {
      message: 'the update to version 2 that bob asked for has failed',
      cause: { code: 'renewed', returnsTo: 1 },
    }),
    runs('03:14:03'),
    alert('03:14:30', 'web'),
    alert('03:14:31', 'db'),
    event('08:00:00', 'lrp.removed', 'web', { actor: 'ann' }),
  ];
  const evidence = {
    lines: [{ at: at('03:12:03'), stream: 'stdout', text: 'at 2026-03-01T03:12:03.000Z full', log }],
    usage: series('web/0', 20, 41, 63),
    byMemory: [series('web/0', 63), series('db/0', 30)],
  } as const;
  expect(tell(events, '03:12:00', { evidence, offsetMinutes: -60 }).page).toMatchInlineSnapshot(`
    "web at 2026-03-01 04:12:00 UTC+01:00
      web/0 was OOM-killed at 04:12:04 on a.
      That was 7 min after the change to version 2 by bob.
      web crashed 2 times, first at 04:12:04 and last at 04:14:00.
      Skep restarted it, started a rollback to version 1 at 04:14:01, and sent an alert to ops at 04:14:30.
      State at 04:12:00: web/0 had been running on a since 02:00:05.
      web no longer exists: it was removed at 09:00:00 by ann.

    Preceding change
      04:05:00  update from version 1 to 2, by bob
        image web:1 → web:2

    Last log lines from web/0
      04:12:03 | at 2026-03-01T03:12:03.000Z full

    CPU and memory usage of web/0
               04:10  04:11  04:12
      memory     20M    41M    63M
      limit      64M    64M    64M
      CPU        12%    12%    12%

    On host a, 04:04 to 04:13
      db/0  peak memory 30M of 64M, peak CPU 12%
      04:10:00  backup: started

    Skep's actions and subsequent events
      04:12:06  web/0 started on a
      04:14:00  web/0 crashed: out of memory
      04:14:01  the update to version 2 that bob asked for has failed
      04:14:03  web/0 started on a
      04:14:30  alert to ops sent: error: web is down

    More
      skep logs web/0 -n 100 --until 2026-03-01T03:12:04Z
      skep events web --since 2026-03-01T02:57Z --until 2026-03-01T03:42Z
      skep top --host a --since 2026-03-01T03:04Z --until 2026-03-01T03:13Z"
  `);
});

test('reports no incident at a quiet time and points to the nearest one', () => {
  const story = tell([...begun, killed('03:12:04'), runs('03:12:06')], '06:00:00');
  expect(story.verdict).toBe('calm');
  expect(story.page).toContain('State at 06:00:00: web/0 had been running on a since 03:12:06.');
  expect(story.next[0]).toBe('skep why web --at 2026-03-01T03:12:04Z');
});

test('treats an alert as an incident even without a crash', () =>
  expect(tell([...begun, alert('03:10:00', 'web')], '03:12:00').summary[0]).toMatch(
    /^Skep sent an alert to ops .*: web is down/,
  ));

test('finds a much earlier crash if the instance is still down', () => {
  const story = tell([...begun, killed('01:30:00', { isFinal: true })], '06:00:00');
  expect(story.incident?.at).toBe(at('01:30:00'));
  expect(story.page).toContain('Skep did not restart the instance');
});

test("does not attribute a start after a user's change to an automatic restart", () => {
  const story = tell([...begun, killed('03:04:00'), update, runs('03:05:05')], '03:04:00');
  expect(story.page).not.toContain('restarted it');
  expect(story.change?.by).toBe('ann');
});

test('does not blame the update for a crash of the old version', () =>
  expect(tell([...begun, update, killed('03:06:00', { definition: 1 })], '03:06:00').summary[1]).toContain(
    'but it was running version 1',
  ));

const retired = (time: string, subject: string, cause: ClusterEvent['cause']) =>
  event(time, 'instance.retired', subject, { cellId: 'a', cause });
const leaves = event('02:00:00', 'instance.evacuating', 'web/0', { cellId: 'a' });

test.each<[string, ClusterEvent[], string[]]>([
  [
    'an update',
    [leaves, runs('02:00:05', 'web/0', 'b'), retired('02:00:09', 'web/0', { code: 'updated', isOld: true })],
    ['running b'],
  ],
  ['a replacement that crashes', [leaves, killed('02:00:05')], ['running a', 'crashed a']],
  ['a restart by the cell', [killed('02:00:00', { isRestarted: true })], ['running a']],
  [
    'a stop of two at once',
    [runs('01:00:06', 'web/1'), retired('02:00:00', 'web', { code: 'scaled', indexes: [0, 1] })],
    [],
  ],
  ['a stop of unnamed instances', [retired('02:00:00', 'web', { code: 'scaled' })], []],
  ['a removal', [event('02:00:00', 'lrp.removed', 'web')], []],
])('reconstructs the state after %s', (_, events, expected) =>
  expect(tell([...begun, ...events], '02:30:00').states.map((one) => `${one.state} ${one.cellId}`)).toEqual(
    expected,
  ),
);

test('filtering by index excludes other instances', () => {
  const story = tell([...begun, runs('01:00:06', 'web/1'), killed('03:12:00')], '03:12:00', {
    question: { index: 1 },
  });
  expect(story).toMatchObject({ subject: 'web/1', verdict: 'calm', states: [{ name: 'web/1' }] });
});

const loss = [
  ...begun,
  event('00:30:00', 'cell.joined', 'a', { cellId: 'a' }),
  runs('03:11:55'),
  event('03:12:00', 'cell.lost', 'a', { cellId: 'a' }),
  event('03:12:01', 'instance.suspect', 'web/0', { cellId: 'a' }),
  runs('03:12:04', 'web/0', 'b'),
  alert('03:12:40', 'a'),
];

test("describes a lost host from both the service's and the host's view", () => {
  const missingLines = [{ reason: 'away', cellId: 'a', text: 'the host is away' }] as const;
  const { page, missing } = tell(loss, '03:12:02', {
    evidence: { missingLines, missingMetrics: ['a is away'] },
  });
  expect(page).toContain('web/0 lost its host a at 03:12:01.');
  expect(page).toContain('Skep started a replacement on b and sent an alert to ops at 03:12:40.');
  expect(page).toContain('web/0 recovered after 3 s, at 03:12:04.');
  expect(missing).toEqual(['logs on a: the host is away', 'a is away']);
  const host = tell(loss, '03:12:02', { question: { name: 'a' } });
  expect(host).toMatchObject({ kind: 'cell', incident: { type: 'cell.lost' }, states: [{ state: 'lost' }] });
  expect(host.events.map(({ type }) => type)).toEqual(['instance.suspect', 'instance.running', 'alert.sent']);
});

test('a time before the oldest event is unknown, but a record still shows what ran', () => {
  const running = buildActual({ cellId: 'a', state: 'RUNNING', since: at('01:00:00') });
  const records = { desired: [buildDesired({ createdAt: 0 })], actual: [running], cells: [buildCell('a')] };
  const story = tell([event('08:00:00', 'brain.elected', 's')], '03:12:00', { records });
  expect(story).toMatchObject({ verdict: 'unknown', states: [{ name: 'web/0', state: 'running' }] });
  expect(story.page).toContain('the cluster only has events since 08:00:00');
  expect(story.page).not.toContain('recorded no crash');
});

test('inside a gap the state is not known, and a count is a lower bound', () => {
  const gap = event('03:50:00', 'events.dropped', 'web', {
    cause: { code: 'repeated', since: at('03:02:00') },
  });
  const { page } = tell(
    [...begun, killed('03:00:00'), runs('03:00:05'), killed('03:01:00'), runs('03:01:05'), gap],
    '03:12:00',
  );
  expect(page).toContain('State at 03:12:00: unknown.');
  expect(page).toContain('crashed at least 2 times');
  expect(page).toContain('most repeated events for web since 03:02:00');
});

test('explains that the state is unknown because old events were pruned', () => {
  const others = Array.from({ length: 8_000 }, () => event('02:00:00', 'brain.elected', 's'));
  const { page } = tell([...others, runs('08:00:00')], '03:12:00');
  expect(page).toContain('State at 03:12:00: unknown.');
  expect(page).toContain('only has events since 02:00:00, because the oldest events are pruned');
  expect(tell([...others, runs('08:00:00')], '02:05:00').verdict).toBe('unknown');
});

test('a crash loop does not crowd out the alert or the final event', () => {
  const loop = Array.from({ length: 20 }, (_, n) => [
    killed(`03:${12 + n}:00`),
    runs(`03:${12 + n}:05`),
  ]).flat();
  const { events, moreEvents } = tell([...begun, ...loop, alert('03:25:30', 'web')], '03:12:00');
  expect(events.slice(-2).map((one) => one.at)).toEqual([at('03:25:30'), at('03:31:05')]);
  expect(events.length + moreEvents).toBe(40);
});

test('reports that a service did not exist yet', () =>
  expect(tell([event('00:10:00', 'brain.elected', 's'), ...begun], '00:30:00').page).toContain(
    'it did not exist yet, and was created at 01:00:00',
  ));

const run = 'dump-20260301-031000';

test.each([
  ['a task', run, 'task'],
  ['a schedule', 'dump', 'schedule'],
])('describes %s that failed', (_, name, kind) => {
  const events = [
    event('03:10:01', 'task.started', run, { cellId: 'a' }),
    event('03:11:00', 'task.completed', run, { cellId: 'a', message: 'failed: Exited with status 2' }),
  ];
  const story = tell(events, '05:00:00', { question: { name } });
  expect(story).toMatchObject({ kind, scene: { workload: { kind: 'task', name: run } } });
  expect(story.page).toContain(`${run} failed at 03:11:00 on a: exit 2.`);
});

test("falls back to the schedule's record when a run's events are gone", () => {
  const failed = {
    at: at('03:10:00'),
    task: run,
    endedAt: at('03:11:00'),
    result: 'failed',
    reason: 'no space',
  };
  const schedules = new Map([
    ['dump', { value: { runs: [failed] } }],
  ]) as unknown as ClusterState['schedules'];
  const story = tell([], '03:12:00', { question: { name: 'dump' }, state: { schedules } });
  expect(story.incident).toMatchObject({ subject: run, message: 'failed: no space' });
});
