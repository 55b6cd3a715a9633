import { expect, test } from 'vitest';
import { type Context, withOwnServers, withServers } from './context.ts';

const list = (text: string): string[] => text.split(' ').filter(Boolean);
const contextWith = (servers: string, learned: string | undefined) =>
  ({ servers: list(servers), learned: learned === undefined ? undefined : list(learned) }) as Context;

test.each([
  // Columns: title, servers, learned, the cluster's list, responding address, expected servers, expected learned.
  ['adds new servers and drops removed ones', 'a b', 'a b', 'a c', 'a', 'a c', 'a c'],
  ['keeps an address that the user added', 'vpn a', 'a', 'b', 'b', 'vpn b', 'b'],
  ["keeps the user's address after the cluster stops listing it", 'a b', 'b', 'a b', 'b', 'b a', 'b'],
  ['keeps the working address', 'a b', 'a b', 'c d', 'b', 'b c d', 'b c d'],
  ['puts the working address first', 'a b', 'a b', 'a b', 'b', 'b a', 'b a'],
  ['does not save an address from --server', 'a', 'a', 'b', 'typed', 'b', 'b'],
  ['keeps unlisted addresses in a file from an older release', 'x a', undefined, 'a b', 'a', 'a x b', 'a b'],
])('%s', (_name, servers, learned, named, answered, nextServers, nextLearned) => {
  expect(withServers(contextWith(servers, learned), list(named), answered)).toEqual(
    contextWith(nextServers, nextLearned),
  );
});

test('manually set addresses replace earlier ones and come first', () => {
  expect(withOwnServers(contextWith('old a b', 'a b'), ['new', 'b'])).toEqual(contextWith('new b a', 'a'));
  expect(withOwnServers(contextWith('a', undefined), ['new'])).toEqual(contextWith('new a', 'a'));
});
