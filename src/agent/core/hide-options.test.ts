import { expect, test } from 'vitest';
import { commandHider, optionHider } from './hide-options.ts';

const hide = optionHider(
  {
    env: [{ name: 'PW', value: 'a"b' }],
    logging: { driver: 'loki', options: { 'loki-url': 'http://t0ken1@l' } },
  },
  [{ driver: { name: 'sshfs', options: { type: 'cifs', o: 'user=ann,login=two  words' } } }],
);

test.each([
  ['cifs: bad option login=two words', 'cifs: bad option [option o]'],
  ['ssh refused two  words', 'ssh refused [option o]'],
  ['no such user "t0ken1"', 'no such user "[option loki-url]"'],
  ['cannot parse http://t0ken1@l', 'cannot parse [option loki-url]'],
  ['invalid environment variable "PW=a\\"b"', 'invalid environment variable "[variable PW]"'],
])('the error %s becomes %s', (text, shown) => expect(hide(text)).toBe(shown));

test.each([
  'mysqldump -uroot -phunter2 shop >/data/dump',
  "PGPASSWORD='hunter2' pg_dump >/data/dump",
  'pg_dump postgres://ann:hunter2@db >/data/dump',
  'redis-cli -a hunter2 --rdb /data/dump',
  'mongodump --password hunter2 -o /data/dump',
])('hides the password but keeps the paths in the output of `%s`', (line) => {
  expect(commandHider(line)('hunter2 /data/dump')).toBe('[password of the command] /data/dump');
});
