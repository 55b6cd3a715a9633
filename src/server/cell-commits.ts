/**
 * Writes the reports of cells to the store. Reports that come while a write is in progress are joined in the next one, because
 * 250,000 reports must not be 250,000 transactions. A few writes run at a time, but never two for the same key.
 */
import { SkepError } from '../base/core/errors.ts';
import type { Bbs, Mutation, MutationOutcome } from '../store/bbs.ts';

const maxBatchItems = 250;
const maxWaitingItems = 50_000;
const maxBatches = 4;
/** This many reports fill all writes that may run at once. */
export const reportsAtOnce = maxBatches * maxBatchItems;

export interface CommitQueue {
  /**
   * Writes a mutation, together with others. Throws `Busy` when too many wait, and the errors of the store. After an
   * error of the store, the write may have happened.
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
    // A second write starts only when it is full. A few reports wait for the first write and then go together.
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
        // Reports that arrive in the same turn of the event loop go together.
        void Promise.resolve().then(fill);
      });
    },
  };
}

/**
 * Takes from the front. A mutation waits for a later batch when it shares a key with an earlier one, or with a write
 * in progress. It looks only as far as needed, because the queue can be long.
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

/** Never rejects. Each item gets its own result. */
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
