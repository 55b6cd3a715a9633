import { expect, test } from 'vitest';
import { certificateCommands, certificatesFor, readAcl, withPayload } from './haproxy-certificates.ts';

const held = (name: string, serial = '1', hosts = [name]) => ({ file: `${name}.pem`, serial, hosts });
const having = (...all: ReturnType<typeof held>[]) => certificatesFor(['a', 'b', 'c'], all, true, () => 'x');
const lines = (...pair: Parameters<typeof certificateCommands>) =>
  certificateCommands(...pair)?.map(({ line }) => line.replace('lists/x.', ''));

test('sends only the differences, and redirects a host only while it has a certificate', () => {
  expect(lines(having(held('a')), having(held('a')))).toEqual([]);
  expect(lines(having(held('b', '2'), held('c')), having(held('a'), held('b')))).toEqual([
    'add acl stamps changing',
    'set ssl cert b.pem',
    'commit ssl cert b.pem',
    'new ssl cert c.pem',
    'set ssl cert c.pem',
    'commit ssl cert c.pem',
    'add ssl crt-list certificates',
    'add acl secured c',
    'del acl secured a',
    'del ssl crt-list certificates a.pem',
    'del ssl cert a.pem',
    'add acl stamps b.pem,2,b',
    'add acl stamps c.pem,1,c',
    'del acl stamps a.pem,1,a',
    'del acl stamps b.pem,1,b',
    'del acl stamps changing',
  ]);
});

test("requires a reload after an interrupted change, or when a certificate's hosts change", () => {
  const has = having(held('a'));
  expect(lines(has, { ...has, stamps: [...has.stamps, 'changing'] })).toBeUndefined();
  expect(lines(having(held('a', '1', ['a', 'b'])), has)).toBeUndefined();
});

test('does not mistake an error or empty response for an empty ACL', () => {
  expect(['\n', '0x55f0 a\n0x55f1 b\n\n', '', 'Unknown ACL identifier.\n\n'].map(readAcl)).toEqual([
    [],
    ['a', 'b'],
    undefined,
    undefined,
  ]);
});

test('a payload cannot inject commands', () => {
  expect(withPayload('set', '# 1\nchain\r\n\r\n \nkey\n\n')).toBe('set <<\nchain\nkey\n');
});
