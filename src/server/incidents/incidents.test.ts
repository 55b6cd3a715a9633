/** Tests how records become incidents: what is sent, grouped under one cause or suppressed. */
import { describe, expect, test } from 'vitest';
import {
  crashedOn,
  event,
  joined,
  look,
  lookAt,
  lostHosts,
  lrp,
  raw,
  refused,
  route,
  running,
  type Surroundings,
  update,
} from '../../../test/kit/alerts/unhealthy-cluster.ts';
import {
  buildCell,
  buildDrained,
  buildTask,
  builtAt,
  type ClusterRecords,
} from '../../../test/kit/builders.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { buildVolume, mountOf, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { type Draft, problem } from '../../api/status/problem.ts';
import type { ProblemCode } from '../../api/status/problem-codes.ts';
import { intBetween, seededRng } from '../../base/core/rng.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { volumeBackupSchema } from '../../model/volume-backup.ts';
import { applicationKey, serverKey } from '../../store/core/keys.ts';
import { mayLast } from './incidents.ts';

const minute = 60_000;
const [a, b] = ['a', 'b'] as [CellId, CellId];
const claimed = { state: 'CLAIMED', cellId: 'a' } as const;
const suspect = { ...running, cellId: 'b', presence: 'SUSPECT' } as const;
const noRoom = refused({ code: 'no-room' });
const back = { back: { at: builtAt, problem: { code: 'crashed', index: 0, text: 'web/0 crashed' } } };
const failedTask = (change = {}) => ({
  tasks: [buildTask({ state: 'COMPLETED', failed: true, firstCompletedAt: builtAt, ...change })],
});
const volume = (...of: Parameters<typeof buildVolume>) => ({ raw: volumeTexts(buildVolume(...of)) });
const found = (...all: (readonly [ProblemCode, string, Partial<Draft>?])[]): Surroundings => {
  const problems = () =>
    all.map(([code, subject, more]) =>
      problem(code, { subject, short: code, text: code, hint: 'look', ...more }),
    );
  return { context: { monitor: { problems } } };
};
const engineDown = { cells: [buildCell('a', { engine: { ok: false, name: 'docker' } })] };
const keys = (...of: Parameters<typeof look>) => look(...of).incidents.map(({ key }) => key);

function firstUp(state: string, endedAt?: number): ClusterRecords {
  const steps = [{ kind: 'service', name: 'web', action: 'create', state, since: builtAt }];
  return raw(applicationKey('shop'), {
    name: 'shop',
    history: [{ number: 1, at: builtAt, by: 'ann', message: '', changes: [] }],
    services: [{ name: 'web', guid: 'shop_web', needs: [] }],
    routes: [],
    secrets: [],
    filled: {},
    middlewares: [],
    apply: { id: 'x', kind: 'up', at: builtAt, by: 'ann', steps, endedAt },
  });
}

