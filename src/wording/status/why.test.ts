import { describe, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildTask } from '../../../test/kit/builders.ts';
import { inSpans } from '../../../test/kit/in-spans.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { checkSchema } from '../../model/check.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { rosterSchema } from '../../model/roster.ts';
import { noAddressLeft, type Service, servicePlaces } from '../../model/service.ts';
import type { Task } from '../../model/task.ts';
import * as asked from './why.ts';
import { explainInstance as explainOne } from './why-instance.ts';

const now = 1_700_000_100_000;

const explain = (state: asked.WhyState, question: asked.WhyQuestion) =>
  inSpans(asked.explain(state, question), now);
const explainInstance = (...question: Parameters<typeof explainOne>) => inSpans(explainOne(...question), now);
const ago = (seconds: number): number => now - seconds * 1_000;

function stateOf(parts: {
  desired?: DesiredLrp;
  actuals?: ActualLrp[];
  task?: Task;
  cells?: string[];
  leaderless?: boolean;
  events?: string[];
}): asked.WhyState {
  const { desired, actuals = [], task, cells = ['a', 'b'], leaderless = false, events = [] } = parts;
  const slots = new Map<number, { ordinary?: { value: ActualLrp }; suspect?: { value: ActualLrp } }>();
  for (const value of actuals) {
    const slot = value.presence === 'SUSPECT' ? 'suspect' : 'ordinary';
    slots.set(value.index, { ...slots.get(value.index), [slot]: { value } });
  }
  return {
    desired: new Map(desired ? [[desired.guid, { value: desired }]] : []),
    actual: new Map(actuals[0] ? [[actuals[0].guid, slots]] : []),
    definitions: new Map(),
    tasks: new Map(task ? [[task.guid, { value: task }]] : []),
    cells: new Map(cells.map((id) => [id as CellId, { value: buildCell(id) }])),
    leader: leaderless ? undefined : {},
    events: new Map(
      events.map((subject, i) => [
        `${i}`,
        { v: 1, type: 'lrp.changed', at: ago(60), subject, message: `event ${i}` },
      ]),
    ),
  };
}

const summaryOf = (lrp: ActualLrp, state: object = {}) =>
  explain(stateOf({ desired: buildDesired(), actuals: [lrp], ...state }), { guid: 'web', index: 0, now });

test("during an update, reports each instance's own health checks and the update's progress", () => {
  const [old, fresh] = [80, 81].map((port) =>
    buildDesired({ checks: [checkSchema.parse({ kind: 'tcp', port })] }),
  );
  const starting = { state: 'CLAIMED', cellId: 'a', since: ago(3) } as const;
  const actuals = [buildActual(starting), buildActual({ ...starting, index: 1, definition: 2 })];
  const state = {
    ...stateOf({ desired: { ...fresh!, generation: 2, instances: 2 }, actuals }),
    definitions: new Map([[old!.guid, new Map([[1, { value: old! }]])]]),
  };
  const counts = { id: 'r', by: 'ann', at: 0, atOnce: 1, done: 0, of: 2, skipped: 0, turns: [1] };
  const rollout = { ...counts, kind: 'update', phase: 'replacing', from: 1, to: 2 };
  const why = explain(state, { guid: 'web', now, rollout });
  expect(why?.instances.map(({ summary }) => /tcp:\d+/.exec(summary)?.[0])).toEqual(['tcp:80', 'tcp:81']);
  expect(why?.head).toBe(
    '0 of 2 ready; the update to version 2 is in progress: 0 of 2 instances replaced. To follow its progress: skep update --watch web',
  );
});

