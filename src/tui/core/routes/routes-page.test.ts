import { expect, test } from 'vitest';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { routesPage } from './routes-page.ts';

const route = (name: string, guid: string, more: object) => ({
  name,
  protocol: 'http',
  targets: [{ guid, port: 80, weight: 100, ready: 1, wanted: 1 }],
  traffic: { rate: 120, errorRate: 3, latencyMs: 14, open: 2 },
  ...more,
});
const rows = [
  route('a.test', 'web', { certificate: { state: 'valid', notAfter: Date.UTC(2027, 2, 1) } }),
  route('b.test', 'api', { problem: 'api was removed' }),
];

function open(...guids: string[]) {
  const page = drivePage(routesPage(guids, ''));
  page.send({ kind: 'data', want: 'routes', data: { kind: 'answer', value: { rows, edge: { hosts: [] } } } });
  return page;
}

test('lists a broken route first, with its error instead of metrics', () => {
  expect(open().screen()).toMatch(
    /b\.test +api:80 +1\/1 +api was removed.*\n.*a\.test .* 120 +3 +14 .*2027-03-01/,
  );
});

test.each([
  ['delete', '', { query: { name: 'a.test' } }],
  ['routeTargets', 'v2=5', { body: { name: 'a.test', targets: [{ guid: 'v2', weight: 5 }] } }],
] as const)("%s opens a confirmation dialog for the LRP's route", (action, typed, input) => {
  const [effect] = open('web').send({ kind: 'action', action });
  if (effect?.do !== 'dialog') throw new Error('nobody is asked');
  const keys = typed === '' ? [] : [...typed.split(''), 'tab'];
  const effects = drivePage(effect.dialog).press(...keys, 'tab', 'enter');
  expect(effects.filter((one) => one.do === 'call')).toMatchObject([{ changes: true, input }]);
});
