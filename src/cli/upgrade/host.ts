/**
 * Upgrades or rolls back one host. Sends the file to the agent, which restarts during the installation, then waits
 * until the host is healthy. If the installation fails, install.sh rolls back automatically.
 */

import { type UpgradeOrder, type UpgradeReport, upgradeReportSchema } from '../../api/auth/server-shapes.ts';
import type { CellView } from '../../api/endpoints.ts';
import { withDeadline } from '../../base/clock.ts';
import { ignoreNotFound, messageOf, SkepError } from '../../base/core/errors.ts';
import { plural, someOf } from '../../base/core/text.ts';
import type { Socket } from '../../base/socket.ts';
import { allPages } from '../../client/pages.ts';
import { readData, sendInput } from '../../client/stream.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { escapeText } from '../core/escape.ts';
import { follow } from '../progress/follow.ts';
import type { Cli } from '../session/cli.ts';
import type { HostAction } from './release-file.ts';
import { chunksOf, type ReleaseFile } from './release-file.ts';
import { type InstancesOutcome, instancesOutcome } from './steps.ts';

/** The agent and etcd normally start within seconds, but take longer on a busy host. */
const returnDeadlineMs = 180_000;
const settleDeadlineMs = 120_000;
const pollMs = 500;
/** How many lines of install.sh to show after a failure. */
const shownLines = 12;
const shownInstances = 5;

export interface HostOutcome {
  readonly name: string;
  /** How many instances kept running in the same containers. */
  readonly ranOn: number;
  readonly instances: number;
}

/** Runs the installer on a host without going through its agent. */
export interface DirectInstall {
  readonly arches: readonly string[];
  run(name: CellId, isCheck: boolean): Promise<void>;
}

export interface HostTask {
  readonly name: CellId;
  readonly action: HostAction;
  /** The file for this host's CPU; a rollback needs none. */
  readonly file: ReleaseFile | undefined;
  /** The version that the host must run afterwards, or from which it rolls back. */
  readonly version: string;
  /** A server must run one of these etcd versions afterwards. */
  readonly etcdVersions?: readonly string[] | undefined;
  /** Used instead of `file`. */
  readonly direct?: DirectInstall | undefined;
}

/**
 * @throws SkepError if the host rejects the release, rolls back automatically, does not reconnect, is unhealthy, or
 * restarts instances
 */
export async function upgradeHost(cli: Cli, task: HostTask): Promise<HostOutcome> {
  const { name, action, version } = task;
  const before = await cellOf(cli, name);
  const ran = await runningOn(cli, name);
  const guids = [...new Set(ran.map(({ guid }) => guid))];
  const generations = await generationsOf(cli, guids);

  if (task.direct === undefined) {
    const report = (await send(cli, task)) ?? (await reportAfterRestart(cli, name, before));
    if (report.code !== 0) throw failed(report, name);
  } else await task.direct.run(name, action === 'check');
  if (action === 'check') return { name, ranOn: ran.length, instances: ran.length };

  const fate = await until(cli, { name, late: 'is not healthy', deadlineMs: settleDeadlineMs }, async () => {
    const cell = await wellCell(cli, name);
    // The previous release may have the same Skep version with a different etcd.
    const isBack = cell.presence.version !== version || cell.presence.bootId !== before.presence.bootId;
    if (action === 'install' ? cell.presence.version !== version : !isBack)
      throw unhealthy(`it is running ${cell.presence.version}`);
    const now = await fateOf(cli, cell, ran, generations);
    if (now.undecided !== undefined) throw unhealthy(now.undecided);
    return now;
  });
  if (task.etcdVersions !== undefined) await verifyEtcd(cli, name, task.etcdVersions);
  if (fate.restarted.length > 0) throw restarted(fate, ran.length);
  return { name, ranOn: fate.ranOn, instances: ran.length };
}

