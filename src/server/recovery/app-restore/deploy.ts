/** Deploys an application's configuration from a backup or restore point as a new revision. */

import { restoredMessage } from '../../../api/backups/app-restore-routes.ts';
import { asUserOf } from '../../access/as-user.ts';
import { applyCommit } from '../../applications/handlers.ts';
import { prepareFor } from '../../applications/prepare-for.ts';
import type { PlanRequest } from '../../applications/resolve-request.ts';
import type { ApiContext, Call } from '../../context.ts';
import type { RestoredDefinition } from './saved-application.ts';

/**
 * Applies the application's current grants, so that a restore does not bring back a revoked permission. A staging copy
 * is checked against the grants of its original instead.
 */
export function deployerOf({ replica: { state } }: ApiContext, name: string, call: Call): Call {
  const isLimited = state.grants.has(name) && state.applications.get(name)?.value.staging === undefined;
  return isLimited ? asUserOf(name, call) : call;
}

export const requestOf = ({
  spec,
  rollbackTo,
  digests,
  completed,
  pausedSchedules,
}: RestoredDefinition): PlanRequest => ({
  ...(rollbackTo === undefined ? { spec } : { to: rollbackTo }),
  pull: false,
  refill: [],
  restored: { digests, completed, pausedSchedules },
});

export async function deployDefinition(
  context: ApiContext,
  call: Call,
  definition: RestoredDefinition,
  backup: string,
) {
  const { name } = definition.spec;
  const [request, deployer] = [requestOf(definition), deployerOf(context, name, call)];

  const { basis } = await prepareFor(context, name, request, deployer);
  return await applyCommit(
    context,
    name,
    { ...request, basis, message: restoredMessage(backup) },
    deployer,
    undefined,
  );
}
