/** Every link between the pages leads somewhere, and every page that the code names exists. */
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

/** Without blocks of code, where `#` begins a comment and brackets are no links. */
const prose = (text: string): string => text.replace(/^```[\s\S]*?^```/gm, '');

/** The anchors of a page's headings, as forges make them. */
const anchorsOf = (text: string): string[] =>
  [...prose(text).matchAll(/^#+ (.*)$/gm)].map(([, title = '']) =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  );

/** The links of a page that lead nowhere. */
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
    'bites on %s',
    (text) => expect(broken('README.md', text)).toHaveLength(1),
  );

  test('lets other hosts, headings and code be', () => {
    const text = '# Where to begin?\n[x](#where-to-begin) [x](https://x.test/y)\n```\n[x](nowhere.md)\n```\n';
    expect(broken('README.md', text)).toEqual([]);
  });
});

test('pages that code and settings name exist', () => {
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
