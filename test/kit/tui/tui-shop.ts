/** The whole UI on its first page, with a row of every kind. A worker crashes, and host-e is down with a volume. */

import type {
  ApplicationServiceView,
  ApplicationView,
} from '../../../src/api/applications/application-shapes.ts';
import type { RouteName } from '../../../src/api/endpoints.ts';
import type { Outage } from '../../../src/api/failover/outage.ts';
import type { Problem, Status } from '../../../src/api/status/status-shapes.ts';
import type { ViewQuery, ViewRow } from '../../../src/api/views/view-shapes.ts';
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import { type Advice, advice, lookAt } from '../../../src/base/core/advice.ts';
import { errorBodyOf } from '../../../src/base/core/errors.ts';
import type { Client } from '../../../src/client/client.ts';
import type { ProcessGuid } from '../../../src/model/ids.ts';
import type { ShellEffect } from '../../../src/tui/core/app/app-model.ts';
import type { LogLine } from '../../../src/tui/core/log-buffer.ts';
import { searchOf } from '../../../src/tui/core/logs/logs-past.ts';
import type { Data, Want } from '../../../src/tui/core/page.ts';
import { frameText } from '../../../src/tui/core/screen/frame.ts';
import { findResources } from '../../../src/tui/find-resources.ts';
import { firstLine } from '../../../src/wording/status/first-line.ts';
import { buildActual, buildDesired } from '../builders.ts';
import { driveTui, type TuiApp, type TuiAppOptions } from './tui-app.ts';
import { applicationAnswers, buildServiceView, shop, volumeViews } from './tui-applications.ts';
import { clusterStatusOf, clusterNow as now } from './tui-cluster.ts';
import { clusterView } from './tui-cluster-panes.ts';
import { viewData } from './tui-data.ts';
import { scheduleRows } from './tui-schedules.ts';
import { answerView } from './view-server.ts';

const crash = 'exit 1: cannot parse order 4711';

function withServices(base: ApplicationView, services: ApplicationServiceView[]): ApplicationView {
  const sum = (key: 'wanted' | 'ready') => services.reduce((all, one) => all + one[key], 0);
  const members = services.map(({ name, guid, instances, sidecars = [] }) => ({
    service: name,
    guid,
    cells: [...new Set(instances.flatMap(({ cellId }) => cellId ?? []))],
    sidecars: sidecars.map((one) => one.name),
  }));
  const versions = services.map(({ name, image = '' }) => ({ service: name, image }));
  return { ...base, services, members, versions, wanted: sum('wanted'), ready: sum('ready'), completed: 0 };
}

const applications = [
  withServices({ ...shop, name: 'blog', health: 'ok', why: '', addresses: [], traffic: undefined }, [
    buildServiceView('web', 'nginx:1.27', ['host-c'], {
      guid: 'blog_web' as ProcessGuid,
      sidecars: [{ name: 'tools', image: 'busybox', volumes: [], ended: 0 }],
    }),
  ]),
  withServices({ ...shop, why: `worker: ${crash}` }, [
    buildServiceView('db', 'postgres:17', ['host-a']),
    buildServiceView('web', 'shop:2.8', ['host-a', 'host-d']),
    buildServiceView('worker', 'shop:2.8', ['host-d'], { health: 'bad', why: crash, ready: 0 }),
  ]),
];

const lrps = applications.flatMap(({ name: domain, services }) =>
  services.map(
    ({ guid, health, why, ready, wanted, image = '' }, at): ViewRow => ({
      key: guid,
      values: {
        lrp: guid,
        domain,
        health,
        why,
        ready,
        desired: wanted,
        image,
        ...(ready > 0 && { cpu: 3 + 20 * at, memoryUsedMb: 46 + 140 * at }),
      },
    }),
  ),
);

const volumes = volumeViews
  .filter(({ name }) => name === 'db' || name === 'uploads')
  .map((one) => JSON.parse(JSON.stringify(one).replaceAll('host-c', 'host-e')) as VolumeView);

