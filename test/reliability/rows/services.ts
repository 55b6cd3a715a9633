/**
 * Scenarios 35 and 36: clients open a new connection per request while the instances are moved, restarted or lost. They
 * connect by name from containers, and to the published port from outside.
 */
import type { DesiredLrpInput } from '../../../src/model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../src/model/ids.ts';
import type { Failure, LoadReport } from '../../kit/networking/connection-load.ts';
import type { Running } from '../../kit/networking/spots.ts';
import { idler, webServer } from '../../kit/networking/web-lrps.ts';
import { hosts, signalAgent, startAgent, stopAgent } from '../hosts/cluster.ts';
import { addressOf, must, rig, spots } from '../hosts/rig.ts';
import { call, type Row, type RowDefinition } from '../row.ts';

const publishedPort = 8080;
const everyMs = 50;

interface Service {
  readonly web: ProcessGuid;
  readonly visitor: ProcessGuid;
}

export async function desire(row: Row, name: string, body: Omit<DesiredLrpInput, 'guid'>, count: number) {
  const guid = `${row.prefix}-${name}` as ProcessGuid;
  const askedAt = Date.now();
  const full = { ...body, guid, domain: row.prefix };
  const { revision } = await row.lab.cluster.client('h1').call('desireLrp', { body: full }, call());
  row.writes.push({ guid, kind: 'lrp', instances: count, askedAt, outcome: 'acknowledged', revision });
  await row.untilRunning(guid, count, 60_000);
  row.replaced.add(guid);
  return guid;
}

/** A web server with a name and a published port, and a client on every host. */
async function serve(row: Row, instances: number): Promise<Service> {
  const onEach = { instances: hosts.length, placement: { maxPerCell: 1 } };
  const visitor = await desire(row, 'visitor', { ...idler, ...onEach }, hosts.length);
  const publish = [{ hostPort: publishedPort, containerPort: 80 }];
  const service = { name: 'web', publish };
  return { visitor, web: await desire(row, 'web', { instances, ...webServer(80), service }, instances) };
}

/** Both scenarios take down this host's containers, so it runs no client. */
const victim = 'h5';

/** @param from the hosts whose published ports are used */
async function connect({ visitor }: Service, from: readonly string[]): Promise<() => Promise<LoadReport[]>> {
  const loads: Running<LoadReport>[] = [];
  for (const host of from) {
    if (host !== victim) loads.push(await spots.load({ host, in: visitor }, 'http://web/', { everyMs }));
    loads.push(await spots.load('client', `http://${addressOf(host)}:${publishedPort}/`, { everyMs }));
  }
  return () => Promise.all(loads.map((load) => load.stop()));
}

export async function update(row: Row, guid: ProcessGuid, colour: string, watchMs: number): Promise<void> {
  const body = { change: { env: [{ name: 'COLOUR', value: colour }] }, steadyMs: 0, watchMs };
  await row.lab.cluster.client('h1').call('startUpdate', { params: { guid }, body }, call());
  await row.took('the update has ended', Date.now(), 180_000, async () => {
    const { rollout } = await row.lab.cluster.client('h1').call('getLrp', { params: { guid } }, call());
    if (rollout?.endedAt === undefined) throw new Error(JSON.stringify(rollout));
    if (rollout.problem !== undefined) throw new Error(rollout.problem.text);
  });
}

async function restartAgents(row: Row): Promise<void> {
  for (const host of hosts) {
    await stopAgent(host);
    await startAgent(host);
    await row.lab.cluster.whole();
  }
}

async function killLeader(row: Row): Promise<void> {
  const leader = await row.leader();
  await signalAgent(leader, 'KILL');
  await row.wait(5_000);
  await startAgent(leader);
  await row.lab.cluster.whole();
}

/** Kills each name server in turn, on all hosts at once. */
async function killNameServers(row: Row): Promise<void> {
  for (const turn of [1, 2]) {
    const pidFile = `/var/lib/skep/network/dns/${turn}.pid`;
    await Promise.all(hosts.map((host) => must(host, `kill -s KILL $(cat ${pidFile})`)));
    await row.wait(5_000);
  }
}

