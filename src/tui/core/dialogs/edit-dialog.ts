/** Edits an LRP's full definition, showing the diff and the plan before applying it. */

import { changesNothing, editedText, readEdited, type Yaml } from '../../../client/core/edit-text.ts';
import type { Target } from '../actions/subject.ts';
import type { Page } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { actionDialog } from './action-dialog.ts';
import { changeSpec } from './edit-plan.ts';
import { startEditing } from './editing.ts';
import { lrpDialog } from './lrp-dialog.ts';

export function editDialog(target: Target, pages: PageFactories, yaml: Yaml): Page {
  return lrpDialog('Edit', target, ({ desired }) =>
    startEditing({
      title: `Edit ${desired.guid}`,
      command: `skep ps ${desired.guid} -o yaml`,
      original: editedText(desired, yaml),
      read(text, back) {
        const read = readEdited(text, desired, yaml);
        if ('problem' in read) return [read];
        if (changesNothing(read)) return undefined;
        return { page: actionDialog({ ...changeSpec(desired, read, pages), back }) };
      },
    }),
  );
}
