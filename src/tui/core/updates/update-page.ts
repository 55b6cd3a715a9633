/** The live update page, which still shows the result after the update ends. */

import type { ProcessGuid } from '../../../model/ids.ts';
import type { Subject } from '../actions/subject.ts';
import type { Facts } from '../facts.ts';
import { inform } from '../keys.ts';
import { call, type Effect, type Page, type PageContext } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { resourceOf } from '../resource.ts';
import { updatesOf } from '../running-updates.ts';
import { withPart } from '../split/with-part.ts';
import { textPage } from '../text-page.ts';
import { outputBelow } from './output-below.ts';
import { isUpdateInProgress, type UpdateFacts, updateFacts, updateWants } from './update-facts.ts';
import { updateLines } from './update-lines.ts';

export function updatePage(guid: string, pages: PageFactories): Page {
  const subject: Subject = { kind: 'lrp', guid };
  /** Falls back to the whole LRP's logs if there are no new instances. */
  const logs =
    (previous: boolean) =>
    (facts: Facts): readonly Effect[] => {
      const definition = newDefinition(updateFacts(facts));
      return [{ do: 'open', page: pages.logs({ target: { lrp: guid }, definition, tail, previous }) }];
    };
  const text = textPage({
    kind: 'update',
    resource: () => resourceOf(subject),
    crumb: `update(${guid})`,
    title: 'updates',
    names: [guid],
    wants: updateWants(guid),
    lines: (facts, context) => updateLines(guid, facts, context),
    command: () => `skep update --watch ${guid}`,
    hintWords: (facts) => hintsOf(updateFacts(facts)),
    more: {
      pauseUpdate: (facts) => steered(guid, updateFacts(facts)),
      rollback: (facts) => wentBack(guid, updateFacts(facts), pages),
      logs: logs(false),
      history: () => [{ do: 'open', page: pages.history(guid) }],
      nextUpdate: (_, context) => next(guid, context, pages),
      previousLogs: logs(true),
    },
  });
  return withPart(text, (facts, context, page) =>
    outputBelow(guid, newDefinition(updateFacts(facts)), context, page),
  );
}

/** Returns the new definition's number, or undefined until an instance runs it. */
const newDefinition = ({ after, rows }: UpdateFacts): number | undefined =>
  rows.some(({ values }) => values['definition'] === after?.number) ? after?.number : undefined;

const isHeld = ({ rollout }: UpdateFacts): boolean =>
  rollout?.phase === 'paused' || rollout?.phase === 'canary';

const hintsOf = (known: UpdateFacts): Page['hintWords'] => ({
  pauseUpdate: isHeld(known) ? 'continue' : 'pause',
  logs: 'new logs',
});

function steered(guid: string, known: UpdateFacts): readonly Effect[] {
  if (!isUpdateInProgress(known.rollout)) return inform(`no update of ${guid} is in progress`);
  const order = isHeld(known) ? 'continue' : 'pause';
  return [call('steer', 'steerUpdate', { params: { guid: guid as ProcessGuid, order } }, true)];
}

/** Cancels an update in progress. If it has ended, offers a new update back to the old definition. */
function wentBack(guid: string, { rollout, before }: UpdateFacts, pages: PageFactories): readonly Effect[] {
  if (isUpdateInProgress(rollout)) {
    if (rollout.phase === 'returning') return inform(`${guid} is already rolling back`);
    return [{ do: 'dialog', dialog: pages.abortDialog(guid, rollout) }];
  }
  if (before === undefined)
    return inform(`this update of ${guid} has no previous version`, 'press H for its history');
  return [{ do: 'dialog', dialog: pages.rollbackDialog(guid, before.number) }];
}

const tail = 200;

function next(guid: string, { status }: PageContext, pages: PageFactories): readonly Effect[] {
  const names = updatesOf(status).map(({ name }) => name);
  const other = names[(names.indexOf(guid) + 1) % Math.max(1, names.length)];
  if (other === undefined || other === guid) return inform('no other update is in progress');
  return [{ do: 'replace', page: pages.update(other) }];
}
