import { expect, test } from 'vitest';
import { RouteCounter } from './haproxy-counts.ts';
import type { StatRow } from './haproxy-stats.ts';
import type { Target } from './haproxy-targets.ts';

const targets = ['blue', 'green'].map(
  (backend) => ({ backend, route: { host: 'a.test', path: '' } }) as Target,
);

/** By pid: requests, errors and latency of each backend. */
type Workers = Record<number, Record<string, [number, number, number?]>>;

function counter(): (workers: Workers) => unknown {
  const routes = new RouteCounter();
  const statsOf = (backends: Workers[number]) =>
    new Map(
      Object.entries(backends).map(([name, [total, errors, latencyMs = 0]]) => [
        name,
        [{ server: 'BACKEND', total, errors, latencyMs } as StatRow],
      ]),
    );
  return (workers) =>
    routes.count(targets, {
      at: 0,
      workers: new Map(Object.entries(workers).map(([pid, backends]) => [Number(pid), statsOf(backends)])),
    })[0];
}

test("sums a route's targets, excluding counts from before the agent started", () => {
  const count = counter();
  expect(count({ 1: { blue: [900, 9], green: [5, 0] } })).toMatchObject({ requests: 0, errors: 0 });
  expect(count({ 1: { blue: [909, 10, 10], green: [6, 1, 110] } })).toEqual({
    route: 'a.test',
    requests: 10,
    errors: 2,
    latencyMs: 20,
  });
});

test('counts each request once across reloads, missed readings and counter resets', () => {
  const count = counter();
  count({ 1: { blue: [900, 9] } });
  expect(count({ 2: { blue: [3, 1] } })).toMatchObject({ requests: 3, errors: 1 });
  expect(count({ 1: { blue: [902, 9] }, 2: { blue: [7, 1] } })).toMatchObject({ requests: 6, errors: 0 });
  expect(count({ 2: { blue: [2, 0] } })).toMatchObject({ requests: 2, errors: 0 });
});
