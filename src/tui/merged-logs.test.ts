/** Tests merging the logs of several sources for one page. */

import { expect, test } from 'vitest';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import type { LogLine } from './core/log-buffer.ts';
import type { LogRequest } from './core/log-request.ts';
import { mergedLogs, type OpenLogs } from './merged-logs.ts';

const line = (source: string, at: number): LogLine => ({
  at,
  source,
  cell: 'host-1',
  stream: 'stdout',
  text: '',
});
const request: LogRequest = { target: { lrp: 'web' }, beside: [{ lrp: 'odd' }], tail: 10, previous: false };

async function read(open: OpenLogs, ms: number, from: LogRequest = request): Promise<readonly string[]> {
  const clock = virtualClock();
  const stop = new AbortController();
  const texts: string[] = [];
  const done = (async () => {
    for await (const batch of mergedLogs(from, open, clock, stop.signal))
      texts.push(...batch.map(({ source, at }) => `${source} ${at}`));
  })();
  await clock.advance(ms);
  stop.abort();
  await clock.advance(200);
  await done;
  return texts;
}

const asked = (target: LogRequest['target']): string => ('lrp' in target ? target.lrp : 'other');

test('merges lines from both sources in timestamp order', async () => {
  const open: OpenLogs = async function* ({ target }) {
    yield asked(target) === 'web'
      ? [line('web/0', 1), line('web/0', 4)]
      : [line('odd/0', 2), line('odd/0', 3)];
  };
  expect(await read(open, 3_000)).toEqual(['web/0 1', 'odd/0 2', 'odd/0 3', 'web/0 4']);
});

test('a silent source only delays the other briefly', async () => {
  const open: OpenLogs = async function* ({ target }, signal) {
    if (asked(target) === 'web') yield [line('web/0', 1)];
    else await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
  };
  expect(await read(open, 1_000)).toEqual([]);
  expect(await read(open, 3_000)).toEqual(['web/0 1']);
});

test('passes a single source through without reordering', async () => {
  const open: OpenLogs = async function* () {
    yield [line('web/0', 2), line('web/1', 1)];
  };
  expect(await read(open, 100, { target: { lrp: 'web' }, tail: 1, previous: false })).toEqual([
    'web/0 2',
    'web/1 1',
  ]);
});
