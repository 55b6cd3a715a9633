/** Lets a leader loop wait for a rehearsal before it changes something. */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import type { Rehearsal } from '../../model/rehearsal.ts';
import { clipReason } from '../../model/workload.ts';
import type { ApiContext, Call } from '../context.ts';
import { latestState, put, write } from '../write.ts';
import { beginRehearsal } from './begin.ts';
import { drawnName, planFor } from './plan.ts';
import { rehearsalKey, rehearsalsOf, resultLine } from './records.ts';
import { type ApplyRequest, requestedSubject, type Subject } from './subjects.ts';

export type Demand = {
  readonly application: string;
  readonly purpose: 'follow' | 'watch';
  /** Identifies the change, such as a commit. Each key is rehearsed once. */
  readonly key: string;
} & ({ readonly request: ApplyRequest } | { readonly subject: () => Promise<Subject> });

export interface RehearsalResult {
  /** Stays `going` until the copy is removed, which frees capacity for the real change. */
  readonly state: 'going' | 'passed' | 'failed';
  /** The name for `skep rehearsal show`. Absent if the rehearsal cannot start yet. */
  readonly name?: string;
  /** The result, or what the rehearsal is waiting for. */
  readonly text: string;
}

/** Whether the error is transient. */
export const mayPass = (error: unknown): boolean => !(error instanceof SkepError) || error.retryable;

export const isTermOver = (call: Call, error: unknown): boolean =>
  call.signal.aborted || (error instanceof SkepError && error.code === 'Fenced');

export const refusalText = (error: unknown): string => clipReason(`it could not start: ${messageOf(error)}`);

/** Call on every pass. Starts a rehearsal if the key is new. A permanent rejection is stored as a failure. */
export async function demandRehearsal(
  context: ApiContext,
  call: Call,
  demand: Demand,
): Promise<RehearsalResult> {
  const { application, purpose, key } = demand;
  const known = rehearsalsOf(await latestState(context, call.signal), application).find(
    (one) => one.purpose === purpose && one.key === key,
  );
  if (known !== undefined) return verdictOf(known);
  try {
    const subject = await ('request' in demand
      ? requestedSubject(context, application, demand.request, call)
      : demand.subject());
    return verdictOf(
      await beginRehearsal(context, call, await planFor(context, subject, call), { purpose, key }),
    );
  } catch (error) {
    if (isTermOver(call, error)) throw error;
    if (mayPass(error)) return { state: 'going', text: messageOf(error) };
    return verdictOf(await storeRefusal(context, call, demand, refusalText(error)));
  }
}

function verdictOf({ name, phase, result }: Rehearsal): RehearsalResult {
  if (phase !== 'over' || result === undefined)
    return { state: 'going', name, text: `${name} is in progress` };
  return { state: result.outcome === 'passed' ? 'passed' : 'failed', name, text: result.text };
}

async function storeRefusal(
  context: ApiContext,
  call: Call,
  { application, purpose, key }: Demand,
  text: string,
) {
  const at = context.clock.now();
  const names = {
    name: drawnName(context, application),
    id: randomName(context.rng),
    application,
    purpose,
    key,
  };
  const none = { pauseLimitMs: 0, volumes: [], secrets: [], services: [], notes: [] };
  const result = { outcome: 'failed', at, text } as const;
  const refused: Rehearsal = {
    v: 1,
    ...names,
    by: call.actor,
    at,
    phase: 'over',
    since: at,
    ...none,
    result,
  };
  await write(context, call, [rehearsalKey(refused)], ([record]) => {
    if (record !== undefined) throw new SkepError('Busy', `the name ${refused.name} is already in use`);
    return {
      puts: [put(rehearsalKey(refused), refused), resultLine(context, call, refused)],
      result: undefined,
    };
  });
  return refused;
}
