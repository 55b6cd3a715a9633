/**
 * Runs schedules of each kind across a daylight saving change in Berlin. Checks in the store that no slot gets two
 * tasks, and that each is recorded as run or missed. Slots are computed independently of `croner`.
 */
import { routes } from '../../src/api/endpoints.ts';
import { pause } from '../../src/base/clock.ts';
import { desiredLrpSpecSchema } from '../../src/model/desired-lrp.ts';
import type { ProcessGuid } from '../../src/model/ids.ts';
import type { Schedule } from '../../src/model/schedule.ts';
import { isOpenTask, neverBeganInside, type Task } from '../../src/model/task.ts';
import { operations } from '../../src/server/http/operations.ts';
import { scheduleKey } from '../../src/server/schedules/records.ts';
import { desiredKey, root } from '../../src/store/core/keys.ts';
import type { Client } from './client.ts';
import type { Cluster } from './cluster.ts';

const minuteMs = 60_000;
/** In spring 02:00 becomes 03:00, and in autumn 03:00 becomes 02:00. */
const [spring, autumn] = [Date.parse('2027-03-28T01:00Z'), Date.parse('2027-10-31T01:00Z')];

/** Starts at least a minute before the change. A longer simulation starts earlier, to cover the preceding hour. */
export const startOfSchedules = (seed: number, minutes: number): number =>
  (seed % 2 === 0 ? spring : autumn) - Math.max(1, Math.floor(minutes / 2)) * minuteMs;

const runner = 'runner' as ProcessGuid;
const size = { memoryMb: 16, diskMb: 10 };
const ofImage = (image: string) => ({ kind: 'image', task: { image, ...size } });
const everyMinute = { cron: '* * * * *', isSlot: () => true };

const plans = {
  // The service's command never exits, so the time limit stops it.
  like: { ...everyMinute, timeLimitMs: 20_000, job: { kind: 'like', service: runner, change: {} } },
  inside: { ...everyMinute, timeLimitMs: 20_000, job: { kind: 'in', service: runner, args: ['job'] } },
  hasty: { ...everyMinute, startWithinMs: 10_000, job: ofImage('long-job') },
  // 02:30 is skipped in spring, so the job runs at the DST change. It occurs twice in autumn, and only the first
  // counts.
  half: {
    cron: '30 2 * * *',
    isSlot: (at: number) => at === spring || at === autumn - 30 * minuteMs,
    job: ofImage('job'),
  },
  full: {
    cron: '0 2 * * *',
    isSlot: (at: number) => at === spring || at === autumn - 60 * minuteMs,
    job: ofImage('job'),
  },
};
type Name = keyof typeof plans;
const names = Object.keys(plans) as Name[];

function stored({ store }: Cluster, name: Name): Schedule | undefined {
  const record = store.get(scheduleKey(name));
  return record && (JSON.parse(record.value) as Schedule);
}

function slotsOf(name: Name, after: number, until: number): number[] {
  const slots: number[] = [];
  for (let at = (Math.floor(after / minuteMs) + 1) * minuteMs; at <= until; at += minuteMs) slots.push(at);
  return slots.filter(plans[name].isSlot);
}

const hasCaughtUp = (cluster: Cluster, name: Name, { doneUntil }: Schedule): boolean =>
  slotsOf(name, doneUntil, cluster.calmSince).length === 0;

/** Lists the schedule work that is still unfinished after the last fault. */
export function scheduleProblems(cluster: Cluster): string[] {
  return names.flatMap((name) => {
    const schedule = stored(cluster, name);
    if (schedule === undefined) return [];
    if (schedule.paused === undefined) return `schedule ${name} has a slot that is neither run nor missed`;
    return schedule.runs.some(({ result }) => result === undefined) ? `a run of ${name} has no result` : [];
  });
}

export class ScheduleWorkload {
  readonly #client: Client;
  readonly #doneUntil = new Map<Name, number>();
  /** The schedule and the slot of each task that was ever stored. */
  readonly #slots = new Map<string, string>();
  readonly #insideAttempts = new Set<string>();

