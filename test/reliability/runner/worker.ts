/** `worker.ts SEED ROW…` runs scenarios inside their testbed, and prints each result as a JSON line on stdout. */
import { existsSync, writeFileSync } from 'node:fs';
import { messageOf } from '../../../src/base/core/errors.ts';
import { usualRig } from '../hosts/rig.ts';
import { rows } from '../list.ts';
import { Notes } from '../notes.ts';
import { checkQuiet } from '../quiet/check.ts';
import { listRigHosts } from '../quiet/hosts.ts';
import { selectRows } from './plan.ts';
import type { Played } from './result.ts';

const [seed, ...names] = process.argv.slice(2);

// The hosts get the CPU share of up to 20 processes. Match it, or the clients that measure them starve and time out.
// Unlike a nice value, this setting is not inherited by the hosts.
const sessionPriority = '/proc/self/autogroup';
if (existsSync(sessionPriority)) writeFileSync(sessionPriority, '-13');

for (const row of selectRows(rows, names)) {
  process.stderr.write(`\nrow ${row.id} ${row.name}, at ${new Date().toISOString()}: ${row.fault}\n`);
  const notes = new Notes();
  let failure: string | undefined;
  try {
    await row.play(notes, Number(seed));
    // This check alone must not make a scenario pass.
    if (notes.measurements.length > 0)
      await checkQuiet(notes, row.testbed.quietHosts ?? (await listRigHosts(usualRig)), row.expectedNoise);
  } catch (error) {
    failure = messageOf(error);
    notes.say(`BROKE OFF ${failure}`);
  }
  const seconds = Math.round((Date.now() - notes.startedAt) / 1_000);
  const played: Played = { id: row.id, seconds, measurements: notes.measurements, failure };
  await new Promise((written) => process.stdout.write(`${JSON.stringify(played)}\n`, written));
  // The hosts may be in any state now, so the next scenario gets new ones.
  if (failure !== undefined) break;
}
// Watchers and an aborted scenario's clients would keep this process alive. The runner kills the process group.
process.exit(0);
