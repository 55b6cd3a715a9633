import { expect, test } from 'vitest';
import { addressFrom } from './server-addresses.ts';

const mesh = [
  { apiAddress: '198.18.0.1:7400', outerAddress: '203.0.113.1:7400' },
  { apiAddress: '198.18.0.3:7400' },
];
const plain = [{ apiAddress: '10.0.0.1:7400' }, { apiAddress: '' }];

test.each([
  ['a laptop outside a mesh', mesh, false, ['203.0.113.1:7400', undefined]],
  ['a host in a mesh', mesh, true, ['198.18.0.1:7400', '198.18.0.3:7400']],
  ['a laptop without a mesh', plain, false, ['10.0.0.1:7400', undefined]],
])('%s', (_who, all, isOnHost, expected) => {
  expect(all.map((one) => addressFrom(one, all, isOnHost))).toEqual(expected);
});
