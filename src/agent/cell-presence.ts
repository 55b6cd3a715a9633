/** Builds the presence record that a cell advertises. */

import { type CellPresence } from '../model/cell.ts';
import { featureFields, type HostFeature } from '../model/host-features.ts';
import type { CellContext } from './cell-context.ts';
import type { CellOptions } from './cell-parts.ts';
import { capacityOf } from './core/capacity.ts';
import { ownerText, rootlessOf } from './core/isolation.ts';
import type { HostFacts } from './host.ts';
import { presenceBySettings } from './presence.ts';
import type { Container } from './runtime.ts';
import { afterProblems } from './volumes/watchdog.ts';

export function presenceOf(
  options: CellOptions,
  cell: CellContext,
  facts: HostFacts,
  boot: { readonly bootId: string; readonly at: number },
  ofMounts: Pick<
    CellPresence,
    'hostMounts' | 'volumeDisk' | 'outsideWriters' | 'runningOriginals' | 'exposedVolumes' | 'instanceFiles'
  >,
  running: () => readonly Container[],
  waits: CellPresence['steps'],
): CellPresence {
  const { config, lacks, router, addresses } = options;
  const { capacity, reserveMemoryMb } = config;
  const failover = cell.failover.guard?.presence;
  const serving = options.serverRole?.capability();
  const { ok, name, reason, volumeDrivers = [], runtimes = [], swarm } = cell.engine.status;
  const whole = capacityOf(facts, { ...capacity, reserveMemoryMb });
  const troubles = [
    ...(lacks?.troubles ?? []),
    ...cell.network.troubles,
    ...(cell.logs?.troubles ?? []),
    ...afterProblems(options.watchdog, running),
  ];
  return {
    v: 1,
    ...presenceBySettings(config),
    bootId: boot.bootId,
    ...(options.rebooter && { hostBoot: options.rebooter.hostBoot }),
    volumeDrivers: [...volumeDrivers],
    runtimes: [...runtimes],
    capacity: { ...whole, memoryMb: Math.max(0, whole.memoryMb - (swarm?.memoryMb ?? 0)) },
    ...(swarm && { swarm }),
    ...cell.devices.counted,
    os: facts.os,
    arch: facts.arch,
    engine: { ok, name, ...(reason === undefined ? {} : { reason }) },
    ...(cell.engine.downAt !== undefined && { engineDownAt: cell.engine.downAt }),
    ...featureFields(lackingFeatures(options, cell)),
    ...ofMounts,
    ...(failover && { failover }),
    ...isolationOf(options, cell, ofMounts),
    ...cell.imageVolumes.said,
    ...(serving === undefined ? {} : { serving }),
    ...(options.hostShell === undefined ? {} : { hostShell: true }),
    ...(router?.bindsAddresses === true && { bindsAddresses: true }),
    ...(troubles.length === 0 ? {} : { troubles }),
    ...(addresses?.reports.length ? { addresses: addresses.reports } : {}),
    ...cell.images.forPresence(),
    ...cell.runs.forPresence(),
    ...cell.steps.forPresence(waits),
    registeredAt: boot.at,
  };
}

function lackingFeatures(
  { router, volumeDirectories, logFiles }: CellOptions,
  cell: CellContext,
): HostFeature[] {
  const features: Record<HostFeature, unknown> = {
    serviceNetworking: router?.isOn,
    volumes: volumeDirectories,
    stepTools: cell.steps.isUsable,
    logFiles,
  };
  return (Object.keys(features) as HostFeature[]).filter((feature) => !features[feature]);
}

function isolationOf(
  { config }: CellOptions,
  { engine: { status } }: CellContext,
  { volumeDisk }: Pick<CellPresence, 'volumeDisk'>,
): Partial<CellPresence> {
  const rootless = rootlessOf(config, status);
  if (rootless === undefined) return status.remappedTo ? { remappedTo: ownerText(status.remappedTo) } : {};
  const problem = "the host's agent is not running as root, so Skep cannot preserve file ownership";
  return {
    rootless,
    // The disk may not have been inspected yet, so provide defaults.
    volumeDisk: { folder: '', canSnapshot: false, ...volumeDisk, problem },
  };
}
