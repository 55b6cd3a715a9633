/** Compares a restore from a restore point with one from a restic backup. */

import type { TimelineRow } from '../../../src/api/backups/app-restore-routes.ts';
import { waitForProtection } from '../app-failover/cluster.ts';
import type { Playable } from '../definition.ts';
import { addHosts, type } from '../hosts/laptop.ts';
import { addressOf, must, poolRig } from '../hosts/rig.ts';
import { deployLargeBlog, runWhenIdle } from '../pool/wordpress.ts';
import { hosts, json, makeHosts } from '../upkeep/world.ts';
import { waitForPoint } from './mistakes.ts';

/** A host outside the cluster. */
const nas = 'h4';

export const pointSpeed: Playable = {
  id: 241,
  name: 'points-speed',
  fault:
    'WordPress with a 2 GB MariaDB in a storage pool is restored from a restore point, and from a backup over SFTP',
  outcome: 'The restore point takes at most half as long, and both have every write',
  headline: /from the restore point/,
  async play(notes) {
    await makeHosts(hosts.length + 1, poolRig);
    await addHosts(notes, hosts);
    for (const host of hosts) await type(notes, `skep host storage ${host} --size 14G --yes`);

    const blog = await deployLargeBlog(notes);
    await blog.startWriting();
    await blog.waitForWrites(Date.now());
    await blog.stopWriting();
    const writtenAt = Date.now();

    await must(nas, 'mkdir /srv/backups');
    await runWhenIdle(
      notes,
      `set -e; echo five words that nobody guesses >passphrase; ssh-keyscan ${addressOf(nas)} >nas.pub 2>/dev/null
      skep backup to sftp:root@${addressOf(nas)}:/srv/backups --ssh-key .ssh/id_ed25519 --host-key nas.pub --passphrase-file passphrase --schedule never --yes`,
    );
    await runWhenIdle(notes, 'skep volume standby wordpress/db --now');
    await waitForPoint(blog, writtenAt);

    const timeline = await json<TimelineRow[]>('skep backup ls wordpress');
    const tookMs = { point: 0, backup: 0 };
    for (const kind of ['point', 'backup'] as const) {
      await waitForProtection();
      const source = timeline.find((row) => row.kind === kind);
      tookMs[kind] = await runWhenIdle(notes, `skep restore wordpress ${source?.id} --yes`);

      const { lost, violations } = await blog.check();
      notes.holds(
        `the ${kind} has every write`,
        lost.length + violations.length === 0,
        violations.join('; '),
      );
    }
    notes.time('restoring from the restore point', tookMs.point, Math.floor(tookMs.backup / 2));
    await waitForProtection();
  },
};
