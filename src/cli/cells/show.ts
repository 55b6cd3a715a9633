/** `skep host show`: shows one cell, its cordon or drain, and what runs on it. */

import type { DrainView } from '../../api/cells/cell-shapes.ts';
import type { CellView } from '../../api/endpoints.ts';
import { offerFacts } from '../../api/workloads/option-facts.ts';
import { SkepError } from '../../base/core/errors.ts';
import { formatMb, plural } from '../../base/core/text.ts';
import type { CellId } from '../../model/ids.ts';
import { type Cli, isData, printData, runCli } from '../cli.ts';
import { Command } from '../command.ts';
import { formatAge, formatDuration } from '../core/format.ts';
import { cellColumns } from '../core/rows.ts';
import { withGlobals } from '../flags.ts';
import type { Host } from '../io.ts';
import { isMesh, printPaths } from '../mesh/paths.ts';
import { printHostProblems } from '../status/host-problems.ts';
import { composeProjectLines, fetchComposeProjects } from './compose-projects.ts';
import { diskLines, fetchDisks } from './disk-usage.ts';
import { rowLine } from './drain-progress.ts';

const manual = `
For a lost host, the output shows when it went down, what is affected and how to recover.

Example:
  $ skep host show host-4`;

export function cellShowCommand(host: Host): Command {
  const command = new Command('show')
    .aliases(['inspect', 'describe'])
    .summary('show details of a host')
    .description('Shows a host, its cordon or drain status, its workloads and its disk usage.')
    .argument('<host>', 'host name')
    .details(manual)
    .action((name: string) =>
      runCli(host, command, (cli) => show(cli, name as CellId).then(() => undefined)),
    );
  return withGlobals(command);
}

async function show(cli: Cli, id: CellId): Promise<void> {
  const { client, signal, io } = cli;
  const drain = await client.call('getDrain', { params: { id } }, { signal });
  const cell = drain.present ? await presentCell(cli, id) : undefined;
  if (isData(cli))
    return await printData(cli, {
      cell,
      drain,
      disks: cell && (await fetchDisks(cli, cell)),
      composeProjects: cell && (await fetchComposeProjects(cli, cell)),
    });
  if (cli.format === 'name') return cli.print(id);

  for (const line of cellLines(cell, drain, io.clock.now())) cli.print(line);
  if (cell === undefined || isMesh([cell])) await printPaths(cli, [id]);
  await printHostProblems(cli, id, `skep host show ${id}`);

  const disks = cell && (await fetchDisks(cli, cell));
  for (const line of disks ? diskLines(disks) : []) cli.print(line);
  for (const line of composeProjectLines(cell && (await fetchComposeProjects(cli, cell)))) cli.print(line);
}

/** Undefined when the cell disappeared between the two requests. */
async function presentCell({ client, signal }: Cli, id: CellId): Promise<CellView | undefined> {
  try {
    return await client.call('getCell', { params: { id } }, { signal });
  } catch (error) {
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return undefined;
    throw error;
  }
}

/** `4 instances (1 moving to other hosts), 2 tasks`. */
function holdsText({ ordinary, evacuating, suspect, tasks }: DrainView['left']): string {
  const moving = evacuating === 0 ? [] : [`${evacuating} moving to other hosts`];
  const lost = suspect === 0 ? [] : [`${suspect} being replaced`];
  const some = [...moving, ...lost].join(', ');
  const instances = plural(ordinary + evacuating + suspect, 'instance');
  return `${instances}${some === '' ? '' : ` (${some})`}, ${plural(tasks, 'task')}`;
}

const awayText = ({ away }: DrainView, now: number): string =>
  away === undefined || away.drained !== undefined
    ? 'not connected'
    : `lost for ${formatAge(away.lostAt, now)}`;

const qualifiers: Readonly<Record<string, string>> = { MEMORY: ' reserved', DISK: ' reserved' };

function cellLines(cell: CellView | undefined, drain: DrainView, now: number): string[] {
  const columns = cellColumns(now).filter(({ title }) => title !== 'WHY');
  const facts =
    cell === undefined
      ? [['CELL', drain.cellId] as const, ['STATE', awayText(drain, now)] as const]
      : columns.map(
          (column) => [column.title, column.cell(cell) + (qualifiers[column.title] ?? '')] as const,
        );
  const { left, rows, spec, remainingMs } = drain;
  const overheadMb = cell?.presence.overheadMemoryMb ?? 0;
  if (cell !== undefined && isMesh([cell])) facts.push(['IN THE MESH', cell.presence.address]);
  if (overheadMb > 0) facts.push(['OVERHEAD', `${formatMb(overheadMb)} per container`]);
  if (cell !== undefined)
    facts.push(...offerFacts(cell).map(({ key, text }) => [key.toUpperCase(), text] as const));
  facts.push(['HOLDS', holdsText(left)]);
  const said = (by: string, at: number, reason: string): string =>
    `by ${by}, ${formatAge(at, now)} ago${reason === '' ? '' : `: ${reason}`}`;
  if (spec?.cordon !== undefined) {
    facts.push(['CORDONED', said(spec.cordon.by, spec.cordon.at, spec.cordon.reason)]);
  }
  if (spec?.drain !== undefined) {
    const { by, at, reason, deadlineAt, maxParallel } = spec.drain;
    facts.push(['DRAINED', said(by, at, reason)]);
    const pace = [
      ...(maxParallel === undefined ? [] : [`${maxParallel} at a time`]),
      ...(remainingMs === undefined ? [] : [`about ${formatDuration(remainingMs)} to go`]),
    ];
    if (pace.length > 0) facts.push(['PACE', pace.join(', ')]);
    if (deadlineAt !== undefined && !drain.done) {
      facts.push(['DEADLINE', deadlineAt > now ? `in ${formatDuration(deadlineAt - now)}` : 'passed']);
    }
  }
  const lines = facts.map(([title, text]) => `${title.padEnd(12)}${text}`.trimEnd());
  return spec?.drain === undefined ? lines : [...lines, ...rows.map((row) => `  ${rowLine(row)}`)];
}
