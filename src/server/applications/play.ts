/** Simulates where an application's instances would start and stop. */

import type { Plan } from '../../api/status/plan-shapes.ts';
import type { ApiContext, Call } from '../context.ts';
import { planOf } from '../context.ts';
import { commonHomeOf, type Deployment } from './common-home.ts';

/** Returns undefined if no instance starts or stops. */
export async function play(
  context: ApiContext,
  deployment: Deployment,
  call: Pick<Call, 'signal'>,
): Promise<Plan | undefined> {
  const { state, services, preferredHost } = deployment;
  const changed = services.filter(({ action }) => action === 'create' || action === 'update');
  const gone = services.flatMap(({ action, before, isFirst = false }) =>
    action === 'remove' && before ? [{ lrp: before, isFirst }] : [],
  );
  if (changed.length + gone.length === 0) return undefined;
  const lrps = changed.flatMap(({ next, update }) => (next === undefined ? [] : [{ next, update }]));
  const commonHome = commonHomeOf(context, deployment);
  return await planOf(context, state, { kind: 'application', lrps, gone, commonHome, preferredHost }, call);
}
