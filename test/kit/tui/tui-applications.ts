/** API responses about applications and volumes, for terminal UI tests. */
import type {
  ApplicationPlan,
  ApplicationServiceView,
  ApplicationView,
} from '../../../src/api/applications/application-shapes.ts';
import type { RouteName } from '../../../src/api/endpoints.ts';
import { type VolumeView, volumeViewSchema } from '../../../src/api/volumes/volume-routes.ts';
import { applicationSpecSchema } from '../../../src/model/application.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import type { Data, Want } from '../../../src/tui/core/page.ts';
import { clusterNow as now } from './tui-cluster.ts';

const minute = 60_000;
const hostile = '\u001b[2J\u001b]0;x\u0007\u202e語🐝';

function volume(name: string, more: object): VolumeView {
  const users = [{ kind: 'lrp', guid: `shop_${name}`, path: '/data', readOnly: false }];
  const record = { v: 1, domain: 'shop', name, id: `id-${name}`, epoch: 2, data: 'd1', createdAt: 0 };
  const view = {
    text: `shop/${name}`,
    home: 'host-a',
    homeState: 'present',
    users,
    mountedBy: [`shop_${name}/0`],
  };
  return volumeViewSchema.parse({
    ...record,
    ...view,
    bytes: 3 * 2 ** 30,
    freeBytes: 80 * 2 ** 30,
    problems: [],
    ...more,
  });
}

const copy = (ageMs: number) => ({ id: 'c1', kind: 'standby', cellId: 'host-b', epoch: 2, at: now - ageMs });
const standby = { since: 0 };
const writers = [{ guid: 'shop_db', definition: 3, image: 'postgres:17' }];
const backups = ['4f2a91c0', '77b0e2d1'].map((id, at) => ({
  id,
  at: now - (5 + 24 * at) * 60 * minute,
  volume: 'shop/db',
  bytes: 2 ** 31,
  writers,
}));
const backup = {
  target: 'sftp:bak@nas:/srv/db',
  schedule: 'daily',
  timeZone: 'UTC',
  keep: { daily: 7 },
  pauseLimitMs: 15_000,
  since: 0,
  last: { ...backups[0], addedBytes: 1, pauseMs: 1 },
};

export const volumeViews: readonly VolumeView[] = [
  volume('cache', {
    job: {
      kind: 'move',
      id: 'j1',
      since: now - 9_000,
      from: 'host-a',
      to: 'host-b',
      progress: { text: 'pass 2, while it runs' },
    },
  }),
  volume('db', {
    standby,
    backup,
    sets: [
      copy(12_000),
      {
        id: 's1',
        kind: 'snapshot',
        cellId: 'host-a',
        epoch: 2,
        at: now - 90 * minute,
        before: { lrp: 'shop_db', lrpEpoch: 'e', from: 2, to: 3 },
      },
      { id: 'a1', kind: 'aside', cellId: 'host-b', epoch: 1, at: now - 3_000 * minute, bytes: 2 ** 30 },
    ],
  }),
  volume('search', {
    ended: { restore: { id: 'j0', at: now - 4 * minute, outcome: 'failed', text: 'host-a is full' } },
  }),
  volume('old', {
    users: [],
    mountedBy: [],
    problems: [{ severity: 'warning', text: hostile, hint: hostile }],
  }),
  volume('uploads', {
    home: 'host-c',
    homeState: 'away',
    freeBytes: undefined,
    standby,
    backup,
    sets: [copy(7 * minute)],
    problems: [
      {
        severity: 'error',
        text: 'its home host-c is down',
        canTakeOver: true,
        hint: 'bring host host-c back; or fail over to the copy on host-b from 7 min ago: skep volume takeover shop/uploads',
      },
    ],
  }),
];

export function buildServiceView(
  name: string,
  image: string,
  cells: readonly string[],
  more: Partial<ApplicationServiceView> = {},
): ApplicationServiceView {
  const instances = cells.map(
    (cell, index) =>
      ({ index, state: 'RUNNING', presence: 'ORDINARY', cellId: cell as CellId, routable: true }) as const,
  );
  const counts = { wanted: cells.length, ready: cells.length, completed: 0 };
  return {
    name,
    guid: `shop_${name}` as ProcessGuid,
    health: 'ok',
    why: '',
    ...counts,
    image,
    instances,
    volumes: [],
    ...more,
  };
}

const ended = (state: 'COMPLETED' | 'CRASHED') => [
  { index: 0, state, presence: 'ORDINARY', routable: false } as const,
];
const dials = (from: string, to: string, port: number) => ({ kind: 'dials', from, to, port }) as const;

function application(
  name: string,
  services: ApplicationServiceView[],
  more: Partial<ApplicationView>,
): ApplicationView {
  const facts = { at: now - 90 * minute, by: 'ana' };
  const sum = (key: 'wanted' | 'ready' | 'completed') => services.reduce((all, one) => all + one[key], 0);
  return {
    name,
    ...facts,
    health: 'ok',
    why: '',
    state: 'up',
    revision: 3,
    wanted: sum('wanted'),
    ready: sum('ready'),
    completed: sum('completed'),
    versions: services.map((one) => ({ service: one.name, image: one.image ?? '' })),
    addresses: [],
    middlewares: [],
    members: services.map((one) => ({
      service: one.name,
      guid: `${name}_${one.name}`,
      cells: [],
      sidecars: [],
    })),
    services,
    volumes: [],
    connections: [],
    apply: { id: 'a', kind: 'up', ...facts, steps: [] },
    history: [
      { number: 3, ...facts, message: hostile, changes: ['web: image'], outcome: 'done' },
      {
        number: 2,
        ...facts,
        message: '',
        changes: ['web: image, env'],
        outcome: 'failed',
        text: 'web/0 crashed',
      },
      { number: 1, ...facts, message: 'first', changes: [], outcome: 'done' },
    ],
    ...more,
  };
}

