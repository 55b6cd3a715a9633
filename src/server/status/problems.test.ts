/** Tests the problem list, PROBLEM lines and status line derived from records. */

import { describe, expect, test, vi } from 'vitest';
import {
  type ActualChange,
  buildActual,
  buildCell,
  buildDesired,
  buildDrained,
  buildTask,
  builtAt,
  type ClusterRecords,
} from '../../../test/kit/builders.ts';
import { contextAt } from '../../../test/kit/server-context.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { buildVolume, mountOf, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { listedMax } from '../../api/status/problem.ts';
import { type Status, statusSchema } from '../../api/status/status-shapes.ts';
import { defaults } from '../../model/defaults.ts';
import { hostProblemCodes } from '../../model/host-problem.ts';
import type { CellId } from '../../model/ids.ts';
import type { RosterMember } from '../../model/roster.ts';
import { leaderKey, routeKey } from '../../store/core/keys.ts';
import { status } from './status.ts';

const leader = { [leaderKey]: JSON.stringify({ v: 1, server: 'a', since: 0, raftTerm: 2 }) };
const minute = 60_000;

/** @param more parts of the server's context */
async function ask(records: ClusterRecords, more: object = {}, afterMs = 0): Promise<Status> {
  const replica = stateReplica({ cells: ['a'], ...records, raw: { ...leader, ...records.raw } });
  const context = contextAt(replica, builtAt + afterMs, { clusterId: 'c', version: '0', ...more });
  const call = { actor: '', signal: new AbortController().signal };
  return statusSchema.parse(await status(context, {}, call));
}

const signs = { ok: '+', warn: '!', bad: 'x' } as const;
const line = ({ verdict }: Status): string[] =>
  (verdict?.items ?? []).map(({ level, text }) => `${signs[level]} ${text}`);
const tabs = ({ verdict }: Status): string =>
  Object.values(verdict?.lists ?? {})
    .map((level) => signs[level])
    .join('');
const names = ({ problemList }: Status): string[] =>
  problemList.map(({ code, subject }) => `${code} ${subject}`.trim());

const running = { state: 'RUNNING', cellId: 'a', routable: true } as const;
const crashed = { state: 'CRASHED', crashCount: 3 } as const;
const suspect = { ...running, cellId: 'b', presence: 'SUSPECT' } as const;
const noPlace = { placementError: { message: 'memory', cells: 1, counts: {} } };
const lrps = (all: Readonly<Record<string, readonly ActualChange[]>>) => ({
  desired: Object.entries(all).map(([guid, { length }]) => buildDesired({ guid, instances: length })),
  actual: Object.entries(all).flatMap(([guid, records]) =>
    records.map((change, index) => buildActual({ guid, index, ...change })),
  ),
});
const roster = (cells: Readonly<Record<string, Partial<RosterMember>>>) => ({
  roster: {
    v: 1 as const,
    cells: Object.fromEntries(Object.entries(cells).map(([name, one]) => [name, { zone: 'z1', ...one }])),
  },
});
const lost = (ago = 0) => ({ lostAt: builtAt - ago });
const failed = (guid: string) =>
  buildTask({ guid, state: 'COMPLETED', failed: true, firstCompletedAt: builtAt - 7 });
const engineDown = (name: string) =>
  buildCell(name, { engine: { ok: false, name: 'docker', reason: 'refused' } });
const unhealthy = (...troubles: object[]) => ({ troubledHosts: () => [{ host: 'a', troubles }] });
const metrics = (disks: Readonly<Record<string, number>>, full: readonly string[] = []) => ({
  figures: {
    ofHost: (cellId: string) => ({ diskPercent: disks[cellId] }),
    nearlyFull: () => full.map((instanceGuid) => ({ cellId: 'a', instanceGuid })),
  },
});
const unreached = (askers?: string[]) => ({ dispatcher: { unreached: () => new Map([['a', askers]]) } });

test('a healthy cluster has no problems and a green status line', async () => {
  const well = await ask(lrps({ web: [running], db: [running] }));
  expect([well.problemList, well.problems, line(well), tabs(well)]).toEqual([
    [],
    [],
    ['+ all 2 services running'],
    '+++',
  ]);
});

const standby = { id: 'copy', kind: 'standby', cellId: 'a' as CellId, epoch: 1, at: builtAt } as const;
const away = { raw: volumeTexts(buildVolume('data', 'gone', { sets: [standby] })) };

