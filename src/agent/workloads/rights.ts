/** Checks a workload's privileges against this cell's settings. */

import { SkepError } from '../../base/core/errors.ts';
import {
  type Allowed,
  type AsksRights,
  howToAllow,
  isAllowed,
  rightsOf,
  rightText,
} from '../../model/container-rights.ts';
import type { CellContext } from '../cell-context.ts';

export const allowedOn = ({ config, network }: Pick<CellContext, 'config' | 'network'>): Allowed => ({
  ...config,
  bindsAddresses: network.bindsAddresses,
});

/**
 * Throws `InvalidRequest` if the workload requests privileges that this cell does not allow. Servers cannot override
 * the local settings.
 */
export function requireRights(cell: Pick<CellContext, 'config' | 'network'>, work: AsksRights): void {
  const denied = rightsOf(work).filter((right) => !isAllowed(right, allowedOn(cell)));
  if (denied.length === 0) return;
  const message = `host ${cell.config.cellId} does not allow ${denied.map(rightText).join(', ')}`;
  throw new SkepError('InvalidRequest', message, { hint: `${howToAllow(denied)} on that host` });
}
