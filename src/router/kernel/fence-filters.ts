/** Repeats a fence as traffic control filters, which stay in place when nftables is flushed or reloaded. */
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { writeDurablySync } from '../../base/durable.ts';
import { type FenceTable, fenceFilters, type Link } from '../core/fence.ts';
import { type RunOptions, runTool } from './program.ts';

/** The commands that this process last ran for each fence. */
const applied = new Map<FenceTable, string>();

const textOf = (commands: readonly string[]): string => commands.map((line) => `${line}\n`).join('');

/** @param undoPath holds the commands that remove the filters, for `skep unfence`, the next agent and the installer */
export async function applyFilters(
  addresses: readonly string[],
  table: FenceTable,
  undoPath: string,
  run: RunOptions,
): Promise<void> {
  const links = addresses.length === 0 ? '[]' : await runTool('ip', ['-json', 'address', 'show'], run);
  const { add, remove } = fenceFilters(addresses, table, JSON.parse(links) as Link[]);
  const saved = existsSync(undoPath) ? readFileSync(undoPath, 'utf8') : '';
  if (applied.get(table) === textOf(add) && saved === textOf(remove)) return;
  applied.delete(table);

  // tc exits with 1 if an interface or filter is already gone.
  const stale = saved.split('\n').filter((line) => line !== '' && !remove.includes(line));
  const removeStale = 'command -v tc || exit 0; tc -force -batch - || [ $? = 1 ]';
  if (stale.length > 0)
    await runTool('sh', ['-c', removeStale], { ...run, title: 'tc', input: textOf(stale) });
  if (add.length === 0) return rmSync(undoPath, { force: true });

  mkdirSync(dirname(undoPath), { recursive: true });
  writeDurablySync(undoPath, textOf(remove), { draft: `${undoPath}.${process.pid}` });
  await runTool('tc', ['-force', '-batch', '-'], { ...run, input: textOf(add) });
  applied.set(table, textOf(add));
}