type Case = readonly [name: string, ClusterRecords, context: object, first: string, said: string];

const cases: readonly Case[] = [
  ['cells.none', { cells: [] }, {}, 'x no hosts are connected', 'no hosts are connected'],
  ['engine.down a', { cells: [engineDown('a')] }, {}, 'x a engine down', 'a (refused)'],
  [
    'cell.lost b',
    roster({ b: lost(3 * minute), c: lost(2 * minute) }),
    {},
    'x 2 hosts down',
    '2 hosts are down: b for 3 min, c for 2 min. If b is permanently gone: skep host forget b',
  ],
  [
    'cell.lost b',
    lrps({ web: [suspect, suspect] }),
    {},
    'x b is down: web stopped',
    '2 instances on lost host b',
  ],
  [
    'cell.lost h2',
    roster({ h2: { ...lost(), awaitedSince: 0 }, h3: { ...lost(), awaitedSince: 0 } }),
    {},
    'x 2 hosts down',
    'not connected since the restore or recovery: h2, h3. Nothing is scheduled there',
  ],
  [
    'cell.lost b',
    roster(Object.fromEntries(['b', 'c', 'd'].map((name) => [name, { ...lost(0), awaitedSince: builtAt }]))),
    {},
    'x 3 hosts down',
    'after you run: skep brain confirm-loss',
  ],
  [
    'zone.lost z1',
    roster({ a: {}, b: lost(), c: lost(), d: lost() }),
    {},
    'x rescheduling paused for zone z1',
    '3 of 4 hosts in zone z1 went down at once (b, c, d): rescheduling is paused while Skep waits for them. If the hosts are permanently gone: skep brain confirm-loss',
  ],
  [
    'cell.draining a',
    { ...lrps({ web: [running, running, running] }), specs: [buildDrained('a')] },
    {},
    '! a is being drained',
    'being drained: a (3 left)',
  ],
  ['host.unreachable a', {}, unreached(), 'x a is unreachable', 'other hosts cannot reach a'],
  [
    'host.unreachable a',
    {},
    unreached(['c', 'b']),
    '! a is unreachable from b, c',
    'a is unreachable from b, c, so',
  ],
  [
    'instances.unplaced',
    { ...lrps({ web: [noPlace, noPlace] }), tasks: [buildTask(noPlace)] },
    {},
    'x web is down',
    '2 instances and 1 task cannot be scheduled, including web/0 (memory)',
  ],
  [
    'task.unplaced job',
    { tasks: [buildTask(noPlace)] },
    {},
    '! task job is unschedulable',
    '1 task cannot be scheduled',
  ],
  [
    'task.failed job',
    { tasks: [failed('job')] },
    {},
    'x task job failed',
    'task job failed: skep task logs job',
  ],
  ['instances.crashed', lrps({ web: [running, crashed] }), {}, '! web 1 of 2 ready', '1 instance crashed'],
  [
    'instance.stuck web:1',
    {
      desired: [buildDesired({ instances: 0 })],
      actual: [buildActual({ ...running, index: 1, retire: { reason: 'scaled', since: 1, overdueAt: 2 } })],
    },
    {},
    '! web/1 is stuck stopping',
    'instances that did not stop in time: web/1',
  ],
  [
    'record.corrupt /skep/v1/desired/x',
    { raw: { '/skep/v1/desired/x': '{' } },
    {},
    'x 1 record cannot be read',
    '1 record cannot be read, so',
  ],
  [
    'network.proxy a',
    {},
    unhealthy({ code: 'network.proxy' }),
    '! a has a network problem',
    'a: some routes',
  ],
  [
    'disk.readonly a:/var',
    {},
    unhealthy({ code: 'disk.readonly', path: '/var' }),
    'x a disk read-only',
    'a: the disk',
  ],
  ['memory.low a', {}, unhealthy({ code: 'memory.low', figure: 9 }), '! a is low on memory', 'a: only 9 MiB'],
  [
    'volume.home data',
    away,
    {},
    '! volume data is on gone, which is down',
    'volume data: its host gone is down; ',
  ],
  [
    'volume.takeover data',
    { ...away, ...lrps({ web: [noPlace] }), desired: [buildDesired({ mounts: [mountOf('data')] })] },
    {},
    'x volume data is on gone, which is down: a standby is ready',
    'skep volume takeover data',
  ],
  [
    'route.login a.test',
    {
      raw: {
        [routeKey('a.test')]: JSON.stringify({
          v: 1,
          host: 'a.test',
          targets: [{ guid: 'web', port: 80 }],
          forwardAuth: { guid: 'sso', port: 80 },
          at: 0,
          by: '',
        }),
      },
    },
    {},
    'x forward auth is down for a.test',
    'route a.test: all requests are denied: forward auth service sso does not exist',
  ],
  [
    'disk.usage a',
    {},
    metrics({ a: 98.2 }),
    'x a disk 98%',
    'a: the disk that stores its containers is 98% full',
  ],
];

