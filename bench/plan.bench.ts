/**
 * Uses a Compose file with 50 services. `read_ms` compares `skep up --check` with `docker compose config`, each as a
 * separate process. `plan_ms` is the server's time to plan an update of all services, in a cluster of 250,000 running
 * instances.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { seededRng } from '../src/base/core/rng.ts';
import { silentLog } from '../src/base/log.ts';
import { systemClock as clock } from '../src/base/node/system-clock.ts';
import { claim, newActualLrp, start } from '../src/model/actual-lrp.ts';
import type { ApplicationSpec } from '../src/model/application.ts';
import type { CellId, InstanceGuid } from '../src/model/ids.ts';
import { createPlanner } from '../src/scheduler/planner.ts';
import { createSurvivalWatch } from '../src/scheduler/survival-watch.ts';
import { applier } from '../src/server/applications/applier.ts';
import { applyApplication, planApplication } from '../src/server/applications/handlers.ts';
import type { ApiContext } from '../src/server/context.ts';
import { encode } from '../src/store/core/codec.ts';
import { actualKey, leaderKey, presenceKey } from '../src/store/core/keys.ts';
import { createReplica } from '../src/store/follow-replica.ts';
import { specOf, translated } from '../test/kit/applications/compose-apps.ts';
import { testContext } from '../test/kit/server-context.ts';
import { memoryBbs } from '../test/kit/store/memory/memory-bbs.ts';
import { buildBundle } from './bundle.ts';
import { fullUnits, instancesPerUnit, mixCells } from './mix.ts';
import { type BenchOptions, type Measured, median } from './report.ts';
import { runningCluster } from './running-mix.ts';

export const ratioOf = { figure: 'read_ms', better: 'less' } as const;

const services = 50;
const replicas = 3;

function composeFile(version: number): string {
  const serviceAt = (place: number) => ({
    image: `shop/part-${place}:${version}`,
    restart: 'always',
    expose: [8080],
    environment: {
      LEVEL: '${LEVEL:-info}',
      API_TOKEN: `token-of-${place}`,
      NEXT: `http://part-${(place + 1) % services}:8080`,
    },
    healthcheck: { test: ['CMD', 'true'], interval: '10s' },
    deploy: { replicas, resources: { limits: { memory: '64M' } } },
  });
  const all = Array.from({ length: services }, (_, place) => [`part-${place}`, serviceAt(place)]);
  return stringify({ name: 'shop', services: Object.fromEntries(all) });
}

export async function measure(options: BenchOptions): Promise<Measured> {
  const samples = options.quick ? 3 : 9;
  const { ours, compose } = await measureReading(samples, options);
  const stop = new AbortController();
  try {
    const planned = await measurePlans(samples, options, stop.signal);
    return {
      ours: { ...planned, read_ms: ours },
      peers: compose === undefined ? {} : { compose: { read_ms: compose } },
      samples,
    };
  } finally {
    stop.abort();
  }
}

async function measureReading(samples: number, { say }: BenchOptions) {
  const peer = [['docker', 'compose'], ['docker-compose']].find(
    ([program = '', ...words]) => spawnSync(program, [...words, 'version']).status === 0,
  );
  if (peer === undefined) say('there is no `docker compose` on the PATH, so nothing is compared');
  const folder = mkdtempSync(join(tmpdir(), 'skep-plan-'));
  const bundle = await buildBundle();
  // Use a compile cache, as the launcher does.
  const env = { ...process.env, NODE_COMPILE_CACHE: bundle.cacheFolder };
  const timed = ([program = '', ...words]: readonly string[]): number => {
    const startedAt = performance.now();
    const output = execFileSync(program, words, { cwd: folder, env, stdio: 'pipe' }).toString();
    if (!output.includes(`part-${services - 1}:1`)) throw new Error(`${program} did not print the file`);
    return performance.now() - startedAt;
  };
  try {
    writeFileSync(join(folder, 'compose.yml'), composeFile(1));
    const rounds = Array.from({ length: samples + 1 }, () => ({
      ours: timed([...bundle.program, 'up', '--check']),
      compose: peer === undefined ? 0 : timed([...peer, 'config']),
    })).slice(1);
    return {
      ours: median(rounds.map(({ ours }) => ours)),
      compose: peer && median(rounds.map(({ compose }) => compose)),
    };
  } finally {
    bundle.remove();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** A server with an in-memory store. No cells are connected, so there are no image or port queries. */
