/** A scenario for each problem with LRPs, tasks, schedules, routes, images, repositories, alerts and sinks. */
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import { closedText } from '../../../src/server/alerts/core/health.ts';
import { ImageCensus } from '../../../src/server/images/census.ts';
import { BackendWatch } from '../../../src/server/routes/backend-watch.ts';
import { RouteErrors } from '../../../src/server/status/route-errors.ts';
import { inlineDefinition } from '../../../src/store/core/definitions.ts';
import { keyOf, pushedImagePrefix, routeKey } from '../../../src/store/core/keys.ts';
import { crashedOn, lrp, raw, refused, route, running, update } from '../alerts/unhealthy-cluster.ts';
import { buildDesired, buildTask } from '../builders.ts';
import { answerCell, now, type Scenario, type Scenarios } from './scenario.ts';

const guid = 'web' as ProcessGuid;
const web = lrp('web', [running]);
const db = lrp('db', [running]);
const hourMs = 3_600_000;
const digest = `sha256:${'a'.repeat(64)}`;
const ended = { state: 'COMPLETED', cellId: 'a', firstCompletedAt: now } as const;

const schedule = (cron: string, more: object = {}) =>
  raw(keyOf('schedule', { name: 'dump' }), {
    name: 'dump',
    cron,
    job: { kind: 'in', service: 'db', args: ['dump'] },
    runs: [],
    changedAt: now,
    changedBy: '',
    doneUntil: now,
    ...more,
  });

const crashingAfterUpdate = (at: number) => [
  lrp('web', [crashedOn('a')], { generation: 2 }),
  ...[1, 2].map((number) =>
    raw(keyOf('definition', { guid, number }), {
      ...inlineDefinition(buildDesired({ guid }), 'ann'),
      image: `web:${number}`,
      number,
      at,
    }),
  ),
];

const follow = (change: object) =>
  raw(keyOf('follow', { name: 'shop' }), {
    name: 'shop',
    url: 'https://git.test/shop',
    login: 'none',
    hostKeys: [],
    at: 0,
    by: '',
    turn: 't',
    isDue: false,
    restoredAt: 0,
    ...change,
  });
const head = (state: string) =>
  follow({ head: { commit: 'c'.repeat(40), subject: 'Mend', state, since: 0 } });

const watched = (found: object) => [
  lrp('web', [running], { watchImage: {}, generation: 2 }),
  raw(keyOf('imageWatch', { guid }), {
    guid: 'web',
    domain: 'default',
    image: 'busybox:latest',
    tried: [],
    replaced: [],
    ...found,
  }),
];
const newer = { newer: { image: 'busybox:2', digest, since: now } };
const firstDefinition = (change: object) =>
  raw(keyOf('definition', { guid, number: 1 }), {
    ...inlineDefinition(buildDesired(), ''),
    ...change,
  });

/** The only cell has lost the pushed image. */
function lostImage(...records: NonNullable<Scenario['records']>): Scenario {
  const found: { census?: ImageCensus } = {};
  const push = raw(`${pushedImagePrefix}shop`, {
    image: 'shop:1',
    id: digest,
    platform: 'linux/amd64',
    cells: [],
  });
  return {
    records: [push, ...records],
    context: () => ({ monitor: { problems: () => found.census?.problems ?? [] } }),
    async prepare(api) {
      found.census = new ImageCensus(api.context);
      await Promise.all([found.census.findLost(api.signal), answerCell(api, { store: 's', copies: [] })]);
    },
    advises: ['image push shop:1'],
  };
}

const added = { shown: 'https://hooks.test', applications: [], addedAt: 0, addedBy: '' };
const channel = raw(keyOf('alertChannel', { name: 'phone' }), {
  ...added,
  name: 'phone',
  id: 'c1',
  kind: 'webhook',
  severity: 'error',
});
const channelFails = (reason: string) => [
  channel,
  raw(keyOf('alertState', {}), { alerts: [], health: { c1: { failure: { since: 0, reason } } } }),
];

const sinkSays = (progress: object): Scenario => ({
  async prepare({ context, client, replica, signal }) {
    await client.call('addSink', { body: { name: 'loki', url: 'https://loki.test' } }, { signal });
    const sinks = [...replica.state.sinks.values()].map(({ value }) => ({
      ...value,
      behindMs: 0,
      ...progress,
    }));
    Object.assign(context.dispatcher, { sinkReport: () => ({ sinks }) });
  },
});

function orphanedRoute(): Scenario {
  let watch: BackendWatch | undefined;
  return {
    records: [route('a.test', 'gone')],
    context: () => ({ monitor: { problems: (state) => watch?.problems(state) ?? [] } }),
    async prepare({ replica }) {
      const dispatcher = { openStream: () => Promise.reject(new Error('no host is connected')) };
      watch = new BackendWatch({ replica, dispatcher, clock: systemClock });
      for (let checks = 0; checks < 2; checks++) await watch.check(new AbortController().signal);
    },
    advises: ['why a.test'],
  };
}

function failingRoute(): Scenario {
  const errors = new RouteErrors();
  const reports = () => [{ rows: [{ route: 'a.test', guid: 'web', rate: 10, errorRate: 10 }] }] as never;
  return {
    records: [web, route('a.test', 'web')],
    context: () => ({ monitor: errors }),
    prepare({ replica }) {
      for (let ago = 50_000; ago >= 0; ago -= 2_000) errors.count(replica.state, reports, Date.now() - ago);
    },
    advises: ['why a.test'],
  };
}

