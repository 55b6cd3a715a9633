/** DRBD's manual warns that loop devices can deadlock. This row looks for that deadlock. */
import { setTimeout as sleep } from 'node:timers/promises';
import { SmallVms, type VmName, vmNames } from '../../kit/small-vms.ts';
import type { Playable } from '../definition.ts';
import type { Notes } from '../notes.ts';
import { Pair, type Volume } from './pair.ts';
import { Pieces } from './pieces.ts';

const pieceMs = 10 * 60_000;
const piecesWanted = 6;
/** A host that swaps its programs in and out is slow for a while. A deadlock does not end, and `until` gives up. */
const stallLimitMs = 10 * 60_000;
const describeAfterMs = 150_000;

interface Counters {
  readonly mirroredMegabytes: number;
  /** How often a process had to free memory before it got some. */
  readonly reclaims: number;
  readonly oomKills: number;
  readonly freezes: number;
}

interface Piece extends Counters {
  readonly longestStallMs: number;
  readonly missingRows: number;
}

const sumOf = (text: string, pattern: RegExp): number =>
  [...text.matchAll(pattern)].reduce((sum, [, value]) => sum + Number(value), 0);

async function onBoth({ vms }: Pair, commands: (host: VmName) => string): Promise<string> {
  return (await Promise.all(vmNames.map((host) => vms.shell(host, commands(host), 900_000)))).join('');
}

async function readCounters(pair: Pair): Promise<Counters> {
  const text = await onBoth(pair, () => 'cat /proc/vmstat /proc/diskstats');
  return {
    // The seventh number is the sectors written. A secondary counts none.
    mirroredMegabytes: Math.round(sumOf(text, / drbd\d (?:\d+ ){6}(\d+)/g) / 2_048),
    reclaims: sumOf(text, /^allocstall_\w+ (\d+)/gm),
    oomKills: sumOf(text, /^oom_kill (\d+)/gm),
    freezes: pair.events.filter((event) => event.includes('the handler')).length,
  };
}

/** Returns the longest time in which the database committed nothing. It says where a long wait hangs. */
async function watchCommits(notes: Notes, pair: Pair, { ledger }: Volume): Promise<number> {
  let longestMs = 0;
  for (const end = Date.now() + pieceMs; Date.now() < end; ) {
    const rows = ledger.acknowledged.length;
    const since = Date.now();
    const report = setTimeout(() => void pair.describe().then((text) => notes.say(text)), describeAfterMs);
    await pair.until('a commit', () => ledger.acknowledged.length > rows);
    clearTimeout(report);
    longestMs = Math.max(longestMs, Date.now() - since);
  }
  return longestMs;
}

/** The handler, too, must run on a host without free memory. The second cut meets the hosts while they reconnect. */
async function separateAtTimes({ vms }: Pair): Promise<void> {
  for (const [afterMs, forMs] of [
    [100_000, 15_000],
    [10_000, 8_000],
    [200_000, 15_000],
    [25_000, 8_000],
  ]) {
    await sleep(afterMs);
    await vms.setSeparated(true);
    await sleep(forMs);
    await vms.setSeparated(false);
  }
}

async function playPiece(notes: Notes, pair: Pair): Promise<Piece> {
  const before = await readCounters(pair);
  const [stalls] = await Promise.all([
    Promise.all(pair.volumes.map((volume) => watchCommits(notes, pair, volume))),
    separateAtTimes(pair),
  ]);
  const missing = await Promise.all(pair.volumes.map(({ ledger, record }) => ledger.missingOn(record.home)));
  const after = await readCounters(pair);
  return {
    longestStallMs: Math.max(...stalls),
    missingRows: missing.flat().length,
    mirroredMegabytes: after.mirroredMegabytes - before.mirroredMegabytes,
    reclaims: after.reclaims - before.reclaims,
    oomKills: after.oomKills - before.oomKills,
    freezes: after.freezes - before.freezes,
  };
}

/** A writer in a deadlock would never end its round. */
async function stopWriters(notes: Notes, pair: Pair): Promise<void> {
  const stop = 'touch /run/stop; until [ -e /run/stopped ]; do sleep 1; done; wc -l /run/rounds/*';
  const rounds = [...(await onBoth(pair, () => stop)).matchAll(/(\d+) \/run/g)].map(([, count]) => count);
  notes.say(`rounds of each writer: ${rounds.join(' ')}`);
  notes.count('rounds of the slowest writer', Math.min(...rounds.map(Number)), 1, true);
  const errors = await onBoth(pair, () => 'grep -v Killed /run/errors; true');
  notes.holds('no write fails', errors === '', errors.slice(0, 500));
}

async function compareImages(notes: Notes, pair: Pair): Promise<void> {
  await pair.untilHealthy();
  const verify = (host: VmName): string => `drbdadm verify v${vmNames.indexOf(host)}; sleep 2
    while grep -q Verify /proc/drbd; do sleep 1; done; dmesg | grep 'Online verify' | tail -n 4`;
  const results = await onBoth(pair, verify);
  const areEqual = /verify +done/.test(results) && !results.includes('out of sync');
  notes.holds('DRBD finds both sides equal', areEqual, results);
}

function judge(notes: Notes, pieces: Pieces<Piece>): void {
  const longestStallMs = Math.max(...pieces.done.map((piece) => piece.longestStallMs));
  const megabytes = pieces.sum((piece) => piece.mirroredMegabytes);
  const missingRows = pieces.sum((piece) => piece.missingRows);
  const reclaims = pieces.sum((piece) => piece.reclaims);
  notes.time(
    `while ${megabytes} MB are written, the longest wait for a commit`,
    longestStallMs,
    stallLimitMs,
  );
  notes.count('acknowledged rows that are missing', missingRows, 0);
  notes.count('requests that had to free memory', reclaims, 1_000, true);
}

export const mirrorPressure: Playable = {
  id: 160,
  name: 'mirror-pressure',
  fault:
    'without Skep: a host with XFS and one with ext4 mirror a file to each other with DRBD. For an hour they write more than their memory holds, and their link breaks 24 times',
  outcome: 'no writer deadlocks, PostgreSQL keeps every row, and both sides are equal',
  headline: /the longest wait/,
  async play(notes) {
    const pieces = new Pieces<Piece>('mirror-pressure');
    // The volume of each host is mirrored on the other.
    const pair = new Pair(new SmallVms(), vmNames, 5_000);
    await pair.start();
    await onBoth(pair, (host) => `sh /run/pressure.sh ${vmNames.indexOf(host)} >/dev/null 2>&1 &`);

    do {
      pieces.add(await playPiece(notes, pair));
      notes.say(`piece ${pieces.done.length} of ${piecesWanted}: ${JSON.stringify(pieces.done.at(-1))}`);
    } while (pieces.done.length < piecesWanted);

    judge(notes, pieces);
    await stopWriters(notes, pair);
    await compareImages(notes, pair);
    pieces.forget();
  },
};
