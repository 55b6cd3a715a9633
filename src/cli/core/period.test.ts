import { describe, expect, test } from 'vitest';
import { parsePeriod, parseTime } from './period.ts';

describe('times', () => {
  const now = Date.parse('2023-11-14T22:13:20Z');
  /** Berlin, where the clocks went back an hour on 2023-10-29 at 01:00 UTC. */
  const clock = { now, offsetMinutes: (at: number) => (at < Date.parse('2023-10-29T01:00Z') ? -120 : -60) };

  test.each([
    ['15m', '2023-11-14T21:58:20Z'],
    ['now', '2023-11-14T22:13:20Z'],
    ['03:12', '2023-11-14T02:12:00Z'],
    ['3:12:05', '2023-11-14T02:12:05Z'],
    ['23:13', '2023-11-14T22:13:00Z'],
    ['23:14', '2023-11-13T22:14:00Z'],
    ['1700000000', '2023-11-14T22:13:20Z'],
    ['2023-11-14T22:13:20Z', '2023-11-14T22:13:20Z'],
    ['2023-11-14T22:13:20+09:00', '2023-11-14T13:13:20Z'],
    ['2023-11-14', '2023-11-13T23:00:00Z'],
    ['2023-11-14 12:00', '2023-11-14T11:00:00Z'],
    ['2023-11-14T12:00:00.500', '2023-11-14T11:00:00.500Z'],
    ['2023-11-14 03:12:08.123456+00', '2023-11-14T03:12:08.123Z'],
    ['2023-11-14 03:12:08-05', '2023-11-14T08:12:08Z'],
    ['2023-11-14 03:12 UTC+2', '2023-11-14T01:12:00Z'],
    ['2023-11-14 3:12:08 +0530', '2023-11-13T21:42:08Z'],
    ['2023-11-14 03:12:08 +0000 UTC', '2023-11-14T03:12:08Z'],
    ['03:12 UTC', '2023-11-14T03:12:00Z'],
    ['07:00+09', '2023-11-14T22:00:00Z'],
    ['today', '2023-11-13T23:00:00Z'],
    ['yesterday', '2023-11-12T23:00:00Z'],
    ['yesterday 03:12', '2023-11-13T02:12:00Z'],
    ['Yesterday 12:00', '2023-11-13T11:00:00Z'],
    ['2pm', '2023-11-14T13:00:00Z'],
    ['yesterday 12:30 AM', '2023-11-12T23:30:00Z'],
    ['Tue 2023-11-14 12:00:00 UTC', '2023-11-14T12:00:00Z'],
    ['2h ago', '2023-11-14T20:13:20Z'],
    ['2 hours ago', '2023-11-14T20:13:20Z'],
    ['1w', '2023-11-07T22:13:20Z'],
    ['2023-10-29', '2023-10-28T22:00:00Z'],
    ['2023-10-30', '2023-10-29T23:00:00Z'],
  ])('%s', (text, at) => expect(parseTime('--since', text, clock)).toBe(Date.parse(at)));

  test.each([
    '2023-11-14 12:00 BST',
    '2023-11-14 12:00+25',
    'yesterday noon',
    '13pm',
    'Fri 2023-11-14 12:00:00 UTC',
    '24:00',
    '3:60',
    '3',
    '2023-13-01',
    '2023-02-30',
    '2023-02-30T10:00Z',
    '2023-11-14T',
  ])('rejects %j', (text) => {
    expect(() => parseTime('--since', text, clock)).toThrow(`--since: ${JSON.stringify(text)} is not a time`);
  });

  test('uses the earlier UTC offset for a time before a daylight saving change', () => {
    const morning = { ...clock, now: Date.parse('2023-10-29T08:00Z') };
    expect(parseTime('--at', '23:00', morning)).toBe(Date.parse('2023-10-28T21:00Z'));
  });

  test.each([
    ['23:00', '01:00', '2023-11-14T22:00Z', '2023-11-15T00:00Z'],
    ['23:30', '01:00', '2023-11-13T22:30Z', '2023-11-14T00:00Z'],
    ['2023-11-01 03:00', '03:12', '2023-11-01T02:00Z', '2023-11-01T02:12Z'],
    ['2h', '1h', '2023-11-14T20:13:20Z', '2023-11-14T21:13:20Z'],
  ])('parses --since %s --until %s', (since, until, from, to) => {
    expect(parsePeriod({ since, until }, clock)).toEqual({ since: Date.parse(from), until: Date.parse(to) });
  });

  test('rejects a period that ends before it begins', () => {
    expect(() => parsePeriod({ since: '1h', until: '2h' }, clock)).toThrow('"2h" is not later than --since');
  });
});