export const workScenarios = {
  'lrp.unhealthy': [
    { records: [lrp('web', [crashedOn('a')])], advises: ['why web'] },
    { records: crashingAfterUpdate(now), advises: ['why web', 'rollback web 1'] },
    { records: crashingAfterUpdate(now - 25 * hourMs), advises: ['why web'] },
  ],
  'lrp.writers': {
    records: [
      lrp('db', [running, running], {
        mounts: [{ kind: 'host', source: '/srv/db', path: '/var/lib/mysql' }],
      }),
    ],
    advises: ['scale db 1'],
  },
  'lrp.memory': {
    records: [web],
    prepare: ({ figures }) =>
      Object.assign(figures, { nearlyFull: () => [{ cellId: 'a' as CellId, instanceGuid: 'i-web-0-a' }] }),
    advises: ['top web --once'],
  },
  'instances.crashed': { records: [lrp('web', [crashedOn('a')])], advises: ['ps'] },
  'instances.unplaced': { records: [lrp('web', [refused({ code: 'no-cells' })])], advises: ['why web'] },
  'instance.stuck': {
    records: [
      lrp('web', [{ ...running, retire: { reason: 'scaled', since: 1, overdueAt: 2 } }], { instances: 0 }),
    ],
    advises: ['why web/0'],
  },
  'update.waiting': {
    records: [web, update('web', { pause: { at: now, by: 'ann' } })],
    advises: ['why web', 'resume web', 'cancel web'],
  },
  'update.failed': {
    records: [web, update('web', { back: { at: now, problem: { code: 'crashed', text: 'web/0 crashed' } } })],
    advises: ['why web'],
  },
  'task.unplaced': { records: [{ tasks: [buildTask(refused({ code: 'no-cells' }))] }], advises: ['why job'] },
  'task.failed': {
    records: [{ tasks: [buildTask({ ...ended, failed: true })] }],
    advises: ['task logs job'],
  },
  'task.callback': {
    records: [
      { tasks: [buildTask({ ...ended, completionCallbackUrl: 'http://a.test', callbackGaveUpAt: now })] },
    ],
    advises: ['task show job'],
  },
  'schedule.blocked': [
    { records: [schedule('daily')], advises: ['schedule pause dump'] },
    {
      records: [db, schedule('daily', { doneUntil: now + 999 * hourMs })],
      advises: ['schedule resume dump'],
    },
  ],
  'schedule.failed': {
    records: [db, schedule('daily', { runs: [{ at: now, result: 'missed' }] })],
    advises: ['schedule show dump'],
  },
  'schedule.times': {
    records: [db, schedule('0 3 */2 * 1')],
    advises: ['schedule set dump --schedule 0 3 1-31/2 * 1', 'schedule set dump --schedule 0 3 */2 * +1'],
  },
  'route.login': {
    records: [
      db,
      raw(routeKey('a.test'), {
        host: 'a.test',
        targets: [{ guid: 'db', port: 80 }],
        forwardAuth: { guid: 'sso', port: 80 },
        at: 0,
        by: '',
      }),
    ],
    advises: ['why a.test'],
  },
  'route.unreachable': orphanedRoute(),
  'route.errors': failingRoute(),
  'certificate.unhealthy': {
    records: [
      web,
      route('a.test', 'web'),
      raw(keyOf('routeCertificate', { name: 'a.test' }), {
        name: 'a.test',
        held: { source: 'own', hosts: ['a.test'], fingerprint: 'f', issuer: 'i', notBefore: 0, notAfter: 1 },
      }),
    ],
    advises: ['https ls'],
  },
  'address.unhealthy': {
    records: [
      raw(keyOf('publicAddresses', {}), { all: [{ address: '203.0.113.10', routerId: 1, at: 0, by: '' }] }),
    ],
    advises: ['address ls'],
  },
  'image.unchecked': {
    records: watched({ failure: { since: 0, text: 'refused' } }),
    advises: ['registry ls', 'update web --no-watch-image'],
  },
  'image.newer': { records: watched(newer), advises: ['update web --image busybox:2'] },
  'image.rollback': {
    records: [
      ...watched(newer),
      firstDefinition({ imageDigest: digest, failed: { at: now, text: 'crashed' } }),
    ],
    advises: ['history web'],
  },
  'image.lost': lostImage(lrp('web', [{}], { image: `shop:1@${digest}` })),
  'image.lost-earlier': lostImage(
    lrp('web', [running], { generation: 2 }),
    firstDefinition({ image: `shop:1@${digest}` }),
  ),
  'follow.paused': {
    records: [follow({ paused: { at: now, by: '', cause: 'rollback' } })],
    advises: ['app resume shop'],
  },
  'follow.failing': [
    { records: [follow({ failure: { since: 0, text: 'refused' } })], advises: ['app status shop'] },
    { records: [head('rehearsing')], advises: ['rehearsal ls'] },
  ],
  'follow.failed': { records: [head('refused')], advises: ['app status shop'] },
  'follow.waiting': { records: [head('waiting')], advises: ['app approve shop'] },
  'alert.channel': [
    { records: channelFails('refused'), advises: ['alert test phone'] },
    { records: channelFails(closedText), advises: ['alert add URL --name phone --replace'] },
  ],
  'sink.failing': [
    {
      ...sinkSays({ failure: { since: 0, isLasting: true, reason: 'refused' } }),
      advises: ['sink test loki'],
    },
    { ...sinkSays({ behindMs: hourMs }), advises: ['sink ls'] },
  ],
  'sink.missed': { ...sinkSays({ deleted: { count: 1, at: now } }), advises: ['sink ls'] },
} satisfies Scenarios;