export async function drain(row: Row, web: ProcessGuid, host: string): Promise<void> {
  const id = host as CellId;
  const client = row.lab.cluster.client('h1');
  const onVictim = async (): Promise<number> =>
    (await row.instances(web)).filter(({ cellId }) => cellId === id).length;
  // One instance on every host.
  await row.scales(web, hosts.length);
  await row.untilRunning(web, hosts.length, 60_000);
  if ((await onVictim()) === 0) throw new Error(`nothing of ${web} runs on ${id}`);
  await client.call('drainCell', { params: { id }, body: { anyway: true } }, call());
  await row.took(`${id} is empty`, Date.now(), 90_000, async () => {
    if ((await onVictim()) > 0) throw new Error('not yet');
  });
  await client.call('undrainCell', { params: { id } }, call());
}

type Steps = Record<string, () => Promise<void>>;

export const everydaySteps = (row: Row, web: ProcessGuid): Steps => ({
  'scale 2 → 10 → 2': async () => {
    for (const count of [10, 2]) {
      await row.scales(web, count);
      await row.untilRunning(web, count, 60_000);
    }
  },
  update: () => update(row, web, 'blue', 5_000),
  'restart of every agent': () => restartAgents(row),
  'restart of every dockerd': async () => {
    for (const host of hosts) await rig('restart-docker', host);
    await row.lab.cluster.whole();
  },
  'the leader killed': () => killLeader(row),
});

/** No request may fail in any step. */
export async function playSteps(
  row: Row,
  steps: Steps,
  disconnect: () => Promise<LoadReport[]>,
): Promise<void> {
  const begun: { what: string; at: number }[] = [];
  for (const [what, act] of Object.entries(steps)) {
    begun.push({ what, at: Date.now() });
    row.say(what);
    await act();
  }
  const reports = await disconnect();
  const failed = reports.flatMap((report) => report.failed);
  for (const [place, { what, at }] of begun.entries()) {
    const until = begun[place + 1]?.at ?? Number.POSITIVE_INFINITY;
    const mine = failed.filter((one) => one.at >= at && one.at < until);
    if (mine.length > 0) row.say(shown(mine));
    row.count(`failed requests: ${what}`, mine.length, 0);
  }
  row.count(`of ${sum(reports)} requests, failed`, failed.length, 0);
  row.say(`the slowest took ${slowest(reports)} ms`);
}

export const servicesMove: RowDefinition = {
  id: 35,
  name: 'services',
  fault:
    'Services are scaled, updated and drained while agents, Docker and DNS servers restart and the leader is killed',
  outcome: 'No new connection fails, by service name or published port',
  headline: /requests, failed/,
  // The drain would also replace the background load's instances.
  hasLoad: false,
  async play(row) {
    const service = await serve(row, 2);
    const disconnect = await connect(service, hosts);
    const steps = {
      ...everydaySteps(row, service.web),
      'drain of a host': () => drain(row, service.web, victim),
      'every name server killed': () => killNameServers(row),
    };
    await playSteps(row, steps, disconnect);
  },
};

export const serviceHostLost: RowDefinition = {
  id: 36,
  name: 'service-host-lost',
  fault: 'A host loses power while serving clients',
  outcome: 'No new connection fails',
  headline: /slowest response/,
  hasLoad: false,
  async play(row) {
    // One instance on every host.
    const service = await serve(row, hosts.length);
    const others = row.others(victim);
    const disconnect = await connect(service, others);
    await row.wait(2_000);
    const start = await row.cutPower(victim);
    await row.wait(10_000);
    const reports = await disconnect();
    const failed = reports.flatMap((report) => report.failed);
    const refused = failed.filter(({ isConnected }) => !isConnected);
    row.say(`${sum(reports)} requests; ${shown(failed)}`);
    row.count('new connections that failed', refused.length, 0);
    row.time('the slowest response', slowest(reports), 1_500);
    row.count('requests that were with the lost host', failed.length - refused.length, others.length * 2);
    await start();
    await row.lab.cluster.whole();
  },
};

const sum = (reports: readonly LoadReport[]): number =>
  reports.reduce((total, { asked }) => total + asked, 0);
const slowest = (reports: readonly LoadReport[]): number =>
  Math.max(...reports.map((report) => report.slowest.ms));
export const shown = (failed: readonly Failure[]): string =>
  `${failed.length} failed: ${JSON.stringify(failed.slice(0, 5))}`;
