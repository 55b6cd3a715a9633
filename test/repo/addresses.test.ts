/** An IPv6 address needs brackets before a port, so only one function may join addresses and ports. */
import { expect, test } from 'vitest';
import { isTest, type Source, sources, withoutComments } from './sources.ts';

/** Matches `${address}:${port}`, but not a pair of ports. */
const joined = /\$\{(?![^{}]*[pP]ort)[^{}]*\}:\$\{[^{}]*[pP]ort/;
const owner = 'src/model/address.ts';

const joinsByHand = ({ path, text }: Source): string[] =>
  withoutComments(text)
    .split('\n')
    .flatMap((line, index) => (joined.test(line) ? [`${path}:${index + 1}: use withPort of ${owner}`] : []));

const code = sources('src').filter(({ path }) => !isTest(path));

test('addresses and ports are joined in one place', () => {
  expect(code.filter(({ path }) => path !== owner).flatMap(joinsByHand)).toEqual([]);
  expect(code.filter(({ path }) => path === owner).flatMap(joinsByHand)).not.toEqual([]);
});

test.each([
  '`${config.address}:${config.ports.api}`',
  '`http://${host}:${port}/x`',
  '`${a(b)}:${ports.join()}`',
])('detects %s', (text) => expect(joinsByHand({ path: 'x', text })).toHaveLength(1));

test.each(['`${hostPort}:${containerPort}`', '`${name}:${tag}`'])('allows %s', (text) =>
  expect(joinsByHand({ path: 'x', text })).toEqual([]),
);
