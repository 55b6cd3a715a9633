/** Tests how the `skep why --at` summary describes an outage. */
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

const unready = event('03:10:00', 'instance.unready', 'web/0', {
  cellId: 'a',
  cause: { code: 'unready', reason: 'exit 1' },
});

test('a failing readiness check is the incident, and such an instance does not count as ready', () => {
  const actual = [buildActual({ cellId: 'a', state: 'RUNNING', routable: false })];
  const records = { desired: [buildDesired({ instances: 1 })], actual, cells: [buildCell('a')] };
  const entered = event('03:09:57', 'console.entered', 'web/0', { actor: 'ann', message: 'asked to run it' });
  const { page } = tell([...begun, entered, unready, alert('03:10:30', 'web')], '04:00:00', { records });
  expect(page).toContain('web/0 stopped being ready at 03:10:00 on a: exit 1.');
  expect(page).toContain('web/0 was running on a, but had not been ready since 03:10:00');
  expect(page).toContain('0 of 1 instance ready');
  expect(page).toContain('03:09:57  web/0: asked to run it, by ann');
});

test('an instance recovers when it becomes ready, not when it starts', () => {
  const starts = { ...runs('03:10:05'), cause: { code: 'unready' } };
  const events = [...begun, killed('03:10:00'), starts, event('03:11:33', 'instance.ready', 'web/0')];
  expect(tell(events, '03:10:00').page).toContain('web/0 recovered after 1 min 33 s, at 03:11:33.');
  expect(tell(events.slice(0, -1), '03:10:00').page).toContain('web/0 has not recovered since.');
});

test('reports the same restarts and alert for any time within a crash loop', () => {
  const loop = [10, 11, 12, 13].flatMap((minute) => [killed(`03:${minute}:00`), runs(`03:${minute}:01`)]);
  for (const time of ['03:10:00', '03:14:00'])
    expect(tell([...begun, ...loop, alert('03:10:30', 'web')], time).page).toContain(
      'Skep restarted it 4 times and sent an alert to ops at 03:10:30.',
    );
});

test('uses the state at the end of the requested second', () =>
  expect(tell([...begun, killed('03:10:00.100'), runs('03:10:01.700')], '03:10:01').states).toMatchObject([
    { state: 'running' },
  ]));

test('a failed run keeps its own host and logs after a later run', () => {
  const [failed, later] = ['dump-20260301-031000', 'dump-20260301-031300'];
  const events = [
    event('03:10:20', 'task.completed', failed, { cellId: 'a', message: 'failed: no space' }),
    event('03:10:21', 'schedule.failed', 'dump'),
    event('03:13:20', 'task.completed', later, { cellId: 'b' }),
  ];
  const question = { name: 'dump' };
  for (const time of ['03:10:22', '03:14:00'])
    expect(tell(events, time, { question }).scene).toMatchObject({ cellId: 'a', workload: { name: failed } });
  const skipped = [...events, event('03:16:00', 'schedule.failed', 'dump')];
  expect(tell(skipped, '03:16:00', { question }).scene).toMatchObject({
    cellId: undefined,
    workload: undefined,
  });
});

const outage = [
  ...begun,
  event('03:09:59.900', 'instance.unplaced', 'web/0', { message: 'cannot be scheduled: no cell has tag b' }),
  event('03:10:00', 'cell.lost', 'a', { cellId: 'a' }),
  event('03:10:00', 'instance.suspect', 'web/0', {
    cellId: 'a',
    message: 'cell a is lost; a replacement will start on another host',
  }),
  event('03:11:31', 'cell.joined', 'a', { cellId: 'a' }),
  event('03:11:31', 'instance.recovered', 'web/0', { cellId: 'a' }),
  event('03:11:32', 'instance.crashed', 'web/0', { cellId: 'a', cause: { code: 'vanished' } }),
  runs('03:11:33'),
];

test.each(['03:11:00', '03:12:00'])(
  'at %s, reports a power cut as a host loss rather than a crash',
  (time) => {
    const { page } = tell(outage, time);
    expect(page).toContain('\n  web/0 lost its host a at 03:10:00.');
    expect(page).toContain('Scheduling failed at 03:09:59: web/0 cannot be scheduled: no cell has tag b.');
    expect(page).toContain('web/0 recovered after 1 min 33 s');
    expect(page).not.toContain('kept the instance');
  },
);

test("a lost host's report shows what stayed down and does not promise a replacement", () => {
  const { page, next } = tell(outage, '03:10:00', { question: { name: 'a' } });
  expect(page).toContain('a recovered after 1 min 31 s');
  expect(page).toContain('web/0 recovered after 1 min 33 s');
  expect(page).toContain('no cell has tag b');
  expect(page).not.toContain('a replacement will start');
  expect(next.join()).toContain('skep events --host a --since');
});

