import { expect, test } from 'vitest';
import { isLoopback, splitPort, withPort } from './address.ts';

test.each([
  ['10.0.0.1', '10.0.0.1:7400'],
  ['host-a.lan', 'host-a.lan:7400'],
  ['fd00::1', '[fd00::1]:7400'],
])('%s has a port as in a URL', (host, text) => {
  expect(withPort(host, 7400)).toBe(text);
  expect(splitPort(text)).toEqual({ host, port: 7400 });
});

test.each(['10.0.0.1', 'fd00::1:7400', '[fd00::1]', '[host]:1', 'a b:1', ''])('%j has no port', (text) => {
  expect(splitPort(text)).toBeUndefined();
});

test('which addresses others cannot reach', () => {
  expect(['127.0.0.2', '::1', 'fd00::1', '10.0.0.1'].map(isLoopback)).toEqual([true, true, false, false]);
});
