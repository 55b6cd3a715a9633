import { expect, test } from 'vitest';
import {
  type ListedService,
  type ServicesMessage,
  servicesMessageSchema,
} from '../../../api/networking/service-list.ts';
import { allAtOnce } from '../../../base/core/steps.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { ServiceLists } from '../../../router/core/list.ts';
import { type ListDifference, listTexts } from './list-parts.ts';

const nothing: ListDifference = { services: [], changes: [], gone: [], cells: [], goneCells: [] };
const head = { revision: 7, range: '198.19.0.0/16', full: true };

function service(guid: string, count: number): ListedService {
  const instances = Array.from({ length: count }, (_, index) => ({
    index,
    instanceGuid: `${guid}-${index}`,
    cell: 'cell-1' as CellId,
    ready: true,
    ports: [],
  }));
  return { guid: guid as ProcessGuid, application: 'shop', address: '198.19.1.1', names: [guid], instances };
}

const messagesOf = (difference: ListDifference, full = true): ServicesMessage[] =>
  allAtOnce(listTexts({ ...head, full }, difference)).map((text) =>
    servicesMessageSchema.parse(JSON.parse(text)),
  );

const sizeOf = ({ services, changes = [] }: ServicesMessage): number =>
  [...services, ...changes].reduce((sum, { instances }) => sum + instances.length, 0);

test('sends an empty list as a single final message', () => {
  expect(messagesOf(nothing)).toEqual([{ type: 'services', ...head, last: true, services: [], gone: [] }]);
});

test('splits long lists and large LRPs into parts that a cell reassembles', () => {
  const services = [service('big', 1_234), ...Array.from({ length: 600 }, (_, n) => service(`s${n}`, 3))];
  const cells = [{ cell: 'cell-1' as CellId, address: '10.0.0.1' }];
  const messages = messagesOf({ ...nothing, services, cells });
  expect(messages.length).toBeGreaterThan(4);
  expect(messages.map(({ full }) => full)).toEqual(messages.map((_, place) => place === 0));
  expect(messages.map(({ last }) => last)).toEqual(messages.map((_, place) => place === messages.length - 1));
  expect(Math.max(...messages.map(sizeOf))).toBeLessThanOrEqual(500);
  const lists = new ServiceLists();
  for (const message of messages) lists.take('a', message);
  expect(new Map(lists.current?.services)).toEqual(new Map(services.map((one) => [one.guid, one])));
  expect([...(lists.current?.cells.values() ?? [])]).toEqual(cells);

  const instances = service('big', 700).instances.map((one) => ({ ...one, ready: false }));
  const change = { guid: 'big' as ProcessGuid, instances, gone: ['big-1000'] };
  for (const message of messagesOf({ ...nothing, changes: [change] }, false)) lists.take('a', message);
  const big = lists.current?.services.get('big' as ProcessGuid)?.instances ?? [];
  expect(big.filter(({ ready }) => !ready)).toHaveLength(700);
  expect(big).toHaveLength(1_233);
});
