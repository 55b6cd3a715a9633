/**
 * The actions on rows of a list. They work on all marked rows, or else on the row under the cursor. The few actions
 * that take only one row say so.
 */

import type { ViewRow } from '../../../api/views/view-shapes.ts';
import type { ActionId } from '../actions.ts';
import { questionOfEvent } from '../details/story-page.ts';
import { forwardEffects } from '../forwards/forward-pages.ts';
import type { LogRequest } from '../log-request.ts';
import type { ConsoleRequest, Effect, Page } from '../page.ts';
import { type PageFactories, pageAbout } from '../pages.ts';
import { type Subject, subjectName, type Target } from '../subject.ts';
import { type ListKind, listKinds, pageOfSubject } from './view-kinds.ts';

export interface Chosen {
  readonly kind: ListKind;
  readonly pages: PageFactories;
  /** The row under the cursor. */
  readonly row: ViewRow;
  /** All marked rows. If none is marked: the row under the cursor. */
  readonly rows: readonly ViewRow[];
}

/** How many lines of each instance a logs page begins with. */
const logTail = 200;
/** Each subject needs its own streams, its own console or its own requests. */
const severalMax = 20;
/** A longer filter is refused. */
const patternMaxLength = 300;

const open = (page: Page): readonly Effect[] => [{ do: 'open', page }];
const dialog = (page: Page): readonly Effect[] => [{ do: 'dialog', dialog: page }];
const warn = (text: string, hint?: string): readonly Effect[] => [{ do: 'flash', level: 'warn', text, hint }];
const tooMany = (): readonly Effect[] =>
  warn(`this takes at most ${severalMax} marked rows`, 'Space unmarks one');

/** Undefined when the action does not work on rows. */
export function rowAction(action: ActionId, chosen: Chosen): readonly Effect[] | undefined {
  const { kind, row, rows } = chosen;
  if (action === 'why' && kind === listKinds.events) {
    const question = questionOfEvent(row);
    return question
      ? openOne(chosen.pages.story(question), question.name, rows.length)
      : warn('this key takes an event of an LRP, a task, a schedule or a cell');
  }
  const here = kind.subjectOf(row);
  const targets = rows.flatMap((each): Target[] => {
    const subject = kind.subjectOf(each);
    return subject === undefined ? [] : [{ subject, values: each.values }];
  });
  const [first] = targets;
  if (here === undefined || first === undefined) return warn('there is no page for this row');
  const forward = forwardEffects(action, { subject: here, values: row.values });
  if (forward !== undefined)
    return action === 'forward' ? [...forward, ...takesOne(subjectName(here), targets.length)] : forward;
  return (
    singleAction(action, here, targets.length, chosen) ??
    changeAction(action, targets, chosen.pages) ??
    showAction(action, targets, chosen.pages)
  );
}

/** Actions that open one page, about the row under the cursor. */
function singleAction(
  action: ActionId,
  subject: Subject,
  count: number,
  { kind, pages, row }: Chosen,
): readonly Effect[] | undefined {
  const to = singlePage(action, subject, kind, pages, row);
  return to && openOne(to, subjectName(subject), count);
}

const takesOne = (name: string, count: number): readonly Effect[] =>
  count === 1 ? [] : [{ do: 'flash', level: 'info', text: `this key takes one row: ${name}` }];

function openOne(to: Page, name: string, count: number): readonly Effect[] {
  return [...open(to), ...takesOne(name, count)];
}

function singlePage(
  action: ActionId,
  subject: Subject,
  kind: ListKind,
  pages: PageFactories,
  row: ViewRow,
): Page | undefined {
  switch (action) {
    case 'enter':
      return kind.enter(subject, pages, row) ?? pageOfSubject(subject, pages);
    case 'tree':
    case 'metrics':
      return pageAbout(action, subject, pages);
    case 'drainProgress':
      return pages.drainProgress(subjectName(subject));
    case 'updateProgress':
      return 'guid' in subject ? pages.update(subject.guid) : undefined;
    case 'history':
      return 'guid' in subject ? pages.history(subject.guid) : undefined;
    default:
      return undefined;
  }
}

/** Actions that show several subjects on one page or side by side. */
function showAction(
  action: ActionId,
  targets: readonly Target[],
  pages: PageFactories,
): readonly Effect[] | undefined {
  const subjects = targets.map(({ subject }) => subject);
  const [first] = subjects;
  if (first === undefined) return undefined;
  switch (action) {
    case 'describe':
    case 'raw':
    case 'why': {
      if (subjects.length > severalMax) return tooMany();
      const one = subjects.length === 1 ? pageAbout(action, first, pages) : undefined;
      return open(one ?? pages.several(action, subjects));
    }
    case 'logs':
    case 'previousLogs':
      return logs(subjects, action === 'previousLogs', pages);
    case 'shell':
    case 'attach':
      return consoles(subjects, action === 'attach' ? 'attach' : 'shell');
    case 'shellFull':
      if (subjects.length > 1) return warn('a full-screen shell takes one row', 's opens them side by side');
      return [{ do: 'console', open: { ...consoleOf(first, 'shell'), full: true } }];
    default:
      return listAction(action, targets, pages);
  }
}

