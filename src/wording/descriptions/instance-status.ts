/** An instance's state in the CLI and the UI. Imports no schemas, so that lists do not load zod. */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import { stateName } from '../../model/display-state.ts';

/** The state as a short lower-case label. */
export function instanceState(
  instance: Pick<ActualLrp, 'state' | 'presence' | 'routable' | 'retire'>,
): string {
  const { state, presence, routable, retire } = instance;
  if (retire !== undefined) return 'stopping';
  const label = state === 'RUNNING' && !routable ? 'not ready' : stateName(state).toLowerCase();
  if (presence === 'ORDINARY') return label;
  return `${label} (${presence === 'EVACUATING' ? 'being replaced' : 'suspect'})`;
}
