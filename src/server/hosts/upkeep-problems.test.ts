import { expect, test } from 'vitest';
import { buildCell, buildDrained, buildState } from '../../../test/kit/builders.ts';
import { upkeepProblems } from './upkeep-problems.ts';

test.each([
  ['reboot', 'resume the reboot: skep host reboot a'],
  ['removal', 'resume the removal: skep host rm a'],
] as const)('an interrupted drain for %s says how to resume', (kind, hint) => {
  const state = buildState({ cells: [buildCell('a')], specs: [buildDrained('a', { upkeep: { kind } })] });

  expect(upkeepProblems(state)[0]?.hint).toContain(hint);
});
