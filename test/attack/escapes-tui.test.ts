/**
 * Tests the terminal UI against escape injection. Every string in every row, record, event, log line and error contains
 * escape sequences, and none may reach a frame.
 */

import { expect, test } from 'vitest';
import type { DefinitionView } from '../../src/api/updates/rollout-routes.ts';
import { type ViewRow, viewKinds } from '../../src/api/views/view-shapes.ts';
import { pageKinds } from '../../src/tui/core/actions/subject.ts';
import { alertsPage } from '../../src/tui/core/alerts/alerts-page.ts';
import { wantsOf } from '../../src/tui/core/app/app.ts';
import { applicationsPage } from '../../src/tui/core/applications/application-pages.ts';
import { forwardsPage } from '../../src/tui/core/forwards/forward-pages.ts';
import { pathsPage } from '../../src/tui/core/mesh/paths-page.ts';
import type { Data, Page, Want } from '../../src/tui/core/page.ts';
import type { PageFactories } from '../../src/tui/core/pages.ts';
import { problemsPage } from '../../src/tui/core/problems/problems-page.ts';
import { runsPage, schedulesPage } from '../../src/tui/core/schedules/schedule-pages.ts';
import { secretsPage } from '../../src/tui/core/secrets/secrets-page.ts';
import { volumePage, volumesPage } from '../../src/tui/core/volumes/volume-pages.ts';
import { keyOf } from '../kit/tui/page-driver.ts';
import { alertsAnswer } from '../kit/tui/tui-alerts.ts';
import { driveTui } from '../kit/tui/tui-app.ts';
import { applicationData } from '../kit/tui/tui-applications.ts';
import { clusterStatus, now, viewData } from '../kit/tui/tui-data.ts';
import { detailData } from '../kit/tui/tui-details-data.ts';
import { metricData } from '../kit/tui/tui-metrics.ts';
import { scheduleRows } from '../kit/tui/tui-schedules.ts';
import { definitions, updateData } from '../kit/tui/tui-update.ts';
import { obeyed, trick } from './poison.ts';

/** Internal discriminator fields that pages rely on, which are left intact. */
const structural = new Set([
  'kind',
  'type',
  'state',
  'presence',
  'health',
  'do',
  'id',
  'key',
  'stream',
  'channel',
  'code',
  'severity',
  'result',
  // The server only stores valid time zone names.
  'timeZone',
]);

/** Maximum rows per list. */
const rowsMax = 8;

/** Wraps all other strings in escape sequences, so they show up even in narrow columns. */
function spoil<T>(value: T, field = ''): T {
  if (typeof value === 'string') return (structural.has(field) ? value : `${trick}${value}${trick}`) as T;
  if (Array.isArray(value)) return value.map((one) => spoil<unknown>(one, field)) as T;
  if (typeof value !== 'object' || value === null || value instanceof Map || ArrayBuffer.isView(value))
    return value;
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, spoil(child, key)])) as T;
}

const instance = { kind: 'instance', guid: 'payments-worker', index: 18 } as const;
const cell = { kind: 'cell', id: 'host-05' } as const;
const lrp = { kind: 'lrp', guid: 'payments-worker' } as const;
const targetsOf = (pages: PageFactories): Page[] => {
  const lrps = [{ subject: lrp, values: {} }];
  const cells = [{ subject: cell, values: {} }];
  return [
    pages.scaleDialog(lrps, '+2'),
    pages.restartDialog(lrps),
    pages.stopDialog(lrps),
    pages.deleteDialog(lrps),
    pages.drainDialog(cells),
    pages.cordonDialog(cells),
    pages.uncordonDialog(cells),
    pages.imageDialog(lrps[0] as (typeof lrps)[0]),
    pages.variableDialog(lrps[0] as (typeof lrps)[0]),
    pages.rollbackDialog('shop-api', 3),
  ];
};
const pagesOf = (pages: PageFactories): Page[] => [
  ...viewKinds.map((kind) => pages.list({ kind })),
  pages.events(),
  pages.brain(),
  pages.routes([]),
  pages.images(),
  secretsPage(),
  applicationsPage(''),
  pages.application('shop'),
  volumesPage(''),
  volumePage({ domain: 'shop', name: 'db' }),
  alertsPage(''),
  forwardsPage(),
  pathsPage(),
  problemsPage(pages),
  schedulesPage(''),
  runsPage('dump', pages),
  pages.metrics({ kind: 'instance', name: 'web' }),
  pages.pulses(),
  pages.cell('host-05'),
  pages.instance(instance),
  pages.task('nightly-001'),
  ...[instance, cell, lrp].flatMap((subject) => [
    pages.describe(subject),
    pages.raw(subject),
    pages.tree(subject),
    pages.why(subject),
  ]),
  pages.drainProgress('host-05'),
  pages.service('db', 'db:5432', 'shop'),
  pages.logs({ target: { lrp: 'payments-worker' }, tail: 100, previous: false }),
  pages.consoles(),
  pages.update('shop-api'),
  pages.history('shop-api'),
  pages.story({ kind: 'lrp', name: 'web', at: 0 }),
  pages.definition('shop-api', spoil(definitions[0] as DefinitionView), spoil(definitions[1])),
];

const rows = (kind: keyof typeof viewData): readonly ViewRow[] =>
  viewData[kind].slice(0, rowsMax).map((row) => spoil(row));