describe('explaining an instance', () => {
  test('lists hosts where its LRP keeps crashing as a last resort', () => {
    const crashes = [1, 2, 3, 4, 5].map((seconds) => ({ cellId: 'a' as CellId, at: ago(seconds) }));
    const waiting = buildActual({ since: ago(2), crashes, crashCount: 5, crashReason: 'exited with 1' });
    expect(summaryOf(waiting)?.summary).toMatch(
      /these hosts are used only as a last resort, because the service crashed there in the last five minutes: a \(5\)$/,
    );
    expect(summaryOf({ ...waiting, crashes: crashes.slice(1) })?.summary).not.toMatch('no other takes it');
  });
  test.each<[string, ActualLrp, object, string]>([
    [
      'explains a running instance',
      buildActual({ state: 'RUNNING', cellId: 'a', since: ago(90), routable: true }),
      {},
      'has been running on a for 1 min',
    ],
    [
      'explains a running instance that is not ready',
      buildActual({
        state: 'RUNNING',
        cellId: 'a',
        since: ago(5),
        routable: false,
        checkOutput: 'connection refused',
      }),
      {},
      'has been running on a for 5 s, but is not ready: connection refused',
    ],
    [
      'explains an instance that crashed earlier',
      buildActual({
        state: 'RUNNING',
        cellId: 'a',
        since: ago(5),
        routable: true,
        crashCount: 2,
        crashReason: 'out of memory',
      }),
      {},
      'has been running on a for 5 s; it previously crashed 2 times, last error: out of memory',
    ],
    [
      'explains an instance on a missing cell',
      buildActual({ state: 'RUNNING', cellId: 'z', since: ago(5), routable: true }),
      {},
      'has been running on z for 5 s, but the host is not responding',
    ],
    [
      'explains a starting instance',
      buildActual({ state: 'CLAIMED', cellId: 'a', since: ago(5) }),
      {},
      'has been starting on a for 5 s (its image is being pulled, or its container is being created)',
    ],
    [
      'explains a pending instance',
      buildActual({ since: ago(2) }),
      {},
      'has been waiting to be scheduled for 2 s',
    ],
    [
      'explains a pending instance when there is no leader',
      buildActual({ since: ago(2) }),
      { leaderless: true },
      'has been waiting to be scheduled for 2 s; the cluster has no leader, so nothing can be scheduled',
    ],
    [
      'explains an unschedulable instance',
      buildActual({
        since: ago(2),
        placementError: {
          message: 'insufficient resources: memory',
          cells: 3,
          counts: { memory: 3 },
          nearest: { cellId: 'b' as CellId, lacks: '64 MiB of memory' },
        },
      }),
      {},
      'has been unschedulable for 2 s: insufficient resources: memory (3 hosts checked, ruled out by memory: 3); the closest match is b, which lacks 64 MiB of memory',
    ],
    [
      'explains a pending instance when there are no cells',
      buildActual({ since: ago(2), placementError: { message: 'no cells', cells: 0, counts: {} } }),
      {},
      'has been unschedulable for 2 s: no cells (no hosts are connected)',
    ],
    [
      'explains an instance in crash backoff',
      buildActual({ state: 'CRASHED', since: ago(10), crashCount: 3, crashReason: 'exited with status 1' }),
      {},
      'crashed 3 times, last error: exited with status 1; retrying in 20 s',
    ],
    [
      'explains a crashed instance that will not be restarted',
      buildActual({ state: 'CRASHED', since: ago(10), crashCount: 200, crashReason: 'exited with status 1' }),
      {},
      'crashed 200 times, last error: exited with status 1; it will not be restarted',
    ],
    [
      'explains a stopping instance',
      buildActual({ state: 'RUNNING', cellId: 'a', retire: { reason: 'scaled down', since: ago(3) } }),
      {},
      'has been stopping on a for 3 s: scaled down',
    ],
  ])('%s', (_name, lrp, state, summary) => {
    expect(summaryOf(lrp, state)?.summary).toBe(summary);
  });

  test('on a lost cell is explained together with its replacement', () => {
    const suspect = buildActual({ state: 'RUNNING', cellId: 'z', presence: 'SUSPECT', updatedAt: ago(7) });
    const ordinary = buildActual({ state: 'CLAIMED', cellId: 'a', since: ago(1) });
    const why = explain(stateOf({ desired: buildDesired(), actuals: [ordinary, suspect] }), {
      guid: 'web',
      now,
    });
    expect(why?.instances[1]?.summary).toContain(
      'may be down: its host z has been unreachable for 7 s; its replacement has been starting on a for 1 s',
    );
  });
});

