/** Scenarios 160 and 161: each host in turn fails, and the application recovers without a command. */
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import type { Playable } from '../definition.ts';
import { attempt, type } from '../hosts/laptop.ts';
import { must, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { hosts } from '../upkeep/world.ts';
import { operate } from './operations.ts';
import {
  auditWrites,
  deployShop,
  installCluster,
  isolate,
  listVolumes,
  maxLossMs,
  poll,
  type Store,
  waitForWrite,
  waitUntilProtected,
} from './shop.ts';

type Fault = 'power cut' | 'partition';

const scenario = (id: number, network: 'mesh' | 'ufw', faults: readonly Fault[]): Playable => ({
  id,
  name: `failover-${network}`,
  fault: `${network === 'mesh' ? 'In a mesh' : 'Behind ufw'}, each host of an application with MariaDB, Redis, SQLite and uploads loses power or is partitioned`,
  outcome:
    'The services fail over automatically, within the loss limit and with one writer at a time. Waiting clients reconnect, and lost uploads can be fetched',
  headline: /container starts/,
  async play(notes) {
    await installCluster(notes, network);
    await deployShop(notes);
    for (const [place, fault] of faults.entries()) await failHost(notes, `h${place + 1}`, fault);
    if (network === 'ufw') await operate(notes);
  },
});

export const failoverRows = [
  scenario(160, 'ufw', ['partition', 'power cut', 'partition']),
  scenario(161, 'mesh', ['power cut', 'partition', 'power cut']),
];

export async function failHost(notes: Notes, host: string, fault: Fault): Promise<void> {
  const since = Date.now();
  if ((await waitUntilProtected()).every(({ home }) => home !== host))
    await type(notes, `skep volume move shop/mariadb ${host} --yes`);
  const affected = (await waitUntilProtected()).filter(({ home }) => home === host).map(({ id }) => id);
  await type(notes, `skep plan lose ${host}`);

  const failedAt = Date.now();
  const survivor = hosts.find((other) => other !== host) ?? '';
  notes.say(`${fault} on ${host}`);
  await (fault === 'power cut' ? rig('kill', host) : isolate(host));

  const moved = await poll('the volumes fail over', async () => {
    const rows = await listVolumes(survivor);
    const waiting = rows.find(({ home }) => home === host);
    if (waiting !== undefined) throw new Error(JSON.stringify(waiting.problems));
    return rows.filter(({ id }) => affected.includes(id));
  });
  for (const volume of moved) await checkRecovery(notes, volume, failedAt);
  await waitForClients(survivor, 2);
  await attempt(notes, 'skep status', survivor);

  await (fault === 'power cut' ? rig('start', host) : rig('heal'));
  await waitUntilProtected();
  await waitForClients(survivor, 3);
  for (const volume of moved) await checkLoss(notes, volume, since);
}

function lostPeriod({ sets, epoch }: VolumeView) {
  const period = sets.find((set) => set.kind === 'aside' && set.epoch === epoch - 1)?.lostWrites;
  if (period === undefined) throw new Error('the failover did not keep the old copy');
  return period;
}

async function checkRecovery(notes: Notes, volume: VolumeView, failedAt: number): Promise<void> {
  const servedAt = await waitForWrite(volume.name as Store, lostPeriod(volume).until);
  const container = `$(docker ps -q --filter name=${volume.users[0]?.guid})`;
  const startedAt = await must(volume.home ?? '', `docker inspect -f '{{.State.StartedAt}}' ${container}`);

  notes.time(`${volume.name}: the new container starts`, Date.parse(startedAt.trim()) - failedAt, 90_000);
  notes.time(`${volume.name}: clients write again`, servedAt - failedAt, 120_000);
}

/** Without a reset, the clients that were waiting for the old database would never reconnect. */
const waitForClients = (host: string, count: number): Promise<void> =>
  poll(`${count} waiting clients are connected`, async () => {
    const sessions = await must(host, "skep exec shop_db -- mariadb -e 'SHOW PROCESSLIST'");
    if (sessions.split('SLEEP(').length <= count) throw new Error(sessions);
  });

async function checkLoss(notes: Notes, volume: VolumeView, since: number): Promise<void> {
  const { name, text, epoch } = volume;
  const { from, until } = lostPeriod(volume);
  const { kept, lost } = await auditWrites(name as Store, since);

  notes.count(`${name}: confirmed writes that were kept`, kept.length, 10, true);
  notes.time(
    `${name}: period of the ${lost.length} lost writes`,
    (lost.at(-1)?.at ?? from) - from,
    maxLossMs,
  );
  notes.count(
    `${name}: writes lost before the reported period`,
    lost.filter(({ at }) => at < from).length,
    0,
  );
  notes.count(
    `${name}: writes confirmed by the replaced host`,
    lost.filter(({ at }) => at > until).length,
    0,
  );

  const [upload] = lost;
  const oldCopy = `${text}@${epoch - 1}`;
  if (name === 'uploads' && upload !== undefined) {
    const listed = await type(notes, `skep volume files ${oldCopy} --changed`);
    const fetched = await type(
      notes,
      `skep volume get ${oldCopy} /${upload.id} /tmp && cat /tmp/${upload.id}`,
    );
    notes.holds(
      'the old copy has the lost uploads',
      lost.every(({ id }) => listed.includes(id)) && fetched.trim().endsWith(upload.id),
    );
  }
  await type(notes, `skep volume rm ${oldCopy} --yes`);
}
