/** Kinds of pages that share keys. */
import type { PageKind } from './subject.ts';

type Group = readonly PageKind[];

export const views: Group = ['cells', 'lrps', 'instances', 'tasks', 'routes', 'services', 'events'];
export const tables: Group = [
  ...views,
  'edge',
  'images',
  'messages',
  'consoles',
  'forwards',
  'help',
  'history',
  'paths',
  'secrets',
  'alerts',
  'schedules',
  'volumes',
  'apps',
  'problems',
  'tree',
  'cell',
];

export const scrollingPages: Group = [
  ...tables,
  'drain',
  'update',
  'text',
  'logs',
  'instance',
  'task',
  'pulses',
  'metrics',
];
export const textPages: Group = ['text', 'instance', 'task', 'drain', 'logs'];

/** For actions that belong to rows and resources rather than to a page. */
export const rowPages: Group = [];
