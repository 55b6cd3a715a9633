import { expect, test } from 'vitest';
import { isWorthAnotherPass, mappedInodes, Surveyor } from './copy-survey.ts';

test.each([
  [[], true],
  [[300], false],
  [[60_000], true],
  [[60_000, 9_000], true],
  [[60_000, 9_000, 8_500], false],
  [[128, 64, 32, 16, 8, 4, 2, 1].map((seconds) => seconds * 1_000), false],
])('after passes of %j ms another one is worth it: %s', (tookMs, isWorth) => {
  expect(isWorthAnotherPass(tookMs)).toBe(isWorth);
});

test('only files that are mapped shared and writable count', () => {
  const maps = [
    'rw-s 00000000 fe:00 11 /data/a',
    'r--s 00000000 fe:00 12 /data/b',
    'rw-p 00000000 fe:00 13 /bin/sh',
    'rw-s 00000000 00:00 0 ',
  ];
  expect(mappedInodes(maps.map((line) => `7f00-7f01 ${line}\n`).join(''))).toEqual(['11']);
});

test('in the first pass, old files in a folder that was renamed are compared by content', () => {
  const surveyor = new Surveyor({ since: 50_000 });
  const times = { '': '1 60', renamed: '1 60', 'renamed/f': '1 1', busy: '60 60', 'busy/f': '1 1' };
  for (const [path, two] of Object.entries(times))
    surveyor.add(`${path.endsWith('/f') ? 'f' : 'd'} 7 1 1 8 ${two} ${path}`);
  expect(surveyor.survey.changedFiles).toEqual(['renamed/f']);
});
