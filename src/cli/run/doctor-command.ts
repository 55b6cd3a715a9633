/**
 * `skep doctor`: checks the hosts and the cluster. Each finding has a verdict, a value and, for problems, a suggested
 * fix.
 */

import { resolve } from 'node:path';
import type { Check, CheckLevel } from '../../api/status/doctor-shapes.ts';
import { plural } from '../../base/core/text.ts';
import { escapeText, painted } from '../core/escape.ts';
import type { Colour } from '../core/format.ts';
import { Command, Option } from '../parsing/command.ts';
import { withGlobals } from '../parsing/flags.ts';
import { type Cli, printData, runCli } from '../session/cli.ts';
import type { CliProcess } from '../terminal/io.ts';
import { writeBundle } from './bundle.ts';
import { type Examination, examine } from './examine.ts';

const manual = `
Checks this host (even if its agent is down), every other host and the cluster as a whole.
The checks cover the container engine, disk, memory, kernel, clocks, etcd, backups, quorum
and versions. Hosts also test each other's cluster and route ports. Each problem comes with
a suggested command. Nothing is modified, apart from a few KiB written temporarily to the
data directory to measure disk speed.

A machine that only manages a remote cluster is skipped, unless the cluster is unreachable.

The exit status is 1 if a check fails, and 0 if there are only warnings.

--bundle creates a support archive with the findings, status, settings, events, metrics and
recent logs. It omits the environment variables of services and tasks, and redacts anything
that looks like a secret.

Examples:
  $ skep doctor
  $ skep doctor -o json
  $ skep doctor --bundle /tmp/skep-report.tar.gz`;

interface Flags {
  readonly config?: string;
  readonly json?: boolean;
  readonly bundle?: string;
}

export function doctorCommand(host: CliProcess): Command {
  const command = new Command('doctor')
    .description('Runs diagnostics on this host and the rest of the cluster.')
    .option('--config <file>', 'agent configuration file (default: /etc/skep/agent.yaml if it exists)')

    .option('--bundle <file>', 'write an archive for a bug report, without secrets')
    .addOption(new Option('--json').hideHelp())
    .details(manual)
    .action((flags: Flags) => runCli(host, command, (cli) => doctor(cli, flags)));
  return withGlobals(command);
}

async function doctor(cli: Cli, { config, json, bundle }: Flags): Promise<number> {
  const examination = await examine(cli, config);
  const counts = countVerdicts(examination);
  if (json === true || cli.format === 'json' || cli.format === 'yaml') {
    const { at, groups } = examination;
    await printData(cli, { at, ...counts, groups });
  } else printGroups(cli, examination, counts);
  if (bundle !== undefined) {
    const { files, bytes } = await writeBundle(cli, examination, resolve(bundle));
    cli.note(
      `${plural(files, 'file')}, ${bytes} bytes: ${resolve(bundle)}. Review the contents before sharing it.`,
    );
  }
  return counts.bad > 0 ? 1 : 0;
}

type Counts = Readonly<Record<CheckLevel, number>>;

function countVerdicts({ groups }: Examination): Counts {
  const counts = { ok: 0, warn: 0, bad: 0, unknown: 0 };
  for (const { checks } of groups) for (const { verdict } of checks) counts[verdict] += 1;
  return counts;
}

const colours: Readonly<Record<CheckLevel, Colour>> = {
  ok: 'green',
  warn: 'yellow',
  bad: 'red',
  unknown: 'dim',
};

function printGroups(cli: Cli, { groups }: Examination, counts: Counts): void {
  for (const { name, checks } of groups) {
    // There may be a thousand cells, so show only their problems and a count of passed checks.
    const shown = name.startsWith('cell ') ? checks.filter(({ verdict }) => verdict !== 'ok') : checks;
    const hidden = checks.length - shown.length;
    const note = hidden === 0 ? '' : `  ${hidden} ok`;
    cli.print(painted(`${cli.paint('bold', escapeText(name))}${note}`));
    const width = Math.max(0, ...shown.map(({ id }) => id.length));
    for (const found of shown) for (const line of linesOf(cli, found, width)) cli.print(painted(line));
  }
  const { ok, warn, bad, unknown } = counts;
  const rest = unknown === 0 ? '' : `, ${unknown} could not be checked`;
  cli.print(`${ok} ok, ${plural(warn, 'warning')}, ${bad} bad${rest}`);
}

function linesOf({ paint }: Cli, { id, verdict, value, remedy }: Check, width: number): string[] {
  const mark = paint(colours[verdict], verdict.padEnd(7));
  const line = `  ${mark} ${id.padEnd(width)}  ${escapeText(value)}`;
  return remedy === undefined ? [line] : [line, `          ${' '.repeat(width)}  → ${escapeText(remedy)}`];
}
