import { expect, test } from 'vitest';
import { intBetween, seededRng } from '../../../base/core/rng.ts';
import { type Autoscale, autoscaleSchema } from '../../../model/autoscale.ts';
import { type Load, lookEveryMs, type Situation, stepAutoscale, type Watch } from './autoscale-step.ts';

type Moment = Partial<Situation & Load> & { readonly isNewLeader?: boolean; readonly isPaused?: boolean };

/** Simulates one hour and returns the scaling steps with their times. */
function play(asked: Partial<Autoscale>, first: number, at: (second: number, instances: number) => Moment) {
  const policy = autoscaleSchema.parse({ min: 1, max: 10, requests: 50, ...asked });
  const steps: { second: number; from: number; to: number; text: string }[] = [];
  let [instances, watch]: [number, Watch?] = [first];
  for (let second = 0; second < 3_600; second += lookEveryMs / 1_000) {
    const { requests = 0, cpuPercent = 0, open = 0, isNewLeader, isPaused, ...rest } = at(second, instances);
    if (isPaused) continue;
    instances = rest.instances ?? instances;
    const well = { silentEdges: [], unmeasured: 0, readyBelow: instances, unplaced: 0, isReplacing: false };
    const routed = { routes: ['shop.test'], usedRoute: requests + open > 0 ? 'shop.test' : undefined };
    const seen = { policy, instances, load: { requests, cpuPercent, open }, ...well, ...routed, ...rest };
    const next = stepAutoscale(seen, isNewLeader ? undefined : watch, second * 1_000);
    if (next.step) steps.push({ second, from: instances, ...next.step });
    [instances, watch] = [next.step?.to ?? instances, next.watch];
  }
  return steps;
}

const told = (...args: Parameters<typeof play>) =>
  play(...args).map(({ second, text }) => `${second} ${text}`);

test('scales up within seconds, down by halves, then to zero and back', () => {
  const load = (second: number) => ({ requests: second < 8 ? 620 : 0, open: second >= 2_000 ? 1 : 0 });
  expect(told({ min: 0 }, 2, load)).toEqual([
    '6 instances 2 → 10: a load of 620 requests/s (target 50 each) requires 13, but the maximum is 10',
    '308 instances 10 → 5: at most 0 requests/s (target 50 each) for 5 min',
    '610 instances 5 → 3: at most 0 requests/s (target 50 each) for 5 min',
    '908 scaled to zero after 15 min without requests',
    '2000 scaled up from zero by a request to shop.test',
  ]);
});

test('uses the target that needs more instances', () => {
  expect(told({ cpuPercent: 70 }, 2, () => ({ requests: 10, cpuPercent: 200 }))).toEqual([
    '6 instances 2 → 3: a load of 10 requests/s (target 50 each) and 200% CPU (target 70% each) requires 3',
  ]);
});

test.each<[string, Moment]>([
  ['an edge host does not report', { silentEdges: ['h2'] }],
  ['it has no route', { routes: [] }],
  ['an update is in progress', { isReplacing: true }],
  ['the remaining instances would be unhealthy', { readyBelow: 0 }],
  ['WebSockets are open', { open: 1_000 }],
  ['the leader is new', { isNewLeader: true }],
  ['the leader is stalled', { isPaused: true }],
])('nothing changes when every four minutes %s', (_name, moment) => {
  expect(told({ min: 0 }, 4, (second) => (second % 240 < 20 ? moment : {}))).toEqual([]);
});

test('incomplete metrics can scale up but never down', () => {
  const load = (second: number) => ({ cpuPercent: second < 60 ? 200 : 0, unmeasured: 1 });
  expect(play({ cpuPercent: 50 }, 2, load)).toMatchObject([{ to: 4 }]);
});

test('does not scale up in a full cluster, and drops unplaced instances when the load falls', () => {
  const load = (second: number) => ({ requests: second < 600 ? 900 : 70, unplaced: 2, readyBelow: 2 });
  expect(play({}, 4, load)).toMatchObject([{ to: 2 }]);
});

test('keeps a manually set instance count for a full period', () => {
  expect(play({}, 4, (second) => (second === 290 ? { instances: 8 } : {}))[0]).toMatchObject({ second: 590 });
});

test('scales up from zero when the last route is removed', () => {
  expect(told({ min: 0 }, 0, () => ({ routes: [] }))).toEqual([
    '0 scaled up from zero because its last route was removed',
  ]);
});

test.each([0, 0.1, 0.3, 0.5])('never reverses direction with noise of %f and leader changes', (noise) => {
  for (let seed = 1; seed <= 20; seed++) {
    const rng = seededRng(seed);
    const mean = intBetween(rng, 1, 1_000);
    const steps = play({ max: 50, cpuPercent: 50 }, seed % 4 < 2 ? 1 : 50, (_second, instances) => {
      const load = mean * (1 + noise * (2 * rng.next() - 1));
      // Each instance has one core, so with too few instances CPU usage understates the load.
      const shown = seed % 2 === 0 ? { requests: load } : { cpuPercent: Math.min(load, instances * 100) };
      return { ...shown, isNewLeader: rng.next() < 0.002 };
    });
    const ways = steps.map(({ from, to }) => (to > from ? '+' : '-')).join('');
    expect(ways, `seed ${seed}`).toMatch(/^(\+*|-*)$/);
    const last = steps.at(-1)?.to ?? 1;
    expect(last * 55, `seed ${seed}`).toBeGreaterThanOrEqual(mean);
    expect((last - 1) * 40, `seed ${seed}`).toBeLessThanOrEqual(mean * (1 + noise));
  }
});
