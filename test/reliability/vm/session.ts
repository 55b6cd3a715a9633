/** Plays rows one after the other on the same host, because each start of it takes minutes. */
import { messageOf } from '../../../src/base/core/errors.ts';
import { Notes } from '../notes.ts';
import type { Played } from '../session.ts';
import { saidBy, vm } from './host.ts';
import { installed, type VmFiles, type VmRow } from './rows.ts';

export async function playOnVm(rows: readonly VmRow[], files: VmFiles, keep: boolean): Promise<Played[]> {
  const played: Played[] = [];
  let isInterrupted = false;
  // QEMU is in a session of its own and hears no signal. Without it, the command that runs fails at once.
  const interrupt = (): void => {
    isInterrupted = true;
    void vm('kill').catch(() => undefined);
  };
  process.on('SIGINT', interrupt).on('SIGTERM', interrupt);
  try {
    for (const row of new Set([installed, ...rows])) {
      played.push(await play(row, files));
      if (isInterrupted || played[0]?.failure !== undefined) break;
    }
    return played;
  } finally {
    if (!keep) await vm('down');
  }
}

async function play(row: VmRow, files: VmFiles): Promise<Played> {
  const { id, fault } = row;
  process.stderr.write(`\nrow ${id}: ${fault}\n`);
  const notes = new Notes();
  let failure: string | undefined;
  try {
    await row.play(notes, files);
  } catch (error) {
    failure = messageOf(error);
    notes.say(`BROKE OFF ${failure}\n${await saidBy('journalctl -u skep -n 20 -o cat')}`);
  }
  const seconds = Math.round((Date.now() - notes.startedAt) / 1_000);
  return { id, fault, seconds, figures: notes.figures, verdict: undefined, failure };
}
