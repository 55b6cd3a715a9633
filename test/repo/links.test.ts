/** Checks that links between pages resolve, and that every page mentioned in the code exists. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { describe, expect, test } from 'vitest';
import { root, sources } from './sources.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');
const filesIn = (folder: string): string[] =>
  readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => `${folder}/${path}`);
const pages = [
  'README.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'test/rig/README.md',
  'test/reliability/README.md',
  ...filesIn('docs').filter((path) => path.endsWith('.md')),
];

/** Strips code blocks, where `#` starts a comment and brackets are not links. */
const prose = (text: string): string => text.replace(/^```[\s\S]*?^```/gm, '');

/** Returns a page's heading anchors, as Git hosting sites generate them. */
const anchorsOf = (text: string): string[] =>
  [...prose(text).matchAll(/^#+ (.*)$/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );

/** Returns a page's broken links. */
function broken(path: string, text: string): string[] {
  const links = [...prose(text).matchAll(/\]\(([^)\s]+)\)/g)].map(([, link = '']) => link);
  return links
    .filter((link) => !/^https?:/.test(link))
    .filter((link) => {
      const [file = '', anchor] = link.split('#');
      const target = file === '' ? path : normalize(join(dirname(path), file));
      if (!existsSync(join(root, target))) return true;
      return anchor !== undefined && !anchorsOf(target === path ? text : read(target)).includes(anchor);
    });
}

describe('links', () => {
  test.each(pages)('%s', (path) => expect(broken(path, read(path))).toEqual([]));

  test.each(['[x](nowhere.md)', '[x](docs/guides/disaster-recovery.md#nothing)', '# Here\n[x](#there)'])(
    'detects the broken link in %s',
    (text) => expect(broken('README.md', text)).toHaveLength(1),
  );

  test('accepts valid anchors, and ignores external links and code blocks', () => {
    const text = '# Where to begin?\n[x](#where-to-begin) [x](https://x.test/y)\n```\n[x](nowhere.md)\n```\n';
    expect(broken('README.md', text)).toEqual([]);
  });
});

test('every page mentioned in code or settings exists', () => {
  const others = ['install.sh', ...filesIn('packaging').filter((path) => /\.(sh|ya?ml)$/.test(path))];
  const texts = [
    ...sources('src', 'scripts', 'test', 'bench'),
    ...others.map((path) => ({ path, text: read(path) })),
  ];
  const missing = texts.flatMap(({ path, text }) =>
    [...text.matchAll(/\bdocs\/[\w/-]+\.md\b/g)]
      .filter(([page]) => !existsSync(join(root, page)))
      .map(([page]) => `${path} names ${page}`),
  );
  expect(missing).toEqual([]);
});