describe('problems with one cause form one incident', () => {
  test("a lost host's incident lists its services, volumes, server and routes", () => {
    const standby = { id: 'copy', kind: 'standby', cellId: a, epoch: 1, at: builtAt } as const;
    const waits = refused({ code: 'volume-home', cellId: b });
    const { incidents } = look(
      [
        lostHosts(['b']),
        lrp('shop_db', [[suspect, waits]], { mounts: [mountOf('data')] }),
        volume('shop/data', 'b', { sets: [standby] }),
        route('shop.test', 'shop_db'),
        ...['blog_web', 'wiki_web'].map((guid) => lrp(guid, [running])),
        event({ type: 'instance.suspect', at: builtAt, subject: 'blog_web/0', cellId: 'b' }),
        lrp('copy_web', [running], { rehearsal: { id: 'copy', of: 'blog_web' as ProcessGuid } }),
        event({ type: 'instance.suspect', at: builtAt, subject: 'copy_web/0', cellId: 'b' }),
        event({ type: 'instance.suspect', at: builtAt - minute, subject: 'wiki_web/0', cellId: 'b' }),
      ],
      { ...found(['route.errors', 'shop.test']), servers: { a: 'leader', b: 'unknown', c: 'follower' } },
    );
    expect(incidents).toMatchObject([
      {
        key: 'cell.lost b',
        severity: 'error',
        applications: ['blog', 'shop'],
        afterMs: 20_000,
        since: builtAt,
      },
    ]);
    expect(incidents[0]?.text).toContain('A replacement cannot start without volume shop/data');
    expect(incidents[0]?.hint).toMatch(/^for volume shop\/data: .*skep volume takeover/);
    expect(incidents[0]?.affected).toEqual([
      'shop_db is down',
      expect.stringMatching(/^volume shop\/data can fail over: .*skep volume takeover/),
      'volume shop/data is on b, which is down',
      'server b is not responding',
      'route shop.test has no instances',
      'blog_web was running there, and is ready again',
    ]);
    expect(incidents[0]?.outages?.toSorted()).toEqual(['lrp.unhealthy shop_db', 'volume.takeover shop/data']);
    expect(incidents[0]?.covers).toEqual(
      expect.arrayContaining(['lrp.unhealthy shop_db', 'server.silent b', 'route.errors shop.test']),
    );
  });

  test.each<readonly [string, ClusterRecords[], Surroundings, string[]]>([
    ['a lost zone', [lostHosts(['b', 'c', 'd'], ['a']), lrp('web', [suspect])], {}, ['zone.lost z1']],
    [
      'a dead engine',
      [engineDown, lrp('web', [refused({ code: 'no-usable-cell' })])],
      {},
      ['engine.down a outage'],
    ],
    [
      'a full disk',
      [engineDown, lrp('web', [crashedOn('a')])],
      found(['disk.full', 'a:/var'], ['disk.usage', 'a'], ['disk.filling', 'a'], ['log.lost', 'a:/log']),
      ['disk.full a:/var outage'],
    ],
    [
      'a service that is down',
      [lrp('web', [noRoom]), route('a.test', 'web')],
      found(['route.errors', 'a.test']),
      ['lrp.unhealthy web'],
    ],
    ['a loss of quorum', [], { servers: { a: 'follower', b: 'unknown', c: 'unknown' } }, ['quorum.lost']],
    [
      'a failed job',
      [failedTask()],
      found(['record.corrupt', 'n', { concerns: { task: 'job' } }]),
      ['record.corrupt n'],
    ],
    [
      'a job whose service is gone',
      [],
      found(['schedule.failed', 'night'], ['schedule.blocked', 'night'], ['schedule.blocked', 'noon']),
      ['schedule.blocked noon', 'schedule.failed night'],
    ],
    [
      'an unrelated crash is not grouped with a lost host',
      [lostHosts(['b']), lrp('web', [suspect, crashedOn('a')])],
      {},
      ['cell.lost b', 'lrp.unhealthy web'],
    ],
    [
      "a crash is not grouped with another host's full disk",
      [lrp('web', [crashedOn('a')])],
      found(['disk.full', 'b:/var']),
      ['disk.full b:/var', 'lrp.unhealthy web'],
    ],
    [
      'errors are not grouped with a single missing instance',
      [lrp('web', [running, noRoom]), route('a.test', 'web')],
      found(['route.errors', 'a.test']),
      ['lrp.unhealthy web', 'route.errors a.test'],
    ],
  ])('%s', (_name, parts, around, wanted) => expect(keys(parts, around).sort()).toEqual(wanted));

  test('a rollback reports that volume data was not rolled back, with no later repeat', () => {
    const writers = [{ lrp: 'web', lrpEpoch: 'epoch', definition: 2, update: 'u1' }];
    const changed = [update('web', back), volume('data', 'a', { writers })];
    expect(keys([lrp('web', [running]), ...changed], { afterMs: 120 * minute })).toEqual([]);
    const { incidents } = look([lrp('web', [claimed]), ...changed]);
    expect(incidents).toMatchObject([
      { key: `update.failed web ${builtAt}`, isEvent: true, covers: ['volume.changed data'] },
    ]);
    expect(incidents[0]?.text).toMatch(/web\/0 crashed.*volume data: .* which was not rolled back/);
  });
});

