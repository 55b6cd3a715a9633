/** Kinds of pages that share keys. */
import type { PageKind } from './subject.ts';

type Group = readonly PageKind[];

export const views: Group = ['cells', 'lrps', 'instances', 'tasks', 'routes', 'services', 'events'];
export const lists: Group = [
  ...views,
  'edge',
  'images',
  'messages',
  'consoles',
  'forwards',
  'help',
  'tree',
  'brain',
  'drain',
  'update',
  'history',
  'paths',
  'secrets',
  'alerts',
  'schedules',
  'volumes',
  'apps',
];
export const scrolled: Group = [...lists, 'text', 'logs', 'cell', 'instance', 'task', 'pulses', 'metrics'];
/** Lists whose rows have CPU and memory. */
export const measured: Group = ['cells', 'lrps', 'instances', 'tasks'];
export const cells: Group = ['cells', 'cell'];
export const lrps: Group = ['lrps'];
export const instances: Group = ['instances', 'instance'];
export const tasks: Group = ['tasks', 'task'];
export const workloads: Group = [...lrps, ...instances, ...tasks, 'tree'];
export const objects: Group = [...cells, ...workloads, 'services'];
export const texts: Group = ['text', 'task', 'drain', 'logs'];
