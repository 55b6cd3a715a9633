import { expect, test } from 'vitest';
import { expiredBackups } from './retention.ts';

const backups = ['01-05T12', '01-05T01', '01-04T23', '01-01T00'].map((id) => ({
  id,
  at: Date.parse(`2026-${id}:00Z`),
}));

test.each([
  [{ last: 3 }, ['01-01T00']],
  [{ daily: 3 }, ['01-05T01']],
  [{ weekly: 9 }, ['01-05T01', '01-01T00']],
  [{ hourly: 2, monthly: 9, yearly: 9 }, ['01-04T23', '01-01T00']],
])('%j', (keep, expired) => expect(expiredBackups(keep, backups)).toEqual(expired));

test('partial backups do not push out the latest complete one', () => {
  const partial = backups.map((one, place) => ({ ...one, isPartial: place < 2 }));
  expect(expiredBackups({ last: 1 }, partial)).toEqual(['01-05T01', '01-01T00']);
});

test.each([{ last: 2 }, { daily: 2 }])('partial backups use none of the slots of %j', (keep) => {
  const partial = backups.map((one, place) => ({ ...one, isPartial: place < 2 }));
  expect(expiredBackups(keep, partial)).not.toContain('01-01T00');
});
