import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { limit } from '../limit.ts';
import { sharedImages } from './pulls.ts';

const halfway = { layers: 2, layersDone: 1, bytes: 5, bytesTotal: 10 };

function pulls(lastMs = 600) {
  const clock = virtualClock();
  const begun: string[] = [];
  const aborted: string[] = [];
  const images = sharedImages(
    {
      async ensureImage(image, { signal, onProgress, sources }) {
        begun.push(image);
        signal.addEventListener('abort', () => aborted.push(image));
        await clock.sleep(400, signal);
        await sources?.();
        onProgress?.(halfway);
        await clock.sleep(lastMs, signal);
        if (image === 'bad') throw new Error('no such image');
        return undefined;
      },
      makeRoom: async () => false,
    },
    clock,
    { request: async () => ({ sources: [] }) as never },
  );
  return { clock, begun, aborted, images };
}

const never = new AbortController().signal;

test('concurrent callers share one pull, and a later caller starts a new one', async () => {
  const { clock, begun, images } = pulls();
  const all = Promise.all([1, 2, 3].map(() => images.ensure('a', { signal: never })));
  await clock.advance(1_000);
  await all;
  expect(begun).toEqual(['a']);
  void images.ensure('a', { signal: never });
  expect(begun).toEqual(['a', 'a']);
  await clock.advance(1_000);
});

test('exposes the progress of a running pull', async () => {
  const { clock, images } = pulls();
  const since = clock.now();
  const done = images.ensure('a', { signal: never });
  expect(images.pulling('a')).toEqual({ since, progress: undefined });
  await clock.advance(400);
  expect(images.pulling('a')).toEqual({ since, progress: halfway });
  expect(images.pulling('b')).toBeUndefined();
  await clock.advance(600);
  await done;
  expect(images.pulling('a')).toBeUndefined();
});

test('reports a slow image until its instances have had time to start', async () => {
  const { clock, images } = pulls(20 * 60_000);
  const done = images.ensure('a', { signal: never });
  await clock.advance(9_000);
  expect(images.forPresence().slowImages).toBeUndefined();
  await clock.advance(1_000);
  expect(images.forPresence().slowImages).toEqual(['a']);
  await clock.advance(20 * 60_000);
  await done;
  expect(images.forPresence().slowImages).toEqual(['a']);
  await clock.advance(10 * 60_000);
  expect(images.forPresence().slowImages).toBeUndefined();
});

test('a cancelled pull that finishes late does not affect a newer pull', async () => {
  const clock = virtualClock();
  let begun = 0;
  // The engine does not stop a pull immediately.
  const ensureImage = () => clock.sleep(++begun * 1_000, never).then(() => undefined);
  const images = sharedImages({ ensureImage, makeRoom: async () => false }, clock, {} as never);
  const first = new AbortController();
  const givenUp = images.ensure('a', { signal: first.signal }).catch(() => undefined);
  first.abort();
  await givenUp;
  void images.ensure('a', { signal: never });
  await clock.advance(1_500);
  void images.ensure('a', { signal: never });
  expect(begun).toBe(2);
});

test('reports pull progress to the servers, except for short pulls', async () => {
  const { clock, images } = pulls(5_000);
  void images.ensure('a', { signal: never });
  await clock.advance(1_000);
  expect(images.forPresence()).toEqual({});
  await clock.advance(1_000);
  expect(images.forPresence().pulls).toEqual([{ image: 'a', progress: '1 of 2 layers, 0 of 0 MB' }]);
  await clock.advance(4_000);
  expect(images.forPresence()).toEqual({});
});

test('a failed pull rejects all waiting callers', async () => {
  const { clock, images } = pulls();
  const outcomes = Promise.allSettled([1, 2].map(() => images.ensure('bad', { signal: never })));
  await clock.advance(1_000);
  expect((await outcomes).map(({ status }) => status)).toEqual(['rejected', 'rejected']);
});

test('[diego 49] aborts a pull only when its last caller cancels', async () => {
  const { clock, aborted, images } = pulls();
  const [first, second] = [new AbortController(), new AbortController()];
  const outcomes = Promise.allSettled([first, second].map(({ signal }) => images.ensure('a', { signal })));
  first.abort();
  await clock.settle();
  expect(aborted).toEqual([]);
  second.abort();
  await clock.settle();
  expect(aborted).toEqual(['a']);
  expect((await outcomes).map(({ status }) => status)).toEqual(['rejected', 'rejected']);
});

test('limit caps concurrency, runs jobs in order and drops cancelled jobs', async () => {
  const clock = virtualClock();
  const slots = limit(2);
  const begun: number[] = [];
  let most = 0;
  let now = 0;
  const work = (id: number) => async (): Promise<void> => {
    begun.push(id);
    most = Math.max(most, ++now);
    await clock.sleep(100, never);
    now -= 1;
  };
  const given = new AbortController();
  const all = [1, 2, 3, 4, 5].map((id) => slots.run(work(id), id === 4 ? given.signal : never));
  given.abort(new Error('not any more'));
  const outcomes = Promise.allSettled(all);
  await clock.advance(1_000);
  expect((await outcomes).map(({ status }) => status)).toEqual([
    'fulfilled',
    'fulfilled',
    'fulfilled',
    'rejected',
    'fulfilled',
  ]);
  expect(begun).toEqual([1, 2, 3, 5]);
  expect(most).toBe(2);
});

test('a pull for a plan uses the credentials that came with the request', async () => {
  const sources = [{ mirror: 'registry.test' }] as never;
  let used: unknown;
  const images = sharedImages(
    {
      ensureImage: async (_image, options) => void (used = await options.sources?.()),
      makeRoom: async () => false,
    },
    virtualClock(),
    { request: () => Promise.reject(new Error('no workload uses the image')) },
  );

  await images.ensure('a', { signal: never, sources });
  expect(used).toBe(sources);
});
