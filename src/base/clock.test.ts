import { expect, it, vi } from 'vitest';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { abortable, closeOnAbort, pause, toNextBeat, wakeableSleep, within } from './clock.ts';

function pausing() {
  const clock = virtualClock();
  const stop = new AbortController();
  let endedAt: number | undefined;
  const startedAt = clock.now();
  const start = async () => {
    const isWanted = await pause(clock, 1_000, stop.signal);
    endedAt = clock.now() - startedAt;
    return isWanted;
  };
  return { clock, stop, start, endedAt: () => endedAt };
}

it('pause resolves to true after the delay', async () => {
  const { clock, start, endedAt } = pausing();
  const ended = start();
  await clock.advance(999);
  expect(endedAt()).toBeUndefined();
  await clock.advance(1);
  expect(await ended).toBe(true);
  expect(endedAt()).toBe(1_000);
});

it('pause resolves to false on abort and cancels its timer', async () => {
  const { clock, stop, start, endedAt } = pausing();
  const ended = start();
  await clock.advance(400);
  stop.abort(new Error('stopped'));
  expect(await ended).toBe(false);
  expect(endedAt()).toBe(400);
  expect(clock.pendingTimers).toBe(0);
});

it('pause returns immediately if the signal is already aborted', async () => {
  const { stop, start, endedAt } = pausing();
  stop.abort(new Error('stopped'));
  expect(await start()).toBe(false);
  expect(endedAt()).toBe(0);
});

it('within passes on a timely result or error and cancels its timer', async () => {
  const clock = virtualClock();
  const late = () => new Error('late');
  expect(await within(clock, 1_000, late, Promise.resolve(7))).toBe(7);
  await expect(within(clock, 1_000, late, Promise.reject(new Error('refused')))).rejects.toThrow('refused');
  expect(clock.pendingTimers).toBe(0);
});

it('within rejects at the deadline and ignores a later rejection', async () => {
  const clock = virtualClock();
  const work = Promise.withResolvers<number>();
  const told = within(clock, 1_000, () => new Error('late'), work.promise).catch(
    (error: Error) => error.message,
  );
  await clock.advance(1_000);
  expect(await told).toBe('late');
  work.reject(new Error('much later'));
});

it.each([
  [4_000, 2_000],
  [4_700, 1_300],
  [5_990, 10],
  [5_999, 2_001],
])('at %i ms, the next 2 s tick is due in %i ms', (now, ms) => {
  expect(toNextBeat({ monotonic: () => now }, 2_000)).toBe(ms);
});

it('wakeableSleep ends on timeout, on end() and on abort', async () => {
  const [clock, stop] = [virtualClock(), new AbortController()];
  const rest = wakeableSleep(clock, stop.signal);
  rest.end();
  const whole = rest.take(100);
  await clock.advance(100);
  const ended = rest.take(100);
  rest.end();
  const stopped = rest.take(100);
  stop.abort();
  expect(await Promise.all([whole, ended, stopped, rest.take(100)])).toEqual([true, false, false, false]);
  expect(clock.pendingTimers).toBe(0);
});

it('closeOnAbort closes on abort, or at once if the signal has already aborted', () => {
  const [stop, close] = [new AbortController(), vi.fn<() => void>()];
  closeOnAbort(stop.signal, close);
  expect(close).toHaveBeenCalledTimes(0);
  stop.abort();
  expect(close).toHaveBeenCalledTimes(1);
  closeOnAbort(stop.signal, close);
  expect(close).toHaveBeenCalledTimes(2);
});

it('closeOnAbort stops listening once the caller has closed', () => {
  const [stop, close] = [new AbortController(), vi.fn<() => void>()];
  closeOnAbort(stop.signal, close)();
  stop.abort();
  expect(close).toHaveBeenCalledTimes(1);
});

it("abortable returns the result, or rejects with the signal's reason", async () => {
  const stop = new AbortController();
  expect(await abortable(Promise.resolve(1), stop.signal)).toBe(1);
  const waiting = abortable(new Promise(() => undefined), stop.signal);
  stop.abort(new Error('cancelled'));
  await expect(waiting).rejects.toThrow('cancelled');
});
