/** `worker.ts SEED ROW…`: plays rows where their testbed has put it. Each result is a line of JSON on standard output. */
import { messageOf } from '../../../src/base/core/errors.ts';
import { rows } from '../list.ts';
import { Notes } from '../notes.ts';
import { selectRows } from './plan.ts';
import type { Played } from './result.ts';

const [seed, ...names] = process.argv.slice(2);

for (const row of selectRows(rows, names)) {
  process.stderr.write(`\nrow ${row.id} ${row.name}, at ${new Date().toISOString()}: ${row.fault}\n`);
  const notes = new Notes();
  let failure: string | undefined;
  try {
    await row.play(notes, Number(seed));
  } catch (error) {
    failure = messageOf(error);
    notes.say(`BROKE OFF ${failure}`);
  }
  const seconds = Math.round((Date.now() - notes.startedAt) / 1_000);
  const played: Played = { id: row.id, seconds, measurements: notes.measurements, failure };
  await new Promise((written) => process.stdout.write(`${JSON.stringify(played)}\n`, written));
  // The hosts may be in any state now, so the next row gets new ones.
  if (failure !== undefined) break;
}
// Watchers, and the clients of a row that broke off, would keep this process. The runner ends its group.
process.exit(0);
