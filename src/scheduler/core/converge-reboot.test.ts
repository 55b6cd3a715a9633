/** Tests drains started by a host reboot. */
import { expect, test } from 'vitest';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildDrained,
  buildState,
  builtAt,
} from '../../../test/kit/builders.ts';
import type { Upkeep } from '../../model/cell-spec.ts';
import { converge } from './converge.ts';
import { fullScope } from './scope.ts';

const reboot: Upkeep = { kind: 'reboot', hostBoot: 'first' };
const kinds = (state: ReturnType<typeof buildState>, afterMs = 1_000): string[] =>
  converge({ state, scope: fullScope(), now: builtAt + afterMs }).decisions.map(({ kind }) => kind);

test.each<[string, Upkeep | undefined, string | undefined, boolean]>([
  ['has booted', reboot, 'second', true],
  ['has only restarted its agent', reboot, 'first', false],
  ['reports no boot ID', reboot, undefined, false],
  ['was drained by an operator', undefined, 'second', false],
  ['is being removed', { kind: 'removal' }, 'second', false],
])('decides whether to undrain a host that %s', (_what, upkeep, hostBoot, ends) => {
  const state = buildState({ cells: [buildCell('a', { hostBoot })], specs: [buildDrained('a', { upkeep })] });
  expect(kinds(state).includes('undrain')).toBe(ends);
});

test.each([false, true])(
  'stops an instance without a replacement only if isStopping is set: %s',
  (isStopping) => {
    const state = buildState({
      desired: [buildDesired()],
      cells: ['a'],
      specs: [buildDrained('a', { upkeep: { ...reboot, isStopping } })],
      actual: [
        buildActual(),
        buildActual({ state: 'RUNNING', cellId: 'a', routable: true, presence: 'EVACUATING' }),
      ],
    });
    expect(kinds(state).length > 0).toBe(isStopping);
  },
);