async function serverOf(units: number, signal: AbortSignal): Promise<ApiContext> {
  const bbs = memoryBbs({ clock });
  const knows = ['services', 'volumes'];
  const cells = mixCells(units).map((cell) => ({
    key: presenceKey(cell.cellId),
    value: encode('presence', { ...cell, knows }),
  }));
  const leader = {
    key: leaderKey,
    value: encode('leader', { v: 1, server: 'bench', raftTerm: 1, since: clock.now() }),
  };
  const puts = [...runningCluster(units), ...cells, leader];
  await bbs.commit(
    puts.map(({ key, value }) => ({ compare: [], puts: [{ key, value }] })),
    { signal },
  );
  const tools = { clock, rng: seededRng(1), log: silentLog };
  const replica = createReplica({ bbs, ...tools });
  void replica.run(signal);
  const survival = createSurvivalWatch({ replica, ...tools, signal });
  await replica.waitFor(bbs.store.revision, 600_000, signal);
  const names = { clusterId: 'bench', server: 'bench', version: 'bench' };
  return testContext({
    bbs,
    replica,
    planner: createPlanner(survival.cellsOf),
    ...tools,
    ...names,
  });
}

async function measurePlans(samples: number, { quick, say }: BenchOptions, signal: AbortSignal) {
  const units = quick ? fullUnits / 10 : fullUnits;
  const context = await serverOf(units, signal);
  say(`${units * instancesPerUnit} instances run on ${context.replica.state.cells.size} cells`);
  const timed = async (spec: ApplicationSpec, moves: number): Promise<number> => {
    const times: number[] = [];
    for (let round = 0; round <= samples; round++) {
      const startedAt = performance.now();
      const plan = await planApplication(context, inputOf(spec), { actor: 'bench', signal });
      times.push(performance.now() - startedAt);
      const planned = plan.services.flatMap((service) => service.moves).length;
      if (planned !== moves) throw new Error(`the plan places ${planned} instances, and not ${moves}`);
    }
    // Drop the first round, which computes cell totals that a running server would already have.
    return median(times.slice(1));
  };
  const [first, second] = [1, 2].map((version) => specOf(translated(composeFile(version)))) as [
    ApplicationSpec,
    ApplicationSpec,
  ];
  const plan_new_ms = await timed(first, services * replicas);
  await run(context, first, signal);
  return {
    plan_ms: await timed(second, services * replicas),
    plan_new_ms,
    plan_same_ms: await timed(first, 0),
  };
}

const inputOf = (spec: ApplicationSpec) => ({
  params: { name: spec.name },
  body: { spec, pull: false, refill: [] },
});

/** Applies the spec, and records its instances as running on the planned cells. */
async function run(context: ApiContext, spec: ApplicationSpec, signal: AbortSignal): Promise<void> {
  const { params, body } = inputOf(spec);
  const call = { actor: 'bench', signal };
  const plan = await planApplication(context, { params, body }, call);
  const puts = plan.services
    .flatMap(({ moves }) => moves)
    .map(({ guid, index, to }) => {
      const key = { instanceGuid: `${guid}-${index}` as InstanceGuid, cellId: to as CellId };
      const netInfo = { address: '127.0.0.1', instanceAddress: '10.0.0.1', ports: [] };
      const claimed = claim(newActualLrp({ guid, index, domain: spec.name }, 0, 'bench'), key, 0);
      const started = claimed.ok
        ? start(claimed.next, { ...key, netInfo, containerId: 'c', routable: true }, 0)
        : claimed;
      if (!started.ok) throw new Error(started.refusal);
      return { key: actualKey(guid, index), value: encode('actual', started.next) };
    });
  await applyApplication(context, { params, body: { ...body, basis: plan.basis, message: '' } }, call);
  await context.bbs.commit([{ compare: [], puts }], { signal });
  void applier.run(context, signal);
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(300_000)]);
  while (context.replica.state.applications.get(spec.name)?.value.apply.endedAt === undefined)
    await clock.sleep(100, deadline);
}
