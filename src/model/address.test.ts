import { expect, test } from 'vitest';
import { isLoopback, splitPort, withPort } from './address.ts';

test.each([
  ['10.0.0.1', '10.0.0.1:7400'],
  ['host-a.lan', 'host-a.lan:7400'],
  ['fd00::1', '[fd00::1]:7400'],
])('joins and splits %s and a port in URL style', (host, text) => {
  expect(withPort(host, 7400)).toBe(text);
  expect(splitPort(text)).toEqual({ host, port: 7400 });
});

test.each(['10.0.0.1', 'fd00::1:7400', '[fd00::1]', '[host]:1', 'a b:1', ''])(
  'does not parse %j as a host and port',
  (text) => {
    expect(splitPort(text)).toBeUndefined();
  },
);

test('recognizes loopback addresses', () => {
  expect(['127.0.0.2', '::1', 'fd00::1', '10.0.0.1'].map(isLoopback)).toEqual([true, true, false, false]);
});