  constructor(client: Client) {
    this.#client = client;
    client.cluster.store.subscribe(() => this.#check());
  }

  /** Creates missing schedules, and occasionally triggers a manual run. */
  async run(signal: AbortSignal): Promise<void> {
    const client = this.#client;
    const { cluster, rng } = client;
    while (await pause(cluster.world.clock, 3_000, signal)) {
      if (!cluster.checker.desired.has(desiredKey(runner))) {
        const body = desiredLrpSpecSchema.parse({ guid: runner, image: runner, instances: 2, ...size });
        client.call('run runner', (context, call) => operations.desireLrp(context, { body }, call));
      }
      for (const name of names) {
        const { isSlot: _isSlot, ...plan } = plans[name];
        const input = {
          params: { name },
          body: routes.setSchedule.body.parse({ ...plan, timeZone: 'Europe/Berlin' }),
        };
        if (stored(cluster, name) === undefined)
          client.call(`schedule add ${name}`, (context, call) =>
            operations.setSchedule(context, input, call),
          );
        else if (rng.next() < 0.01)
          client.call(`schedule run ${name}`, (context, call) =>
            operations.runSchedule(context, input, call),
          );
      }
    }
  }

  /** Pauses each schedule once it has handled all slots from the fault period, so that the cluster can settle. */
  mend(): void {
    const { cluster } = this.#client;
    for (const name of names) {
      const schedule = stored(cluster, name);
      if (schedule === undefined || schedule.paused !== undefined || !hasCaughtUp(cluster, name, schedule))
        continue;
      this.#client.call(`schedule pause ${name}`, (context, call) =>
        operations.pauseSchedule(context, { params: { name } }, call),
      );
    }
    const execs = cluster.hosts.flatMap(({ engine }) =>
      engine.calls.filter((one) => /^exec \S+ job$/.test(one)),
    );
    if (execs.length > this.#insideAttempts.size)
      cluster.fail(`${this.#insideAttempts.size} runs inside an instance started ${execs.length} commands`);
  }

  #check(): void {
    const { cluster } = this.#client;
    const tasks = cluster.store.list(`${root}task/`).map(({ value }) => JSON.parse(value) as Task);
    for (const { inside, attempt } of tasks) if (inside && attempt) this.#insideAttempts.add(attempt);
    for (const name of names) {
      const schedule = stored(cluster, name);
      if (schedule === undefined) continue;
      const own = tasks.filter((task) => task.schedule === name);
      if (own.filter(isOpenTask).length > 1) cluster.fail(`runs of ${name} overlap`);
      for (const task of own) this.#checkTask(name, schedule, task);
      this.#checkSlots(name, schedule);
    }
  }

  #checkTask(name: Name, { runs }: Schedule, record: Task): void {
    const { guid, createdAt } = record;
    const { fail } = this.#client.cluster;
    const run = runs.find(({ task }) => task === guid);
    if (run === undefined) return fail(`task ${guid} belongs to no run of ${name}`);
    const task = `${guid} ${createdAt}`;
    // Its slot is free for another task.
    if (neverBeganInside(record)) this.#slots.set(task, '');
    if (run.by !== undefined || this.#slots.has(task)) return;
    const slot = `${name} at ${new Date(run.at).toISOString()}`;
    if ([...this.#slots.values()].includes(slot)) fail(`${slot} runs twice`);
    if (run.at % minuteMs !== 0 || !plans[name].isSlot(run.at) || createdAt < run.at)
      fail(`${slot} is not due`);
    this.#slots.set(task, slot);
  }

  #checkSlots(name: Name, { doneUntil, runs }: Schedule): void {
    const { fail, world } = this.#client.cluster;
    const before = this.#doneUntil.get(name) ?? doneUntil;
    this.#doneUntil.set(name, doneUntil);
    if (doneUntil < before) fail(`schedule ${name} went back to slots that it has dealt with`);
    for (const slot of slotsOf(name, before, doneUntil)) {
      const records = runs.filter(
        ({ by, at, until = at }) => by === undefined && at <= slot && slot <= until,
      );
      const text = `slot ${new Date(slot).toISOString()} of ${name}`;
      if (records.length !== 1) fail(`${text} is recorded ${records.length} times`);
      world.log.add('schedules', `${text}: ${records[0]?.result ?? 'runs'}`);
    }
  }
}
