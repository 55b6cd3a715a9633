/** The server-sorted lists: their titles, commands and row subjects. */

import type { ViewKind, ViewRow } from '../../../api/views/view-shapes.ts';
import { instanceNamed, type Subject } from '../actions/subject.ts';
import { questionOfEvent } from '../details/story-page.ts';
import { copies, opens } from '../keys.ts';
import type { Keys, Page, Row } from '../page.ts';
import type { ListRequest, PageFactories } from '../pages.ts';
import { resourceOf } from '../resource.ts';
import { splitPage } from '../split/split-page.ts';
import { listPage } from './view-page.ts';

interface ListKind {
  /** The subject of a row; undefined when the row has no page. */
  subjectOf(row: ViewRow): Subject | undefined;
  /** Actions besides those of the subject. */
  keys?(row: ViewRow, pages: PageFactories): Keys;
  /** The `skep` command that shows the same list. */
  command(scope: Scope): string;
}

type Scope = NonNullable<ListRequest['scope']>;

const lrpOf = (guid: unknown): Subject | undefined =>
  typeof guid === 'string' && guid !== '' ? { kind: 'lrp', guid } : undefined;

/** Derives an event's subject from its type. */
function subjectOfEvent({ values }: ViewRow): Subject | undefined {
  const [type, name] = [String(values['type'] ?? ''), String(values['subject'] ?? '')];
  if (name === '') return undefined;
  if (type.startsWith('cell.')) return { kind: 'cell', id: name };
  if (type.startsWith('task.')) return { kind: 'task', guid: name };
  if (type.startsWith('lrp.')) return lrpOf(name);
  if (type.startsWith('instance.')) return instanceNamed(name) ?? lrpOf(name);
  if (type.startsWith('console.')) return instanceNamed(name) ?? { kind: 'task', guid: name };
  return undefined;
}

const listKinds: Readonly<Record<ViewKind, ListKind>> = {
  cells: { subjectOf: ({ key }) => ({ kind: 'cell', id: key }), command: () => 'skep hosts' },
  lrps: { subjectOf: ({ key }) => lrpOf(key), command: () => 'skep ps' },
  instances: {
    subjectOf: ({ key }) => instanceNamed(key),
    command: ({ guid }) => (guid === undefined ? 'skep ps' : `skep ps ${guid}`),
  },
  tasks: { subjectOf: ({ key }) => ({ kind: 'task', guid: key }), command: () => 'skep task ls' },
  routes: {
    subjectOf: ({ values }) => lrpOf(values['lrp']),
    keys: ({ key }) => ({ copy: copies(key) }),
    command: () => 'skep ps',
  },
  services: {
    subjectOf: ({ key }) => lrpOf(key),
    // The ports may be unknown until an instance is running. In that case, the instance list is more useful.
    keys: ({ key, values: { connect, application } }, pages) =>
      connect ? { enter: opens(() => pages.service(key, String(connect), String(application ?? ''))) } : {},
    command: ({ domain }) => (domain === undefined ? 'skep services' : `skep services ${domain}`),
  },
  events: {
    subjectOf: subjectOfEvent,
    keys(row, pages) {
      const question = questionOfEvent(row);
      return {
        why: question
          ? opens(() => pages.story(question))
          : 'select an event for a service, task, schedule or host',
        copy: copies(String(row.values['subject'])),
      };
    },
    command: ({ subject }) => (subject === undefined ? 'skep events -f' : `skep events ${subject} -f`),
  },
};

export function viewPage(request: ListRequest, pages: PageFactories): Page {
  const { kind, scope = {}, filter, cursor } = request;
  const { subjectOf, keys, command } = listKinds[kind];
  const complete = (row: ViewRow): Row => {
    const subject = subjectOf(row);
    return { ...row, resource: subject && resourceOf(subject, row.values), keys: keys?.(row, pages) ?? {} };
  };
  const list = listPage(
    {
      kind,
      crumb: crumbOf(request),
      title: titleOf(request),
      command: command(scope),
      cursor,
      request,
      complete,
    },
    filter,
  );
  return kind === 'events' ? list : splitPage(list);
}

/** `instances of web`, `instances on cell-a`, `events of web/2`. */
function titleOf({ kind, scope = {} }: ListRequest): string {
  const plural = kind === 'lrps' ? 'LRPs' : kind;
  if (scope.guid !== undefined) return `${plural} of ${scope.guid}`;
  if (scope.cell !== undefined) return kind === 'cells' ? `host ${scope.cell}` : `${plural} on ${scope.cell}`;
  if (scope.subject !== undefined) return `${plural} of ${scope.subject}`;
  return scope.domain === undefined ? plural : `${plural} in application ${scope.domain}`;
}

/** The short form that identifies the page: `instances(web)`. */
function crumbOf({ kind, scope = {} }: ListRequest): string {
  const name = scope.guid ?? scope.cell ?? scope.subject ?? scope.domain;
  return name === undefined ? kind : `${kind}(${name})`;
}
