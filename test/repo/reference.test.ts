/** Checks that the generated pages in docs/reference are up to date. */
import { expect, test } from 'vitest';
import { currentPage, pages } from '../../scripts/reference.ts';

test.each(Object.keys(pages))('%s is current', async (path) => {
  const isCurrent = currentPage(path) === (await pages[path]?.());
  expect(isCurrent, 'out of date: run `npm run reference -- --write`').toBe(true);
});

test.each(Object.keys(pages).filter((path) => !path.includes('/commands')))(
  '%s describes every setting, field and route',
  (path) => {
    const silent = currentPage(path)
      .split('\n')
      .filter((line) => line.endsWith('|  |'));
    expect(silent, 'write a comment above it in the source').toEqual([]);
  },
);

test('the global options are listed once', () => {
  const all = Object.keys(pages).map(currentPage).join('');
  expect(all.match(/^Global options:/gm)).toHaveLength(1);
});
