/**
 * The page of one instance: its state and history, its health, the last crash, what it uses now, and why it runs
 * there.
 */

import { moving } from '../actions.ts';
import type { Page, PageContext, PageEvent, Turn } from '../page.ts';
import { type InstanceSubject, subjectName } from '../subject.ts';
import { thingOf } from '../things/thing.ts';
import { drawInstance, instanceLines, scrolledTo } from './instance-draw.ts';
import {
  type InstanceState,
  instanceWants,
  instanceWithData,
  newInstance,
  recordOf,
} from './instance-state.ts';

export function instancePage(subject: InstanceSubject): Page {
  return pageOf(newInstance(subject));
}

function pageOf(state: InstanceState): Page {
  const name = subjectName(state.subject);
  return {
    kind: 'instance',
    crumb: name,
    title: `instance ${name}`,
    filter: state.filter,
    typing: false,
    wants: instanceWants(state),
    actions: () => ['escape', ...moving],
    thing: thingOf(state.subject, { cell: recordOf(state)?.cellId ?? '' }),
    keys: { enter: `this is the page of ${name}` },
    on: (event, context) => turnOf(state, event, context),
    draw: (canvas, context) => drawInstance(state, canvas, context),
    command: () => `skep why ${name}`,
    lines: (context) =>
      instanceLines(state, context).map(({ key, text }) => (key === undefined ? text : `${key}: ${text}`)),
  };
}

function turnOf(state: InstanceState, event: PageEvent, context: PageContext): Turn {
  if (event.kind === 'data') return { page: pageOf(instanceWithData(state, event.want, event.data)) };
  if (event.kind === 'filter') return { page: pageOf({ ...state, filter: event.text, top: 0 }) };
  if (event.kind !== 'action') return { page: pageOf(state) };
  if (event.action === 'escape' && state.filter !== '')
    return { page: pageOf({ ...state, filter: '', top: 0 }) };
  const top = scrolledTo(state, event.action, context);
  if (top !== undefined) return { page: pageOf({ ...state, top }) };
  return { page: pageOf(state), effects: event.action === 'escape' ? [{ do: 'back' }] : [] };
}
