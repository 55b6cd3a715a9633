/** The pages of schedules in the whole UI. After a change: `npm run golden -- -u`, then read the difference. */
import { expect, test } from 'vitest';
import type { RunView, ScheduleView } from '../../src/api/schedules/schedule-routes.ts';
import type { CellId, TaskGuid } from '../../src/model/ids.ts';
import { scheduleSpecSchema } from '../../src/model/schedule.ts';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import { unicodeGlyphs } from '../../src/tui/core/screen/theme.ts';
import { roleTheme, screenText } from '../kit/tui/screen-text.ts';
import { driveTui } from '../kit/tui/tui-app.ts';
import { clusterNow } from '../kit/tui/tui-cluster.ts';

const dayMs = 86_400_000;
const night = Math.floor(clusterNow / dayMs) * dayMs + 90 * 60_000;

function run(name: string, daysAgo: number, state: NonNullable<RunView['result']>, reason?: string): RunView {
  const at = night - daysAgo * dayMs;
  const ran = {
    task: `${name}-${daysAgo}` as TaskGuid,
    cellId: 'host-a' as CellId,
    startedAt: at,
    endedAt: at + 94_000,
  };
  return { at, state, result: state, reason, hasLog: state !== 'missed', ...(state !== 'missed' && ran) };
}

const schedule = (
  name: string,
  job: object,
  runs: RunView[],
  more: Partial<ScheduleView> = {},
): ScheduleView => ({
  ...scheduleSpecSchema.parse({ cron: '30 2 * * *', timeZone: 'Europe/Berlin', timeLimitMs: 5_400_000, job }),
  name,
  changedAt: 0,
  changedBy: 'ann',
  doneUntil: night,
  next: [night + dayMs],
  runs,
  ...more,
});

const rows = [
  schedule(
    'report',
    { kind: 'like', service: 'shop_web', change: { action: { kind: 'run', args: ['rake', 'report'] } } },
    [run('report', 0, 'succeeded')],
  ),
  schedule('shop_db_dump', { kind: 'in', service: 'shop_db', args: ['pg_dump', '-f', '/dumps/shop.sql'] }, [
    run('dump', 0, 'failed', 'exit 1: No space left on device'),
    run('dump', 1, 'missed', 'shop_db has no ready instance'),
    run('dump', 2, 'succeeded'),
  ]),
  schedule('sync', { kind: 'image', task: { image: 'sync:2' } }, [], {
    paused: { at: 0, by: 'ann' },
    next: [],
  }),
];

function open(keys: string) {
  const app = driveTui({
    size: { columns: 80, rows: 24 },
    now: clusterNow,
    rows: () => [],
    home: (pages) => pages.list({ kind: 'lrps' }),
    data: (want) =>
      want.kind === 'poll'
        ? [{ kind: 'answer', value: want.route === 'getSchedule' ? rows[1] : { rows } }]
        : [],
  });
  app.type(':schedules');
  for (const key of `enter ${keys}`.trim().split(' ')) app.press(key);
  return app;
}

test.each([
  ['schedules', ''],
  ['schedule-runs', 'enter'],
])('%s', async (name, keys) => {
  const theme = roleTheme(unicodeGlyphs);
  await expect(screenText(open(keys).draw(theme), theme)).toMatchFileSnapshot(`screens/${name}-80x24.txt`);
});

test.each([
  ['r', 'runSchedule', 'shop_db_dump'],
  ['j p', 'pauseSchedule', 'report'],
  ['G u', 'resumeSchedule', 'sync'],
])('%s asks, and then calls %s', (keys, route, name) => {
  const changes = (typed: string) =>
    open(typed).effects.flatMap((one) =>
      'effect' in one && one.effect.do === 'call' && one.effect.changes ? one.effect : [],
    );
  expect(changes(keys)).toEqual([]);
  expect(changes(`${keys} tab enter`)).toMatchObject([{ route, input: { params: { name } } }]);
});

test.each([
  ['l', 'dump-0'],
  ['enter G l', 'dump-2'],
  ['enter j l', 'this run has no log'],
])('%s shows %s', (keys, words) => {
  expect(frameText(open(keys).draw())).toContain(words);
});
