/** Tests which instances a log request matches. */
import { expect, test } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import { isAsked, type LogRequest } from './log-request.ts';

const request = (change: Partial<LogRequest>): LogRequest => ({
  target: { lrp: 'web' },
  tail: 10,
  previous: false,
  ...change,
});

test.each([
  [{}, [true, true]],
  [{ definition: 1 }, [true, false]],
  [{ definition: 2 }, [false, true]],
  [{ target: { instance: 'web/1' } }, [false, true]],
  [{ target: { instance: 'web/1' }, definition: 1 }, [false, false]],
])('%j', (change, expected) => {
  const instances = [buildActual(), buildActual({ index: 1, definition: 2 })];
  expect(instances.map((each) => isAsked(request(change), each))).toEqual(expected);
});
