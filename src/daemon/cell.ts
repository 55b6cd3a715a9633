/** Wires an agent's cell to Docker, the host and WebSockets. */

import { existsSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { dirname, join } from 'node:path';
import { type Cell, type CellConfig, startCell } from '../agent/cell.ts';
import { meteredRuntime, readCell } from '../agent/cell-metrics.ts';
import { type CellOptions } from '../agent/cell-parts.ts';
import { dockerNetworks } from '../agent/docker/docker-networks.ts';
import { dockerRuntime } from '../agent/docker/docker-runtime.ts';
import { engineUsage } from '../agent/docker/engine-usage.ts';
import { foreignEngine } from '../agent/docker/foreign-engine.ts';
import { imageEngine } from '../agent/docker/image-engine.ts';
import type { CreateEmulator } from '../agent/emulator.ts';
import { bindDirectories } from '../agent/host/bind-directories.ts';
import { findPostgresData } from '../agent/host/database-files.ts';
import { DiskScanner } from '../agent/host/disk-scanner.ts';
import { hostDevices } from '../agent/host/host-devices.ts';
import { hostFacts } from '../agent/host/host-facts.ts';
import { hostPaths } from '../agent/host/host-paths.ts';
import { hostRebooter } from '../agent/host/host-rebooter.ts';
import { hostWatchdog } from '../agent/host/host-watchdog.ts';
import { imageFiles } from '../agent/host/image-files.ts';
import { imageMemory } from '../agent/host/image-memory.ts';
import { layerSpool } from '../agent/host/layer-spool.ts';
import { metricFiles } from '../agent/host/metric-files.ts';
import { pointDirectories } from '../agent/host/point-directories.ts';
import { procMeter, procWitness } from '../agent/host/proc-meter.ts';
import { processSampler } from '../agent/host/process-sampler.ts';
import { ptyShell } from '../agent/host/pty-shell.ts';
import { releaseInstaller } from '../agent/host/release-installer.ts';
import { resticRepositories } from '../agent/host/restic.ts';
import { resticFileRepositories } from '../agent/host/restic-files.ts';
import { resticOptions } from '../agent/host/restic-program.ts';
import { rsyncCopier } from '../agent/host/rsync-copier.ts';
import { runFile } from '../agent/host/run-file.ts';
import { secretDirectory } from '../agent/host/secret-directory.ts';
import { stepHost } from '../agent/host/step-host.ts';
import { findStrayWrites } from '../agent/host/stray-writes.ts';
import { volumeDirectories } from '../agent/host/volume-directories.ts';
import { volumeFiles } from '../agent/host/volume-files.ts';
import type { EngineUsage, Installer } from '../agent/host.ts';
import type { ImageEngine } from '../agent/images/ports.ts';
import type { Runtime } from '../agent/runtime.ts';
import { type BackupTools } from '../agent/volumes/backups/ports.ts';
import type { VolumeDirectories } from '../agent/volumes/directories.ts';
import { networkProber } from '../agent/workloads/prober.ts';
import { SkepError } from '../base/core/errors.ts';
import { directSockets } from '../base/node/direct-sockets.ts';
import { tryPort } from '../base/node/try-port.ts';
import { wsDial } from '../base/node/ws-socket.ts';
import type { Dial } from '../base/socket.ts';
import { isUnderSystemd } from '../base/systemd.ts';
import { withPort } from '../model/address.ts';
import type { RouteGate } from '../router/edge.ts';
import { startPlaces } from '../router/places.ts';
import type { AgentContext } from './context.ts';
import type { Reloadable } from './core/reload.ts';
import type { HostCertificates } from './host-certificates.ts';
import { outerAddressOf } from './mesh/outer-address.ts';
import { isOrdinaryUser } from './ordinary-user.ts';
import type { LiveSettings } from './reload.ts';
import { renewCell } from './renewal.ts';
import type { RestartNotice } from './restart-notice.ts';
import type { HostRole } from './role.ts';
import { hostRouter } from './router.ts';
import { cellDoctor } from './server-doctor.ts';
import { readServers, rememberServers } from './serving-file.ts';

/** Cells know only the addresses of servers. With certificates, every connection uses TLS. */
function cellDial(tls: HostCertificates | undefined): Dial {
  if (tls === undefined) return wsDial;
  return (url, options) => wsDial(url.replace(/^ws:/, 'wss:'), { ...options, tls });
}

const createEmulator: CreateEmulator = async (options) => {
  const { xtermEmulator } = await import('../agent/terminal/xterm-emulator.ts');
  return await xtermEmulator(options);
};

/** Only tests may omit a part. The exception is the network, which a host may not have. */
type ProductionOptions = Required<Omit<CellOptions, keyof NonNullable<ReturnType<typeof hostRouter>>>>;

/** Runs until the signal aborts. Containers keep running afterwards. */
export async function runCell(
  context: AgentContext & { readonly gate?: RouteGate | undefined },
  server: HostRole,
  settings: LiveSettings,
  restart: RestartNotice,
  signal: AbortSignal,
): Promise<void> {
  const { config, clock, rng, log, metrics, certificates } = context;
  const engineOptions = { clock, log, ...(config.dockerHost ? { dockerHost: config.dockerHost } : {}) };
  const engine = dockerRuntime(engineOptions);
  const places = startPlaces({
    engine: dockerNetworks({ ...engineOptions, owner: () => ownerOf(cell, config.name) }),
    containers: config.cell.containers,
    clock,
    rng,
    log,
    signal,
  });
  const certificate = async (name: string) => (await cell.request('certificate', { name }, { signal })).pem;
  const network = hostRouter(context, places, certificate, signal);
  // All parts of the cell share this object, so a reload changes it in place.
  const live = { ...cellConfig(context), ...settings.now() };
  const images = imageParts(config.dataDir, engineOptions);
  const mounts = mountParts(context, live);
  const usage = engineUsage(engineOptions, () => cell.status().clusterId, signal);
  const cell: Cell = startCell({
    config: live,
    runtime: meteredRuntime({ runtime: engine, metrics, clock }),
    host: { ...hostFacts({ clock }), devices: hostDevices(() => live.devices) },
    lacks: context.lacks,
    ...images,
    runFile: runFile(config.dataDir, log),
    logFiles: { directory: join(config.dataDir, 'logs'), settings: () => live },
    dial: cellDial(certificates),
    prober: networkProber(),
    sinkDirectory: join(config.dataDir, 'sinks'),
    spoolDirectory: join(config.dataDir, 'spool'),
    secretsDirectory: secretDirectory(config, () => cell.status().engine.remappedTo),
    ...mounts,
    backupTools: backupTools(context, images.imageCopies.engine),
    stepHost: stepsOf(config.dataDir, engine, engineOptions),
    ...measuringParts(context, mounts.volumeDirectories, usage, signal),
    installer: installerOf(config.dataDir, clock),
    rebooter: hostRebooter(),
    createEmulator,
    hostShell: config.cell.hostShell ? ptyShell({ clock, log }) : undefined,
    tryPort,
    doctor: cellDoctor(context, network?.router),
    serverRole: server,
    ...network,
    onServers: rememberServers(config.dataDir, log),
    clock,
    rng,
    log,
    metrics,
    onTrust: (epoch) => {
      if (!server.isRunning) certificates?.want(epoch);
    },
    signal,
  } satisfies ProductionOptions);
  restart.concerns(cell);
  context.mesh?.onServers(cell.meet);
  settings.onChange(() => {
    Object.assign(live, settings.now());
    cell.settingsChanged();
  });
  readCell(metrics, cell);
  const servers = (): string[] => cell.status().links.map(({ address }) => address);
  const renewing = certificates && renewCell(context, certificates, server, servers, signal);
  await Promise.all([cell.done, places.done, renewing]);
}

function cellConfig({ config, version }: AgentContext): Omit<CellConfig, keyof Reloadable> {
  const own = config.server ? [withPort(config.address, config.ports.api)] : [];
  return {
    cellId: config.name,
    isOrdinaryUser: isOrdinaryUser(config),
    zone: config.cell.zone,
    labels: config.cell.labels,
    requiredTags: config.cell.requiredTags,
    optionalTags: config.cell.optionalTags,
    address: config.address,
    outerAddress: outerAddressOf(config),
    servers: [...new Set([...own, ...config.join, ...readServers(config.dataDir)])],
    version,
    capacity: {
      memoryMb: config.cell.memoryMb,
      diskMb: config.cell.diskMb,
      containers: config.cell.containers,
    },
    overheadMemoryMb: config.cell.overheadMemoryMb,
    portRange: config.cell.hostPorts,
    maxCreations: creationsOf(availableParallelism()),
  };
}

function mountParts({ config, clock, log }: AgentContext, live: Reloadable) {
  const { dataDir, cell } = config;
  const folders = volumeDirectories({ dataDir, volumeDir: cell.volumeDir, clock });
  const dockerHost = config.dockerHost ?? process.env['DOCKER_HOST'];
  const own = [dataDir, folders.root, config.socket];
  return {
    volumeDirectories: folders,
    pointDirectories: pointDirectories(folders.root, clock),
    findPostgresData,
    watchdog: hostWatchdog({
      notes: secretDirectory({ socket: config.socket, dataDir: join(dataDir, 'watchdog') }),
      async program() {
        const { watchdogProgram } = await import('./watchdog-program.ts');
        return [process.execPath, '--no-warnings', watchdogProgram, ...(dockerHost ? [dockerHost] : [])];
      },
      hasSystemd: isUnderSystemd(),
      agentPid: process.pid,
      log,
    }),
    foreign: foreignEngine({ dockerHost: config.dockerHost || undefined, clock, log }),
    imageFiles: imageFiles(dataDir, clock, log),
    copier: rsyncCopier(clock),
    findStrayWrites,
    directSockets: directSockets(),
    hostPaths: hostPaths(() => ({ ...live, dockerHost, own })),
  };
}

function measuringParts(
  { config: { dataDir }, clock }: AgentContext,
  volumes: VolumeDirectories,
  engine: EngineUsage,
  signal: AbortSignal,
) {
  const scanner = new DiskScanner({ dataDir, volumes, engine, clock, signal });
  return {
    meter: procMeter({ clock, dataPaths: [dataDir, volumes.root] }),
    metricFiles: metricFiles(dataDir),
    witness: procWitness(),
    inspector: {
      disks: (waitMs: number) => scanner.read(waitMs),
      processes: processSampler(engine, clock, signal),
    },
  };
}

function backupTools(context: AgentContext, engine: ImageEngine): Required<BackupTools> {
  const options = resticOptions(context, 'restic-cache');
  return {
    repositories: resticRepositories(options),
    files: volumeFiles(context.clock),
    binds: bindDirectories(context.clock),
    images: { engine, repositories: resticFileRepositories(options) },
  };
}

function imageParts(dataDir: string, options: Parameters<typeof imageEngine>[0]) {
  const folder = join(dataDir, 'layers');
  const imageCopies = { engine: imageEngine(options, folder), spool: layerSpool(folder, options.clock) };
  return { imageMemory: imageMemory(dataDir, options.log), imageCopies };
}

function stepsOf(dataDir: string, runtime: Runtime, options: Parameters<typeof dockerRuntime>[0]) {
  const commands = async () => (await import('../agent/docker/commands.ts')).dockerCommands(options);
  return stepHost({ directory: join(dataDir, 'steps'), runtime, clock: options.clock }, commands);
}

/** Returns the cluster and cell IDs that own this host's container networks. */
function ownerOf(cell: Cell, cellId: string): { readonly clusterId: string; readonly cellId: string } {
  const { clusterId } = cell.status();
  if (clusterId !== undefined) return { clusterId, cellId };
  throw new SkepError(
    'Unavailable',
    'the cluster ID is unknown because this host has not connected to a server yet',
  );
}

/** Uses the installed release's install.sh, located next to the program. */
function installerOf(dataDir: string, clock: AgentContext['clock']): Installer | undefined {
  const script = join(dirname(process.argv[1] ?? '/'), 'install.sh');
  // The npm package also has an install.sh, but no bundled Node.
  if (!existsSync(join(dirname(script), 'node'))) return undefined;
  return releaseInstaller({ script, folder: join(dataDir, 'upgrade'), clock });
}

/**
 * How many containers to create at the same time. With fewer than eight for each core, the cores are idle at times.
 * More would only slow down the host's other work.
 */
function creationsOf(cores: number): number {
  return Math.min(32, 8 * cores);
}
