/** Scenario 87: a container writes numbered lines as fast as it can. The cell stores each once, or marks a gap. */
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { type LogGap, parseEntries } from '../../../src/agent/logs/core/log-entry.ts';
import { readNote } from '../../../src/agent/logs/log-archive.ts';
import { readBlocks } from '../../../src/agent/logs/log-files.ts';
import { eventually } from '../../kit/wait.ts';
import { signalAgent, startAgent } from '../hosts/cluster.ts';
import { image } from '../hosts/load.ts';
import { clearAway, types } from '../hosts/operator.ts';
import { must, rig, rootOf } from '../hosts/rig.ts';
import type { Row, RowDefinition } from '../row.ts';

const host = 'h4';
const patienceMs = 120_000;
/** Ends with a final numbered line, so that a missing tail is detected too. */
const script =
  'trap "stop=1" TERM; i=0; until [ "$stop" ]; do seq $((i+1)) $((i+5000)); i=$((i+5000)); done; echo $((i+1)) end';

interface Tally {
  lines: number;
  gaps: number;
  inGaps: number;
  twice: number;
  unmarked: number;
  unended: number;
}

async function count(directory: string, key: string, tally: Tally): Promise<void> {
  let [last, isMarked, hasEnd] = [0, false, false];
  const jumps: { readonly at: number; readonly lines: number }[] = [];
  const restarts: LogGap[] = [];
  for await (const block of readBlocks(directory, key)) {
    for (const entry of parseEntries(block.text().toString())) {
      if (entry.kind !== 'line') {
        tally.gaps += 1;
        // The line at which the engine restarted is unknown, so this gap has only a time range.
        if (entry.kind === 'gap' && entry.reason === 'engine') restarts.push(entry);
        else isMarked = true;
        continue;
      }
      const number = Number.parseInt(entry.text, 10);
      if (!(number > last)) tally.twice += 1;
      else if (isMarked) tally.inGaps += number - last - 1;
      else if (number > last + 1) jumps.push({ at: entry.at, lines: number - last - 1 });
      tally.lines += 1;
      [last, isMarked, hasEnd] = [number, false, entry.text.endsWith('end')];
    }
  }
  for (const { at, lines } of jumps)
    tally[restarts.some((gap) => gap.from <= at && at <= gap.at) ? 'inGaps' : 'unmarked'] += lines;
  if (!hasEnd) tally.unended += 1;
}

/** Returns the keys of an LRP's logs. Throws unless all have ended. */
async function endedLogs(directory: string, guid: string): Promise<string[]> {
  const keys: string[] = [];
  for (const key of readdirSync(directory)) {
    const note = await readNote(join(directory, key));
    if (note?.source.guid !== guid) continue;
    if (!note.isEnded) throw new Error(`${key} has not ended`);
    keys.push(key);
  }
  return keys;
}

async function disturb(row: Row, guid: string): Promise<void> {
  await types(row, `skep update ${guid} -e ROUND=2 --healthy-for 1s --watch-for 1s --yes`);
  for (const awayMs of [0, 3_000]) {
    await signalAgent(host, 'KILL', false);
    await row.wait(awayMs);
    await startAgent(host);
    await row.lab.cluster.whole();
    await row.wait(3_000);
  }
  await rig('restart-docker', host);
  await row.lab.cluster.whole();
  await row.untilRunning(guid, 1, patienceMs);
  await row.wait(3_000);
}

export const storedLogs: RowDefinition = {
  id: 87,
  name: 'stored-logs',
  fault: 'A container logs at full speed through an update, two agent crashes and a Docker restart',
  outcome: 'Every line is stored once or covered by a gap marker',
  headline: /without a mark/,
  hasLoad: false,
  async play(row) {
    const guid = `${row.prefix}-loud`;
    row.replaced.add(guid);
    const flags = `-m 32 --stop-grace 30s --constraint node.hostname==${host}`;
    await types(row, `skep run ${guid} ${image} ${flags} -- sh -c '${script}'`);
    await disturb(row, guid);
    await clearAway([guid], []);
    const directory = join(rootOf(host) ?? '', 'var/lib/skep/logs');
    const keys = await eventually('all logs have ended', () => endedLogs(directory, guid));
    const tally: Tally = { lines: 0, gaps: 0, inGaps: 0, twice: 0, unmarked: 0, unended: 0 };
    for (const key of keys) await count(directory, key, tally);
    row.say(`${tally.lines} lines are stored, and ${tally.gaps} gaps stand for ${tally.inGaps} more`);
    row.count('containers with a stored log', keys.length, 2, true);
    row.count('lines that are stored twice or out of order', tally.twice, 0);
    row.count('lines missing without a marker', tally.unmarked, 0);
    row.count('logs without their last line', tally.unended, 0);
    const ends = await must(
      'h1',
      `skep logs ${guid} -n all --grep end 2>/dev/null | grep -c ' end$' || true`,
    );
    row.count('last lines that skep logs finds after the removal', Number(ends), keys.length, true);
  },
};
