import { expect, test } from 'vitest';
import { type Context, withOwnServers, withServers } from './context.ts';

const list = (text: string): string[] => text.split(' ').filter(Boolean);
const contextWith = (servers: string, learned: string | undefined) =>
  ({ servers: list(servers), learned: learned === undefined ? undefined : list(learned) }) as Context;

test.each([
  // Columns: title, servers, learned, the cluster's list, responding address, expected servers, expected learned.
  ['a new server is added, and a removed one goes', 'a b', 'a b', 'a c', 'a', 'a c', 'a c'],
  ['an address of the user stays', 'vpn a', 'a', 'b', 'b', 'vpn b', 'b'],
  ['it also stays when the cluster has named it for a while', 'a b', 'b', 'a b', 'b', 'b a', 'b'],
  ['the address that works stays', 'a b', 'a b', 'c d', 'b', 'b c d', 'b c d'],
  ['the address that works comes first', 'a b', 'a b', 'a b', 'b', 'b a', 'b a'],
  ['an address of --server is not kept', 'a', 'a', 'b', 'typed', 'b', 'b'],
  [
    'a file of an older release keeps what the cluster does not name',
    'x a',
    undefined,
    'a b',
    'a',
    'a x b',
    'a b',
  ],
])('%s', (_name, servers, learned, named, answered, nextServers, nextLearned) => {
  expect(withServers(contextWith(servers, learned), list(named), answered)).toEqual(
    contextWith(nextServers, nextLearned),
  );
});

test('manually set addresses replace earlier ones and come first', () => {
  expect(withOwnServers(contextWith('old a b', 'a b'), ['new', 'b'])).toEqual(contextWith('new b a', 'a'));
  expect(withOwnServers(contextWith('a', undefined), ['new'])).toEqual(contextWith('new a', 'a'));
});
