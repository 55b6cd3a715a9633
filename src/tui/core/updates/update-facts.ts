/** The feeds and derived data of the update page. */

import type { DefinitionView, RolloutView } from '../../../api/updates/rollout-routes.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { definitionBefore } from '../../../wording/updates/definition-diff.ts';
import { answerOf } from '../answer-lines.ts';
import type { Facts } from '../facts.ts';
import { rowsOf } from '../facts.ts';
import { byHealth } from '../lists/view-state.ts';
import { poll, viewWant, type Want } from '../page.ts';

const progressEveryMs = 1_000;
/** Definitions never change, but there may be a new one. */
const definitionsEveryMs = 5_000;

export const definitionsWant = (guid: string): Want =>
  poll('definitions', 'listDefinitions', { params: { guid: guid as ProcessGuid } }, definitionsEveryMs);

export const updateWants = (guid: string): readonly Want[] => [
  poll('lrp', 'getLrp', { params: { guid: guid as ProcessGuid } }, progressEveryMs),
  definitionsWant(guid),
  viewWant('instances', { kind: 'instances', scope: { guid }, sort: byHealth }),
];

export interface UpdateFacts {
  /** The update that is in progress, or that ended a short while ago. */
  readonly rollout: RolloutView | undefined;
  readonly before: DefinitionView | undefined;
  /** The update's target definition, or the running one if there is no update. */
  readonly after: DefinitionView | undefined;
  readonly rows: readonly ViewRow[];
}

export function updateFacts(facts: Facts): UpdateFacts {
  const view = answerOf(facts, 'lrp', 'getLrp');
  const definitions = answerOf(facts, 'definitions', 'listDefinitions')?.definitions ?? [];
  const rollout = view?.rollout;
  const to = rollout?.to ?? view?.desired.generation;
  const earlier = to === undefined ? undefined : definitionBefore(definitions, to)?.number;
  const numbered = (number: number | undefined): DefinitionView | undefined =>
    definitions.find((each) => each.number === number);
  const isRestart = rollout !== undefined && rollout.to === undefined;
  const before = isRestart ? undefined : numbered(rollout?.from ?? earlier);
  return { rollout, before, after: numbered(to), rows: rowsOf(facts, 'instances') };
}

/** An update or a rollback in progress. A restart has no other definition to go back to. */
export function isUpdateInProgress(rollout: RolloutView | undefined): rollout is RolloutView {
  return rollout?.to !== undefined && rollout.phase !== 'ended';
}
