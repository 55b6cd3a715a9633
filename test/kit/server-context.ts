/** Builds a complete server context. A test supplies the parts that it needs, and the rest is idle or refuses. */
import { SkepError } from '../../src/base/core/errors.ts';
import { seededRng } from '../../src/base/core/rng.ts';
import { silentLog } from '../../src/base/log.ts';
import { createPlanner } from '../../src/scheduler/planner.ts';
import type { ApiContext, Dispatcher, ProblemMonitor, Tickets } from '../../src/server/context.ts';
import { createContext } from '../../src/server/create-context.ts';
import { LiveMetrics } from '../../src/server/live-metrics.ts';
import type { Replica } from '../../src/store/replica.ts';
import { testVault } from './secrets/vault.ts';
import { memoryBbs } from './store/memory/memory-bbs.ts';
import { virtualClock } from './virtual-clock.ts';

const lacking = (part: string) => (): never => {
  throw new SkepError('Unavailable', `this test server has no ${part}`);
};
const rejecting = (part: string) => async (): Promise<never> => lacking(part)();

/** A dispatcher with no connected cells, apart from the given methods. */
export const testDispatcher = (parts: Partial<Dispatcher> = {}): Dispatcher => ({
  serve: async () => undefined,
  refusedHosts: () => new Map(),
  isConnected: () => false,
  openStream: rejecting('cells'),
  acceptStream: () => undefined,
  lateCells: () => [],
  cellsBehind: () => [],
  unreached: () => new Map(),
  sinkReport: () => undefined,
  edge: { reports: () => new Map(), onReport: () => () => undefined },
  close: () => undefined,
  ...parts,
});

/** A monitor that finds nothing, apart from the given methods, which can belong to a class instance. */
export const testMonitor = (parts: Partial<ProblemMonitor> = {}): ProblemMonitor => ({
  problems: (state, now) => parts.problems?.(state, now) ?? [],
  whyUnreachable: (state, route) => parts.whyUnreachable?.(state, route),
  withImageRisks: (survives) => parts.withImageRisks?.(survives) ?? survives,
  isBuiltOnHosts: (image) => parts.isBuiltOnHosts?.(image) ?? false,
});

export const noTickets: Tickets = { challenge: lacking('local socket'), userOf: () => undefined };

/** Everything that reaches outside the server. */
function outsideParts() {
  const [git, backups, lock] = [rejecting('Git'), rejecting('backups'), rejecting('backup lock')];
  return {
    reach: async () => '',
    addressesOf: rejecting('name server'),
    checkProvider: async () => undefined,
    git: { headOf: git, read: git, hostKeysOf: git, keyPair: git },
    alertSender: { send: rejecting('alert sender') },
    backups: { list: backups, save: backups, remove: backups, stream: lacking('backups') },
    repositories: { open: rejecting('restic') },
    backupLock: { lockFor: lock, setPassphrase: lock },
    doctor: rejecting('doctor'),
    tickets: noTickets,
  } satisfies Partial<ApiContext>;
}

type Store = Pick<ApiContext, 'replica' | 'bbs' | 'clock'>;
type ReadingParts = Partial<Omit<ApiContext, 'dispatcher' | 'monitor'>> & {
  readonly dispatcher?: Partial<Dispatcher>;
  readonly monitor?: Partial<ProblemMonitor>;
};

/** Extra members, such as the options of the HTTP API, are passed through. */
export function testContext<Parts extends Store & Partial<ApiContext>>(parts: Parts): ApiContext & Parts {
  return createContext({
    ...outsideParts(),
    dispatcher: testDispatcher(),
    monitor: testMonitor(),
    troubledHosts: () => [],
    figures: new LiveMetrics(parts.clock),
    planner: createPlanner(),
    survives: () => undefined,
    vault: testVault(),
    clusterId: 'test',
    server: 'host-a',
    version: '0.0.0-test',
    rng: seededRng(1),
    log: silentLog,
    ...parts,
  });
}

/** The context of server `a` at a fixed time, for code that only reads the replica. */
export function contextAt(
  replica: Replica,
  now: number,
  { dispatcher, monitor, ...more }: ReadingParts = {},
): ApiContext {
  const clock = virtualClock(now);
  const parts = { dispatcher: testDispatcher(dispatcher), monitor: testMonitor(monitor), ...more };
  return testContext({ replica, bbs: memoryBbs({ clock }), clock, server: 'a', ...parts });
}