describe('crash hints', () => {
  const crashed = (crashReason: string) =>
    summaryOf(buildActual({ state: 'CRASHED', since: ago(10), crashCount: 3, crashReason }))?.instances[0]
      ?.hint;
  test.each([
    [
      'failed to create container: cannot pull image a/b:1: no such host',
      /can reach the registry.*skep update web/,
    ],
    [
      'failed to run container: cannot start container 1f: the command cannot be run in this image: x',
      /a command/,
    ],
    ['failed to run container: no space left on device', /fix the reported error/],
    ['Exited with status 0', /run it as a task \(skep task run\)/],
    [
      'Exited with status 137 (out of memory)',
      /raise the limit: skep update web -m SIZE\. .*skep logs web\/0 --previous/,
    ],
    ['Exited with status 137', /OOM killer.*skep update web -m SIZE/],
    ['Exited with status 3; last output: bad', /^view the crash logs: skep logs web\/0 --previous$/],
  ])('%s', (reason, hint) => expect(crashed(reason)).toMatch(hint));
  test.each([
    ['image-unreachable', /can reach the registry/],
    ['image-not-found', /an image that exists: skep update web/],
    ['image-login', /skep registry login/],
    ['command', /a command/],
    ['start-timeout', /increase start_period/],
    ['port-taken', /fix the reported error/],
    ['out-of-memory', /skep update web -m SIZE/],
    ['a-code-of-a-later-release', /^view the crash logs/],
  ])('uses the structured cause instead of the reason text: %s', (code, hint) => {
    const crash = { crashCount: 3, crashReason: 'Exited with status 0', crashCause: { code } };
    const lrp = buildActual({ state: 'CRASHED', since: ago(10), ...crash });
    expect(summaryOf(lrp)?.instances[0]?.hint).toMatch(hint);
  });
  test.each([
    [
      [{ kind: 'http', port: 80, path: '/up' }],
      60_000,
      'it has not passed http:80/up yet; it is treated as crashed if it is not healthy within 1 min of starting',
    ],
    [
      [
        { kind: 'tcp', port: 80 },
        { kind: 'command', args: ['test', '-f', '/x'] },
      ],
      0,
      'it has not passed tcp:80, cmd:test -f (hidden) yet',
    ],
    [[{ kind: 'command', args: ['a'.repeat(500)] }], 0, `it has not passed cmd:${'a'.repeat(195)}… yet`],
  ])('a starting instance lists the checks it must pass: %j', (checks, startTimeoutMs, said) => {
    const desired = buildDesired({ checks, startTimeoutMs } as never);
    const starting = buildActual({ state: 'CLAIMED', cellId: 'a', since: ago(5) });
    const told = explain(stateOf({ desired, actuals: [starting] }), { guid: 'web', index: 0, now });
    expect(told?.summary).toBe(`has been starting on a for 5 s (its image is being pulled, or ${said})`);
  });
  test('suggests following the logs of a starting instance', () => {
    const starting = buildActual({ state: 'CLAIMED', cellId: 'a', since: ago(5) });
    expect(summaryOf(starting)?.instances[0]?.hint).toBe('follow its logs: skep logs -f web/0');
  });
});

describe('explaining an LRP', () => {
  const running = (index: number) =>
    buildActual({ index, state: 'RUNNING', cellId: 'a', routable: true, since: ago(5) });
  const summary = (desired: DesiredLrp | undefined, actuals: ActualLrp[]) =>
    explain(stateOf({ ...(desired ? { desired } : {}), actuals }), { guid: 'web', now })?.summary;

  test('reports how many instances are running, and the first problem among the rest', () => {
    expect(summary(buildDesired({ instances: 2 }), [running(0), running(1)])).toBe(
      'all 2 instances are running',
    );
    expect(summary(buildDesired(), [running(0)])).toBe('its only instance is running');
    const crashing = { crashCount: 3, crashReason: 'Exited with status 1', since: ago(20) };
    const loops = [running(0), { ...running(1), ...crashing }, { ...running(2), ...crashing, crashCount: 2 }];
    expect(summary(buildDesired({ instances: 3 }), loops)).toBe(
      '3 are running, but 2 keep crashing (web/1 3 times, last error: Exited with status 1)',
    );
    expect(summary(buildDesired(), [{ ...running(0), ...crashing }])).toMatch(
      /is running, but keeps crashing/,
    );
    expect(summary(buildDesired(), [{ ...running(0), ...crashing, since: ago(301) }])).toBe(
      'its only instance is running',
    );
    expect(
      summary(buildDesired({ instances: 2 }), [running(0), buildActual({ index: 1, since: ago(2) })]),
    ).toBe('1 of 2 ready; web/1 has been waiting to be scheduled for 2 s');
    expect(summary(buildDesired({ instances: 2 }), [running(0)])).toContain(
      'the scheduler has not created the remaining instances yet',
    );
    expect(summary(buildDesired({ instances: 2 }), [])).toContain(
      'the scheduler has not created the instances yet',
    );
    expect(summary(buildDesired({ instances: 0 }), [])).toBe(
      'the service is scaled to 0, so nothing is running',
    );
    expect(summary(buildDesired({ removedAt: 1 }), [running(0)])).toBe(
      'the service was removed; instances still stopping: 1',
    );
  });

  test('an index out of range is refused', () => {
    const ask = () => explain(stateOf({ desired: buildDesired() }), { guid: 'web', index: 4, now });
    expect(ask).toThrow('valid indexes: 0');
  });

  test('is explained from the event log once removed, and not at all if unknown', () => {
    const state = stateOf({ events: ['web', 'web/0', 'webs'] });
    const why = explain(state, { guid: 'web', now });
    expect(why?.summary).toBe('"web" no longer exists. Last event, 1 min ago: event 1');
    expect(why?.events).toHaveLength(2);
    expect(explain(state, { guid: 'nope', now })).toBeUndefined();
  });
});

