/** Keeps the manual within its word budgets, and its index complete. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from './sources.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

/** Counts like `wc -w`, so examples and table markup are included. */
const countWords = (path: string): number => read(path).trim().split(/\s+/).length;

const guides = globSync('docs/{start,guides}/*.md', { cwd: root });

test.each(guides)('%s has at most 1,200 words', (path) =>
  expect(countWords(path)).toBeLessThanOrEqual(1_200),
);

test('start and guides have at most 20,000 words in total', () => {
  expect(guides).toContain('docs/guides/volumes.md');
  expect(guides.reduce((total, path) => total + countWords(path), 0)).toBeLessThanOrEqual(20_000);
});

test('the README has at most 800 words', () => expect(countWords('README.md')).toBeLessThanOrEqual(800));

test('the index links to every page', () => {
  const index = read('docs/README.md');
  const pages = globSync(['*.md', '*/*.md'], { cwd: join(root, 'docs') });

  expect(pages.filter((page) => !index.includes(`](${page})`))).toEqual(['README.md']);
});
