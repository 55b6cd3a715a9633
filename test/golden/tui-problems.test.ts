/** Tests the UI at 80 by 24 while a service is failing or the server stalls. */
import { expect, test } from 'vitest';
import type { ViewRow } from '../../src/api/views/view-shapes.ts';
import { frameText } from '../../src/tui/core/screen/frame.ts';
import { driveTui, type TuiAppOptions } from '../kit/tui/tui-app.ts';
import { applicationData } from '../kit/tui/tui-applications.ts';
import { clusterRows, clusterNow as now } from '../kit/tui/tui-cluster.ts';

const why =
  'exit 1: psycopg2.OperationalError: connection to server at "db", port 5432 failed: Connection refused';

function open(command: string, more: Partial<TuiAppOptions>) {
  const size = { columns: 80, rows: 24 };
  const app = driveTui({ size, now, rows: () => [], home: (pages) => pages.list({ kind: 'lrps' }), ...more });
  app.feed();
  if (command !== '') {
    app.type(`:${command}`);
    app.press('enter');
  }
  return { app, screen: () => frameText(app.draw()) };
}

function lrps(count: number, first: ViewRow['values']): ViewRow[] {
  const [well] = clusterRows('healthy').lrps;
  return Array.from({ length: count }, (_, at) => {
    const key = `a${100 + at}`;
    return { key, values: { ...well?.values, lrp: key, ...(at === 0 && first) } };
  });
}

test.each([5, 50])('a list of %i LRPs shows the full failure reason of the selected row', (count) => {
  const { app, screen } = open('', { rows: () => lrps(count, { health: 'bad', why }) });
  expect(screen()).toMatch(/a100: exit 1: psycopg2[^]*Connection\s+refused/);
  app.press('j');
  expect(screen()).not.toContain('refused');
});

test('does not mark a starting LRP with no ready instances as healthy', () => {
  const starting = { health: 'ok', state: 'starting', ready: 0, leaving: 0, why: 'starts on h1' };
  expect(open('', { rows: () => lrps(5, starting) }).screen()).toMatch(/! a100 +0\//);
});

test('the application page shows full reasons, and does not mark 0/1 as healthy', () => {
  const one = { wanted: 1, ready: 0, completed: 0, instances: [], volumes: [] };
  const services = [
    { ...one, name: 'worker', guid: 'shop_worker', health: 'bad', why },
    { ...one, name: 'web', guid: 'shop_web', health: 'ok', why: 'starts on h1' },
  ];
  const { app, screen } = open('apps shop', {
    data: (want) =>
      applicationData(want).map((data) =>
        data.kind === 'answer' ? { ...data, value: { ...(data.value as object), services } } : data,
      ),
  });
  app.press('j');
  expect(screen()).toMatch(/worker: exit 1: psycopg2[^]*Connection\s+refused/);
  expect(screen()).toMatch(/! [├└] web +0\/1/);
});

test.each([
  'routes',
  'events',
  'cells',
  'volumes',
  'apps',
  'paths',
  'secrets',
  'alerts',
  'images',
  'tree',
  'consoles',
  'pulses',
])(':%s shows what it is waiting for, and from which server', (command) => {
  const { app, screen } = open(command, { answer: () => undefined, data: () => [] });
  const connection = { server: 'h1', since: now, reason: '' };
  app.send({ kind: 'connection', connection: { ...connection, state: 'connected' } });
  expect(screen()).toMatch(/loading \w.* from h1/);
  app.send({ kind: 'connection', connection: { ...connection, state: 'lost' } });
  expect(screen()).toMatch(/waiting for .*: no server has responded since \d\d:\d\d/);
});