const expected: (readonly [string, ClusterRecords[], minutes: number, key: string, Surroundings?])[] = [
  ['a drain', [lrp('web', [running]), { specs: [buildDrained('a')] }], 30, 'cell.draining a'],
  ['a first pull', [lrp('web', [claimed])], 15, 'lrp.unhealthy web'],
  ['a scale', [lrp('web', [running, claimed])], 15, 'lrp.unhealthy web'],
  ['a slow start', [lrp('web', [{ ...running, routable: false }])], 3, 'lrp.unhealthy web'],
  ['an update that stops first', [lrp('web', [noRoom]), update('web')], 15, 'lrp.unhealthy web'],
  ['the first up', [lrp('shop_web', [crashedOn('a')]), firstUp('going')], 15, 'lrp.unhealthy shop_web'],
  ["a volume's pause", [lrp('web', [refused({ code: 'volume-held' })])], 15, 'lrp.unhealthy web'],
  [
    'a canary',
    [lrp('web', [running]), update('web', { pause: { at: builtAt, problem: { code: 'canary', text: '' } } })],
    60,
    'update.waiting web',
  ],
  [
    'a drained server that is off',
    [{ specs: [buildDrained('b')] }],
    30,
    'server.silent b',
    { servers: { a: 'leader', b: 'unknown', c: 'follower' } },
  ],
];

for (const [name, parts, minutes, key, around] of expected) {
  test(`${name} is suppressed for ${minutes} minutes, then sent`, () => {
    for (const afterMs of [0, 2 * minute, minutes * minute - 1])
      expect(keys(parts, { ...around, afterMs })).toEqual([]);
    expect(keys(parts, { ...around, afterMs: minutes * minute })).toEqual([key]);
  });
}

test.each<readonly [string, ClusterRecords[]]>([
  ['a sleeping or stopped LRP', [lrp('web', [])]],
  ['a single crash followed by recovery', [lrp('web', [{ ...crashedOn('a', 1), ...running }])]],
  [
    'a past crash loop, after a move,',
    [lrp('web', [{ ...crashedOn('a'), ...running, since: builtAt + 600_000 }])],
  ],
  [
    'crashing during the first deployment',
    [lrp('shop_web', [{ ...crashedOn('a'), ...running }]), firstUp('done', builtAt)],
  ],
  [
    'an old instance that keeps serving during a drain',
    [lrp('web', [[{ ...running, presence: 'EVACUATING' }, noRoom]])],
  ],
  ['a job that is waiting to be scheduled', [{ tasks: [buildTask({ ...noRoom, schedule: 'night' })] }]],
  ["yesterday's failed task", [failedTask({ firstCompletedAt: builtAt - 120 * minute })]],
])('%s is not an incident', (_name, parts) => expect(keys(parts, { afterMs: 2 * minute })).toEqual([]));

test.each<readonly [string, ClusterRecords[], object]>([
  [
    'a lack of capacity',
    [lrp('web', [noRoom])],
    { severity: 'error', text: expect.stringContaining('web/0 cannot be scheduled') },
  ],
  [
    'having too few ready instances',
    [lrp('web', [running, noRoom])],
    { severity: 'warning', title: 'web 1 of 2 ready', afterMs: 120_000 },
  ],
  [
    'a readiness check that begins to fail',
    [lrp('web', [{ ...running, routable: false, since: builtAt - 60 * minute }])],
    { severity: 'error', afterMs: 20_000, text: expect.stringContaining('its readiness check is failing') },
  ],
  [
    'a failed first deployment',
    [lrp('shop_web', [crashedOn('a')]), firstUp('failed')],
    { applications: ['shop'] },
  ],
  [
    'an update that the brain paused',
    [lrp('web', [running]), update('web', { pause: back.back })],
    { key: 'update.waiting web' },
  ],
  [
    'a failed task',
    [failedTask({ crashCause: { code: 'exited', status: 2 } })],
    { text: 'task job failed: exit 2', isEvent: true, logOf: { task: 'job' } },
  ],
])('%s is an incident immediately', (_name, parts, wanted) =>
  expect(look(parts).incidents).toMatchObject([wanted]),
);

