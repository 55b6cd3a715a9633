/** A rolling reboot that moves real applications out of the way, followed by failover drills. */
import { existsSync, writeFileSync } from 'node:fs';
import { until } from '../../kit/wait.ts';
import type { Application } from '../apps/application.ts';
import type { Playable } from '../definition.ts';
import { attempt, type } from '../hosts/laptop.ts';
import { fileOn, must, rootOf } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { hosts } from '../upkeep/world.ts';
import { deploy, resetCluster, waitForProtection, withMirror } from './cluster.ts';

const holdFile = '/run/boot-held';

/** Rig hosts boot within seconds, which would hide an application that waits for one. */
const holdUnit = `[Unit]
Before=docker.service skep.service
[Service]
Type=oneshot
ExecStart=/bin/sh -c 'touch ${holdFile}; while [ -e ${holdFile} ]; do sleep 1; done'
[Install]
WantedBy=multi-user.target
`;

export const rebootWithMoves: Playable = {
  id: 214,
  name: 'reboot-with-moves',
  fault: '`skep host reboot --all --move-volumes` runs while clients write to WordPress and mirrored Gitea',
  outcome: 'No write is lost, neither application waits for a host to boot, and both pass a failover drill',
  headline: /lost/,
  async play(notes) {
    await resetCluster(notes);
    const applications = [
      await deploy(notes, 'wordpress'),
      await deploy(notes, 'gitea-postgres', withMirror),
    ];
    for (const host of hosts) {
      writeFileSync(fileOn(host, 'etc/systemd/system/hold-boot.service'), holdUnit);
      await must(host, 'systemctl enable hold-boot');
    }

    for (const application of applications) await application.startWriting();
    await waitForProtection();
    await Promise.all([
      type(notes, 'skep host reboot --all --move-volumes --yes'),
      releaseBoots(notes, applications),
    ]);

    await waitForProtection();
    for (const { name } of applications) {
      const { code, output } = await attempt(notes, `skep app drill ${name} --yes && skep apps ${name}`);
      notes.holds(`${name} passes a drill`, code === 0 && output.includes('The last drill passed'));
    }

    for (const application of applications) await checkWrites(notes, application);
  },
};

/** Lets each host finish booting only after every application has accepted writes without it. */
async function releaseBoots(notes: Notes, applications: readonly Application[]): Promise<void> {
  const remaining = new Set(hosts);

  while (remaining.size > 0) {
    const host = await until(() => [...remaining].find((one) => existsSync(`${rootOf(one)}${holdFile}`)));
    const heldAt = Date.now();
    for (const application of applications) await application.waitForWrites(heldAt);

    const states = await must(host, 'systemctl show -P ActiveState docker skep');
    notes.holds(`the applications accept writes before ${host} has booted`, !/^active/m.test(states), states);

    await must(host, `systemctl disable hold-boot && rm ${holdFile}`);
    remaining.delete(host);
  }
}

async function checkWrites(notes: Notes, application: Application): Promise<void> {
  await application.stopWriting();
  const { name } = application;
  const { kept, lost, violations } = await application.check();

  notes.count(`${name}: of ${kept.length + lost.length} writes, lost`, lost.length, 0);
  notes.holds(`${name} is consistent`, violations.length === 0, violations.join('; '));

  const gaps = kept.map(({ confirmedAt }, at) => confirmedAt - (kept[at - 1]?.confirmedAt ?? confirmedAt));
  notes.say(`${name}: the longest time between two writes was ${Math.max(...gaps)} ms`);
}
