/** Server responses about schedules, for terminal UI tests. */
import type { RunView, ScheduleView } from '../../../src/api/schedules/schedule-routes.ts';
import type { CellId, TaskGuid } from '../../../src/model/ids.ts';
import { scheduleSpecSchema } from '../../../src/model/schedule.ts';
import { clusterNow } from './tui-cluster.ts';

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

export const scheduleRows = [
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
