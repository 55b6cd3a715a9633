import { expect, test } from 'vitest';
import { type PauseFacts, pauseAdvice, pauseOutlook } from './standby-pause.ts';

const gib = 2 ** 30;
const outlook = (facts: Partial<PauseFacts>) =>
  pauseOutlook({ volume: 'data', limitMs: 5_000, bytes: 5 * gib, canSnapshot: false, ...facts });
const commandsOf = (facts: Partial<PauseFacts>) =>
  outlook(facts).advice?.ways.flatMap(({ command }) => command?.join(' ') ?? []);

test('estimates the pause and suggests fixes for a volume too large for its limit', () => {
  expect(outlook({}).text).toBe(
    'If all 5G changes between syncs, as is typical for a database, each sync pauses the containers for about 17 s. This exceeds the pause limit of 5 s.',
  );
  expect(commandsOf({ betterHome: 'b' })).toEqual([
    'volume standby data --pause-limit 26s --now',
    'volume move data b',
    'volume standby data --off',
  ]);
  expect(outlook({ limitMs: 26_000 }).advice).toBeUndefined();
});

test.each<[string, Partial<PauseFacts>, string, boolean]>([
  ['the last pause', { pause: { at: 0, ms: 400 } }, 'The containers were last paused for 0.4 s.', false],
  ['the size, when no container ran', { pause: { at: 0, ms: 0 } }, 'about 17 s', true],
  [
    'a pause that hit its limit',
    { pause: { at: 0, ms: 5_000, ranOut: true } },
    'may pause them for 17 s or more',
    true,
  ],
  ["the home's own prediction", { pause: { at: 0, ms: 400 }, expectedMs: 9_000 }, 'about 9.0 s', true],
  ['a home with snapshots', { canSnapshot: true }, 'rather than their size', false],
  ['a home that is down', { canSnapshot: undefined }, '17 s, unless the host uses XFS or btrfs', true],
  ['a small volume', { bytes: 4_096 }, 'less than 1 s', false],
  ['the limit alone', { bytes: undefined }, 'About 1.5G can be read within the pause limit of 5 s', false],
])('the estimate comes from %s', (_name, facts, words, isTooLong) => {
  const { text, advice } = outlook(facts);
  expect([text, advice !== undefined]).toEqual([expect.stringContaining(words), isTooLong]);
});

test('suggests only fixes that can work', () => {
  const off = 'volume standby data --off';
  expect(commandsOf({ bytes: 500 * gib })).toEqual([off]);
  expect(commandsOf({ expectedMs: 500_000, canSnapshot: true, betterHome: 'b' })).toEqual([
    'volume standby data --pause-limit 600s --now',
    off,
  ]);
  // The next `skep up` would revert a setting made by a command.
  expect(commandsOf({ isInFile: true })).toEqual([]);
  expect(outlook({ isInFile: true }).advice?.hint).toContain('"pauseLimitMs: 26000"');
});

test('with failover, the advice neither predicts a longer interval nor disables the copy', () => {
  const { hint } = pauseAdvice({ volume: 'data', limitMs: 5_000, expectedMs: 9_000, hasFailover: true });
  expect(hint).toContain('--pause-limit 14s');
  expect(hint).not.toMatch(/sync interval|--off/);
});
