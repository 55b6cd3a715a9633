/** Rows 181 to 186: 300 random faults against a mirrored database, in batches that can be run and resumed separately. */
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { intBetween, type Rng, seededRng } from '../../../src/base/core/rng.ts';
import { foundCluster } from '../../kit/host-cluster.ts';
import { MirroredShop } from '../../kit/mirror/database.ts';
import { MirrorFaults } from '../../kit/mirror/faults.ts';
import { copyProgram } from '../../kit/program.ts';
import type { Playable } from '../definition.ts';
import { fileOn, usualRig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

const faultsPerBatch = 50;

export const mirrorFaultRows: Playable[] = [1, 2, 3, 4, 5, 6].map((batch) => ({
  id: 180 + batch,
  name: `mirror-faults-${batch}`,
  fault: `${faultsPerBatch} random faults against a mirrored PostgreSQL, up to five at once`,
  outcome: 'No confirmed or read row is missing, the mirror recovers, and `pg_amcheck` passes',
  packages: ['postgresql-client'],
  headline: /^rows missing/,
  async play(notes, seed) {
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
    await injectFaults(notes, new MirroredShop(usualRig, cluster), seededRng(100 * seed + batch));
  },
}));

async function injectFaults(notes: Notes, shop: MirroredShop, rng: Rng): Promise<void> {
  const faults = new MirrorFaults(shop);
  await shop.deploy();
  await shop.ledger.start();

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
    await shop.removeOldCopies();
  }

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