/** Checks the running process, because a server may ignore the etcd in its release. */
async function verifyEtcd(cli: Cli, name: CellId, expected: readonly string[]): Promise<void> {
  const running = await until(
    cli,
    { name, late: 'is not healthy', deadlineMs: settleDeadlineMs },
    async () => {
      const { rows } = await cli.client.call('listServers', {}, { signal: cli.signal });
      const row = rows.find(({ server }) => server === name);
      if (row?.isReachable === false) throw unhealthy('its etcd member is not responding');
      return row?.etcdVersion;
    },
  );
  // The version is undefined if the host is not a server.
  if (running === undefined || expected.includes(running)) return;

  throw new SkepError(
    'InvalidStateTransition',
    `it runs etcd ${escapeText(running)} instead of ${expected.join(' or ')}. Check for etcdBinary in its /etc/skep/agent.yaml, and for etcd.version_kept in its log`,
  );
}

/** Returns the host's report, or undefined if the agent restarted before sending it. */
async function send(cli: Cli, { name, action, file }: HostTask): Promise<UpgradeReport | undefined> {
  const socket = await cli.client.openStream(
    { kind: 'upgrade', cell: name, arg: [action] },
    { signal: cli.signal },
  );
  try {
    const order: UpgradeOrder =
      file === undefined || action === 'rollback' ? { action: 'rollback' } : { action, ...sumOf(file) };
    const sending = sendAll(socket, order, file);
    // A send error also ends the stream, and reading it gives a better message.
    sending.catch(() => undefined);
    return await firstReport(socket);
  } catch (error) {
    cli.signal.throwIfAborted();
    // The connection dropped or the agent is shutting down.
    if (error instanceof SkepError && (error.code === 'Unavailable' || error.code === 'Cancelled'))
      return undefined;
    throw error;
  } finally {
    socket.close(1000, 'done');
  }
}

const sumOf = ({ bytes, sha256 }: ReleaseFile): { bytes: number; sha256: string } => ({ bytes, sha256 });

async function sendAll(socket: Socket, order: UpgradeOrder, file: ReleaseFile | undefined): Promise<void> {
  await sendInput(socket, new TextEncoder().encode(JSON.stringify(order)));
  if (file === undefined || order.action === 'rollback') return;
  for await (const chunk of chunksOf(file.path)) await sendInput(socket, chunk);
}

async function firstReport(socket: Socket): Promise<UpgradeReport> {
  for await (const report of readData(socket, upgradeReportSchema)) return report;
  throw new SkepError('Unavailable', 'the agent closed the stream without reporting a result');
}

/** Waits for the restarted agent and fetches the installation result. */
async function reportAfterRestart(cli: Cli, name: CellId, before: CellView): Promise<UpgradeReport> {
  const late = `did not reconnect within ${returnDeadlineMs / 1_000} s`;
  return await until(cli, { name, late, deadlineMs: returnDeadlineMs }, async () => {
    const now = await cellOf(cli, name);
    if (now.presence.bootId === before.presence.bootId)
      throw new SkepError('Unavailable', 'its agent has not restarted');
    const { signal } = cli;
    const socket = await cli.client.openStream({ kind: 'upgrade', cell: name, arg: ['last'] }, { signal });
    try {
      await sendAll(socket, { action: 'last' }, undefined);
      return await firstReport(socket);
    } finally {
      socket.close(1000, 'done');
    }
  });
}

/**
 * Checks that the engine and all servers respond and that there is a leader.
 * @throws the first problem found
 */
async function wellCell(cli: Cli, name: CellId): Promise<CellView> {
  const cell = await cellOf(cli, name);
  const { ok, reason = 'no response' } = cell.presence.engine;
  if (!ok) throw unhealthy(`container engine error: ${reason}`);
  const { leader, servers } = await cli.client.call('status', {}, { signal: cli.signal });
  if (leader === undefined) throw unhealthy('the cluster has no leader');
  const silent = servers.find(({ health }) => health === 'unknown');
  if (silent !== undefined) throw unhealthy(`server ${silent.server} is not responding`);
  return cell;
}

