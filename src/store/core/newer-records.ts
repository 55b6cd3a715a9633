/** Finds the records that an older release cannot read. Driven by the kinds table, so that no kind is missed. */

import { allCapabilities } from '../../model/capabilities.ts';
import { formatOf } from './codec.ts';
import { type Kind, type KindWith, kindRows } from './kinds.ts';
import type { ClusterState } from './state.ts';
import type { Versioned } from './versioned.ts';

type Stored = Versioned<object>;
type Holder = ReadonlyMap<unknown, Stored> | Stored | undefined;
type IndexedKind = Exclude<Kind, KindWith<'state'> | KindWith<'olderMayIgnore'>>;

/** Accessors for the kinds whose row has no `state` property. */
const indexed: Record<IndexedKind, (state: ClusterState) => readonly Holder[]> = {
  desired: ({ desired }) => [desired],
  task: ({ tasks }) => [tasks],
  secret: ({ secrets }) => [secrets],
  volume: ({ volumes }) => [volumes.all],
  discard: ({ volumes }) => [...volumes.discards.values()],
  route: ({ edge }) => [edge.routes],
  routeCertificate: ({ edge }) => [edge.certificates],
  httpsSettings: ({ edge }) => [edge.https],
  edgeSettings: ({ edge }) => [edge.settings],
  publicAddresses: ({ edge }) => [edge.addresses],
  presence: ({ cells }) => [cells],
  actual: ({ actual }) =>
    [...actual.values()].flatMap((byIndex) =>
      [...byIndex.values()].flatMap(({ ordinary, suspect, evacuating }) => [ordinary, suspect, evacuating]),
    ),
};

export interface NewerRecord extends Stored {
  readonly kind: Kind;
  /** The record's key in its map, if it is in one. */
  readonly name: string | undefined;
}

function recordsOf(state: ClusterState, kind: Kind): NewerRecord[] {
  const property = kindRows[kind].state as keyof ClusterState | undefined;
  const holders = property === undefined ? indexed[kind as IndexedKind](state) : [state[property] as Holder];
  return holders.flatMap((holder): NewerRecord[] => {
    if (holder === undefined) return [];
    if ('value' in holder) return [{ ...holder, kind, name: undefined }];
    return [...holder].map(([name, record]) => ({ ...record, kind, name: String(name) }));
  });
}

/** @param format the newest format that the older release can read, 2 or later */
export function findNewerRecords(state: ClusterState, format: number): NewerRecord[] {
  return (Object.keys(kindRows) as Kind[]).flatMap((kind) => {
    const { since = 1, olderMayIgnore } = kindRows[kind];
    if (olderMayIgnore !== undefined) return [];
    if (since > format) return recordsOf(state, kind);
    // Avoids scanning all instances.
    if (!allCapabilities.some((row) => row.format > format && row.fields?.[kind] !== undefined)) return [];
    return recordsOf(state, kind).filter(({ value }) => formatOf(kind, value) > format);
  });
}
