/** Deploys an application's configuration from a cluster backup as a new revision. */

import { restoredMessage } from '../../../api/backups/app-restore-routes.ts';
import { asUserOf } from '../../access/as-user.ts';
import { applyCommit } from '../../applications/handlers.ts';
import { prepareFor } from '../../applications/prepare-for.ts';
import type { PlanRequest } from '../../applications/resolve-request.ts';
import type { ApiContext, Call } from '../../context.ts';
import type { RestoredDefinition } from './saved-application.ts';

/** Applies the application's current grants, so that a restore does not bring back a revoked permission. */
export const deployerOf = ({ replica }: ApiContext, name: string, call: Call): Call =>
  replica.state.grants.has(name) ? asUserOf(name, call) : call;

export const requestOf = ({
  spec,
  digests,
  completed,
  pausedSchedules,
}: RestoredDefinition): PlanRequest => ({
  spec,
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
