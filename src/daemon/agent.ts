/**
 * `skep agent`: reads the settings, locks the data directory, and runs a server, a cell or both until a signal. Only the
 * files in this directory choose the adapters.
 */

import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type HostWatch, watchHost } from '../agent/host/host-watch.ts';
import { whenAborted } from '../base/clock.ts';
import { isShortage } from '../base/core/errno.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { MetricPart } from '../base/core/metric-catalogue.ts';
import { type MetricRegistry, metricRegistry } from '../base/core/metric-registry.ts';
import type { Log } from '../base/log.ts';
import { listenMetrics, type MetricsListener } from '../base/node/metrics-listener.ts';
import { paceCollections, readProcess } from '../base/node/own-process.ts';
import { pinoLog, standardError } from '../base/node/pino-log.ts';
import { systemClock } from '../base/node/system-clock.ts';
import { systemRng } from '../base/node/system-rng.ts';
import { version } from '../base/node/version.ts';
import { splitPort } from '../model/address.ts';
import type { ExplainSink } from '../scheduler/decision-trace.ts';
import {
  type ConfigOverrides,
  defaultConfigPath,
  keepStartFlags,
  readAgentConfig,
} from './agent-config-file.ts';
import { runCell } from './cell.ts';
import { preparePki } from './certificates.ts';
import type { BaseContext } from './context.ts';
import type { AgentConfig } from './core/agent-config.ts';
import { lockDataDirectory, openDataDirectory, readClusterId } from './data-directory.ts';
import { explainSwitch } from './explain.ts';
import { startFirewall } from './firewall.ts';
import { checkMembership, membershipPath, recordMembership } from './membership.ts';
import { inMesh, prepareMesh } from './mesh/enter.ts';
import { startMesh } from './mesh/start.ts';
import { addressProblems, untilOwnAddress } from './own-address.ts';
import { exitWithin, outliveSystemErrors, raisePriority, watchStalls } from './process.ts';
import { askToReload, type LiveSettings, reloadOnSignal } from './reload.ts';
import { untilRemounted } from './remount.ts';
import { type RestartNotice, restartNotice } from './restart-notice.ts';
import { hostRole, type StartServer } from './role.ts';
import { repairServing, withClusterOverrides } from './serving-file.ts';
import { untilClusterIsTooOld } from './version-gate.ts';

/** Stopping etcd can take 20 s, and systemd kills the agent after 60 s. */
const stopDeadlineMs = 40_000;
/** Time to flush sockets and the log after shutdown. */
const lingerMs = 500;

/** Runs until SIGTERM or SIGINT and returns the exit status. The process exits shortly afterwards. */
export async function runAgent(configPath: string | undefined, flags: ConfigOverrides): Promise<number> {
  // A hung disk blocks one thread per file operation, which must not starve DNS lookups and key generation.
  process.env['UV_THREADPOOL_SIZE'] ??= '16';

  const stop = new AbortController();
  const restart = restartNotice();
  let log: Log | undefined;
  for (const name of ['SIGTERM', 'SIGINT'] as const) {
    const end = (): void => stop.abort(new SkepError('Cancelled', `the agent received ${name}`));
    process.once(name, () => {
      exitWithin(stopDeadlineMs, 1, log);
      void restart.mayEnd().then(end);
    });
  }

  const load = (): AgentConfig => readAgentConfig(configPath, flags);
  let status = 0;
  let settings: LiveSettings | undefined;
  try {
    const fileConfig = load();
    const config = withClusterOverrides(fileConfig);
    const output = standardError();
    log = pinoLog(config.logLevel, output).with({ agent: config.name });
    settings = reloadOnSignal(fileConfig, load, log);
    outliveSystemErrors(log);

    const explain = explainSwitch({ config, log });
    const context = { config, log, clock: systemClock, rng: systemRng, version: version(), explain };
    const metrics = agentMetrics(config, context.version);
    const lacks = watchHost({
      dataDir: config.dataDir,
      volumeDir: config.cell.volumeDir,
      addressProblems: () => addressProblems(config),
      logProblem: () => output.trouble?.reason,
      clock: systemClock,
      log,
    });

    try {
      await run({ ...context, metrics, lacks }, { configPath, flags }, settings, restart, stop.signal);
    } finally {
      await explain.close();
    }
    log.info('agent.stopped');
  } catch (error) {
    if (!stop.signal.aborted || error !== stop.signal.reason) status = reportFailure(error, log);
  }

  restart.close();
  settings?.close();
  exitWithin(lingerMs, status, log);
  return status;
}

/** `skep agent --reload`. Returns the exit status. */
export async function reloadAgent(
  pid: number,
  configPath: string | undefined,
  flags: ConfigOverrides,
): Promise<number> {
  try {
    process.stdout.write(
      `${await askToReload(pid, () => readAgentConfig(configPath, flags), systemClock)}\n`,
    );
    return 0;
  } catch (error) {
    return reportFailure(error, undefined);
  }
}

