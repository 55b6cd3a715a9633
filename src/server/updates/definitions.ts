/** The history of an LRP: its last definitions, with their authors. */

import { seesValues } from '../../api/access.ts';
import type { Definition } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { withEnvSince } from '../../rules/hidden-values.ts';
import type { Put } from '../../store/bbs.ts';
import { historyOf, inlineDefinition, surplusDefinitions } from '../../store/core/definitions.ts';
import { definitionKey } from '../../store/core/keys.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { currentState, type Handler } from '../context.ts';
import { noSuchLrp } from '../lookup.ts';
import { put } from '../write.ts';

const listDefinitions: Handler<'listDefinitions'> = async (context, { params: { guid } }, call) => {
  const state = await currentState(context, call.signal);
  const desired = state.desired.get(guid)?.value;
  if (desired === undefined) throw noSuchLrp(state, guid);
  const counts = new Map<number, number>();
  for (const slots of state.actual.get(guid)?.values() ?? []) {
    for (const { state: phase, retire, definition = 1 } of recordsOf(slots)) {
      if (phase === 'RUNNING' && retire === undefined)
        counts.set(definition, (counts.get(definition) ?? 0) + 1);
    }
  }
  const definitions = historyOf(state, desired).map((one) => ({
    ...one,
    by: one.by === '' ? creatorOf(state, guid) : one.by,
    isWanted: one.number === desired.generation,
    instances: counts.get(one.number) ?? 0,
  }));
  return {
    revision: state.revision,
    definitions: seesValues(call.caller) ? definitions : withEnvSince(definitions),
  };
};

/** Who created the LRP, if the event log still has it. */
function creatorOf({ events }: ClusterState, guid: ProcessGuid): string {
  let by = '';
  for (const { type, subject, actor } of events.values()) {
    if (type === 'lrp.desired' && subject === guid) by = actor ?? '';
  }
  return by;
}

/** Also stores the current definition, if it exists only in the LRP's record. */
export function firstDefinition(state: ClusterState, desired: DesiredLrp): Put[] {
  const { guid, generation, epoch } = desired;
  if (state.definitions.get(guid)?.get(generation)?.value.epoch === epoch) return [];
  return [put(definitionKey(guid, generation), inlineDefinition(desired, creatorOf(state, guid)))];
}

interface NewDefinition {
  readonly put: Put;
  /** Keys of old definitions that nothing needs any more. */
  readonly surplus: string[];
}

/** @param from the definition to roll back to */
export function newDefinition(
  state: ClusterState,
  next: DesiredLrp,
  author: Pick<Definition, 'at' | 'by' | 'message'>,
  from: number,
): NewDefinition {
  const { guid, generation } = next;
  return {
    put: put(definitionKey(guid, generation), { ...inlineDefinition(next, author.by), ...author }),
    surplus: surplusDefinitions(state, guid, new Set([from, generation])).map(({ key }) => key),
  };
}

export const definitionHandlers = { listDefinitions };
