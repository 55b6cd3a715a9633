import { expect, test } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import { eventText } from '../../wording/status/event-text.ts';
import { briefCause } from './crash-line.ts';

test.each([
  [{ code: 'check-failed', said: 'test: exit 1' }, 'health check failed: test: exit 1'],
  [
    { code: 'start-timeout', said: 'refused', sidecar: 'vpn' },
    'sidecar vpn: health check never passed: refused',
  ],
  [{ code: 'step-failed', said: 'step fetch failed', line: 'step fetch failed' }, 'step fetch failed'],
  [{ code: 'refused', said: 'no such device' }, 'no such device'],
  [{ code: 'exited', status: 3, said: 'serving' }, 'exit 3: serving'],
])('the event for %o shows its own reason instead of an unrelated log line', (cause, text) => {
  const event = { type: 'instance.crashed', message: 'It ended; last output: serving' } as const;
  expect(eventText({ ...event, cause: briefCause(cause, buildActual({})) })).toBe(text);
});