function agentMetrics({ serverSetting, cell }: AgentConfig, agentVersion: string): MetricRegistry {
  const parts = [
    'agent',
    ...(serverSetting !== false ? ['server'] : []),
    ...(cell.enabled ? ['cell'] : []),
  ] as MetricPart[];
  const metrics = metricRegistry(new Set(parts));
  readProcess(metrics, agentVersion);
  return metrics;
}

/** Prints and logs a fatal error, and returns the exit status. */
function reportFailure(error: unknown, log: Log | undefined): number {
  const known = error instanceof SkepError ? error : undefined;
  log?.error('agent.failed', { reason: messageOf(error), code: known?.code });
  process.stderr.write(`skep agent: ${messageOf(error)}\n`);
  if (known?.hint !== undefined) process.stderr.write(`  ${known.hint}\n`);
  if (known === undefined && error instanceof Error) process.stderr.write(`${error.stack}\n`);
  // systemd does not restart the agent after status 2, since invalid settings need a manual fix.
  return known?.code === 'InvalidConfig' && !isShortage(error) ? 2 : 1;
}

async function run(
  base: BaseContext & { readonly lacks: HostWatch; readonly explain: ExplainSink },
  { configPath, flags }: { readonly configPath: string | undefined; readonly flags: ConfigOverrides },
  settings: LiveSettings,
  restart: RestartNotice,
  signal: AbortSignal,
): Promise<void> {
  const { config, log } = base;
  raisePriority(log);
  paceCollections();

  // Take ownership of the data directory.
  const membership = membershipPath(configPath ?? defaultConfigPath, flags, config.dataDir);
  checkMembership(membership, config);
  openDataDirectory(config.dataDir, log);
  const lock = await lockDataDirectory(config.dataDir);
  keepStartFlags(config.dataDir, flags, log);
  mkdirSync(dirname(config.socket), { recursive: true });
  mkdirSync(join(config.dataDir, 'etcd'), { recursive: true, mode: 0o700 });
  log.info('agent.starting', { version: base.version, server: config.server, address: config.address });
  repairServing(config, log, base.clock.now());

  // Establish this host's address and certificates, joining the cluster if necessary.
  await prepareMesh(config);
  await untilOwnAddress(base, signal);
  const { address } = inMesh(config);
  const certificates = await preparePki({ ...base, config: { ...config, address } }, signal);

  // A new cluster is recorded only once its store exists, so that an interrupted first start can be repeated.
  const joinedId = config.join.length > 0 ? certificates?.clusterId : undefined;
  const recordCluster = () => recordMembership(membership, joinedId ?? readClusterId(config.dataDir), log);
  recordCluster();

  // Start the components. If one fails they all stop, so the agent never runs half-broken.
  const shutdown = new AbortController();
  const until = AbortSignal.any([signal, shutdown.signal]);
  const { context: meshed, done: meshing } = await startMesh({ ...base, certificates }, until);
  const firewall = startFirewall(meshed, until);
  const context = { ...meshed, gate: firewall };
  const listener = await openMetrics(context);
  const startServer: StartServer = async (started, serverSignal) => {
    const { startServer: start } = await import('./server.ts');
    const running = start({ ...started, explain: base.explain }, serverSignal);
    void running.ready.then(recordCluster);
    return running;
  };
  const server = hostRole(context, startServer, until);
  const cell = config.cell.enabled ? runCell(context, server, settings, restart, until) : whenAborted(until);
  const stalls = watchStalls(context.clock, log, until);
  const watching = base.lacks.run(until, () => firewall?.troubles ?? []);

  try {
    const remounted = untilRemounted({ ...context, dataDir: config.dataDir, signal: until });
    await Promise.race([
      cell,
      server.failed,
      untilClusterIsTooOld(context, until),
      remounted.then(() => restart.announce()),
    ]);
  } finally {
    // Bound the shutdown after a failure too, because systemd cannot restart the agent until it exits.
    exitWithin(stopDeadlineMs, 1, log);
    shutdown.abort(new SkepError('Cancelled', 'the agent is shutting down'));
    await Promise.allSettled([cell, stalls, watching, meshing, firewall?.done, server.stop()]);
    await listener?.close();
    lock.close();
  }
}

async function openMetrics({ config, metrics, log }: BaseContext): Promise<MetricsListener | undefined> {
  const target = splitPort(config.metricsListen ?? '');
  if (target === undefined) return undefined;
  const listener = await listenMetrics({ ...target, metrics, log });
  log.info('metrics.listening', { host: target.host, port: listener.port });
  return listener;
}
