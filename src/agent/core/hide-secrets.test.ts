import { expect, test } from 'vitest';
import { hiderOf } from './hide-secrets.ts';

test.each([
  ['', 'a 1 true', 'a 1 true'],
  ['1', 'a 1 true', 'a 1 true'],
  ['true', 'a 1 true', 'a 1 true'],
  ['user', 'username=user:', 'username=[secret x]:'],
  ['open-sesame', '%3Aopen-sesame1', '%3A[secret x]1'],
])('the reference "%s" makes of "%s": %s', (value, text, shown) => {
  expect(hiderOf([{ name: 'x', text: value, isRef: true }])(text)).toBe(shown);
});

test('a short secret in a file is hidden inside of words, too', () => {
  expect(hiderOf([{ name: 'x', text: 'hunter2\n' }])('ahunter2b')).toBe('a[secret x]b');
});
