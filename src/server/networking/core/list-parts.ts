/** Splits a service list or diff into messages that each take about a millisecond to process. */

import type {
  ChangedInstances,
  ListedCell,
  ListedService,
  ServicesMessage,
} from '../../../api/networking/service-list.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';

const instancesPerPart = 250;

/** The changes to send to a cell. */
export interface ListDifference {
  readonly services: readonly ListedService[];
  readonly changes: readonly ChangedInstances[];
  readonly gone: readonly ProcessGuid[];
  readonly cells: readonly ListedCell[];
  readonly goneCells: readonly CellId[];
}

export type ListHead = Pick<ServicesMessage, 'revision' | 'epoch' | 'range' | 'full'>;

type Piece =
  | { readonly kind: 'service'; readonly value: ListedService }
  | { readonly kind: 'change'; readonly value: ChangedInstances };

/** Serializes the messages, one per step. Only the final message has `last` set. */
export function* listTexts(head: ListHead, difference: ListDifference): Generator<void, string[]> {
  const { gone, cells, goneCells } = difference;
  const first: ServicesMessage = {
    type: 'services',
    ...head,
    last: false,
    services: [],
    gone: [...gone],
    ...(cells.length === 0 ? {} : { cells: [...cells] }),
    ...(goneCells.length === 0 ? {} : { goneCells: [...goneCells] }),
  };
  const texts: string[] = [];
  let part = first;
  let [services, changes, size]: [ListedService[], ChangedInstances[], number] = [[], [], 0];
  const textOf = (last: boolean): string =>
    JSON.stringify({ ...part, last, services, ...(changes.length === 0 ? {} : { changes }) });
  for (const { kind, value } of pieces(difference)) {
    if (size >= instancesPerPart) {
      texts.push(textOf(false));
      yield;
      part = { ...head, type: 'services', full: false, last: false, services: [], gone: [] };
      [services, changes, size] = [[], [], 0];
    }
    if (kind === 'service') services.push(value);
    else changes.push(value);
    size += 1 + value.instances.length;
  }
  return [...texts, textOf(true)];
}

/** An LRP may have thousands of instances: those that do not fit follow as a change. */
function* pieces({ services, changes }: ListDifference): Generator<Piece> {
  for (const value of services) {
    const { guid, instances } = value;
    if (instances.length <= instancesPerPart) yield { kind: 'service', value };
    else {
      yield { kind: 'service', value: { ...value, instances: instances.slice(0, instancesPerPart) } };
      yield* portions({ guid, instances: instances.slice(instancesPerPart), gone: [] });
    }
  }
  for (const change of changes) yield* portions(change);
}

function* portions({ guid, instances, gone }: ChangedInstances): Generator<Piece> {
  for (let from = 0; from === 0 || from < instances.length; from += instancesPerPart) {
    const some = instances.slice(from, from + instancesPerPart);
    yield { kind: 'change', value: { guid, instances: some, gone: from === 0 ? gone : [] } };
  }
}
