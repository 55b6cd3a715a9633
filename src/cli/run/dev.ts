/** Runs the `skep dev` cluster: starts agents as child processes, waits until they are ready and cleans up on exit. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { dockerRuntime } from '../../agent/docker/docker-runtime.ts';
import { volumeDirectories } from '../../agent/host/volume-directories.ts';
import type { Status } from '../../api/status/status-shapes.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { plural } from '../../base/core/text.ts';
import { silentLog } from '../../base/log.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { wsDial } from '../../base/node/ws-socket.ts';
import { createClient } from '../../client/client.ts';
import { volumeText } from '../../model/volume-use.ts';
import { createLocalCluster, type LocalAgent, type LocalCluster } from './local-cluster.ts';

export interface DevOptions {
  readonly cells: number;
  readonly servers: number;
  /** The port of the API. etcd uses the next two. */
  readonly port: number;
}

const readyWithinMs = 60_000;
const stopGraceMs = 15_000;

/** Runs until SIGINT, SIGTERM or SIGHUP, then returns the exit status. */
export async function runDev(options: DevOptions): Promise<number> {
  const stop = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, () => askToStop(stop));
  const folder = mkdtempSync(join(tmpdir(), 'skep-dev-'));
  const cluster = createLocalCluster({
    folder,
    cells: options.cells,
    servers: options.servers,
    ports: { api: options.port, etcdClient: options.port + 1, etcdPeer: options.port + 2 },
    program: [process.execPath, ...process.execArgv, process.argv[1] ?? ''],
    clock: systemClock,
  });
  let clusterId: string | undefined;
  try {
    say(
      `Starting ${plural(options.cells, 'agent')} (${plural(options.servers, 'server')}), data in ${folder}`,
    );
    for (const agent of cluster.agents) cluster.start(agent);
    clusterId = await untilReady(cluster, stop.signal);
    announce(cluster, options);
    await untilEnd(cluster, stop.signal);
    return 0;
  } catch (error) {
    if (stop.signal.aborted) return 0;
    say(`skep dev: ${messageOf(error)}`);
    return 1;
  } finally {
    await cleanUp(cluster, folder, clusterId);
  }
}

/** A second Ctrl-C only prints a message, since exiting would leave agents and containers behind. */
function askToStop(stop: AbortController): void {
  if (stop.signal.aborted) say(`Still stopping. This takes at most ${stopGraceMs / 1_000} s.`);
  stop.abort();
}

function say(line: string): void {
  process.stderr.write(`${line}\n`);
}

/** Resolves with the cluster ID once every cell is connected and a leader is elected. */
async function untilReady(cluster: LocalCluster, signal: AbortSignal): Promise<string> {
  const deadline = systemClock.monotonic() + readyWithinMs;
  let reason = 'no response yet';
  while (systemClock.monotonic() < deadline) {
    signal.throwIfAborted();
    throwIfEnded(cluster);
    const seen = await statusOf(cluster.agents[0] as LocalAgent, signal);
    if (typeof seen !== 'string') {
      const missing = missingOf(cluster, seen);
      if (missing === undefined) return seen.clusterId;
      if (missing !== reason) say(`Waiting: ${missing}`);
      reason = missing;
    } else {
      reason = seen;
    }
    await systemClock.sleep(200, signal);
  }
  throw new SkepError('Timeout', `the cluster did not come up within ${readyWithinMs / 1000} s: ${reason}`);
}

/**
 * Returns what the cluster is still waiting for, if anything. All servers must be voters, because the user may kill the
 * leader right after "Ready".
 */
function missingOf(cluster: LocalCluster, { leader, cells, servers, problems }: Status): string | undefined {
  const wanted = cluster.agents.filter((agent) => agent.isServer).length;
  const serving = servers.filter(({ apiAddress }) => apiAddress !== '');
  const votes = serving.filter(({ health }) => health === 'leader' || health === 'follower').length;
  if (votes < wanted)
    return `${votes} of ${wanted} servers have joined; they join one at a time, taking a few seconds each`;
  if (leader === undefined) return problems[0] ?? 'no leader has been elected yet';
  if (cells.present < cluster.agents.length) {
    return `${cells.present} of ${cluster.agents.length} hosts are connected`;
  }
  return undefined;
}