test('leads with a manual stop, and makes no claim about the future', () => {
  const events = [
    ...begun,
    event('03:10:00', 'lrp.changed', 'web', {
      actor: 'uid 0 (unix socket)',
      cause: { code: 'scaled', instances: 0 },
    }),
    event('03:10:00', 'instance.retired', 'web/0', { cellId: 'a', cause: { code: 'scaled' } }),
  ];
  const { page } = tell(events, '03:12:00', { question: { now: at('03:12:00') } });
  expect(page.split('\n')[1]).toBe('  web was stopped at 03:10:00 by root.');
  expect(page).not.toContain('after it');
});

test('keeps the column for a minute with no sample', () => {
  const usage = series('web/0', 1, 2, 3);
  const evidence = { usage: { ...usage, points: usage.points.toSpliced(1, 1) } };
  expect(tell(begun, '03:12:00', { evidence }).page).toMatch(/03:10 +03:11 +03:12\n +memory +1\S* +- +3/);
});

test('the page names the sidecar that was killed', () =>
  expect(tell([...begun, killed('03:10:00', { sidecar: 'proxy' })], '03:10:00').summary[0]).toMatch(
    /^Sidecar proxy of web\/0 was OOM-killed/,
  ));

test('shows a successful update as one line', () => {
  const message = 'the update to version 2 that bob asked for has ended: 1 of 1 instances are new';
  const ended = event('03:05:09', 'lrp.changed', 'web', {
    message,
    cause: { code: 'renewed', isDone: true },
  });
  const { page } = tell([...begun, update, runs('03:05:05'), ended], '03:04:00');
  expect(page).toContain('Later events\n  03:05:00  update to version 2: image web:1 → web:2, by bob\n\n');
});

test("a replacement's crash notes the running old instance, and its rollback is not called a restart", () => {
  const events = [
    ...begun,
    update,
    event('03:05:01', 'instance.evacuating', 'web/0', { cellId: 'a' }),
    killed('03:05:30'),
    event('03:05:31', 'lrp.changed', 'web', { cause: { code: 'renewed', returnsTo: 1 } }),
    runs('03:05:33'),
  ];
  const { page } = tell(events, '03:05:30');
  expect(page).toContain('That instance was a replacement: the old web/0 was still running on a.');
  expect(page).toContain('Skep started a rollback');
  expect(page).not.toContain('recovered');
});

test('treats a reused name as two separate services', () => {
  const events = [
    ...begun,
    killed('03:05:00'),
    event('03:06:00', 'lrp.removed', 'web'),
    event('03:10:00', 'lrp.desired', 'web'),
    runs('03:10:01'),
  ];
  const records = { desired: [buildDesired({ createdAt: at('03:10:00') })] };
  expect(tell(events, '03:12:00', { records }).verdict).toBe('calm');
  expect(tell(events, '03:05:00', { records }).page).toContain(
    'The earlier web was removed at 03:06:00. The current one was created at 03:10:00.',
  );
});

test('omits nearly idle neighbours and their starts', () => {
  const idle = series('idle/0', 1);
  const byMemory = [series('db/0', 30), { ...idle, total: { ...idle.total, cpuPeakPercent: 1 } }];
  const { page } = tell([...begun, runs('03:11:00', 'idle/0'), runs('03:11:00', 'db/0')], '03:12:00', {
    evidence: { byMemory, byCpu: byMemory },
  });
  expect(page).toContain('db/0 started on a');
  expect(page).not.toContain('idle');
});

test('backdates a crash during a server outage, but ignores a wrong cell clock', () => {
  const late = [...begun, killed('03:12:02', { endedAt: at('03:10:00') }), runs('03:12:03')];
  const { page } = tell([...late, event('03:12:00', 'brain.elected', 's')], '03:11:00');
  expect(page).toContain('OOM-killed at 03:10:00 on a.\n  Skep only detected this at 03:12:02');
  expect(page).toContain('State at 03:11:00: web/0 was down');
  expect(page).toContain('a leader was elected at 03:12:00');
  expect(tell(late, '03:11:00').incident?.at).toBe(at('03:12:02'));
});

test('prefers a nearby crash to an old host loss, and notes when the incident is at another time', () => {
  const question = { name: 'a' };
  expect(tell([...outage, killed('03:20:00')], '03:21:00', { question }).incident?.at).toBe(at('03:20:00'));
  expect(tell(outage, '03:24:00', { question }).page).toContain('14 min before the time you specified');
});

test("does not attribute a second outage's alert to the first", () => {
  const events = [...outage, event('03:13:00', 'cell.lost', 'a', { cellId: 'a' }), alert('03:13:30', 'a')];
  const { page } = tell(events, '03:10:01', { question: { name: 'a' } });
  expect(page).toContain('a went down again at 03:13:00');
  expect(page).not.toContain('alert');
});

const drained = [
  ...begun,
  killed('03:04:00'),
  runs('03:04:03'),
  event('03:10:00', 'cell.draining', 'a', { actor: 'ann', message: 'is being forcibly drained: kernel' }),
  event('03:10:01', 'instance.retired', 'web/0', {
    cellId: 'a',
    cause: { code: 'drained-by-force', cellId: 'a' },
  }),
  runs('03:10:20', 'web/0', 'b'),
];

