import { expect, test } from 'vitest';
import { pathInCheckout } from './checkout.ts';
import { parseGitUrl } from './git-url.ts';

test.each([
  ['git@git.test:ops/shop.git', 'ssh', 'git.test', 22],
  ['git.test:/srv/shop', 'ssh', 'git.test', 22],
  ['ssh://git@[::1]:2222/~/shop', 'ssh', '::1', 2_222],
  ['https://Git.test/ops/my%20shop', 'https', 'git.test', 443],
])('accepts %s', (url, kind, host, port) => expect(parseGitUrl(url)).toEqual({ kind, host, port }));

test.each([
  ['--upload-pack=x', 'must not start with a dash'],
  ['-oProxyCommand=x:a', 'must not start with a dash'],
  ['/var/lib/skep', 'local path'],
  ['../a:b', 'local path'],
  ['shop.git', 'local path'],
  ['file:///etc', 'local path'],
  ['http://git.test/a', 'not encrypted'],
  ['git://git.test/a', 'not encrypted'],
  ['https://ann:hunter2@git.test/a', '--token-stdin'],
  ...[
    'ext::sh',
    'ssh://-oProxyCommand=x/a',
    'git@-x:a',
    'git@a:-x',
    'a/b:c',
    'a:b c',
    'a:b\n',
    'ftp://a/b',
    'ssh://a:0/b',
  ].map((url) => [url, 'unsupported format']),
])('refuses %j', (url, reason) => {
  expect(() => parseGitUrl(url)).toThrow(reason);
  expect(() => parseGitUrl(url)).not.toThrow('hunter2');
});

const links = new Map(
  Object.entries({
    'a/in': '../b',
    'a/out': '../..',
    abs: '/etc',
    here: '.',
    up: 'here/..',
    loop: 'loop',
    via: 'abs',
  }),
);

test.each([
  ['a/in/c', 'b/c'],
  ['here/a/..', '.'],
  ...['..', '/etc', '~/a', 'a/out/x', 'abs/passwd', 'up', 'loop', 'via', '../files/a'].map((path) => [
    path,
    undefined,
  ]),
])('resolves %s to %s', (path, inside) => expect(pathInCheckout(links, path ?? '')).toBe(inside));
