/** Random cuts of power and cables under PostgreSQL on DRBD, with the rules of rules.ts kept. */
import { setTimeout as sleep } from 'node:timers/promises';
import { intBetween, type Rng, seededRng } from '../../../src/base/core/rng.ts';
import { otherVm, SmallVms, type VmName, vmNames } from '../../kit/small-vms.ts';
import type { Playable } from '../definition.ts';
import type { Notes } from '../notes.ts';
import { Pair, type Volume } from './pair.ts';
import { Pieces } from './pieces.ts';

/** Two pairs run side by side, because a pair often waits. */
const cutsOfEachPair = 50;

interface Scene {
  readonly pair: Pair;
  readonly volume: Volume;
  readonly rng: Rng;
  readonly home: VmName;
  readonly mirror: VmName;
}

interface Piece {
  readonly cut: string;
  readonly rows: number;
  readonly missingRows: number;
  readonly wasTakenOver: boolean;
}

const waitUpTo = ({ rng }: Scene, ms: number): Promise<void> => sleep(intBetween(rng, 0, ms));
const eitherHost = ({ rng }: Scene): VmName => (rng.next() < 0.5 ? 'a' : 'b');

/** A short outage ends while the other host still reacts to it. */
async function restart(scene: Scene, host: VmName): Promise<void> {
  await scene.pair.powerOff(host);
  await waitUpTo(scene, 4_000);
  await scene.pair.powerOn(host);
}

async function restartInTurn(scene: Scene, first: VmName, withinMs: number): Promise<void> {
  await scene.pair.powerOff(first);
  await waitUpTo(scene, withinMs);
  await Promise.all([restart(scene, otherVm(first)), scene.pair.powerOn(first)]);
}

/** The client still reaches an unplugged home. */
async function unplug(scene: Scene, host: VmName): Promise<void> {
  await scene.pair.setPlugged(host, false);
  await sleep(3_000);
  await waitUpTo(scene, 9_000);
  await scene.pair.setPlugged(host, true);
}

async function separateWithoutStore(scene: Scene): Promise<void> {
  const { pair } = scene;
  pair.isStoreUp = false;
  await pair.vms.setSeparated(true);
  await sleep(7_000);
  await pair.vms.setSeparated(false);
  await waitUpTo(scene, 4_000);
  pair.isStoreUp = true;
}

async function restartDuringResync(scene: Scene): Promise<void> {
  const { pair, volume, home } = scene;
  await pair.vms.setSeparated(true);
  await pair.vms.shell(
    home,
    `/real/xfs_io -f -c 'pwrite -q -S ${Date.now() % 256} -b 1m 0 100m' -c fsync /run/v0/filler`,
  );
  await pair.vms.setSeparated(false);
  await pair.until('a resync', () => volume.devices.get(home)?.connection === 'SyncSource');
  await restart(scene, eitherHost(scene));
}

const cuts: readonly (readonly [name: string, play: (scene: Scene) => Promise<void>])[] = [
  ['the power of the home', (scene) => restart(scene, scene.home)],
  ['the power of the mirror', (scene) => restart(scene, scene.mirror)],
  ['the power of both at once', (scene) => restartInTurn(scene, eitherHost(scene), 0)],
  ['the power of the home, then the mirror', (scene) => restartInTurn(scene, scene.home, 10_000)],
  ['the power of the mirror, then the home', (scene) => restartInTurn(scene, scene.mirror, 8_000)],
  ['the cable of the home', (scene) => unplug(scene, scene.home)],
  ['the cable of the mirror', (scene) => unplug(scene, scene.mirror)],
  ['the link and the store', separateWithoutStore],
  ['the power of one host during a resync', restartDuringResync],
];

async function playCut(
  pair: Pair,
  rng: Rng,
  play: (scene: Scene) => Promise<void>,
): Promise<Omit<Piece, 'cut'>> {
  const volume = pair.volumes[0] as Volume;
  const { ledger, record } = volume;
  const rowsBefore = ledger.acknowledged.length;
  ledger.pauseMs = 0;
  await sleep(intBetween(rng, 500, 1_500));
  // The full speed matters until the cut has been noticed. After that it would only slow the boots.
  const slowDown = sleep(6_000).then(() => (ledger.pauseMs = 100));
  await Promise.all([play({ pair, volume, rng, home: record.home, mirror: otherVm(record.home) }), slowDown]);
  await pair.untilCommits(volume);
  await pair.untilHealthy();
  return {
    rows: ledger.acknowledged.length - rowsBefore,
    missingRows: (await ledger.missingOn(volume.record.home)).length,
    wasTakenOver: volume.record.home !== record.home,
  };
}

/** A check that cannot fail proves nothing. So the last cut breaks a rule, and must lose rows. */
async function thawBeforeKill({ pair, volume, home }: Scene): Promise<void> {
  pair.thawsFirst = true;
  await pair.setPlugged(home, false);
  await pair.until('a takeover', () => volume.record.home !== home);
  await pair.setPlugged(home, true);
}

async function playOn(notes: Notes, seed: number, number: number): Promise<Pieces<Piece>> {
  const pieces = new Pieces<Piece>(`mirror-cuts-${number}`);
  const pair = new Pair(new SmallVms(number), ['a'], 500);
  await pair.start();
  while (pieces.done.length < cutsOfEachPair) {
    const rng = seededRng(seed * 1_000 + number * 100 + pieces.done.length);
    const [cut, play] = cuts[intBetween(rng, 0, cuts.length - 1)] as (typeof cuts)[number];
    const piece = { cut, ...(await playCut(pair, rng, play)) };
    pieces.add(piece);
    notes.say(`pair ${number}, cut ${pieces.done.length}: ${JSON.stringify(piece)}`);
    if (piece.missingRows > 0)
      throw new Error(`${piece.missingRows} rows are lost:\n${await pair.describe()}`);
  }
  const { missingRows } = await playCut(pair, seededRng(seed), thawBeforeKill);
  notes.count(`pair ${number}: rows that a thaw before the kill loses`, missingRows, 1, true);
  for (const host of vmNames) await pair.powerOff(host);
  return pieces;
}

export const mirrorCuts: Playable = {
  id: 161,
  name: 'mirror-cuts',
  fault:
    'without Skep: PostgreSQL on DRBD goes through 100 random cuts of power and cables, of one host or both, and during resyncs',
  outcome: 'every acknowledged row stays, and the hosts pair again',
  headline: /missing/,
  async play(notes, seed) {
    const played = await Promise.all([playOn(notes, seed, 0), playOn(notes, seed, 1)]);
    const sum = (count: (piece: Piece) => number): number =>
      played.reduce((total, pieces) => total + pieces.sum(count), 0);
    const rows = sum((piece) => piece.rows);
    const takeovers = sum((piece) => Number(piece.wasTakenOver));
    notes.count(
      `of ${rows} rows and ${takeovers} takeovers, missing`,
      sum((piece) => piece.missingRows),
      0,
    );
    for (const pieces of played) pieces.forget();
  },
};
