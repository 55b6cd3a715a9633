/**
 * Packs many mutations into few transactions. etcd evaluates all comparisons of a transaction before its first write
 * and does not write a key twice. So a mutation that touches a key of an earlier one goes into a later transaction.
 */
import type { Mutation } from './records.ts';

export interface BatchLimits {
  readonly maxItems: number;
  readonly maxBytes: number;
  /** The size of a text in bytes, as it is sent. */
  sizeOf(text: string): number;
}

export interface Batch {
  /** Index of its first mutation in the whole list. */
  readonly from: number;
  readonly mutations: readonly Mutation[];
  /** All earlier batches must be committed before this one is sent. */
  readonly waits: boolean;
}

/** A generous estimate of the encoding overhead per key or value. */
const overheadBytes = 32;

/** Splits the mutations and keeps their order. One that is over the byte limit gets its own batch. */
export function inBatches(mutations: readonly Mutation[], limits: BatchLimits): Batch[] {
  const batches: Batch[] = [];
  /** Keys written since the last batch that waits. A later batch that touches one of them must wait too. */
  const written = new Set<string>();
  let open: { from: number; mutations: Mutation[]; waits: boolean; bytes: number } | undefined;
  for (let index = 0; index < mutations.length; index++) {
    const mutation = mutations[index] as Mutation;
    const bytes = bytesOf(mutation, limits.sizeOf);
    const waits = dependsOn(mutation, written);
    const full =
      open !== undefined &&
      (open.mutations.length >= limits.maxItems || open.bytes + bytes > limits.maxBytes);
    if (waits) written.clear();
    if (open === undefined || waits || full) {
      open = { from: index, mutations: [], waits, bytes: 0 };
      batches.push(open);
    }

    open.mutations.push(mutation);
    open.bytes += bytes;
    for (const { key } of mutation.puts) written.add(key);
    for (const key of mutation.deletes ?? []) written.add(key);
  }
  return batches;
}

function dependsOn({ compare, puts, deletes = [] }: Mutation, written: ReadonlySet<string>): boolean {
  for (const { key } of compare) if (written.has(key)) return true;
  for (const { key } of puts) if (written.has(key)) return true;
  return deletes.some((key) => written.has(key));
}

function bytesOf({ compare, puts, deletes = [] }: Mutation, sizeOf: (text: string) => number): number {
  let bytes = overheadBytes;
  for (const { key } of compare) bytes += overheadBytes + sizeOf(key);
  for (const { key, value } of puts) bytes += 2 * overheadBytes + sizeOf(key) + sizeOf(value);
  for (const key of deletes) bytes += overheadBytes + sizeOf(key);
  return bytes;
}