/** What happened to the instances that ran on the host before. */
async function fateOf(
  cli: Cli,
  cell: CellView,
  before: readonly ActualLrp[],
  generationsBefore: ReadonlyMap<string, number>,
): Promise<InstancesOutcome> {
  const here = await instancesOn(cli, cell.presence.cellId);
  const guidsHere = new Set(here.map(({ instanceGuid }) => instanceGuid));
  const gone = before.filter(({ instanceGuid }) => !guidsHere.has(instanceGuid));
  const elsewhere = await Promise.all(gone.map(({ guid, index }) => instancesOf(cli, guid, index)));
  const generationsAfter = await generationsOf(cli, [...generationsBefore.keys()]);
  const isDrained = cell.spec?.drain !== undefined;
  return instancesOutcome({
    before,
    after: [...here, ...elsewhere.flat()],
    generationsBefore,
    generationsAfter,
    isDrained,
  });
}

/** Generations of the LRPs that still exist. */
async function generationsOf(
  { client, signal }: Cli,
  guids: readonly string[],
): Promise<ReadonlyMap<string, number>> {
  const found = new Map<string, number>();
  for (const guid of guids) {
    const params = { guid: guid as ProcessGuid };
    const view = await client.call('getLrp', { params }, { signal }).catch(ignoreNotFound);
    if (view !== undefined) found.set(guid, view.desired.generation);
  }
  return found;
}

function restarted({ restarted: names }: InstancesOutcome, count: number): SkepError {
  const shown = someOf(names.map(escapeText), shownInstances);
  const message = `${names.length} of ${plural(count, 'instance')} did not stay running during the upgrade: ${shown}`;
  return new SkepError('InvalidStateTransition', message, {
    hint: 'the host is healthy and running the new release. To see what happened to the instances: skep events',
  });
}

function unhealthy(reason: string): SkepError {
  return new SkepError('Unavailable', reason);
}

function failed({ code, lines }: UpgradeReport, name: string): SkepError {
  // The reason comes before the log that install.sh quotes.
  const reason = lines.slice(0, -shownLines).filter((line) => line.startsWith('install.sh: '));
  const said = [...reason, ...lines.slice(-shownLines)].map((line) => `\n    ${escapeText(line)}`);
  const message = `install.sh on ${name} exited with status ${code}:${said.join('')}`;
  return new SkepError('InvalidStateTransition', message, {
    hint: 'the host remains on the release it was running. Fix the cause, then run this command again',
  });
}

/** Retries on any error, because servers restart too. At the deadline, throws with the last error. */
async function until<T>(
  cli: Cli,
  { name, late, deadlineMs }: { name: CellId; late: string; deadlineMs: number },
  look: () => Promise<T>,
): Promise<T> {
  const silent = (): SkepError => unhealthy('no response');
  const { found } = await follow<{ found?: T; error?: unknown }>(cli, {
    what: `the operation on ${name}`,
    howToWatch: `skep host show ${name}`,
    everyMs: pollMs,
    ask: () =>
      withDeadline(cli.io.clock, deadlineMs, cli.signal, silent, look).then(
        (value) => ({ found: value }),
        (error: unknown) => ({ error }),
      ),
    isDone(answer, waitedMs) {
      if ('found' in answer || waitedMs < deadlineMs) return 'found' in answer;
      throw new SkepError('Timeout', `${name} ${late}: ${escapeText(messageOf(answer.error))}`, {
        hint: "check 'skep hosts', 'skep status' and the host's agent log",
      });
    },
  });
  return found as T;
}

function cellOf(cli: Cli, id: CellId): Promise<CellView> {
  return cli.client.call('getCell', { params: { id } }, { signal: cli.signal });
}

/** The running instances of a cell, without those that are already leaving it. */
async function runningOn(cli: Cli, cell: string): Promise<ActualLrp[]> {
  const all = await instancesOn(cli, cell);
  return all.filter(
    ({ state, presence, retire }) => state === 'RUNNING' && presence === 'ORDINARY' && retire === undefined,
  );
}

function instancesOn({ client, signal }: Cli, cell: string): Promise<ActualLrp[]> {
  return allPages((after) =>
    client.call('listInstances', { query: { cell, ...(after === undefined ? {} : { after }) } }, { signal }),
  );
}

function instancesOf({ client, signal }: Cli, guid: string, index: number): Promise<ActualLrp[]> {
  return allPages((after) => {
    const query = { guid, index, ...(after === undefined ? {} : { after }) };
    return client.call('listInstances', { query }, { signal });
  });
}
