/** Plans a rollback to the last working version without opening the history. */

import type { ProcessGuid } from '../../../model/ids.ts';
import { previousRevision } from '../../../model/previous-revision.ts';
import { definitionBefore } from '../../../wording/updates/definition-diff.ts';
import { revisionDialog } from '../applications/application-dialogs.ts';
import { askFirst, askNow, refusalPage } from '../dialogs/ask-first.ts';
import type { Page, Turn } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { isUpdateInProgress } from './update-facts.ts';

/** Like `skep rollback NAME`, this cancels an update that is still in progress. */
export function serviceRollbackDialog(name: string, pages: PageFactories): Page {
  const title = `Roll back ${name}`;
  const input = { params: { guid: name as ProcessGuid } };

  const toPrevious = (current: number): Turn =>
    askNow({
      title,
      route: 'listDefinitions',
      input,
      answered({ definitions }, context) {
        const previous = definitionBefore(definitions, current);
        if (previous === undefined)
          return { page: refusalPage(title, `${name} has no earlier working version.`) };
        return pages.rollbackDialog(name, previous.number).on({ kind: 'shown' }, context);
      },
    });

  return askFirst({
    title,
    route: 'getLrp',
    input,
    answered({ desired, rollout }) {
      if (!isUpdateInProgress(rollout)) return toPrevious(desired.generation);
      if (rollout.phase === 'returning')
        return { page: refusalPage(title, `${name} is already rolling back.`) };
      return { page: pages.abortDialog(name, rollout) };
    },
  });
}

export function applicationRollbackDialog(name: string, pages: PageFactories): Page {
  const title = `Roll back ${name}`;
  return askFirst({
    title,
    route: 'getApplication',
    input: { params: { name } },
    answered({ history }, context) {
      const previous = previousRevision(history);
      if (previous === undefined)
        return { page: refusalPage(title, `${name} has no earlier working revision.`) };
      return revisionDialog(name, previous, pages).on({ kind: 'shown' }, context);
    },
  });
}
