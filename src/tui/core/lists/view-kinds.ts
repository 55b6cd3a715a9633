/**
 * What is different in each list: its words, its rows, its actions, and where Enter leads. To add a list, add an
 * entry here.
 */
import { stateSeverity } from '../../../api/views/view-columns.ts';
import type { ViewKind, ViewRow } from '../../../api/views/view-shapes.ts';
import { type ActionId, actions, moving, tabling } from '../actions.ts';
import type { Page } from '../page.ts';
import type { ListRequest, PageFactories } from '../pages.ts';
import { instanceNamed, type Subject } from '../subject.ts';

export interface ListKind {
  /** `no instances`, `instances of web`. */
  readonly plural: string;
  /** In the order of the hints. The most useful action comes first. */
  readonly actions: readonly ActionId[];
  /** The subject of a row; undefined when the row has no page. */
  subjectOf(row: ViewRow): Subject | undefined;
  /** The page that Enter opens. */
  enter(subject: Subject, pages: PageFactories, row: ViewRow): Page | undefined;
  /** The `skep` command that shows the same list. */
  command(scope: Scope): string;
}

type Scope = NonNullable<ListRequest['scope']>;

const lrpOf = (guid: unknown): Subject | undefined =>
  typeof guid === 'string' && guid !== '' ? { kind: 'lrp', guid } : undefined;

const instancesOf = (subject: Subject, pages: PageFactories): Page | undefined => {
  if (subject.kind === 'cell') return pages.list({ kind: 'instances', scope: { cell: subject.id } });
  if (subject.kind === 'lrp') return pages.list({ kind: 'instances', scope: { guid: subject.guid } });
  return undefined;
};

/** The page about a subject. An LRP has none, so the list of its instances opens. */
export function pageOfSubject(subject: Subject, pages: PageFactories): Page {
  switch (subject.kind) {
    case 'cell':
      return pages.cell(subject.id);
    case 'lrp':
      return pages.list({ kind: 'instances', scope: { guid: subject.guid } });
    case 'instance':
      return pages.instance(subject);
    case 'task':
      return pages.task(subject.guid);
  }
}

/** The type of an event says which kind of subject it has. */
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

export const listKinds: Readonly<Record<ViewKind, ListKind>> = {
  cells: {
    plural: 'cells',
    actions: [
      'enter',
      'cellOf',
      'drain',
      'cordon',
      'uncordon',
      'describe',
      'why',
      'drainProgress',
      'events',
      'tree',
      'raw',
      'metrics',
    ],
    subjectOf: ({ key }) => ({ kind: 'cell', id: key }),
    enter: instancesOf,
    command: () => 'skep cells',
  },
  lrps: {
    plural: 'LRPs',
    actions: [
      'logs',
      'why',
      'restart',
      'scale',
      'enter',
      'edit',
      'setImage',
      'stop',
      'delete',
      'mark',
      'updateProgress',
      'history',
      'describe',
      'events',
      'tree',
      'raw',
      'routes',
      'previousLogs',
      'metrics',
      'forward',
      'forwards',
    ],
    subjectOf: ({ key }) => lrpOf(key),
    enter: instancesOf,
    command: () => 'skep ps',
  },
  instances: {
    plural: 'instances',
    actions: [
      'enter',
      'logs',
      'shell',
      'why',
      'cellOf',
      'describe',
      'events',
      'restart',
      'previousLogs',
      'delete',
      'attach',
      'owner',
      'tree',
      'raw',
      'shellFull',
      'updateProgress',
      'history',
      'metrics',
      'forward',
      'forwards',
    ],
    subjectOf: ({ key }) => instanceNamed(key),
    enter: (subject, pages) => (subject.kind === 'instance' ? pages.instance(subject) : undefined),
    command: ({ guid }) => (guid === undefined ? 'skep ps' : `skep ps ${guid}`),
  },
  tasks: {
    plural: 'tasks',
    actions: [
      'enter',
      'logs',
      'why',
      'describe',
      'shell',
      'delete',
      'events',
      'cellOf',
      'raw',
      'attach',
      'shellFull',
      'metrics',
      'forward',
      'forwards',
    ],
    subjectOf: ({ key }) => ({ kind: 'task', guid: key }),
    enter: (subject, pages) => (subject.kind === 'task' ? pages.task(subject.guid) : undefined),
    command: () => 'skep task ls',
  },
  routes: {
    plural: 'routes',
    actions: ['enter'],
    subjectOf: ({ values }) => lrpOf(values['lrp']),
    enter: instancesOf,
    command: () => 'skep ps',
  },
  services: {
    plural: 'services',
    actions: ['enter', 'why', 'describe', 'events', 'tree', 'raw', 'forward', 'forwards'],
    subjectOf: ({ key }) => lrpOf(key),
    enter: (subject, pages, { values }) => {
      const { connect, application } = values;
      // Until an instance runs, nobody may know its ports. Then the instances say more.
      if (subject.kind !== 'lrp' || typeof connect !== 'string' || connect === '')
        return instancesOf(subject, pages);
      return pages.service(subject.guid, connect, String(application ?? ''));
    },
    command: ({ domain }) => (domain === undefined ? 'skep services' : `skep services ${domain}`),
  },
  events: {
    plural: 'events',
    actions: ['enter', 'why', 'cellOf', 'owner'],
    subjectOf: subjectOfEvent,
    enter: pageOfSubject,
    command: ({ subject }) => (subject === undefined ? 'skep events -f' : `skep events ${subject} -f`),
  },
};

/** Actions that every list has. */
const listActions: readonly ActionId[] = [...moving, ...tabling, 'copy', 'copyCell', 'left', 'right'];

const stateActions: readonly ActionId[] = ['faults', 'sortState'];

/** All actions of a list, in the order of the hints. */
export function actionsOf(kind: ViewKind): readonly ActionId[] {
  const all = [...new Set([...listKinds[kind].actions, ...listActions])];
  const isStateless = Object.keys(stateSeverity[kind]).length === 0;
  const here = all.filter((id) => actions[id].pages?.includes(kind) ?? true);
  return isStateless ? here.filter((id) => !stateActions.includes(id)) : here;
}

/** `instances of web`, `instances on cell-a`, `events of web/2`. */
export function titleOf({ kind, scope = {} }: ListRequest): string {
  const { plural } = listKinds[kind];
  if (scope.guid !== undefined) return `${plural} of ${scope.guid}`;
  if (scope.cell !== undefined) return kind === 'cells' ? `cell ${scope.cell}` : `${plural} on ${scope.cell}`;
  if (scope.subject !== undefined) return `${plural} of ${scope.subject}`;
  return scope.domain === undefined ? plural : `${plural} of application ${scope.domain}`;
}

/** The short form that identifies the page: `instances(web)`. */
export function crumbOf({ kind, scope = {} }: ListRequest): string {
  const name = scope.guid ?? scope.cell ?? scope.subject ?? scope.domain;
  return name === undefined ? kind : `${kind}(${name})`;
}
