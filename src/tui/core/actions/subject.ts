/** The subject of a page or dialog: a cell, LRP, instance or task, named as in commands and events. */
import type { SeriesKind } from '../../../api/metrics/history-shapes.ts';
import type { Scalar } from '../../../api/views/view-shapes.ts';

/**
 * The kind of a page decides which keys are bound there. Pages of kind `dialog` and `text` also take keys themselves.
 */
export const pageKinds = [
  'pulses',
  'cells',
  'lrps',
  'instances',
  'tasks',
  'routes',
  'services',
  'events',

  'messages',
  'images',
  'edge',
  'consoles',
  'forwards',
  'cell',
  'instance',
  'task',
  'text',
  'tree',
  'logs',
  'help',
  'drain',
  'update',
  'history',
  'paths',
  'secrets',
  'alerts',
  'schedules',
  'volumes',
  'apps',
  'problems',
  'metrics',
  'dialog',
] as const;
export type PageKind = (typeof pageKinds)[number];

export type Subject =
  | { readonly kind: 'cell'; readonly id: string }
  | { readonly kind: 'lrp'; readonly guid: string }
  | { readonly kind: 'instance'; readonly guid: string; readonly index: number }
  | { readonly kind: 'task'; readonly guid: string };

/** The subject of a metric history chart. `instance` also covers a whole LRP. */
export interface MetricSubject {
  readonly kind: SeriesKind | 'task';
  readonly name: string;
}

export type InstanceSubject = Extract<Subject, { kind: 'instance' }>;

/** A subject that an action works on, with the values that its row had when it was chosen. */
export interface Target {
  readonly subject: Subject;
  /** By column id of api/views/view-columns.ts. Empty when the subject was named in a command, not chosen in a list. */
  readonly values: Readonly<Record<string, Scalar>>;
}

/** `web`, `web/2`, the cell's id, the task's guid. */
export function subjectName(subject: Subject): string {
  switch (subject.kind) {
    case 'cell':
      return subject.id;
    case 'instance':
      return `${subject.guid}/${subject.index}`;
    default:
      return subject.guid;
  }
}

/** The series that the charts of a subject show. */
export function seriesOf(subject: Subject): MetricSubject {
  const kinds = { cell: 'host', lrp: 'instance', instance: 'instance', task: 'task' } as const;
  return { kind: kinds[subject.kind], name: subjectName(subject) };
}

/**
 * Parses an instance name such as `web/2`. Also accepts the form that lists use during replacement, such as
 * `web/2/suspect`.
 */
export function instanceNamed(name: string): InstanceSubject | undefined {
  const [, guid, index] = /^([^/]+)\/(\d{1,9})(?:\/[a-z]+)?$/.exec(name) ?? [];
  if (guid === undefined || index === undefined) return undefined;
  return { kind: 'instance', guid, index: Number(index) };
}

/** Formats an error as `message: hint`, or just the message if there is no hint. */
export function problemText({
  message,
  hint,
}: {
  readonly message: string;
  readonly hint?: string | undefined;
}): string {
  return hint === undefined ? message : `${message}: ${hint}`;
}
