import { expect, test } from 'vitest';
import { parseReasons } from './quoted-options.ts';
import { shownCommand, shownPath } from './shown-command.ts';

test.each([
  [['redis-server', '--requirepass', 'secret'], 'redis-server|--requirepass|(hidden)'],
  [['/bin/sh', '-c', 'mysqladmin ping -psecret'], '/bin/sh|-c|mysqladmin (hidden)'],
  [['sh', '-c', 'PW=secret run'], 'sh|-c|(hidden)'],
  [['app', '-c', 'secret'], 'app|-c|(hidden)'],
  [['mysql', '-psecret', '--user=ann', '${PW}', 'a${PW}'], 'mysql|-p(hidden)|--user=(hidden)|${PW}|(hidden)'],
  [['mysql -psecret'], 'mysql (hidden)'],
  [['Secret1', '--Secret1', '(hidden) secret'], '(hidden)|(hidden)|(hidden)'],
])('redacts %j to %s, idempotently', (words, shown) => {
  expect(shownCommand(words).join('|')).toBe(shown);
  expect(shownCommand(shownCommand(words)).join('|')).toBe(shown);
});

test("redacts a path's query string", () => {
  expect(['/a', '/a?', '/a?t=x?y'].map((path) => shownPath(path))).toEqual(['/a', '/a?', '/a?(hidden)']);
});

test.each([
  [
    "command 'redis-cli -a secret ping' exited with status 1: no",
    "command 'redis-cli -a (hidden) (hidden)' exited with status 1: no",
  ],
  [
    "command '/bin/sh -c mysql -p'secret'' failed: timed out",
    "command '/bin/sh -c mysql -p(hidden)' failed: timed out",
  ],
  ["check unsuccessful: command 'redis-cli -a sec", "check unsuccessful: command 'redis-cli -a (hidden)"],
  [
    "failed to make HTTP request to '/up?t=secret' on port 80: no",
    "failed to make HTTP request to '/up?(hidden)' on port 80: no",
  ],
  ["exit 1: unknown command 'serve now'", "exit 1: unknown command 'serve now'"],
])('redacts check arguments reported by an older cell: %s', (crashReason, shown) => {
  expect(parseReasons(JSON.stringify({ crashReason }))).toEqual({ crashReason: shown });
});
