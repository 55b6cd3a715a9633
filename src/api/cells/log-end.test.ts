import { expect, test } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import { describeEnd, type LogEnd } from './log-end.ts';

type Recorded = Parameters<typeof buildActual>[0];

const now = Date.UTC(2026, 0, 2, 22, 20);
const says = (end: LogEnd, record?: Recorded): string =>
  describeEnd(end, {
    name: 'web/2',
    cellId: 'cell-4',
    record: record && buildActual(record),
    now,
    timeOf: (at) => new Date(at).toISOString().slice(11, 19),
  });

test.each<[string, LogEnd, Recorded | undefined, string]>([
  [
    'describes a crash',
    { cellId: 'host-a', code: 3, ranMs: 234, nextTryAt: now + 96_000 },
    undefined,
    '-- web/2 exit 3 after 0.2s on host-a; retrying at 22:21:36 --',
  ],
  [
    "uses the record's retry time once the crash is recorded",
    { cellId: 'host-a', code: 3, ranMs: 45_900, nextTryAt: now + 96_000 },
    { state: 'CRASHED', crashCount: 3, since: now },
    '-- web/2 exit 3 after 45s on host-a; retrying at 22:20:30 --',
  ],
  [
    'describes an old crash',
    { cellId: 'host-a', code: 3, ranMs: 7_300_000, nextTryAt: now - 1 },
    undefined,
    '-- web/2 exit 3 after 2h on host-a --',
  ],
  [
    'describes a stop',
    { cellId: 'host-a', code: 143, ranMs: 180_000, wasStopped: true, reason: 'scaled to 2' },
    undefined,
    '-- web/2 stopped (scaled to 2) after 3m on host-a --',
  ],
  [
    'describes an exit reported by an older cell',
    { code: 137 },
    { crashCause: { code: 'out-of-memory' } },
    '-- web/2 exit 137 (out of memory) on cell-4 --',
  ],
  [
    'describes a log that ends without an exit report',
    {},
    { crashReason: 'container vanished' },
    '-- web/2 exited (container vanished) on cell-4 --',
  ],
])('%s', (_, end, record, text) => expect(says(end, record)).toBe(text));