test('a manually aborted image update is not an incident', () => {
  const aborted = { back: { at: builtAt, by: 'ann', problem: { code: 'aborted', text: '' } } };
  expect(keys([lrp('web', [running]), update('web', aborted)], found(['image.rollback', 'web']))).toEqual([]);
});

test('an instance that fails its check after becoming ready gets no startup grace, and reports the failure time', () => {
  const replica = stateReplica(joined([lrp('web', [running])]));
  const failedAt = builtAt + 7_000;
  const after = (change: object) => {
    replica.put({ actual: lrp('web', [{ ...running, routable: false, ...change }]).actual ?? [] });
    return lookAt(replica.state, failedAt + 3_000).incidents;
  };
  const down = [{ key: 'lrp.unhealthy web', severity: 'error', since: failedAt }];
  expect(after({ updatedAt: failedAt })).toMatchObject(down);
  expect(after({ updatedAt: failedAt + 2_000, checkOutput: 'no' })).toMatchObject(down);
  expect(after({ routable: true })).toEqual([]);
  expect(after({ instanceGuid: 'next' })).toEqual([]);
});

test('titles a failed backup with its volume', () => {
  const ended = { backup: { id: 'j', at: builtAt, outcome: 'failed', text: 'exit 1' } } as const;
  const backup = volumeBackupSchema.parse({
    target: 'sftp:ann@far:/b',
    schedule: 'never',
    timeZone: 'UTC',
    pauseLimitMs: 1_000,
    keep: { last: 1 },
    since: builtAt,
  });
  expect(look([volume('data', 'a', { backup, ended })]).incidents).toMatchObject([
    { title: 'backup of volume data failed' },
  ]);
});

test('a crash loop is the same incident in each of its phases', () => {
  const phases = [{}, { state: 'UNCLAIMED' }, claimed, { ...running, routable: false }, running] as const;
  for (const phase of phases) {
    expect(look([lrp('web', [{ ...crashedOn('a'), ...phase }])], { afterMs: 5_000 }).incidents).toMatchObject(
      [
        {
          key: 'lrp.unhealthy web',
          severity: 'error',
          title: 'web keeps crashing',
          text: expect.stringContaining('web/0 has crashed 3 times (last error: exit 3)'),
          since: builtAt - 2_000,
        },
      ],
    );
  }
  expect(keys([lrp('web', [{ ...crashedOn('a'), ...running }])], { afterMs: 5 * minute })).toEqual([]);
});

test("takes a crash loop's start time from the events if it predates the record's history", () => {
  const crashes = [90, 50, 30, 0].map((ago) =>
    event({ type: 'instance.crashed', subject: 'web/0', at: builtAt - ago * minute }),
  );
  const { incidents } = look([lrp('web', [{ ...crashedOn('a', 1), crashCount: 3 }]), ...crashes]);
  expect(incidents[0]?.since).toBe(builtAt - 50 * minute);
});

test("a code without a policy uses its severity's default delay", () => {
  const { incidents } = look([], found(['record.corrupt', 'k'], ['memory.low', 'a']));
  expect(incidents.map(({ afterMs, isEvent }) => [afterMs, isEvent])).toEqual([
    [20_000, false],
    [120_000, false],
  ]);
});

