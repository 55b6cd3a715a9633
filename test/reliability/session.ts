/**
 * Runs scenarios in sequence on one cluster. For each, waits until the cluster is healthy, starts the load, injects the
 * faults, waits for convergence and checks the invariants.
 */

import { existsSync } from 'node:fs';
import { eventually } from '../kit/wait.ts';
import { differences } from './checker/agreement.ts';
import { type CheckResult, check } from './checker/check.ts';
import type { Playable } from './definition.ts';
import { hosts, openCluster, servers } from './hosts/cluster.ts';
import { followEngines } from './hosts/engines.ts';
import { install } from './hosts/install.ts';
import { measureSlowdown } from './hosts/load.ts';
import { countMarks } from './hosts/marks.ts';
import { fileOn, rigDirectory } from './hosts/rig.ts';
import { currentRevision, watchStore } from './hosts/store-watch.ts';
import type { Notes } from './notes.ts';
import { call, type Lab, Row, type RowDefinition } from './row.ts';

/** The time the cluster has to converge after the faults end. */
const agreeWithinMs = 30_000;

/** Opened by the first scenario in the process. */
let sharedLab: Lab | undefined;

export const withCluster = (definition: RowDefinition): Playable => ({
  ...definition,
  async play(notes, seed) {
    sharedLab ??= await openLab(notes);
    await play(new Row(notes, sharedLab, definition.id, seed), definition);
  },
});

async function openLab(notes: Notes): Promise<Lab> {
  const isNew = !existsSync(fileOn('h5', 'etc/skep/agent.yaml'));
  if (isNew) await install(notes);
  const cluster = await openCluster(rigDirectory);
  await cluster.whole();
  const from = isNew ? 1 : (await currentRevision(cluster.store, servers)) + 1;

  const slowdown = await measureSlowdown('h5');
  notes.say(`the background load starts containers at 1/${slowdown.toFixed(1)} of its full rate`);

  return {
    cluster,
    slowdown,
    store: watchStore(cluster.store, servers, from),
    engines: followEngines(hosts),
    marks: await countMarks(),
  };
}

async function play(row: Row, definition: RowDefinition): Promise<void> {
  await row.lab.cluster.whole();
  if (definition.hasLoad !== false) row.startLoad();
  await definition.play(row);
  await row.load?.stop();
  await agree(row);
  await row.lab.store.caughtUp();
  // Check before the cleanup, which is not under test.
  const { violations, ...counted } = judge(row);
  row.say(`the checker has read ${JSON.stringify(counted)}`);
  row.holds('writes, claims, containers and tasks are right', violations.length === 0, violations.join('; '));
  await clean(row);
}

function judge(row: Row): CheckResult {
  const { store, engines, marks } = row.lab;
  const isOurs = ({ guid }: { readonly guid: string }): boolean => guid.startsWith(row.prefix);
  return check(
    {
      writes: [...row.writes, ...(row.load?.writes ?? [])],
      history: store.history(),
      events: engines.events.filter((event) => isOurs(event) && !row.replaced.has(event.guid)),
      losses: row.losses,
      kills: row.kills,
    },
    new Map([...marks.counts].filter(([guid]) => isOurs({ guid }))),
  );
}

/** Waits until the desired state, the API and the engines agree. */
async function agree(row: Row): Promise<void> {
  const from = Date.now();
  const ms = await row.took('desired is actual', from, 2 * agreeWithinMs, async () => {
    const found = await disagreement(row);
    if (found.length > 0) throw new Error(found.slice(0, 5).join('; '));
  });
  row.time('over → desired = API = engines', ms, agreeWithinMs);
}

async function disagreement({ lab }: Row): Promise<string[]> {
  const found: string[] = [];
  for (const server of servers) {
    const client = lab.cluster.client(server);
    const [lrps, instances] = await Promise.all([
      client.call('listLrps', { query: {} }, call()),
      client.call('listInstances', { query: {} }, call()),
    ]);
    const desired = lrps.rows.flatMap(({ desired: lrp }) => (lrp.removedAt === undefined ? [lrp] : []));
    found.push(
      ...differences(desired, instances.rows, await lab.engines.running()).map((one) => `${server}: ${one}`),
    );
  }
  return found;
}

/** Removes the scenario's workloads through the API. */
async function clean({ lab, prefix }: Row): Promise<void> {
  const client = lab.cluster.client((await lab.cluster.anyStatus()).server);
  await eventually('the LRPs of the row are gone', async () => {
    const { rows } = await client.call('listLrps', { query: {} }, call());
    const left = rows.filter(({ desired }) => desired.guid.startsWith(prefix));
    for (const { desired } of left) {
      if (desired.removedAt !== undefined) continue;
      await client.call('removeLrp', { params: { guid: desired.guid } }, call());
    }
    if (left.length > 0) throw new Error(`${left.length} are left`);
  });
  // Failed tasks would show up as problems in later scenarios, and as alerts on a new channel.
  await eventually('its failed tasks are gone', async () => {
    const { rows } = await client.call('listTasks', { query: {} }, call());
    for (const { guid, failed } of rows)
      if (failed && guid.startsWith(prefix)) await client.call('deleteTask', { params: { guid } }, call());
  });
  await eventually('its containers are gone', async () => {
    const left = (await lab.engines.running()).filter(({ guid }) => guid.startsWith(prefix));
    if (left.length > 0) throw new Error(`${left.length} are left`);
  });
}
