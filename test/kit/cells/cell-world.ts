/** One cell with in-memory dependencies, for testing its behaviour on a virtual clock. */

import { type Cell, type CellConfig, type CellOptions, startCell } from '../../../src/agent/cell.ts';
import type { Host, HostProblemSource, OpenHostShell, Witness } from '../../../src/agent/host.ts';
import type { Rebooter } from '../../../src/agent/reboots.ts';
import type { SecretDirectory } from '../../../src/agent/secrets/directory.ts';
import type { VolumeDirectories } from '../../../src/agent/volumes/directories.ts';
import { seededRng } from '../../../src/base/core/rng.ts';
import type { Log, LogFields } from '../../../src/base/log.ts';
import { cellIdSchema } from '../../../src/model/ids.ts';
import type { Router } from '../../../src/router/ports.ts';
import { fakeEmulator } from '../console/fake-emulator.ts';
import { type VirtualClock, virtualClock } from '../virtual-clock.ts';
import { FakeServers } from './fake-cell-server.ts';
import type { ImageScript } from './fake-container.ts';
import { type FakeMeter, fakeMeter } from './fake-meter.ts';
import { type FakeRuntime, fakeContainersPath, fakeRuntime } from './fake-runtime.ts';

export interface CellWorld {
  readonly clock: VirtualClock;
  readonly runtime: FakeRuntime;
  readonly servers: FakeServers;
  readonly meter: FakeMeter;
  readonly cell: Cell;
  /** Log events so far, `instance.crashed web/0 …`. */
  readonly log: readonly string[];
  /** Restarts the agent while the engine and servers keep running. */
  restartAgent(): Promise<void>;
  stopAgent(): Promise<void>;
  startAgent(): void;
  /** Advances the clock until the condition holds. Fails after 10 minutes of virtual time. */
  until(condition: () => boolean): Promise<void>;
}

export interface CellWorldOptions {
  readonly images?: Readonly<Record<string, ImageScript>>;
  readonly onlyKnownImages?: boolean;
  readonly servers?: readonly string[];
  readonly config?: Partial<CellConfig>;
  readonly hostShell?: OpenHostShell;
  readonly devices?: Host['devices'];
  readonly witness?: Witness;
  readonly secretsDirectory?: SecretDirectory;
  readonly volumeDirectories?: VolumeDirectories;
  readonly lacks?: HostProblemSource;
  readonly rebooter?: Rebooter;
  readonly router?: Router;
  readonly stepHost?: CellOptions['stepHost'];
  readonly metrics?: CellOptions['metrics'];
  readonly runFile?: CellOptions['runFile'];
  readonly metricFiles?: CellOptions['metricFiles'];
}

export async function cellWorld(options: CellWorldOptions = {}): Promise<CellWorld> {
  const clock = virtualClock();
  const cellId = cellIdSchema.parse('cell-a');
  const runtime = fakeRuntime({ clock, ...options });
  const servers = new FakeServers({
    clock,
    cellId,
    ...(options.servers ? { addresses: options.servers } : {}),
  });
  const lines: string[] = [];
  const meter = fakeMeter(clock);
  let stop = new AbortController();
  let runs = 0;

  const start = (): Cell => {
    stop = new AbortController();
    const config = {
      cellId,
      zone: 'z1',
      address: '192.0.2.7',
      servers: servers.addresses,
      version: '0.6.0',
      allowPrivileged: false,
      ...options.config,
    };
    const host = {
      async facts({ containersPath }: { readonly containersPath?: string | undefined }) {
        const diskMb = containersPath === fakeContainersPath ? 100_000 : 1_000;
        return { memoryMb: 16_000, diskMb, os: 'linux', arch: 'x64' };
      },
    };
    return startCell({
      config,
      runtime,
      host: { ...host, devices: options.devices },
      dial: servers.dial,
      prober: runtime.prober,
      meter,
      createEmulator: fakeEmulator,
      hostShell: options.hostShell,
      witness: options.witness,
      secretsDirectory: options.secretsDirectory,
      volumeDirectories: options.volumeDirectories,
      lacks: options.lacks,
      rebooter: options.rebooter,
      router: options.router,
      stepHost: options.stepHost,
      ...(options.metrics && { metrics: options.metrics }),
      runFile: options.runFile,
      metricFiles: options.metricFiles,
      clock,
      rng: seededRng(++runs),
      log: listLog(lines),
      signal: stop.signal,
    });
  };
  let cell = start();
  const stopAgent = async (): Promise<void> => {
    stop.abort();
    await clock.advance(0);
    await cell.done;
  };
  await clock.settle();
  return {
    clock,
    runtime,
    servers,
    meter,
    get cell() {
      return cell;
    },
    log: lines,
    stopAgent,
    startAgent() {
      cell = start();
    },
    async restartAgent() {
      await stopAgent();
      cell = start();
    },
    until: (condition) => clock.advanceUntil(condition, 600_000),
  };
}

function listLog(lines: string[]): Log {
  const add = (event: string, fields: LogFields = {}): void => {
    lines.push([event, ...Object.values(fields).map(String)].join(' '));
  };
  const log: Log = { debug: add, info: add, warn: add, error: add, with: () => log };
  return log;
}