function logs(subjects: readonly Subject[], previous: boolean, pages: PageFactories): readonly Effect[] {
  if (subjects.length > severalMax) return tooMany();
  const [target, ...beside] = subjects.flatMap((subject) => logTarget(subject) ?? []);
  if (target === undefined)
    return warn('this page shows no logs of cells', 'type "journalctl -u skep" on the host');
  return open(pages.logs({ target, ...(beside.length === 0 ? {} : { beside }), tail: logTail, previous }));
}

function consoles(subjects: readonly Subject[], kind: 'shell' | 'attach'): readonly Effect[] {
  if (subjects.length > severalMax) return tooMany();
  const [first, ...beside] = subjects.map((subject) => consoleOf(subject, kind));
  if (first === undefined) return [];
  return [{ do: 'console', open: first, ...(beside.length === 0 ? {} : { beside }) }];
}

const consoleOf = (subject: Subject, kind: 'shell' | 'attach'): ConsoleRequest => ({
  target: subjectName(subject),
  kind,
  ...(subject.kind === 'task' ? { task: true } : {}),
});

/** Actions that open another list. A filter chooses its rows. */
function listAction(
  action: ActionId,
  targets: readonly Target[],
  pages: PageFactories,
): readonly Effect[] | undefined {
  const names = targets.map(({ subject }) => subjectName(subject));
  const isOne = names.length === 1;
  switch (action) {
    case 'events': {
      const [first] = targets;
      if (isOne && first !== undefined) return open(pages.events(first.subject));
      return filtered(names, (all) => pages.list({ kind: 'events', filter: `subject:^(${all})(/|$)` }));
    }
    case 'routes':
      return open(pages.routes(names));
    case 'owner': {
      const owners = new Set(targets.flatMap(({ subject }) => ('guid' in subject ? subject.guid : [])));
      if (targets.every(({ subject }) => subject.kind === 'cell' || subject.kind === 'task'))
        return warn('it belongs to no LRP');
      const [owner] = owners;
      if (owners.size === 1) return open(pages.list({ kind: 'lrps', cursor: owner }));
      return filtered([...owners], (all) => pages.list({ kind: 'lrps', filter: `lrp:^(${all})$` }));
    }
    case 'cellOf': {
      const cells = new Set(targets.map(cellOf).filter((cell) => cell !== ''));
      const [cell] = cells;
      if (cell === undefined) return warn('it has no cell', 'press W to see why');
      if (cells.size === 1) return open(pages.cell(cell));
      return filtered([...cells], (all) => pages.list({ kind: 'cells', filter: `cell:^(${all})$` }));
    }
    default:
      return undefined;
  }
}

function cellOf({ subject, values }: Target): string {
  const cell = subject.kind === 'cell' ? subject.id : values['cell'];
  return typeof cell === 'string' ? cell : '';
}

function filtered(names: readonly string[], page: (pattern: string) => Page): readonly Effect[] {
  const pattern = names.map((name) => name.replace(/[.+]/g, '\\$&')).join('|');
  if (pattern.length > patternMaxLength - 20)
    return warn('too many rows are marked for one list', 'U clears the marks');
  return open(page(pattern));
}

function changeAction(
  action: ActionId,
  targets: readonly Target[],
  pages: PageFactories,
): readonly Effect[] | undefined {
  const [first] = targets;
  if (first === undefined) return undefined;
  switch (action) {
    case 'scale':
      return dialog(pages.scaleDialog(targets));
    case 'restart':
      return dialog(pages.restartDialog(targets));
    case 'stop':
      return dialog(pages.stopDialog(targets));
    case 'delete':
      return dialog(pages.deleteDialog(targets));
    case 'drain':
      return dialog(pages.drainDialog(targets));
    case 'cordon':
      return dialog(pages.cordonDialog(targets));
    case 'uncordon':
      return dialog(pages.uncordonDialog(targets));
    case 'edit':
      return targets.length === 1
        ? dialog(pages.editDialog(first))
        : warn('the editor takes one row', 'U clears the marks');
    case 'setImage':
      return targets.length === 1
        ? dialog(pages.imageDialog(first))
        : warn('this key takes one row', 'U clears the marks');
    default:
      return undefined;
  }
}

function logTarget(subject: Subject): LogRequest['target'] | undefined {
  switch (subject.kind) {
    case 'cell':
      return undefined;
    case 'lrp':
      return { lrp: subject.guid };
    case 'instance':
      return { instance: subjectName(subject) };
    case 'task':
      return { task: subject.guid };
  }
}
