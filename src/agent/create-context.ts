/** Builds the parts that the instances and tasks of a cell share. */

import { noMetrics } from '../base/core/metrics.ts';
import type { CellContext } from './cell-context.ts';
import { CellNetwork, type CellNetworkOptions } from './cell-network.ts';
import type { CellOptions } from './cell-parts.ts';
import type { Assigned } from './core/assignments.ts';
import type { Container } from './core/container.ts';
import { isEngineDiskFull } from './core/host-problems.ts';
import { CellFailover } from './failover/cell-failover.ts';
import { Handover } from './failover/handover.ts';
import type { ImageSupply } from './images/exchange.ts';
import { sharedImages } from './images/pulls.ts';
import { limit } from './limit.ts';
import type { Links } from './links/links.ts';
import { startLogs } from './logs/start-logs.ts';
import { CellMirrors } from './mirror/cell-mirrors.ts';
import { CellSecrets } from './secrets/cell-secrets.ts';
import { CellSteps } from './steps/cell-steps.ts';
import { AdoptedVolumes } from './volumes/adopted.ts';
import { CellMounts } from './volumes/cell-mounts.ts';
import { CellVolumes } from './volumes/cell-volumes.ts';
import { ImageVolumes } from './volumes/image-volumes.ts';
import { UpdateSnapshots } from './volumes/update-snapshots.ts';
import { CellDevices } from './workloads/cell-devices.ts';
import { healthChecks } from './workloads/health-monitor.ts';
import { hostPorts } from './workloads/host-ports.ts';
import { RunNotes } from './workloads/run-notes.ts';

const defaultMaxCreations = 4;
const defaultPortRange = { from: 20_000, to: 29_999 } as const;

/** The state and callbacks that the running cell provides to its components. */
interface Running
  extends Pick<CellContext, 'engine' | 'owner' | 'countRestart' | 'wakePass' | 'wakeConfirm'> {
  readonly links: Links;
  readonly assigned: () => Assigned;
  readonly units: ConstructorParameters<typeof CellSecrets>[0]['units'];
  readonly held: CellNetworkOptions['held'];
  /** The running containers. Undefined until the engine has listed them. */
  readonly containers: () => readonly Container[] | undefined;
  /** Called when the presence may have changed. */
  readonly onChange: () => void;
}

export function createContext(options: CellOptions, images: ImageSupply, running: Running): CellContext {
  const { config, runtime, clock, rng, log, signal, prober, witness, metrics = noMetrics } = options;
  const { assigned, units, held, containers, onChange, ...own } = running;
  const { engine, links, owner } = own;
  const parts = { ...options, cell: () => cell, assigned, onChange };
  const imageVolumes = new ImageVolumes(parts);
  const secrets = new CellSecrets({ ...parts, links, units });
  const gather = (volumeId: string) => imageVolumes.joinAll(volumeId);
  const isHandedOver = (volumeId: string) => cell.handover.hasStopped(volumeId);
  const isEngineUp = () => engine.status.ok;
  const volumes = new CellVolumes({ ...options, owner, gather, isHandedOver, isEngineUp });
  const shared = sharedImages(images, clock, links);
  const addressOf = (instanceGuid: string) => cell.network.addressOf(instanceGuid);
  const failover = new CellFailover({
    ...options,
    ports: options.failoverPorts,
    cellId: config.cellId,
    links,
    volumes: () => assigned().volumes.records,
    running: containers,
    addressOf,
    onPresenceChange: onChange,
  });
  const { mirrorPorts: ports, failoverPorts: network } = options;
  const forMirrors = { ...options, ...running, volumes, secrets, addressOf, running: containers };
  const mirrors = ports && network && new CellMirrors({ ...forMirrors, ports, network, images: shared });
  const isFenced = (guid: string) => failover.isFenced(guid) || mirrors?.gate.covers(guid) === true;
  const probing = { clock, prober, runtime, engine, witness, metrics };

  const cell: CellContext = {
    config,
    runtime,
    clock,
    rng,
    log,
    metrics,
    signal,
    ...own,
    images: shared,
    hostPaths: options.hostPaths,
    foreign: options.foreign,
    hostPorts: hostPorts(config.portRange ?? defaultPortRange, rng),
    devices: new CellDevices({ ...options, engine }, owner),
    network: new CellNetwork({ ...options, held }),
    secrets,
    logs: startLogs(parts, secrets),
    volumes,
    failover,
    handover: new Handover({ ...options, ...running, failover }),
    mirrors,
    snapshots: new UpdateSnapshots({ volumes, clock, rng, log, signal }),
    adopted: new AdoptedVolumes(options.foreign, parts.cell),
    mounts: new CellMounts(parts),
    runs: new RunNotes(parts),
    steps: new CellSteps(options.stepHost, parts.cell),
    imageVolumes,
    creations: limit(config.maxCreations ?? defaultMaxCreations),
    checks: healthChecks({ ...probing, pauses: volumes.pauses, failover: { isFenced } }),
    uptimeMs: () => options.rebooter?.uptimeMs() ?? 0,
    restoredAt: () => assigned().restoredAt,
    isDiskFull: () => isEngineDiskFull(options.lacks?.troubles ?? []),
  };
  return cell;
}
