/**
 * Places the A.9 mix with the real brain and a real etcd, using the supervisor's options with fsync on. Timed from the
 * start of the term until the last claim is acknowledged; the UNCLAIMED records are preloaded. The baseline writes the
 * same data as plain batched puts.
 */

import { silentLog } from '../src/base/log.ts';
import { paceCollections } from '../src/base/node/own-process.ts';
import { systemClock } from '../src/base/node/system-clock.ts';
import { systemRng } from '../src/base/node/system-rng.ts';
import { newActualLrp } from '../src/model/actual-lrp.ts';
import { createBrain } from '../src/scheduler/brain.ts';
import { encode } from '../src/store/core/codec.ts';
import { actualKey, desiredKey, domainKey, leaderKey, presenceKey } from '../src/store/core/keys.ts';
import type { Put } from '../src/store/core/records.ts';
import { type EtcdBbs, etcdBbs } from '../src/store/etcd/etcd-bbs.ts';
import { dial } from '../src/store/etcd/grpc.ts';
import { decodeTxn, encodeTxn } from '../src/store/etcd/txn-wire.ts';
import { createReplica } from '../src/store/follow-replica.ts';
import type { Replica } from '../src/store/replica.ts';
import { etcdBed } from '../test/kit/store/etcd-member.ts';
import { collectGarbage } from './garbage.ts';
import { fullUnits, instancesPerUnit, mixBuiltAt, mixCells, mixLrps } from './mix.ts';
import type { BenchOptions, Measured } from './report.ts';

export const ratioOf = { figure: 'rate_per_s', better: 'more' } as const;

const batchSize = 1_000;
const inFlight = 4;
const deadlineMs = 120_000;

export async function measure({ quick, say }: BenchOptions): Promise<Measured> {
  paceCollections();
  const units = quick ? fullUnits / 10 : fullUnits;
  const instances = units * instancesPerUnit;
  const bed = await etcdBed();
  const member = bed.member('bench');
  const endpoint = new URL(member.clientUrl).host;
  try {
    const etcd = await bed.start(member);
    await etcd.ready(20_000, AbortSignal.timeout(deadlineMs));
    const { seconds, rssMb, puts } = await measureBrain(endpoint, units, say);
    // Keep the brain's garbage from slowing down the baseline.
    collectGarbage();
    const rawSeconds = await putRaw(endpoint, puts);
    say(`the same bytes as raw puts: ${rawSeconds.toFixed(2)} s`);
    const ours = { seconds, rate_per_s: instances / seconds, rss_mb: rssMb };
    const peer = { seconds: rawSeconds, rate_per_s: instances / rawSeconds };
    return { ours, peers: { etcd: peer }, samples: 1 };
  } finally {
    await bed.cleanUp();
  }
}

async function measureBrain(endpoint: string, units: number, say: BenchOptions['say']) {
  const instances = units * instancesPerUnit;
  const following = new AbortController();
  const bbs = etcdBbs({ endpoints: [endpoint], clock: systemClock, log: silentLog, rng: systemRng });
  try {
    await load(bbs, units);
    const replica = createReplica({ bbs, clock: systemClock, log: silentLog });
    const follows = replica.run(following.signal);
    await replica.waitFor(0, deadlineMs, following.signal);
    say(`${instances} UNCLAIMED instances on ${replica.state.cells.size} cells are in etcd and in memory`);
    const cpuBefore = process.cpuUsage();
    const seconds = await placeAll(bbs, replica, instances);
    const { user, system } = process.cpuUsage(cpuBefore);
    const spread = [...replica.state.claimsByCell.values()].map(({ size }) => size);
    say(`${((user + system) / 1e6).toFixed(2)} s of CPU in this process until the replica had it all`);
    say(`placed in ${seconds.toFixed(2)} s: ${Math.min(...spread)} to ${Math.max(...spread)} on a cell`);
    following.abort();
    await follows;
    return { seconds, rssMb: process.memoryUsage.rss() / 2 ** 20, puts: claimedPuts(replica) };
  } finally {
    following.abort();
    bbs.close();
  }
}

