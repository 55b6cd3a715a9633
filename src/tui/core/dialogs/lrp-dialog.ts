/** A dialog that loads an LRP's record first, then replaces itself with one built from that record. */

import type { LrpView } from '../../../api/endpoints.ts';
import { problemText, type Target } from '../actions/subject.ts';
import { type Page, type PageEvent, poll, type Turn } from '../page.ts';
import { isEscape, notePage, waiting } from './ask-first.ts';
import { guidOf } from './box.ts';

/** The record is only needed once. The next dialog polls for changes itself. */
const foreverMs = 3_600_000;

/** @param verb `Edit`: the title is "Edit web" */
export function lrpDialog(verb: string, { subject }: Target, then: (view: LrpView) => Turn): Page {
  const guid = guidOf(subject);
  const wants = [poll('lrp', 'getLrp', { params: { guid } }, foreverMs)];
  const page: Page = notePage(`${verb} ${guid}`, waiting, (event) => turnOf(event, page, then), wants);
  return page;
}

function turnOf(event: PageEvent, page: Page, then: (view: LrpView) => Turn): Turn {
  if (event.kind === 'data' && event.data.kind === 'broken') {
    const text = problemText(event.data.error);
    return { page, effects: [{ do: 'close' }, { do: 'flash', level: 'error', text }] };
  }
  // The client does not validate responses. routes.ts defines what `getLrp` returns.
  if (event.kind === 'data' && event.data.kind === 'answer') return then(event.data.value as LrpView);
  return isEscape(event) ? { page, effects: [{ do: 'close' }] } : { page };
}
