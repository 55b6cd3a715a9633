/**
 * The API server for the terminal UI benchmark, with a fully running in-memory cluster. It is a separate process, so
 * its work is not charged to the UI. Run it as `node server.ts UNITS SOCKET`. It prints `ready`, then reads commands
 * from stdin: a key of `happenings`, or `application`.
 */

import { createInterface } from 'node:readline';
import { seededRng } from '../../src/base/core/rng.ts';
import { silentLog } from '../../src/base/log.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import { wsAccept } from '../../src/base/node/ws-socket.ts';
import { createExplainer } from '../../src/scheduler/planner.ts';
import { createApi } from '../../src/server/http/app.ts';
import { listenApi } from '../../src/server/http/listen.ts';
import { encode } from '../../src/store/core/codec.ts';
import { MutableState } from '../../src/store/core/fold.ts';
import { applicationKey } from '../../src/store/core/keys.ts';
import type { Replica, ReplicaListener } from '../../src/store/replica.ts';
import { testContext } from '../../test/kit/server-context.ts';
import { memoryBbs } from '../../test/kit/store/memory/memory-bbs.ts';
import { mixBuiltAt } from '../mix.ts';
import { runningCluster } from '../running-mix.ts';
import { startCells } from './cells.ts';

const changeEveryMs = 50;
const changesAtOnce = 100;

interface Happening {
  /** How many changes in each batch are visible on screen. */
  readonly shown: number;
  /** Whether the metrics change with every report. */
  readonly figures: boolean;
}

/** In every mode, 2,000 instances restart per second and metrics keep arriving. */
const happenings: Readonly<Record<string, Happening>> = {
  elsewhere: { shown: 0, figures: false },
  figures: { shown: 0, figures: true },
  everywhere: { shown: 4, figures: true },
};

const [units = '1', socketPath = ''] = process.argv.slice(2);
const records = runningCluster(Number(units));
const state = new MutableState();
state.replace({ revision: records.length, records });
const listeners = new Set<ReplicaListener>();
const replica: Replica = {
  state,
  staleReason: '',
  untilCurrent: () => Promise.resolve(),
  subscribe: (listener) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  },
  waitFor: () => Promise.resolve(),
  expect: () => undefined,
  run: () => Promise.resolve(),
};
const cells = startCells(state);
const api = createApi(
  testContext({
    identify: () => ({ name: 'bench', roles: [], how: 'open', address: undefined, actor: 'bench' }),
    replica,
    bbs: memoryBbs({ clock: systemClock }),
    dispatcher: cells.dispatcher,
    figures: cells.figures,
    explainer: createExplainer(),
    clusterId: 'bench',
    server: 'bench',
    version: '0.0.0-bench',
    clock: systemClock,
    rng: seededRng(1),
    log: silentLog,
    ready: () => undefined,
    accept: wsAccept,
  }),
);
const listening = await listenApi(api, {
  socketPath,
  socketGroup: 'no-such-group',
  host: '127.0.0.1',
  port: 0,
  log: silentLog,
});

/** The number of off-screen and on-screen changes so far. */
let at = 0;
let atShown = 0;

const names = new Intl.Collator('en', { numeric: true });
const actuals = records
  .flatMap(({ key }, index) => (key.includes('/actual/') ? [{ key, index }] : []))
  .sort((a, b) => names.compare(a.key, b.key));
/** What the screen shows: the first instances by name. */
const shown = actuals.slice(0, 40);
const others = actuals.slice(shown.length);

/** Restarts a batch of instances. The visible ones also get a new crash count. */
function change({ shown: count }: Happening): void {
  const revision = state.revision + 1;
  const changes = Array.from({ length: changesAtOnce }, (_, nth) => {
    const isShown = nth < count;
    const one = isShown ? shown[atShown++ % shown.length] : others[(at++ * 7_919) % others.length];
    const record = one === undefined ? undefined : records[one.index];
    if (record === undefined) throw new Error('no such record');
    const news = { since: systemClock.now(), ...(isShown ? { crashCount: atShown % 97 } : {}) };
    const value = JSON.stringify({ ...JSON.parse(record.value), ...news });
    return { key: record.key, record: { ...record, value, revision } };
  });
  const touched = state.apply(changes, revision);
  for (const listener of listeners) listener(touched, state);
}

/** Adds an application, so that the UI starts on its tree view. The other LRPs stay outside the application. */
function addApplication(): void {
  const [at, by, revision] = [mixBuiltAt, 'bench', state.revision + 1];
  const value = encode('application', {
    v: 1,
    name: 'shop',
    history: [{ number: 1, at, by, message: '', changes: [], outcome: 'done' }],
    services: [],
    routes: [],
    secrets: [],
    filled: {},
    middlewares: [],
    apply: { id: 'first', kind: 'up', at, by, steps: [], endedAt: at },
  });
  const key = applicationKey('shop');
  const touched = state.apply([{ key, record: { key, value, revision } }], revision);
  for (const listener of listeners) listener(touched, state);
}

let timer: NodeJS.Timeout | undefined;
const lines = createInterface({ input: process.stdin });
lines.on('line', (line) => {
  if (line === 'application') return addApplication();
  const happening = happenings[line];
  if (happening === undefined) throw new Error(`"${line}" cannot happen`);
  clearInterval(timer);
  timer = setInterval(() => change(happening), changeEveryMs);
  cells.vary(happening.figures);
});
lines.on('close', () => process.exit(0));
process.stdout.write(`ready ${listening.address}\n`);
