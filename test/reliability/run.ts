/**
 * `npm run reliability` runs the scenarios in list.ts and writes their results to the manual. See README.md for flags. Exits
 * with 1 if a scenario failed, or 2 if scenarios could not run.
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, writeFileSync } from 'node:fs';
import { cpus, release as kernel, loadavg } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { messageOf } from '../../src/base/core/errors.ts';
import { setup as ownRun } from '../kit/owned-run.ts';
import type { ListedRow } from './definition.ts';
import { rows } from './list.ts';
import { runBatch } from './runner/batch.ts';
import { currentCommit, manualPage, record, recordedResults } from './runner/manual.ts';
import { neededPackages, nextBatch, selectRows, withoutResult } from './runner/plan.ts';
import { hasPassed, type Played, report, type Summary, summarize } from './runner/result.ts';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string' },
    again: { type: 'boolean', default: false },
    keep: { type: 'boolean', default: false },
    out: { type: 'string' },
    list: { type: 'boolean', default: false },
    table: { type: 'boolean', default: false },
  },
});

const interruption = new AbortController();
const { signal } = interruption;
const say = (text: string): void => void process.stderr.write(`${text}\n`);

function print(text: string): void {
  process.stdout.write(`${text}\n`);
  if (flags.out !== undefined) appendFileSync(flags.out, `${text}\n`);
}

async function playAll(due: readonly ListedRow[], commit: string | undefined): Promise<Map<number, Summary>> {
  const seed = Number(flags.seed ?? 1);
  if (!Number.isInteger(seed)) throw new Error(`--seed needs a whole number, not ${flags.seed}`);
  if (process.getuid?.() !== 0) throw new Error('the rows make hosts and install packages. Run them as root');
  const install = [join(import.meta.dirname, 'runner/install.sh'), ...neededPackages(due)];
  execFileSync('sh', install, { stdio: ['ignore', 2, 2], timeout: 1_800_000 });
  if (flags.out !== undefined) writeFileSync(flags.out, '');
  const machine = `${cpus().length} cores (${cpus()[0]?.model ?? 'unknown'}), kernel ${kernel()}`;
  print(`Seed ${seed}, ${new Date().toISOString().slice(0, 16)} UTC, ${machine}.`);

  const summaries = new Map<number, Summary>();
  const onPlayed = (row: ListedRow, played: Played): void => {
    const summary = summarize(row, played);
    summaries.set(row.id, summary);
    print(`${report(row, played)}\nRow ${summaries.size} of ${due.length}, at a load of ${loadavg()[0]}.`);
    if (commit === undefined) return;
    if (commit === currentCommit()) record(new Map([[row.id, { ...summary, commit }]]));
    else say(`The checkout has changed during the run, so this result is not written to ${manualPage}.`);
  };
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(name, () => interruption.abort());
  // Its sweeper removes processes and hosts even after a SIGKILL of this process.
  const endRun = flags.keep ? undefined : ownRun();
  try {
    while (summaries.size < due.length && !signal.aborted) {
      const batch = nextBatch(due.filter(({ id }) => !summaries.has(id)));
      await runBatch(batch, { seed, keep: flags.keep, signal, onPlayed });
      if (flags.keep && ![...summaries.values()].every(hasPassed)) break;
    }
  } finally {
    await endRun?.();
  }
  return summaries;
}

async function run(wanted: readonly ListedRow[]): Promise<number> {
  // Reused shared hosts may be running any commit. Other scenarios always get new hosts.
  const mayReuse = flags.keep && wanted.some(({ testbed }) => testbed.isShared === true);
  const commit = mayReuse ? undefined : currentCommit();
  if (commit === undefined)
    say(`No result is written to ${manualPage}. For that, commit all changes, and run without --keep.`);
  const before = recordedResults();
  const continues = commit !== undefined && !flags.again && flags.seed === undefined;
  const due = continues ? withoutResult(wanted, before, commit) : wanted;
  if (due.length < wanted.length)
    say(
      `${wanted.length - due.length} of ${wanted.length} rows have a result for ${commit}. --again repeats them.`,
    );
  const played = due.length > 0 ? await playAll(due, commit) : undefined;
  signal.throwIfAborted();
  let passed = 0;
  for (const row of wanted) {
    const summary = (due.includes(row) ? played : before)?.get(row.id);
    if (summary !== undefined && hasPassed(summary)) passed += 1;
    else print(`${row.id} ${row.name}: ${summary?.result ?? 'did not run'}`);
  }
  print(`${passed} of ${wanted.length} rows passed.`);
  return passed === wanted.length ? 0 : 1;
}

try {
  const wanted = selectRows(rows, positionals);
  if (flags.list) {
    for (const { id, name, testbed, fault } of wanted)
      print(`${String(id).padStart(3)}  ${name.padEnd(22)} ${testbed.name.padEnd(17)} ${fault}`);
  } else if (flags.table) record(new Map());
  else process.exitCode = await run(wanted);
} catch (error) {
  say(signal.aborted ? 'Interrupted. Type the same command to continue.' : messageOf(error));
  process.exitCode = signal.aborted ? 130 : 2;
}
