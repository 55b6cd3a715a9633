/** Scenarios 181 to 187: random faults and outside changes against a mirrored database, in batches that can be run and resumed separately. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { intBetween, type Rng, seededRng } from '../../../src/base/core/rng.ts';
import { foundCluster } from '../../kit/host-cluster.ts';
import { MirroredShop } from '../../kit/mirror/database.ts';
import { MirrorFaults } from '../../kit/mirror/faults.ts';
import { type OutsideEvent, outsideEvents, playOutsideEvent } from '../../kit/mirror/outside-events.ts';
import { copyProgram } from '../../kit/program.ts';
import type { Playable } from '../definition.ts';
import { fileOn, usualRig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

const faultsPerBatch = 50;
/** Skep keeps a directory that root has changed until the operator deletes it. */
const expectedNoise = /volume\.unknown: .* a former mirror whose directory was changed outside Skep/;

const batches: Playable[] = [1, 2, 3, 4, 5, 6].map((batch) => ({
  id: 180 + batch,
  name: `mirror-faults-${batch}`,
  fault: `${faultsPerBatch} random faults against a mirrored PostgreSQL, up to five at once`,
  outcome: 'No confirmed or read row is missing, the mirror recovers, and `pg_amcheck` passes',
  packages: ['postgresql-client'],
  headline: /^rows missing/,
  expectedNoise,
  async play(notes, seed) {
    await injectFaults(notes, await deployShop(), seededRng(100 * seed + batch));
  },
}));

const outsideRow: Playable = {
  id: 187,
  name: 'mirror-outside',
  fault:
    'Root empties, replaces or rolls back either directory of a mirrored PostgreSQL, a disk mounts late, the configuration changes or breaks, and connections run out',
  outcome: 'Whatever counts as protected survives a power cut with every row, and protection returns',
  packages: ['postgresql-client'],
  headline: /^rows missing/,
  expectedNoise,
  async play(notes, seed) {
    const shop = await deployShop();
    const cuts = await playEvents(notes, shop, shuffledEvents(seededRng(seed)));

    const { confirmed, missing } = await shop.ledger.audit();
    notes.count(`rows missing of ${confirmed} (${cuts} power cuts)`, missing, 0);
    notes.holds('the power was cut', cuts > 0);
    await shop.checkIntegrity();
  },
};

export const mirrorFaultRows: Playable[] = [...batches, outsideRow];

async function deployShop(): Promise<MirroredShop> {
  const hosts = ['h1', 'h2', 'h3'];
  await usualRig.run(['up', String(hosts.length)]);
  await usualRig.run(['weigh', '3']);
  const built = mkdtempSync(join(tmpdir(), 'skep-'));
  copyProgram(built);
  for (const host of hosts) cpSync(built, fileOn(host, 'opt/skep'), { recursive: true });
  rmSync(built, { recursive: true });

  const cluster = await foundCluster({
    rig: usualRig,
    hosts,
    servers: 3,
    program: [process.execPath, '/opt/skep/skep.mjs'],
  });
  const shop = new MirroredShop(usualRig, cluster);
  await shop.deploy();
  await shop.ledger.start();
  return shop;
}

function shuffledEvents(rng: Rng): OutsideEvent[] {
  const left = [...outsideEvents];
  return outsideEvents.flatMap(() => left.splice(intBetween(rng, 0, left.length - 1), 1));
}

/** Returns the number of power cuts. */
async function playEvents(
  notes: Notes,
  shop: MirroredShop,
  events: readonly OutsideEvent[],
): Promise<number> {
  let cuts = 0;
  for (const event of events) {
    const since = Date.now();
    notes.say(event.name);
    const wasCut = await playOutsideEvent(shop, new MirrorFaults(shop), event);
    notes.say(wasCut ? 'protected, and survived a power cut' : 'reported as unprotected, then recovered');
    cuts += Number(wasCut);
    await printRebuilds(notes, shop, since);
    await shop.removeOldCopies();
  }
  return cuts;
}

async function injectFaults(notes: Notes, shop: MirroredShop, rng: Rng): Promise<void> {
  const faults = new MirrorFaults(shop);

  for (let left = faultsPerBatch; left > 0; ) {
    const since = Date.now();
    const names = await faults.injectRandom(rng, Math.min(left, intBetween(rng, 2, 5)));
    notes.say(names.join(', '));
    left -= names.length;

    await faults.repair();
    const { confirmed, missing } = await shop.ledger.audit(since);
    notes.say(
      `${missing} of ${confirmed} rows missing, epoch ${(await shop.volume()).epoch}, ${left} faults left`,
    );
    if (missing > 0) throw new Error(`${missing} rows are missing after: ${names.join(', ')}`);
    await printRebuilds(notes, shop, since);
    await shop.removeOldCopies();
  }

  await playEvents(notes, shop, shuffledEvents(rng).slice(0, 2));

  const { confirmed, missing } = await shop.ledger.audit();
  const promotions = (await shop.volume()).epoch - 1;
  notes.count(
    `rows missing of ${confirmed} (${promotions} promotions, ${faults.interruptedClones} interrupted clones)`,
    missing,
    0,
  );
  notes.holds('the faults caused a failover', promotions > 0);
  await shop.checkIntegrity();
}

/** These events explain any former mirror that the final check finds. */
async function printRebuilds(notes: Notes, shop: MirroredShop, since: number): Promise<void> {
  const { stdout } = await shop.cluster.skep(['events', '--since', new Date(since).toISOString()]);
  for (const line of stdout.split('\n')) if (line.includes('will be rebuilt')) notes.say(line);
}
