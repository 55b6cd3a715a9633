/** The placement flags of `run` and `task run`. */

import { SkepError } from '../../base/core/errors.ts';
import { parseFixedPort, parseWhole } from '../core/quantity.ts';
import { type Command } from '../parsing/command.ts';
import { collect } from '../parsing/flags.ts';

export interface PlacementFlags {
  readonly os?: string;
  readonly arch?: string;
  readonly tag?: readonly string[];
  readonly runtime?: string;
  readonly constraint?: readonly string[];
  readonly volumeDriver?: readonly string[];
  readonly sameCellAs?: string;
  readonly notWith?: readonly string[];
}

/** Flags that apply only to LRPs, which have multiple instances and restart. */
export interface LrpPlacementFlags extends PlacementFlags {
  readonly sticky?: boolean;
  readonly spreadBy?: string;
  readonly maxPerCell?: number;
  readonly priority?: number;
  readonly hostPort?: readonly string[];
}

export function withPlacementFlags(command: Command): Command {
  return command
    .option('--os <name>', 'require this operating system, such as linux')
    .option('--arch <name>', 'require this CPU architecture: x64 or arm64')
    .option('--tag <tag>', 'require hosts with this placement tag (repeatable)', collect)
    .option(
      '--constraint <rule>',
      'placement constraint, such as node.labels.disk==ssd (repeatable)',
      collect,
    )
    .option('--runtime <name>', 'OCI runtime to use; only hosts that have it are eligible')
    .option('--volume-driver <name>', 'require hosts with this volume driver (repeatable)', collect)
    .option('--same-cell-as <name>', 'only use hosts that are running the specified service')
    .option(
      '--not-with <name>',
      'exclude hosts that are running the specified service (repeatable)',
      collect,
    );
}

export function withLrpPlacementFlags(command: Command): Command {
  return withPlacementFlags(command)
    .option('--sticky', 'restart each instance on the host where it last ran')
    .option('--spread-by <label>', 'spread instances evenly by this host label first, and then by zone')
    .option('--max-per-cell <n>', 'maximum number of instances per host', (text) =>
      parseWhole('--max-per-cell', text, 1, 10_000),
    )
    .option(
      '--priority <n>',
      'scheduling priority from -1000 to 1000; higher values are scheduled first (default: 0)',
      (text) => parseWhole('--priority', text, -1_000, 1_000),
    )
    .option(
      '--host-port <container:host>',
      'publish a container port on a fixed port of its host (repeatable)',
      collect,
    );
}

/** The placement rules of these flags; undefined when there are none. */
function rulesOf(flags: LrpPlacementFlags): Readonly<Record<string, unknown>> | undefined {
  const given = {
    os: flags.os,
    arch: flags.arch,
    tags: flags.tag,
    runtime: flags.runtime,
    constraints: flags.constraint,
    volumeDrivers: flags.volumeDriver,
    sameCellAs: flags.sameCellAs,
    notWith: flags.notWith,
    sticky: flags.sticky,
    spreadBy: flags.spreadBy,
    maxPerCell: flags.maxPerCell,
  };
  const rules = Object.fromEntries(Object.entries(given).filter(([, value]) => value !== undefined));
  return Object.keys(rules).length === 0 ? undefined : rules;
}

/** The part of a new task that these flags set. */
export function placementOf(flags: PlacementFlags) {
  const placement = rulesOf(flags);
  return placement === undefined ? {} : { placement };
}

/**
 * Maps the placement flags to LRP fields. Throws `InvalidRequest` for a `--host-port` in Docker's reverse order, which
 * would publish a port that nothing listens on.
 * @param ports the ports given with `-p`
 */
export function lrpPlacementOf(flags: LrpPlacementFlags, ports: readonly number[]) {
  for (const text of flags.hostPort ?? []) requireOrder(text, ports);
  return {
    ...placementOf(flags),
    ...(flags.priority === undefined ? {} : { priority: flags.priority }),
    ...(flags.hostPort === undefined ? {} : { fixedPorts: flags.hostPort.map(parseFixedPort) }),
  };
}

function requireOrder(text: string, ports: readonly number[]): void {
  const { containerPort, hostPort } = parseFixedPort(text);
  if (ports.includes(containerPort) || !ports.includes(hostPort)) return;
  throw new SkepError(
    'InvalidRequest',
    `--host-port expects CONTAINER:HOST, but -p lists ${hostPort} as a container port`,
    {
      field: '--host-port',
      hint: `the order is the reverse of Docker's: use --host-port ${hostPort}:${containerPort}`,
    },
  );
}