async function statusOf(agent: LocalAgent, signal: AbortSignal) {
  try {
    const client = createClient({ baseUrl: `http://${agent.api}`, dial: wsDial, clock: systemClock });
    return await client.call('status', {}, { signal, deadlineMs: 2_000 });
  } catch (error) {
    signal.throwIfAborted();
    return messageOf(error);
  }
}

/** Throws if an agent exited unexpectedly, since that is the real cause. */
function throwIfEnded(cluster: LocalCluster): void {
  for (const agent of cluster.agents) {
    const child = agent.process;
    if (child === undefined || (child.exitCode === null && child.signalCode === null)) continue;
    throw new SkepError(
      'Unavailable',
      `${agent.name} exited (${child.exitCode ?? child.signalCode}):\n${cluster.logTail(agent)}`,
    );
  }
}

function announce(cluster: LocalCluster, options: DevOptions): void {
  const cells = cluster.agents.map((agent) => `${agent.name} ${agent.api}`).join(', ');
  say(`Ready: ${cells}`);
  say('In another terminal:');
  say(`  export SKEP_SERVER=127.0.0.1:${options.port}`);
  say(`  ${commandOf(process.argv[1] ?? '')} hosts`);
  say('Ctrl-C stops the cluster and removes its containers.');
}

/** The command for running this program, since a checkout is not on the PATH. */
function commandOf(main: string): string {
  return main.endsWith('/src/cli/main.ts') ? join(dirname(main), '../../bin/skep') : 'skep';
}

/** Waits for the signal. Reports agents that exit early, and throws once all have exited. */
async function untilEnd(cluster: LocalCluster, signal: AbortSignal): Promise<void> {
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  signal.addEventListener('abort', () => resolve(), { once: true });
  const running = new Set(cluster.agents);
  for (const agent of cluster.agents) {
    agent.process?.once('exit', (code, name) => {
      running.delete(agent);
      if (signal.aborted) return;
      say(`${agent.name} exited (${code ?? name}); see its log: ${join(agent.folder, 'agent.log')}`);
      if (running.size > 0) return;
      const log = cluster.logTail(agent);
      reject(new SkepError('Unavailable', `all agents have exited; last output from ${agent.name}:\n${log}`));
    });
  }
  await promise;
}

async function cleanUp(cluster: LocalCluster, folder: string, clusterId: string | undefined): Promise<void> {
  say('Stopping.');
  await cluster.stop(stopGraceMs);
  if (clusterId !== undefined) await removeContainers(cluster, clusterId);
  const volumes = await volumesIn(cluster);
  if (volumes.length === 0) return rmSync(folder, { recursive: true, force: true });
  say(
    `The directory was kept because it contains volumes:\n${volumes.join('\n')}\nTo delete them: rm -r ${folder}`,
  );
}

async function volumesIn({ agents }: LocalCluster): Promise<string[]> {
  const lines: string[] = [];
  for (const agent of agents) {
    const folders = volumeDirectories({ dataDir: join(agent.folder, 'data'), clock: systemClock });
    for (const set of await folders.list())
      if (set.hasCounted === true) lines.push(`  ${volumeText(set)}: ${folders.pathOf(set.id)}`);
  }
  return lines;
}

async function removeContainers(cluster: LocalCluster, clusterId: string): Promise<void> {
  const signal = AbortSignal.timeout(60_000);
  const runtime = dockerRuntime({ clock: systemClock, log: silentLog });
  try {
    for (const agent of cluster.agents) {
      const containers = await runtime.list({ clusterId, cellId: agent.name, signal });
      await Promise.all(containers.map((container) => runtime.remove(container.id, { signal })));
    }
  } catch (error) {
    say(`Containers labelled skep.cluster=${clusterId} could not be removed: ${messageOf(error)}`);
  }
}
