/**
 * Writes cell reports to the store. Reports that arrive during a write are batched into the next one, so that 250,000
 * reports do not take 250,000 transactions. A few writes run concurrently, but never two for the same key.
 */
import { SkepError } from '../base/core/errors.ts';
import type { Bbs, Mutation, MutationOutcome } from '../store/bbs.ts';

const maxBatchItems = 250;
const maxWaitingItems = 50_000;
const maxBatches = 4;
/** The number of reports that fills all concurrent writes. */
export const reportsAtOnce = maxBatches * maxBatchItems;

export interface CommitQueue {
  /**
   * Commits a mutation as part of a batch. Throws `Busy` if the queue is full, or a store error, after which the write
   * may still have succeeded.
   */
  commit(mutation: Mutation): Promise<MutationOutcome>;
}

interface Waiting {
  readonly mutation: Mutation;
  resolve(outcome: MutationOutcome): void;
  reject(error: unknown): void;
}

export function commitQueue(bbs: Pick<Bbs, 'commit'>, signal: AbortSignal): CommitQueue {
  let waiting: Waiting[] = [];
  let batches = 0;
  /** Keys of the writes in progress now. */
  const busy = new Set<string>();
  let fillsSoon = false;

  /** Starts as many writes as are allowed. */
  function fill(): void {
    fillsSoon = false;
    // Start a concurrent write only for a full batch. A partial batch waits for the running writes to finish.
    while (waiting.length >= (batches === 0 ? 1 : maxBatchItems) && batches < maxBatches) {
      const { batch, rest } = nextBatch(waiting, busy);
      if (batch.length === 0) return;
      waiting = rest;
      void run(batch);
    }
  }

  async function run(batch: readonly Waiting[]): Promise<void> {
    const keys = batch.flatMap(({ mutation }) => keysOf(mutation));
    batches += 1;
    for (const key of keys) busy.add(key);
    await commitBatch(bbs, batch, signal);
    for (const key of keys) busy.delete(key);
    batches -= 1;
    fill();
  }

  return {
    commit(mutation) {
      if (waiting.length >= maxWaitingItems) {
        const message = `${waiting.length} host reports are already queued for etcd`;
        return Promise.reject(new SkepError('Busy', message, { hint: 'retry in a second' }));
      }
      return new Promise((resolve, reject) => {
        waiting.push({ mutation, resolve, reject });
        if (fillsSoon || batches >= maxBatches) return;
        fillsSoon = true;
        // Batch the reports that arrive in the same event loop turn.
        void Promise.resolve().then(fill);
      });
    },
  };
}

/**
 * Takes a batch from the front of the queue. Defers a mutation that shares a key with an earlier one or with a write in
 * progress. Scans only as far as needed, because the queue can be long.
 */
function nextBatch(
  waiting: readonly Waiting[],
  busy: ReadonlySet<string>,
): { batch: Waiting[]; rest: Waiting[] } {
  const batch: Waiting[] = [];
  const skipped: Waiting[] = [];
  const taken = new Set<string>();
  let looked = 0;
  for (; looked < waiting.length && batch.length < maxBatchItems; looked++) {
    const item = waiting[looked] as Waiting;
    const keys = keysOf(item.mutation);
    if (keys.some((key) => taken.has(key) || busy.has(key))) skipped.push(item);
    else batch.push(item);
    for (const key of keys) taken.add(key);
  }
  return { batch, rest: [...skipped, ...waiting.slice(looked)] };
}

function keysOf(mutation: Mutation): string[] {
  const { compare, puts, deletes = [] } = mutation;
  return [...compare.map((c) => c.key), ...puts.map((p) => p.key), ...deletes];
}

/** Commits a batch and settles each item separately. Never rejects. */
async function commitBatch(
  bbs: Pick<Bbs, 'commit'>,
  batch: readonly Waiting[],
  signal: AbortSignal,
): Promise<void> {
  try {
    const mutations = batch.map((item) => item.mutation);
    const outcomes = await bbs.commit(mutations, { signal });
    for (const [index, item] of batch.entries()) {
      const outcome = outcomes[index];
      if (outcome) item.resolve(outcome);
      else item.reject(new SkepError('Internal', 'etcd returned fewer results than there were writes'));
    }
  } catch (error) {
    for (const item of batch) item.reject(error);
  }
}
