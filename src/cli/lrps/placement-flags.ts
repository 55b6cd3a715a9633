/** The flags of `run` and `task run` that say where something may run. */

import { SkepError } from '../../base/core/errors.ts';
import { type Command } from '../command.ts';
import { parseFixedPort, parseWhole } from '../core/quantity.ts';
import { collect } from './spec-flags.ts';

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

/** These make sense only for an LRP, with several instances that may start again. */
export interface LrpPlacementFlags extends PlacementFlags {
  readonly sticky?: boolean;
  readonly spreadBy?: string;
  readonly maxPerCell?: number;
  readonly priority?: number;
  readonly hostPort?: readonly string[];
}

export function withPlacementFlags(command: Command): Command {
  return command
    .option('--os <name>', 'only on cells with this operating system, such as linux')
    .option('--arch <name>', 'only on cells with this CPU architecture: x64, arm64')
    .option('--tag <tag>', 'only on cells with this placement tag; may be repeated', collect)
    .option(
      '--constraint <rule>',
      'only on cells that meet it, such as node.labels.disk==ssd; may be repeated',
      collect,
    )
    .option('--runtime <name>', 'only on cells with this OCI runtime, and use it')
    .option('--volume-driver <name>', 'only on cells with this volume driver; may be repeated', collect)
    .option('--same-cell-as <name>', 'only on cells that run an instance of this LRP')
    .option('--not-with <name>', 'never on a cell that runs this LRP; may be repeated', collect);
}

export function withLrpPlacementFlags(command: Command): Command {
  return withPlacementFlags(command)
    .option('--sticky', 'start each instance again on the cell where it ran last')
    .option('--spread-by <label>', 'spread instances over the values of this cell label, then over zones')
    .option('--max-per-cell <n>', 'at most this many instances on one cell', (text) =>
      parseWhole('--max-per-cell', text, 1, 10_000),
    )
    .option('--priority <n>', '-1000 to 1000; Skep places higher priorities first (default: 0)', (text) =>
      parseWhole('--priority', text, -1_000, 1_000),
    )
    .option(
      '--host-port <container:host>',
      'publish a port on exactly this port of the host; may be repeated',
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
 * The part of a new LRP that these flags set. Throws `InvalidRequest` for a pair in Docker's order, which is the
 * other way round: it would publish a port that nothing listens on.
 * @param ports the ports of `-p`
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
    `--host-port is CONTAINER:HOST, and -p says that ${hostPort} is a port of the container`,
    {
      field: '--host-port',
      hint: `unlike Docker, write --host-port ${hostPort}:${containerPort}`,
    },
  );
}
