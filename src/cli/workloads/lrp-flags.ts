/** The flags that define an LRP, shared by `skep run` and `skep update`. */

import { logBytesIn, logLimitMax } from '../../model/log-limit.ts';
import type { Mount } from '../../model/mount.ts';
import { parseDurationMs, parseWhole, wrongValue } from '../core/quantity.ts';
import { type Command } from '../parsing/command.ts';
import { collect } from '../parsing/flags.ts';
import type { Cli } from '../session/cli.ts';
import { containerFlagFields } from '../workload-flags/container-flags.ts';
import { collectMounts, type SpecFlags, specOf, withSpecFlags } from '../workload-flags/spec-flags.ts';
import { parseCheck } from './check-flag.ts';
import { type LrpPlacementFlags, lrpPlacementOf, withLrpPlacementFlags } from './placement-flags.ts';
import { type ServiceFlags, serviceFieldsOf, withServiceFlags } from './service-flags.ts';
import { collectSidecars, type NamedSidecar } from './sidecar-flag.ts';

export interface LrpFlags extends SpecFlags, LrpPlacementFlags, ServiceFlags {
  readonly check?: readonly string[];
  readonly ready?: readonly string[];
  readonly startTimeout?: number;
  readonly stopGrace?: number;
  readonly logLines?: number;
  readonly logBytes?: number;
  readonly volumeEach?: readonly Mount[];
  readonly sharedMount?: readonly string[];
  readonly sidecar?: readonly NamedSidecar[];
}

export function withLrpFlags(command: Command): Command {
  withServiceFlags(command)
    .option('--check <check>', 'health check; instances that fail it are restarted (repeatable)', collect)
    .option(
      '--ready <check>',
      'readiness check; instances are ready only while it passes (repeatable)',
      collect,
    )
    .option(
      '--start-timeout <duration>',
      'how long an instance may take to become healthy (default: 60s)',
      (text) => parseDurationMs('--start-timeout', text),
    )
    .option('--stop-grace <duration>', 'time between the stop signal and SIGKILL (default: 10s)', (text) =>
      parseDurationMs('--stop-grace', text),
    )
    .option(
      '--log-lines <n>',
      'maximum log lines per second per instance; excess lines are dropped',
      (text) => parseWhole('--log-lines', text, 0, logLimitMax),
    )
    .option('--log-bytes <size>', 'maximum log bytes per second per instance, such as 64K', parseLogBytes);
  withSpecFlags(command).option(
    '--volume-each <name:path>',
    'mount a separate volume in each instance, named NAME.0, NAME.1 and so on',
    collectMounts('--volume-each'),
  );
  command.option(
    '--shared-mount <path>',
    'let several instances write to the mount at this container path',
    collect,
  );
  command.option(
    '--sidecar <name=image>',
    "add a sidecar container that shares each instance's network (repeatable)",
    collectSidecars,
  );
  return withLrpPlacementFlags(command);
}

function parseLogBytes(text: string): number {
  const bytes = logBytesIn(text);
  if (bytes === undefined)
    throw wrongValue('--log-bytes', text, 'a size up to 1G, such as 64K, or 500 for 500 bytes');
  return bytes;
}

/** Maps flags and arguments to API fields, omitting those not given. */
export function lrpFieldsOf(cli: Pick<Cli, 'io' | 'note'>, flags: LrpFlags, args: readonly string[]) {
  const reached = serviceFieldsOf(flags);
  return {
    ...reached,
    ...(flags.check === undefined ? {} : { checks: flags.check.map((text) => parseCheck('--check', text)) }),
    ...(flags.ready === undefined
      ? {}
      : { readinessChecks: flags.ready.map((text) => parseCheck('--ready', text)) }),
    ...(flags.startTimeout === undefined ? {} : { startTimeoutMs: flags.startTimeout }),
    ...(flags.stopGrace === undefined ? {} : { stopGraceMs: flags.stopGrace }),
    ...(flags.logLines === undefined ? {} : { logLinesPerSecond: flags.logLines }),
    ...(flags.logBytes === undefined ? {} : { logBytesPerSecond: flags.logBytes }),
    ...specOf(cli, flags, args),
    ...(flags.volumeEach === undefined ? {} : { mounts: [...(flags.volume ?? []), ...flags.volumeEach] }),
    ...(flags.sharedMount === undefined ? {} : { sharedMounts: [...flags.sharedMount] }),
    ...(flags.sidecar === undefined ? {} : { sidecars: [...flags.sidecar] }),
    ...lrpPlacementOf(flags, reached.ports ?? []),
  };
}

/** The API field that each flag sets. `skep update` resets it with `--no-…`. */
export const flagFields: Readonly<Record<Exclude<keyof LrpFlags, 'allowFrom'>, string | readonly string[]>> =
  {
    port: ['ports', 'service.publish'],
    expose: 'expose',
    service: 'service.name',
    alias: 'service.aliases',
    nameInstances: 'service.nameInstances',
    mayReach: 'service.mayReach',
    egress: 'service.egress',
    check: 'checks',
    ready: 'readinessChecks',
    startTimeout: 'startTimeoutMs',
    stopGrace: 'stopGraceMs',
    logLines: 'logLinesPerSecond',
    logBytes: 'logBytesPerSecond',
    env: 'env',
    envFile: 'env',
    secret: 'secrets',
    file: 'files',
    volume: 'mounts',
    volumeEach: 'mounts',
    sharedMount: 'sharedMounts',
    download: 'setup.download',
    setup: 'setup.run',
    sidecar: 'sidecars',
    pull: 'pull',
    memory: 'memoryMb',
    disk: 'diskMb',
    cpus: 'cpuMilli',
    cpuWeight: 'cpuWeight',
    pids: 'maxPids',
    user: 'action.user',
    workdir: 'action.dir',
    entrypoint: 'entrypoint',
    privileged: 'privileged',
    ...containerFlagFields,
    label: 'labels',
    os: 'placement.os',
    arch: 'placement.arch',
    tag: 'placement.tags',
    runtime: 'placement.runtime',
    constraint: 'placement.constraints',
    volumeDriver: 'placement.volumeDrivers',
    sameCellAs: 'placement.sameCellAs',
    notWith: 'placement.notWith',
    sticky: 'placement.sticky',
    spreadBy: 'placement.spreadBy',
    maxPerCell: 'placement.maxPerCell',
    priority: 'priority',
    hostPort: 'fixedPorts',
  };
