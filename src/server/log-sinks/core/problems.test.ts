import { expect, test } from 'vitest';
import type { SinkCell } from '../../../api/log-sinks/sink-routes.ts';
import { sinkProblems } from './problems.ts';

const now = 10 * 3_600_000;
const failure = { since: 5, reason: 'nothing listens' };

test.each<[Partial<SinkCell>, string[]]>([
  [{ state: 'unknown' }, []],
  [{ failure: { ...failure, isLasting: false }, behindMs: 50_000 }, []],
  [
    { failure: { ...failure, isLasting: true }, behindMs: 3_600_000 },
    ['sink.failing: log sink s (syslog://l) is failing on host a: nothing listens'],
  ],
  [
    { behindMs: 20 * 60_000 },
    ['sink.failing: delivery to log sink s (syslog://l) is delayed by up to 20 min on host a'],
  ],
  [
    { refused: { count: 3, at: now, reason: 'too old' } },
    ['sink.missed: sink s is missing log lines: Loki rejected 3 lines from host a: too old'],
  ],
  [
    { deleted: { count: 1, at: now } },
    [
      'sink.missed: sink s is missing log lines: host a deleted old logs from 1 container before they could be sent',
    ],
  ],
  [{ deleted: { count: 1, at: now - 3_600_000 } }, []],
])('derives sink problems from a cell with %j', (cell, expected) => {
  const cells: SinkCell[] = [
    { cellId: 'a', state: 'ok', ...cell },
    { cellId: 'b', state: 'ok', behindMs: 0 },
  ];
  const sink = { name: 's', shown: 'syslog://l', applications: [], addedAt: 0, addedBy: 'ann', cells };
  const found = sinkProblems([{ ...sink, kind: 'syslog', state: 'ok' }], now);
  expect(found.map(({ code, text }) => `${code}: ${text}`)).toEqual(expected);
});