describe('explaining a task', () => {
  test.each<[string, Task, string]>([
    ['waits', buildTask({ createdAt: ago(3) }), 'has been waiting to be scheduled for 3 s'],
    [
      'was rejected',
      buildTask({ createdAt: ago(3), rejectionCount: 1, rejectionReason: 'no such image' }),
      'has been waiting to be scheduled for 3 s; 1 of 3 start attempts failed, last error: no such image',
    ],
    [
      'is assigned',
      buildTask({ createdAt: ago(3), cellId: 'a' }),
      'is assigned to a, which has not started it yet (waiting for 3 s)',
    ],
    [
      'runs',
      buildTask({ state: 'RUNNING', cellId: 'a', startedAt: ago(4) }),
      'has been running on a for 4 s',
    ],
    [
      'runs on a lost cell',
      buildTask({ state: 'RUNNING', cellId: 'z', startedAt: ago(4) }),
      'has been running on z for 4 s, but the host is not responding',
    ],
    [
      'is done',
      buildTask({ state: 'COMPLETED', cellId: 'a', firstCompletedAt: ago(9) }),
      'completed on a 9 s ago',
    ],
    [
      'failed',
      buildTask({
        state: 'COMPLETED',
        cellId: 'a',
        firstCompletedAt: ago(9),
        failed: true,
        failureReason: 'exited with status 3',
      }),
      'failed on a 9 s ago: exited with status 3',
    ],
  ])('summarises a task that %s', (_name, task, summary) => {
    expect(explain(stateOf({ task }), { guid: 'job', now })).toMatchObject({ summary, task: { summary } });
  });
});

test.each([
  ['exited', 'view its logs: skep task logs job'],
  ['image-not-found', undefined],
])('a task that failed with %s points to a log only if it ran', (code, hint) => {
  const failed = { failed: true, failureReason: 'x', crashCause: { code } };
  const task = buildTask({ guid: 'job', state: 'COMPLETED', attempt: 'a1', ...failed });
  expect(explain(stateOf({ task }), { guid: 'job', now })?.task?.hint).toBe(hint);
});

describe('an instance that waits for another', () => {
  const leaving = (presence: 'SUSPECT' | 'EVACUATING', cellId: string) =>
    buildActual({ state: 'RUNNING', cellId, since: ago(9), updatedAt: ago(5), presence });
  test("reports its replacement's status while evacuating", () => {
    const { summary } = explainInstance(
      { cells: new Map(), leader: {} },
      leaving('EVACUATING', 'a'),
      buildActual({ state: 'CLAIMED', cellId: 'b', since: ago(2) }),
      now,
    );
    expect(summary).toContain(
      'keeps running on a until its replacement is ready; its replacement has been starting on b',
    );
  });
  test('reports a mass host failure and how to confirm it', () => {
    const lost = { zone: 'z1', lostAt: now };
    const value = rosterSchema.parse({ v: 1, cells: { a: lost, b: lost, c: lost } });
    const told = explainInstance(
      { cells: new Map(), leader: {}, roster: { value } },
      leaving('SUSPECT', 'a'),
      undefined,
      now,
    );
    expect(told.summary).toBe(
      'may be down: its host a has been unreachable for 5 s. 3 of 3 hosts in zone z1 went down at once, so rescheduling is paused',
    );
    expect(told.hint).toContain('skep brain confirm-loss');
  });
  test('reports when its cell is late stopping it', () => {
    const retire = { reason: 'scaled to 0', since: ago(700), overdueAt: now };
    const lrp = buildActual({ state: 'RUNNING', cellId: 'a', retire });
    const told = explainInstance({ cells: new Map(), leader: {} }, lrp, undefined, now);
    expect(told).toMatchObject({
      summary: expect.stringContaining('the host did not stop the container in time'),
      hint: expect.stringContaining('on a'),
    });
  });
});

test('reports when no service address is left', () => {
  const lrp = buildDesired({ ports: [80], instances: 1 });
  const running = buildActual({ state: 'RUNNING', cellId: 'a', routable: true });
  const taken = (count: number): asked.WhyState['services'] => {
    const instances = Array.from({ length: count - 1 }, () => '198.19.1.1');
    const value: Service = { v: 1, guid: 'greedy' as ProcessGuid, address: '198.19.1.0', instances };
    return new Map([[value.guid, { value }]]);
  };
  const summary = (services: asked.WhyState['services']) =>
    explain({ ...stateOf({ desired: lrp, actuals: [running] }), services }, { guid: 'web', now })?.summary;
  expect(summary(taken(servicePlaces - 1))).toBe('its only instance is running');
  expect(summary(taken(servicePlaces))).toBe(`its only instance is running; it ${noAddressLeft}`);
});