const route = { name: 'a.test', targets: [{ guid: 'web', port: 80, weight: 1 }], problem: 'it is down' };
const routes = { rows: [route], edge: { hosts: [{ cellId: 'host-05', problem: 'it is down' }] } };
const image = { id: 'sha256:1', names: ['web:1'], bytes: 1, cellId: 'host-05', usedBy: ['web'], keptFor: [] };
const users = [{ guid: 'web', versions: [1], state: 'behind', why: 'it failed' }];
const secret = { kind: 'secret', name: 'pw', versions: [{ version: 2, at: now, by: 'ann' }], users };
const answers: Readonly<Record<string, unknown>> = {
  routes,
  images: { rows: [image], silent: [{ cellId: 'host-06', reason: 'it is down' }] },
  secrets: { rows: [secret] },
  alerts: alertsAnswer,
  status: {
    problems: ['it is lost'],
    problemList: [
      { code: 'cell.lost', subject: 'h', severity: 'error', short: 'lost', text: 'it is lost', hint: 'wait' },
    ],
  },
  forwards: [
    { target: 'db', local: 1, remote: 2, instance: 'db/0', connections: 1, startedAt: now, trouble: 'lost' },
  ],
  paths: {
    hosts: [{ name: 'a', address: '198.18.0.1', endpoint: '203.0.113.1:7403' }],
    rows: [{ hosts: ['a', 'b'], state: 'relayed', via: 'c', fault: { text: 'blocked', hint: 'open it' } }],
  },
  schedules: { rows: scheduleRows },
  schedule: scheduleRows[1],
  story: {
    subject: 'web',
    kind: 'lrp',
    at: now,
    verdict: 'calm',
    summary: ['it ran'],
    states: [],
    lines: [{ at: now, name: 'web/0', stream: 'stdout', text: 'its last line' }],
    events: [],
    moreEvents: 0,
    missing: ['it is down'],
    next: [],
  },
};

function dataOf(want: Want): readonly Data[] {
  if (want.id in answers) return [{ kind: 'answer', value: spoil(answers[want.id]) }];
  return [
    ...detailData(want).slice(-20),
    ...updateData(want),
    ...applicationData(want),
    ...metricData(want),
  ].map((data) => spoil(data));
}

function framesOf(home: (pages: PageFactories) => Page): string {
  const app = driveTui({ size: { columns: 200, rows: 60 }, now, rows, home });
  const verdict = { ...spoil(clusterStatus.verdict), lists: clusterStatus.verdict.lists };
  app.send({ kind: 'status', status: { ...spoil(clusterStatus), verdict }, skewMs: 0 });
  const connection = { server: `host-02${trick}`, state: 'lost', since: now, reason: trick } as const;
  const error = { code: 'Unavailable', message: trick, hint: trick } as const;
  const feed = (): void => {
    app.feed();
    for (const { page, want } of wantsOf(app.model))
      for (const data of dataOf(want)) app.send({ kind: 'data', page, want: want.id, data });
  };
  feed();
  const frames = [app.draw()];
  for (const name of ['j', 'w', 'end']) {
    app.send({ kind: 'key', key: keyOf(name) });
    feed();
    frames.push(app.draw());
  }
  for (const { page, want } of wantsOf(app.model))
    app.send({ kind: 'data', page, want: want.id, data: { kind: 'broken', error } });
  app.send({ kind: 'connection', connection });
  frames.push(app.draw());
  return frames.map(({ characters }) => characters.join('')).join('');
}

const kinds = driveTui({ size: { columns: 80, rows: 24 }, now, rows, home: (pages) => pages.pulses() }).pages;
const count = pagesOf(kinds).length;
/** Whether each page, by title, displayed the escaped sequences. */
const drawn = new Map<string, boolean>();

test.each(Array.from({ length: count }, (_, i) => [pagesOf(kinds)[i]?.title ?? '', i] as const))(
  'page %s draws no raw escape sequences',
  (title, i) => {
    const text = framesOf((pages) => pagesOf(pages)[i] as Page);
    expect(obeyed.exec(text)?.[0]).toBeUndefined();
    drawn.set(title, text.includes('X^['));
  },
);

test.each(Array.from({ length: targetsOf(kinds).length }, (_, i) => i))(
  'dialog %i draws no raw escape sequences',
  (i) => {
    const text = framesOf((pages) => targetsOf(pages)[i] as Page);
    expect(obeyed.exec(text)?.[0]).toBeUndefined();
  },
);

test('pages show the injected sequences in escaped form', () => {
  expect([...drawn.values()].filter(Boolean).length).toBeGreaterThan(10);
  for (const title of [
    'images',
    'secrets and files',
    'volumes',
    'applications',
    'alerts',
    'schedules',
    'problems',
  ])
    expect(drawn.get(title), title).toBe(true);
  expect(drawn.get('forwards')).toBe(true);
  expect(drawn.get('mesh paths')).toBe(true);
  expect(drawn.get('what happened to web')).toBe(true);
});

test('every kind of page was drawn', () => {
  const made = new Set([...pagesOf(kinds), ...targetsOf(kinds)].map(({ kind }) => kind));
  // These pages show no cluster data.
  const own = ['messages', 'help'];
  expect(pageKinds.filter((kind) => !made.has(kind) && !own.includes(kind))).toEqual([]);
});