/** Fills the store with cells, LRPs and an UNCLAIMED record for every instance. */
async function load(bbs: EtcdBbs, units: number): Promise<void> {
  const domain = { v: 1, name: 'default', ttlSeconds: 0, updatedAt: mixBuiltAt } as const;
  const puts: Put[] = [{ key: domainKey(domain.name), value: encode('domain', domain) }];
  for (const cell of mixCells(units))
    puts.push({ key: presenceKey(cell.cellId), value: encode('presence', cell) });
  for (const lrp of mixLrps(units)) {
    puts.push({ key: desiredKey(lrp.guid), value: encode('desired', lrp) });
    for (let index = 0; index < lrp.instances; index++) {
      const { guid, domain: name, epoch } = lrp;
      const record = newActualLrp({ guid, index, domain: name }, mixBuiltAt, epoch);
      puts.push({ key: actualKey(guid, index), value: encode('actual', record) });
    }
  }
  const signal = AbortSignal.timeout(deadlineMs);
  for (let from = 0; from < puts.length; from += inFlight * batchSize) {
    const part = puts.slice(from, from + inFlight * batchSize);
    await bbs.commit(
      part.map((put) => ({ compare: [], puts: [put] })),
      { signal },
    );
  }
}

/** Runs the brain until it has placed every instance. Returns the elapsed seconds. */
async function placeAll(bbs: EtcdBbs, replica: Replica, instances: number): Promise<number> {
  const signal = AbortSignal.timeout(deadlineMs);
  const value = encode('leader', { v: 1, server: 'bench', raftTerm: 1, since: systemClock.now() });
  const [outcome] = await bbs.commit([{ compare: [], puts: [{ key: leaderKey, value }] }], { signal });
  if (!outcome?.committed) throw new Error('the leader record was not written');
  const term = new AbortController();
  const common = { clock: systemClock, rng: systemRng, log: silentLog };
  const brain = createBrain({ bbs, replica, ...common, serverName: 'bench' });
  const startedAt = performance.now();
  const fence = { key: leaderKey, revision: outcome.revision };
  const led = brain.lead({ fence, raftTerm: 1, signal: term.signal });
  while (brain.stats().placed < instances) await systemClock.sleep(5, signal);
  const seconds = (performance.now() - startedAt) / 1_000;
  await replica.waitFor(outcome.revision + 1, deadlineMs, signal);
  while (claimCount(replica) < instances) await systemClock.sleep(20, signal);
  term.abort();
  await led;
  return seconds;
}

function claimCount({ state }: Replica): number {
  let count = 0;
  for (const claims of state.claimsByCell.values()) count += claims.size;
  return count;
}

/** Returns the encoded claims under a separate key prefix. */
function claimedPuts({ state }: Replica): Put[] {
  const puts: Put[] = [];
  for (const indexes of state.actual.values()) {
    for (const { ordinary } of indexes.values()) {
      if (ordinary !== undefined)
        puts.push({ key: `/raw${ordinary.key}`, value: encode('actual', ordinary.value) });
    }
  }
  return puts;
}

/** Sends transactions of 1,000 puts, four at a time, which is the fastest that Node's gRPC achieves with one etcd. */
async function putRaw(endpoint: string, puts: readonly Put[]): Promise<number> {
  const connection = dial(endpoint, undefined);
  const send = (part: readonly Put[]): Promise<void> =>
    new Promise((resolve, reject) => {
      const question = {
        mutations: [{ compare: [], puts: part }],
        alone: true,
        fence: undefined,
        asks: false,
      };
      connection.makeUnaryRequest('/etcdserverpb.KV/Txn', encodeTxn, decodeTxn, question, (error) =>
        error === null ? resolve() : reject(error),
      );
    });
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < puts.length) {
      const part = puts.slice(next, next + batchSize);
      next += batchSize;
      await send(part);
    }
  };
  try {
    const startedAt = performance.now();
    await Promise.all(Array.from({ length: inFlight }, worker));
    return (performance.now() - startedAt) / 1_000;
  } finally {
    connection.close();
  }
}