describe.each(cases)('%s', (name, records, more, first, said) => {
  test(`appears in the list, the status line and one PROBLEM line: ${first}`, async () => {
    const answer = await ask(records, more);
    expect(names(answer)).toContain(name);
    expect(line(answer)).toContain(first);
    expect(answer.problems.filter((text) => text.includes(said))).toHaveLength(1);
    expect(answer.problemList?.filter(({ text, hint }) => text === '' || hint === '')).toEqual([]);
  });

  test('has the same name and start time a minute later on another server', async () => {
    const [now, later] = [await ask(records, more), await ask(records, { ...more, server: 'b' }, minute)];
    expect(names(later)).toEqual(names(now));
    expect(later.problemList?.map(({ since }) => since)).toEqual(now.problemList?.map(({ since }) => since));
  });
});

test.each([...hostProblemCodes, 'fan.off'])(
  'the status line is not green when there is a PROBLEM line: %s',
  async (code) => {
    const answer = await ask(lrps({ web: [running] }), unhealthy({ code }));
    expect(answer.problems).toHaveLength(1);
    expect(answer.verdict?.level).not.toBe('ok');
  },
);

test('does not suggest a volume takeover while its host reboots, unless the reboot is overdue', async () => {
  const specs = [buildDrained('gone', { upkeep: { kind: 'reboot', orderedAt: builtAt } })];
  const records = { ...away, specs, desired: [buildDesired({ mounts: [mountOf('data')] })] };
  const advice = async (afterMs: number) => (await ask(records, {}, afterMs)).problems.join('\n');
  expect(await advice(minute)).toContain(
    'volume data: its host gone is down; wait for the host to finish rebooting',
  );
  expect(await advice(minute)).not.toMatch(/--lost|takeover/);
  expect(await advice(16 * minute)).toContain('skep volume takeover data');
});

test('a problem keeps its name while it changes', async () => {
  const looping = [crashed, { ...running, crashCount: 3 }].map((record) => ask(lrps({ web: [record] })));
  for (const answer of await Promise.all(looping)) expect(names(answer)).toContain('lrp.unhealthy web');
  for (const records of [lrps({ web: [suspect] }), {}])
    expect(names(await ask({ ...records, ...roster({ b: lost() }) }))).toContain('cell.lost b');
  for (const figure of [200, 0])
    expect(names(await ask({}, unhealthy({ code: 'disk.full', path: '/x', figure })))).toEqual([
      'disk.full a:/x',
    ]);
});

test('takes the start time from the records, and omits it if unknown', async () => {
  const all = lrps({ gone: [suspect], big: [{ ...noPlace, since: 5 }], loop: [crashed] });
  const { problemList } = await ask({ ...all, ...roster({ b: lost(9) }), specs: [] }, {}, minute);
  const starts = problemList.flatMap(({ code, subject, since }) =>
    code === 'lrp.unhealthy' ? [[subject, since]] : [],
  );
  expect(Object.fromEntries(starts)).toEqual({ gone: builtAt - 9, big: 5, loop: undefined });
});

test('lost hosts and failed tasks include a start time', async () => {
  const { verdict } = await ask({ ...roster({ b: lost(2), c: lost(1) }), tasks: [failed('backup')] });
  expect(verdict?.items).toEqual([
    { level: 'bad', text: '2 hosts down', list: 'cells', since: builtAt - 2 },
    { level: 'bad', text: 'task backup failed', list: 'tasks', since: builtAt - 7 },
  ]);
});

