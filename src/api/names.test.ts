import { expect, test } from 'vitest';
import { meaningOf, type Named, type NameQuestion } from './names.ts';

const known: Named[] = [
  { kind: 'app', name: 'shop' },
  { kind: 'app', name: 'web' },
  { kind: 'lrp', name: 'web' },
  { kind: 'lrp', name: 'shop_web' },
  { kind: 'lrp', name: 'shop_db' },
  { kind: 'task', name: 'dump-1' },
  { kind: 'schedule', name: 'dump' },
  { kind: 'host', name: 'h3', isAway: true },
  { kind: 'volume', name: 'shop/data' },
  { kind: 'route', name: 'shop.test/2' },
];
const inShop = { application: 'shop' };

test.each<[string, NameQuestion, string]>([
  ['shop', {}, 'app shop'],
  ['web', inShop, 'lrp web'],
  ['app:web', {}, 'app web'],
  ['web', { kinds: ['app', 'lrp'] }, 'app web'],
  ['db/1', inShop, 'lrp shop_db 1'],
  ['data', inShop, 'volume shop/data'],
  ['dump', {}, 'schedule dump'],
  ['cell:h3', {}, 'host h3'],
  ['shop.test/2', {}, 'route shop.test/2'],
  ['shop_d', {}, 'lrp shop_db'],
])('%s with %j resolves to %s', (typed, question, meant) => {
  const { kind, name, index = '' } = meaningOf(typed, known, question);
  expect(`${kind} ${name} ${index}`.trim()).toBe(meant);
});

test.each<[string, NameQuestion, object]>([
  ['shop_', {}, { code: 'InvalidRequest', message: '"shop_" is ambiguous: it matches shop_db, shop_web' }],
  ['shop_d', { isWhole: true }, { message: 'resource "shop_d" not found', hint: 'did you mean "shop_db"?' }],
  ['db', {}, { hint: 'include the application in the name: shop_db' }],
  ['data', {}, { hint: 'include the application in the name: shop/data' }],
  ['host:web', {}, { code: 'ResourceNotFound', message: 'host "web" not found' }],
  ['app:web', { kinds: ['lrp'] }, { message: 'service "app:web" not found' }],
  ['', { kinds: ['host'] }, { code: 'ResourceNotFound' }],
])('"%s" with %j is refused', (typed, question, error) => {
  expect(() => meaningOf(typed, known, question)).toThrow(expect.objectContaining(error));
});