export const shop = application(
  'shop',
  [
    buildServiceView('db', 'postgres:17', ['host-a'], { volumes: ['db'] }),
    buildServiceView('cache', 'redis:7', ['host-a'], { volumes: ['cache'] }),
    buildServiceView('migrate', 'shop/web:2.8', ['host-a'], {
      health: 'idle',
      why: 'completed',
      ready: 0,
      completed: 1,
      instances: ended('COMPLETED'),
    }),
    buildServiceView('web', 'shop/web:2.8', ['host-a', 'host-b', 'host-b']),
    buildServiceView('worker', 'shop/web:2.8', ['host-b'], {
      health: 'bad',
      why: `exit 3: ${hostile}`,
      ready: 0,
      instances: ended('CRASHED'),
    }),
    buildServiceView('proxy', 'nginx:1.27', ['host-b']),
  ],
  {
    health: 'bad',
    why: 'worker: exit 3: no such queue',
    addresses: ['shop.example.com'],
    traffic: { rate: 120, errorRate: 0 },
    volumes: [
      { name: 'cache', home: 'host-a' },
      { name: 'db', home: 'host-a' },
    ],
    connections: [
      { kind: 'route', from: 'shop.example.com', to: 'proxy', port: 80 },
      { kind: 'depends', from: 'web', to: 'migrate' },
      dials('proxy', 'web', 8_080),
      ...['web', 'worker', 'migrate'].map((from) => dials(from, 'db', 5_432)),
      ...['web', 'worker'].map((from) => dials(from, 'cache', 6_379)),
    ],
  },
);

const many = Array.from({ length: 27 }, (_, at) => `service-${at + 1}`);
const stores = ['postgres', 'redis', 'kafka'];
const big = application(
  'big',
  [...stores, ...many].map((name, at) =>
    buildServiceView(name, `big/${name}:1.${at}`, [`host-${at % 9}`, `host-${(at * 5) % 9}`]),
  ),
  {
    addresses: ['big.example.com', ':8443'],
    traffic: { rate: 2_400, errorRate: 0 },
    connections: [
      { kind: 'route', from: 'big.example.com', to: 'service-1', port: 80 },
      ...many.slice(1).map((to, at) => dials(many[Math.floor(at / 3)] ?? '', to, 80)),
      ...many.filter((_, at) => at % 2 === 1).map((from, at) => dials(from, stores[at % 3] ?? '', 5_000)),
    ],
  },
);
const applications = [big, application('blog', [], { state: 'down', health: 'idle' }), shop];

const plan: ApplicationPlan = {
  name: 'shop',
  revision: 3,
  basis: 'seen',
  hasChanges: true,
  services: [
    {
      name: 'web',
      guid: 'shop_web' as ProcessGuid,
      action: 'update',
      differences: [{ field: 'image', before: 'web:1', after: 'web:2' }],
      moves: [],
      stops: [],
      unplaced: [],
      deletes: [],
      dialled: [],
    },
  ],
  routes: [],
  secrets: [],
  volumes: [],
  differences: [],
  warnings: [],
};

const lrp = {
  guid: 'shop_web',
  domain: 'shop',
  image: 'web:1',
  action: { kind: 'run', args: [] },
  service: { name: 'web' },
};

/** The response for each route. */
export const applicationAnswers: Readonly<Partial<Record<RouteName, unknown>>> = {
  getApplicationSpec: {
    revision: 3,
    spec: applicationSpecSchema.parse({ name: 'shop', services: [{ name: 'web', lrp }] }),
  },
  planApplication: plan,
  getTakeover: {
    from: 'host-c',
    to: 'host-b',
    lostAt: now - 3 * minute,
    copies: [{ volume: 'shop/uploads', id: 'c1', at: now - 7 * minute, epoch: 2 }],
    warnings: [],
  },
  listVolumeBackups: { cell: 'host-a', rows: backups, writers: [{ ...writers[0], image: 'postgres:16' }] },
  listDataBeside: { rows: [] },
  compareVolumeCopy: { missing: { files: 0, bytes: 0 }, different: { files: 0, bytes: 0 }, examples: [] },
  listCells: {
    rows: ['host-a', 'host-b', 'host-d'].map((cellId, at) => ({
      presence: { cellId, volumeDisk: { freeMb: 10_240 * (at + 1) } },
    })),
  },
  planUndo: {
    guid: 'shop_db',
    from: 3,
    to: 2,
    volumes: [{ domain: 'shop', name: 'db', snapshot: { id: 's1', at: now - 90 * minute }, others: [] }],
    warnings: [],
  },
};

export function applicationData(want: Want): readonly Data[] {
  if (want.kind !== 'poll') return [];
  const { params } = want.input as { readonly params?: { readonly name?: string } };
  const answers: Partial<Record<RouteName, unknown>> = {
    listApplications: { rows: applications },
    getApplication: applications.find(({ name }) => name === params?.name),
    listVolumes: { rows: volumeViews },
    getVolume: volumeViews.find(({ name }) => name === params?.name),
  };
  const value = answers[want.route];
  return value === undefined ? [] : [{ kind: 'answer', value }];
}