test('the status line lists the worst problems first', async () => {
  const records = { ...lrps({ shop: [running, crashed], mailer: [crashed] }), ...roster({ e: lost() }) };
  const more = { ...metrics({ a: 98.2 }), ...unhealthy({ code: 'disk.full', path: '/x' }) };
  const answer = await ask({ ...records, tasks: [failed('backup')] }, more);
  expect([...line(answer), tabs(answer)]).toEqual([
    'x mailer is down',
    'x e down',
    'x a disk full',
    'x task backup failed',
    '! shop 1 of 2 ready',
    'xxx',
  ]);
});

test('the status line shows a count for several problems of one kind', async () => {
  const weak = (instanceGuid: string, cellId: string) => [
    { ...running, instanceGuid },
    { ...running, cellId },
    crashed,
  ];
  const records = {
    ...lrps({ p: [crashed], q: [crashed], r: weak('i1', 'a'), s: weak('i2', 'b') }),
    ...roster({ e: lost(), f: lost() }),
    cells: [engineDown('a'), engineDown('b')],
    specs: [buildDrained('a'), buildDrained('b')],
    tasks: [failed('t'), failed('u'), ...['v', 'w'].map((guid) => buildTask({ guid, ...noPlace }))],
  };
  expect(line(await ask(records, metrics({}, ['i1', 'i2'])))).toEqual([
    'x 2 services down',
    'x 2 hosts down',
    'x 2 engines down',
    'x 2 tasks failed',
    '! 2 services need attention',
    '! 2 services are nearly out of memory',
    '! 2 tasks cannot be scheduled',
  ]);
});

test('the notes name problems that the status line only counts and no PROBLEM line covers', async () => {
  const shaken = [{ ...running, crashCount: 1, since: builtAt }];
  const [one, two] = [await ask(lrps({ p: shaken })), await ask(lrps({ p: shaken, q: shaken }))];
  expect([line(one), one.notes]).toEqual([['! p needs attention'], []]);
  expect([line(two), two.problems]).toEqual([['! 2 services need attention'], []]);
  expect(two.notes).toEqual([expect.stringMatching(/^p .*why p$/), expect.stringMatching(/^q .*why q$/)]);
});

test('a nearly full disk appears only in the status line', async () => {
  const answer = await ask({ cells: ['c', 'd'] }, metrics({ c: 85, d: 84 }));
  expect([line(answer), tabs(answer), answer.problems]).toEqual([['! c disk 85%'], '+!+', []]);
});

test('lists a service that stays down before a lost host', async () => {
  const records = { ...lrps({ web: [{ state: 'CLAIMED', cellId: 'a' }] }), ...roster({ b: lost() }) };
  const answer = await ask(records, {}, defaults.startLateMs);
  expect(line(answer)).toEqual(['x web is down', 'x b down']);
  expect(answer.problems).toContain('web is down (no ready instances): skep why web');
});

test('a failed task whose log was read leaves the status line, but still flags the task list', async () => {
  const { verdict } = await ask({ tasks: [{ ...failed('job'), seenAt: builtAt }] });
  expect([verdict?.level, verdict?.lists.tasks]).toEqual(['ok', 'bad']);
});

test('the problem list contains no environment values', async () => {
  const env = [{ name: 'PASSWORD', value: 'hunter2' }];
  const actual = [buildActual({ ...crashed, crashReason: 'wrong password hunter2' })];
  const tasks = [{ ...failed('job'), failureReason: 'wrong password hunter2' }];
  const answer = await ask({ desired: [buildDesired({ env })], actual, tasks });
  expect(names(answer)).toEqual(['instances.crashed', 'lrp.unhealthy web', 'task.failed job']);
  expect(JSON.stringify(answer)).not.toContain('hunter2');
});

test('counts unhealthy LRPs beyond the list limit without extra reads', async () => {
  const reads: number[] = [];
  for (const count of [150, 600]) {
    const all = lrps(Object.fromEntries(Array.from({ length: count }, (_, at) => [`w${at}`, [noPlace]])));
    const replica = stateReplica({ ...all, cells: ['a'], raw: leader });
    const read = vi.spyOn(replica.state.actual, 'get');
    const answer = await ask({}, { replica });
    reads.push(read.mock.calls.length);
    const down = answer.problemList?.filter(({ code }) => code === 'lrp.unhealthy');
    expect(down).toHaveLength(listedMax + 1);
    expect(down?.at(-1)).toMatchObject({ subject: '*:error', count: count - listedMax });
    expect([line(answer), answer.problems.length]).toEqual([[`x ${count} services down`], 2]);
  }
  expect(reads[1]).toBe(reads[0]);
});