const route = {
  name: 'shop.example.com',
  protocol: 'http',
  targets: [{ guid: 'shop_web', port: 80, weight: 100, ready: 2, wanted: 2 }],
  traffic: { rate: 120, errorRate: 0, latencyMs: 14, open: 2 },
};

const problem = (code: string, subject: string, short: string, more: Advice & Partial<Problem>): Problem => ({
  code,
  subject,
  severity: 'error',
  short,
  text: short,
  ...more,
});

const problemList = [
  problem('cell.lost', 'host-e', 'host-e down', {
    since: now - 120_000,
    ...advice({ text: 'bring host-e back' }),
  }),
  problem('volume.home', 'shop/uploads', 'volume shop/uploads is unavailable', {
    causedBy: [{ code: 'cell.lost', subject: 'host-e' }],
    ...advice(
      {
        text: 'fail over to the copy on host-b from 7 min ago',
        command: ['volume', 'takeover', 'shop/uploads'],
        loses: 'the writes since 7 min ago',
      },
      {
        text: 'discard its data and start empty',
        command: ['volume', 'rm', '--lost', 'shop/uploads'],
        loses: 'all its data',
      },
    ),
  }),
  problem('volume.takeover', 'shop/uploads', 'volume shop/uploads can fail over', {
    causedBy: [{ code: 'cell.lost', subject: 'host-e' }],
    ...advice(),
  }),
  problem('lrp.unhealthy', 'shop_worker', 'shop_worker is down', lookAt('why', 'shop_worker')),
];

const status: Status = {
  ...clusterStatusOf('trouble'),
  applications: 2,
  problemList,
  verdict: firstLine(problemList, []),
};

const output = (
  [
    ['shop_db/0', 'LOG:  checkpoint complete: wrote 31 buffers'],
    ['shop_web/0', '{"time":1,"level":"info","msg":"GET /cart 200","user":"ann","ms":12}'],
    ['shop_web/1', '{"time":2,"level":"warn","msg":"POST /orders took 2.1 s","order":4711}'],
    ['shop_worker/0', 'level=info msg="took order 4711 from the queue"'],
    ['shop_worker/0', 'level=error msg="cannot parse order 4711" err="no field price"'],
  ] as const
).map(
  ([source, text], at): LogLine => ({
    at: now - 9_000 + 1_000 * at,
    source,
    cell: 'host-a',
    stream: 'stdout',
    text,
  }),
);

function answer(name: RouteName, input: unknown): unknown {
  const { params = {} } = input as { params?: Record<string, string> };
  const lrp = lrps.find(({ key }) => key === params['guid']);
  const answers: Partial<Record<RouteName, unknown>> = {
    ...applicationAnswers,
    status,
    listApplications: { rows: applications },
    getApplication: applications.find((one) => one.name === params['name']),
    listVolumes: { rows: volumes },
    getVolume: volumes.find((one) => one.name === params['name']),
    listRoutes: { rows: [route], edge: { hosts: [] } },
    listSchedules: { rows: scheduleRows.slice(0, 1) },
    getSchedule: scheduleRows[0],
    listLrps: { rows: lrps.map(({ key }) => ({ desired: { guid: key } })) },
    getLrp: lrp && { desired: buildDesired({ guid: lrp.key, instances: Number(lrp.values['desired']) }) },
    listTasks: { rows: [] },
    listCells: { ...(applicationAnswers.listCells as object), lost: [{ cellId: 'host-e' }] },
    listInstances: {
      rows: [
        buildActual({ index: 0, state: 'CRASHED' }),
        buildActual({ index: 1, state: 'RUNNING', cellId: 'host-a' }),
      ],
    },
  };
  return answers[name];
}