describe('an incident that is no longer listed', () => {
  const lasts = (key: string, ...of: Parameters<typeof look>) => {
    const { state, incidents, now } = look(...of);
    expect(incidents.map((one) => one.key)).not.toContain(key);
    return mayLast(state, incidents, key, now);
  };
  const many = Array.from({ length: 130 }, (_, at) => lrp(`w${at}`, [noRoom]));
  const started = raw(serverKey('a'), {
    server: 'a',
    apiAddress: '',
    memberId: '',
    version: '',
    startedAt: builtAt,
  });

  test('may be ongoing if the list is truncated, unless its LRP is healthy', () => {
    expect(keys(many)).toContain('lrp.unhealthy *:error');
    expect(lasts('lrp.unhealthy w129', many)).toBe(true);
    expect(lasts('lrp.unhealthy web', [...many, lrp('web', [running])])).toBe(false);
    const tasks = Array.from({ length: 130 }, (_, at) => buildTask({ guid: `t${at}`, ...noRoom }));
    expect(lasts('task.unplaced t129', [{ tasks }])).toBe(true);
  });

  test('lasts until its LRP is ready or removed', () => {
    expect(lasts('lrp.unhealthy web', [lrp('web', [claimed])])).toBe(true);
    expect(lasts('lrp.unhealthy web', [])).toBe(false);
  });

  test('lasts as long as its disk is full, with or without an outage', () => {
    const full = found(['disk.full', 'a:/var']);
    expect(lasts('disk.full a:/var', [lrp('web', [crashedOn('a')])], full)).toBe(true);
    expect(lasts('disk.full a:/var outage', [], full)).toBe(true);
    expect(lasts('disk.full a:/var outage', [])).toBe(false);
  });

  test('may be ongoing while its host is lost', () => {
    expect(lasts('disk.full b:/var', [lostHosts(['b'])])).toBe(true);
    expect(lasts('disk.full a:/var', [lostHosts(['b'])])).toBe(false);
  });

  test('may be ongoing while a new leader has no history', () => {
    expect(lasts('route.errors a.test', [started], { afterMs: 5 * minute })).toBe(true);
    expect(lasts('route.errors a.test', [started], { afterMs: 15 * minute })).toBe(false);
  });
});

test.each(Array.from({ length: 60 }, (_, seed) => seed))(
  'no outage is lost or sent twice: seed %i',
  (seed) => {
    const rng = seededRng(seed);
    const pick = <T>(items: readonly T[]): T => items[intBetween(rng, 0, items.length - 1)] as T;
    const onLost = [suspect, [suspect, noRoom], [suspect, claimed]];
    const own = [crashedOn('a'), crashedOn('a', 1), noRoom];
    const lrps = Array.from({ length: intBetween(rng, 1, 12) }, (_, at) => ({
      guid: `app${at % 3}_w${at}`,
      indexes: Array.from({ length: intBetween(rng, 1, 3) }, () =>
        pick([running, running, ...onLost, ...own]),
      ),
    }));
    const parts = [
      lostHosts(pick([['b'], ['b', 'c'], ['b', 'c', 'd', 'e', 'f']])),
      ...lrps.flatMap(({ guid, indexes }, at) => [lrp(guid, indexes), route(`r${at}.test`, guid)]),
    ];
    const around = { ...found(['route.errors', 'r0.test']), afterMs: 2 * minute };
    const { incidents } = look(parts, around);
    const sent = incidents.map(({ key }) => key);
    expect(new Set(sent).size).toBe(sent.length);
    expect(incidents.flatMap(({ covers }) => covers).filter((key) => sent.includes(key))).toEqual([]);
    expect(keys(parts.toReversed(), around).sort()).toEqual(sent.toSorted());
    for (const { guid, indexes } of lrps) {
      const key = `lrp.unhealthy ${guid}`;
      const about = incidents.filter((one) => one.key === key || one.covers.includes(key));
      expect(about).toHaveLength(indexes.every((one) => one === running) ? 0 : 1);
      expect(sent.includes(key)).toBe(indexes.some((one) => own.includes(one as never)));
      for (const one of about) expect(one.applications).toContain(guid.split('_')[0]);
    }
  },
);
