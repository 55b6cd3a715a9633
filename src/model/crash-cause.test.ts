import { expect, test } from 'vitest';
import { buildActual, builtAt } from '../../test/kit/builders.ts';
import { crash } from './actual-lrp.ts';

test.each([
  ['a power cut', { status: 255, isUnseen: true }, { state: 'UNCLAIMED', crashCount: 1 }],
  ['a failure while the agent was down', { status: 1, isUnseen: true }, { state: 'CRASHED', crashCount: 6 }],
  ['an exit with the same status as after a power cut', { status: 255 }, { state: 'CRASHED', crashCount: 6 }],
])('chooses the backoff after %s', (_name, cause, next) => {
  const actual = buildActual({ state: 'RUNNING', cellId: 'a', crashCount: 5 });
  const { cellId = expect.unreachable(), instanceGuid = expect.unreachable() } = actual;
  expect(crash(actual, { cellId, instanceGuid }, '', builtAt, { code: 'exited', ...cause })).toMatchObject({
    next,
  });
});