function data(want: Want): readonly Data[] {
  if (want.kind === 'logs') {
    const { lrp = [] } = searchOf(want.request);
    return [
      {
        kind: 'logs',
        lines: output.filter(({ source }) => lrp.some((name) => source.startsWith(name))),
        anew: true,
      },
    ];
  }
  if (want.kind === 'storedLogs') {
    const lines = output
      .slice(0, 1)
      .map((line) => ({ ...line, at: want.ask.query.until ?? now, text: 'a line of that time' }));
    return [{ kind: 'storedLogs', answer: { lines, isWhole: true, missing: [] } }];
  }
  if (want.kind !== 'poll' || want.route === 'getLrp') return [];
  if (want.route === 'getCell' && JSON.stringify(want.input).includes('host-e'))
    return [{ kind: 'broken', error: { code: 'ResourceNotFound', message: 'there is no cell "host-e"' } }];
  const value = answer(want.route, want.input);
  return value === undefined ? [] : [{ kind: 'answer', value }];
}

const client = { call: async (name: RouteName, input: unknown) => answer(name, input) } as unknown as Client;

function rows(query: ViewQuery): readonly ViewRow[] {
  if (query.kind === 'cells' && query.scope?.cell)
    return clusterView('trouble', query).filter(({ key }) => key === query.scope?.cell);
  if (query.kind === 'tasks') return viewData.tasks.slice(0, 3);
  return query.kind === 'lrps' ? lrps : clusterView('trouble', query);
}

export function openShop(options: Partial<TuiAppOptions> = {}) {
  const app = driveTui({
    size: { columns: 80, rows: 24 },
    now,
    rows: () => [],
    home: (pages) => pages.list({ kind: 'lrps' }),
    answer: (query) => answerView(rows(query), query.kind === 'events' ? { ...query, filter: '' } : query),
    data,
    leavesNames: true,
    ...options,
  });
  app.send({ kind: 'status', status, skewMs: 0 });
  app.feed();
  let answered = 0;
  const screen = (): string => frameText(app.draw());
  /** Presses keys in turn, answering the requests that each one triggers. */
  async function press(...keys: string[]): Promise<void> {
    for (const key of keys) {
      app.press(key);
      for (; answered < app.effects.length; answered += 1) await reply(app, app.effects[answered]);
      app.feed();
    }
  }
  return {
    app,
    screen,
    press,
    async command(line: string): Promise<void> {
      app.type(`:${line}`);
      await press('enter');
    },
    /** Moves the cursor down to the first row with this text. */
    select(text: string): void {
      for (let tries = 0; !/^>.*/m.exec(screen())?.[0].includes(text); tries += 1) {
        if (tries > 40) throw new Error(`no row has "${text}":\n${screen()}`);
        app.press('down');
      }
    },
  };
}

async function reply(app: TuiApp, asked: ShellEffect | undefined): Promise<void> {
  if (asked === undefined || !('effect' in asked)) return;
  const { page, effect } = asked;
  if (effect.do !== 'call' && effect.do !== 'find') return;
  const news =
    effect.do === 'call'
      ? Promise.resolve(answer(effect.route, effect.input))
      : findResources(client, effect, new AbortController().signal);
  await news.then(
    (value) => value !== undefined && app.send({ kind: 'answer', page, id: effect.id, value }),
    (error: unknown) => app.send({ kind: 'failed', page, id: effect.id, error: errorBodyOf(error) }),
  );
}

/** The same cluster while shop fails over from its lost host. */
export function openFailingShop(outage: Outage) {
  const problems = problemList.map((one) =>
    one.code === 'cell.lost'
      ? { ...one, outage, ...advice({ text: 'wait for the failover to finish' }) }
      : one,
  );
  const value = { ...status, problemList: problems, verdict: firstLine(problems, []) };
  const shop = openShop({
    data: (want) =>
      want.kind === 'poll' && want.route === 'status' ? [{ kind: 'answer', value }] : data(want),
  });
  shop.app.send({ kind: 'status', status: value, skewMs: 0 });
  return shop;
}
