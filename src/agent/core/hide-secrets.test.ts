import { expect, test } from 'vitest';
import { hiderOf, isPasswordRef, valuesIn } from './hide-secrets.ts';

test.each([
  ['', 'a 1 true', 'a 1 true'],
  ['1', 'a 1 true', 'a 1 true'],
  ['true', 'a 1 true', 'a 1 true'],
  ['user', 'username=user:', 'username=[secret x]:'],
  ['open-sesame', '%3Aopen-sesame1', '%3A[secret x]1'],
])('the referenced value "%s" masks "%s" as: %s', (value, text, shown) => {
  expect(hiderOf([{ name: 'x', text: value, isRef: true }])(text)).toBe(shown);
});

test('masks a short file secret even inside words', () => {
  expect(hiderOf([{ name: 'x', text: 'hunter2\n' }])('ahunter2b')).toBe('a[secret x]b');
});

test.each([
  ['SMTP_PASSWORD=hunter2\nSMTP_HOST=mail.test\nDB=shop', ['hunter2', 'mail.test']],
  ['export A="two words" # note\r\nB=\'x#y\'\nC=bare # note', ['two words', 'x#y', 'bare']],
  ['DB_PASSWORD=shop', ['shop']],
  ['{\n  "host": "db.test",\n  "apiKey": "hunter2",\n}', ['hunter2']],
  ['level: notice\nsmtp_password: hunter2', ['hunter2']],
  ['maxmemory 100mb\nrequirepass hunter2\npassword must be long', ['hunter2']],
  ['postgres://ann:hunter2@db/shop', ['hunter2']],
])('the values in %j are %j', (text, values) => expect(valuesIn(text, ['shop'])).toEqual(values));

test.each([
  ['DB', { env: [{ name: 'POSTGRES_DB', value: '${DB}' }] }, false],
  ['DB', { env: [{ name: 'URL', value: 'postgres://${DB}:${PW}@db/${DB}' }] }, false],
  ['DB_PASSWORD', {}, true],
  ['DB', { env: [{ name: 'POSTGRES_PASSWORD', value: '${DB}' }] }, true],
  ['DB', { env: [{ name: 'URL', value: 'postgres://ann:${DB}@db' }] }, true],
  ['DB', { action: { args: ['redis-server', '--requirepass', '${DB}'] } }, true],
])('%s in %j is a password: %s', (ref, work, is) => expect(isPasswordRef(ref, work)).toBe(is));
