import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { type Log, type LogFields, silentLog } from '../../base/log.ts';
import { listenTo } from './program.ts';

test('a monitor that keeps failing is restarted with a backoff, and its error is logged', async () => {
  const [clock, stop] = [virtualClock(), new AbortController()];
  const warnings: (LogFields | undefined)[] = [];
  const log: Log = { ...silentLog, warn: (_event, fields) => void warnings.push(fields) };
  const ended = (): void => {
    if (warnings.length === 3) stop.abort();
    else setImmediate(() => void clock.advance(4_000));
  };

  await listenTo('sh', ['-c', 'echo syntax error >&2; exit 1'], ended, { clock, log, signal: stop.signal });
  expect(warnings).toMatchObject(
    [1_000, 2_000, 4_000].map((waitMs) => ({ reason: 'exited with 1: syntax error', waitMs })),
  );
});