test.each(['03:10:05', '03:11:00'])(
  'at %s, picks a forced drain as the incident over a recovered crash',
  (time) => {
    const { page } = tell(drained, time);
    expect(page).toContain('Skep stopped web/0 at 03:10:01 on a: host a is being forcibly drained.');
    expect(page).toContain('ann started the drain at 03:10:00: a is being forcibly drained: kernel.');
    expect(page).toContain('web/0 recovered after 19 s');
  },
);

test("a drained host's page shows who drained it", () =>
  expect(tell(drained, '03:11:00', { question: { name: 'a', kind: 'cell' } }).page).toContain(
    'ann started the drain at 03:10:00',
  ));

test('prefers a current scheduling failure to an old crash', () => {
  const refused = event('03:10:00', 'instance.unplaced', 'web/0');
  expect(tell([...drained.slice(0, 4), refused], '03:10:01').incident).toEqual(refused);
});

test('reports the period lost in a restore as unknown', () => {
  const restored = event('03:12:00', 'backup.restored', 's', {
    cause: { code: 'restored', since: at('03:08:00') },
  });
  const story = tell([...begun, restored, killed('03:13:00')], '03:10:00');
  expect(story).toMatchObject({ verdict: 'unknown', states: [] });
  expect(story.page).toContain('The cluster was restored at 03:12:00, and events since 03:08:00 were lost.');
});

test('reports the downtime of a forced drain of two old instances, excluding later crashes', () => {
  const cause = { code: 'drained-by-force', cellId: 'a', isOld: true, indexes: [0, 1] };
  const stop = event('03:10:01', 'instance.retired', 'web', { cellId: 'a', count: 2, cause });
  const events = [
    ...begun,
    stop,
    runs('03:10:20'),
    runs('03:10:21', 'web/1'),
    killed('03:14:00'),
    runs('03:14:01'),
  ];
  const { page } = tell(events, '03:10:05');
  expect(page).toContain('web/1 recovered after 20 s');
  expect(page).not.toContain('restarted it');
  expect(tell(events, '03:10:45', { question: { name: 'a', kind: 'cell' } }).incident).toEqual(stop);
});

test('two crashes with a long run between them are not a loop', () => {
  const { page } = tell(
    [...begun, killed('03:00:00'), runs('03:00:01'), killed('03:12:00'), runs('03:12:02')],
    '03:12:00',
  );
  expect(page).toContain('Skep restarted it.\n  web/0 recovered after 2 s');
});

test('reports a task on a lost host as an incident', () => {
  const events = [
    event('03:00:00', 'task.started', 'job', { cellId: 'a' }),
    event('03:10:00', 'cell.lost', 'a', { cellId: 'a' }),
  ];
  const story = tell(events, '03:10:30', { question: { name: 'job' } });
  expect(story).toMatchObject({ verdict: 'trouble', states: [{ name: 'job', state: 'lost' }] });
});

test('reports a missing image as a failed start, not a crash', () => {
  const failed = event('03:10:00', 'instance.crashed', 'web/0', { cause: { code: 'image-not-found' } });
  expect(tell([...begun, failed], '03:10:00').summary[0]).toMatch(/^web\/0 failed to start/);
});

test('an instance that was removed while it was down stays on the page of its host', () => {
  const events = [...outage.slice(0, 5), event('03:20:00', 'lrp.removed', 'web')];
  expect(tell(events, '03:10:01', { question: { name: 'a' } }).page).toContain(
    'web/0 stayed down until it was removed',
  );
});

const lost = [
  ...begun,
  event('03:10:00', 'cell.lost', 'a', { cellId: 'a' }),
  event('03:10:00', 'instance.suspect', 'web/0', {
    cellId: 'a',
    cause: { code: 'cell-lost', volume: 'shop/data' },
  }),
];

test.each(['web', 'a'])(
  'the report for %s shows who took over the volume and what was lost, even hours later',
  (name) => {
    const takeover = (time: string, volume: string, actor: string) =>
      event(time, 'volume.takeover', volume, { actor, message: 'b took over. Later writes are missing' });
    const events = [
      ...lost,
      takeover('07:00:00', 'shop/data', 'ann'),
      takeover('07:00:01', 'blog/data', 'bob'),
      runs('07:00:15', 'web/0', 'b'),
      takeover('12:00:00', 'shop/data', 'bob'),
    ];
    const { page } = tell(events, '03:11:00', { question: { name } });
    expect(page).toContain(
      'ann replaced the data in volume shop/data at 07:00:00: b took over. Later writes are missing.',
    );
    expect(page).not.toContain('bob');
  },
);

test.each(['web', 'a'])(
  'the report for %s does not treat a replacement that crashes immediately as recovered',
  (name) => {
    const events = [...lost, runs('03:10:01', 'web/0', 'b'), { ...killed('03:10:02'), cellId: 'b' }];
    const pageOf = (all: typeof events) => tell(all, '03:10:00', { question: { name } }).page;
    expect(pageOf(events)).toContain('web/0 has not recovered since');
    expect(pageOf([...events, runs('03:12:00', 'web/0', 'b')])).toContain('web/0 recovered after 2 min');
  },
);
