/** Creates, interrupts, grows, loses and removes storage pools on bare hosts. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { testImage } from '../../kit/e2e-cluster.ts';
import { checkout } from '../../kit/install/install.ts';
import type { Playable } from '../definition.ts';
import { listVolumes, poll } from '../failover/shop.ts';
import { imageOf, loadImage, loadTestImage } from '../hosts/images.ts';
import { addHosts, attempt, laptop, type } from '../hosts/laptop.ts';
import { fileOn, must, poolRig, rig, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { checkQuiet } from '../quiet/check.ts';
import { listRigHosts } from '../quiet/hosts.ts';
import { hosts, makeHosts } from '../upkeep/world.ts';

const root = '/var/lib/skep/volumes';
const poolFile = `${root}.pool/pool.img`;
const spareImage = '/var/lib/docker/spare.img';
const installer = 'sh /opt/skep/current/install.sh';
const convert = 'skep host storage h1 --size 2G --yes';
const isOnXfs = `[ "$(stat -fc %T ${root})" = xfs ]`;

async function check(notes: Notes, what: string, host: string, command: string): Promise<void> {
  const { code, output } = await attempt(notes, command, host);
  notes.holds(what, code === 0, output);
}

async function checkRefusal(notes: Notes, flags: string, reason: string): Promise<void> {
  const { code, output } = await attempt(notes, `skep host storage ${flags} --yes`);
  notes.holds(`the command fails with "${reason}"`, code !== 0 && output.includes(reason), output);
}

export const poolOperations: Playable = {
  id: 238,
  name: 'pool-operations',
  fault:
    'Storage pools are created in files and on a device, with adopted volumes and a mirror. A conversion is killed and loses power, and a pool fails to mount',
  outcome:
    'Unsafe requests are refused, no write is lost, nothing fails over or starts empty, and uninstalling keeps the pool',
  async play(notes) {
    await makeHosts(hosts.length, poolRig);
    await addHosts(notes, ['h1', 'h2']);
    await type(notes, 'skep host add root@h3 --storage-size 1G --yes');
    await check(notes, 'a new host gets a pool', 'h3', isOnXfs);
    await replaceLostPool(notes);
    await loadTestImage(hosts);

    await deployCounter(notes, 'early');
    await interruptConversion(notes);
    await growAndAdopt(notes);
    await syncFromFullPool(notes);
    await failToMount(notes);

    await attachSpareDisk();
    await convertMirrorHost(notes, await findSpareDisk());
    await type(notes, 'skep host reboot h2 --yes');
    await check(notes, 'the device is mounted after a reboot', 'h2', isOnXfs);

    await checkQuiet(notes, await listRigHosts(poolRig));
    await uninstall(notes, await findSpareDisk());
  },
};

/** The disk appears late at each boot, under any free name. An open descriptor keeps it until the host stops. */
async function attachSpareDisk(): Promise<void> {
  const script = `set -e; sleep 5; device=$(losetup --find --show ${spareImage})
    exec 3<$device; losetup --detach $device; echo $device >/run/spare-disk; exec sleep infinity`;
  writeFileSync(fileOn('h2', 'root/spare-disk.sh'), script);
  writeFileSync(
    fileOn('h2', 'etc/systemd/system/spare-disk.service'),
    '[Service]\nExecStart=/bin/sh /root/spare-disk.sh\n[Install]\nWantedBy=multi-user.target\n',
  );
  await must('h2', `truncate -s 2G ${spareImage} && systemctl enable --now spare-disk`);
}

const findSpareDisk = (): Promise<string> =>
  poll('the spare disk appears', async () => (await must('h2', 'cat /run/spare-disk')).trim());

/** Follows the manual's steps for a lost pool. */
async function replaceLostPool(notes: Notes): Promise<void> {
  const page = readFileSync(join(checkout, 'docs/reference/storage-pools.md'), 'utf8');
  await type(notes, `umount ${root}\n${/^systemctl disable[^`]+/m.exec(page)?.[0]}`, 'h3');
  await check(
    notes,
    'install.sh creates a pool',
    'h3',
    `! ${isOnXfs} && ${installer} --storage-size 1G && ${isOnXfs}`,
  );
}

/** The service appends to a Skep volume and an adopted one, and confirms each line in a bind mount. */
async function deployCounter(notes: Notes, name: string): Promise<void> {
  await must(
    'h1',
    `set -e; cd "$(docker volume inspect -f '{{.Mountpoint}}' "$(docker volume create ${name}_adopted)")"
    echo original >file; ln file link; chown 12:34 file; truncate -s 200M sparse; mkdir -p /srv/${name}; sync -f .
    grep -q allowFolders /etc/skep/agent.yaml || sed -i 's|^cell:|&\\n  allowFolders: [/srv]|' /etc/skep/agent.yaml
    sync /etc/skep/agent.yaml /etc/skep; systemctl reload skep`,
  );

  const append =
    'for to in own adopted confirmed; do echo $$id >>/$$to/log && sync /$$to/log /$$to || exit; done';
  const counter = {
    image: testImage,
    restart: 'always',
    stop_grace_period: '5s',
    command: ['sh', '-c', `while sleep 0.1; do id=$$(cat /proc/sys/kernel/random/uuid); ${append}; done`],
    volumes: ['own:/own', 'adopted:/adopted', `/srv/${name}:/confirmed`],
  };
  const project = { name, services: { counter }, volumes: { own: {}, adopted: {} } };
  writeFileSync(fileOn(laptop, `root/${name}.yaml`), JSON.stringify(project));
  await type(notes, `skep up -f ${name}.yaml --yes`);
}

async function checkCounter(notes: Notes, name: string, after: string): Promise<void> {
  await poll(`${name} is running`, () => must(laptop, `skep exec ${name}_counter -- true`));

  const script = `grep -aE "^[0-9a-f-]{36}$" /confirmed/log >/dev/shm/ids
    for to in own adopted; do [ $(grep -acFf /dev/shm/ids /$to/log) = $(wc -l </dev/shm/ids) ]; done
    [ $(stat -c %u:%g:%h /adopted/file) = 12:34:2 ]; [ $(stat -c %b /adopted/sparse) -lt 100 ]`;
  await check(
    notes,
    `${name} has all its data after ${after}`,
    laptop,
    `skep exec ${name}_counter -- sh -exc '${script}'`,
  );
}

async function interruptConversion(notes: Notes): Promise<void> {
  await checkRefusal(notes, 'h1 --size 29G', 'less than 20%');
  await must(
    'h1',
    `docker run -d --name outsider -v $(echo /var/lib/docker/skep-volumes/*):/data:ro ${testImage} sleep 600`,
  );
  await checkRefusal(notes, 'h1 --size 2G', 'Skep does not manage it');
  await must('h1', 'docker rm -f outsider');

  const runUntil = (condition: string, then: string) =>
    must(
      'h1',
      `skep storage-step --size 2G >step.log 2>&1 & pid=$!
      until ${condition}; do kill -0 $pid || { cat step.log; exit 1; }; sleep 0.005; done; kill -s ${then} $pid`,
    );

  await runUntil('grep -q "last changes" step.log', 'KILL');
  await checkCounter(notes, 'early', 'the conversion was killed');

  await runUntil('grep -q "last changes" step.log', 'STOP');
  await cutPower();
  await checkCounter(notes, 'early', 'a power cut before the switch');
  await check(notes, 'an unfinished pool is not used', 'h1', `! ${isOnXfs}`);

  await runUntil(`[ -e ${root}.pool/originals ]`, 'STOP');
  await must('h1', 'sync /var/lib/skep');
  await cutPower();
  await checkCounter(notes, 'early', 'a power cut during the switch');

  await type(notes, convert);
  await checkCounter(notes, 'early', 'the conversion');
  await checkAdopted(notes, 'early');
}

async function cutPower(): Promise<void> {
  await rig('kill', 'h1', '--drop-writes');
  await rig('start', 'h1');
}

async function checkAdopted(notes: Notes, name: string): Promise<void> {
  await check(
    notes,
    `${name} runs on XFS`,
    laptop,
    `skep exec ${name}_counter -- grep ' /adopted xfs ' /proc/mounts`,
  );
  await check(
    notes,
    'the original is kept, but Docker no longer mounts it',
    'h1',
    `grep original /var/lib/docker/skep-volumes/skep-original-*/file &&
    ! docker run --rm -v ${name}_adopted:/data ${testImage} true`,
  );
  await check(
    notes,
    'the Docker volume is shown as outdated',
    laptop,
    `skep volume show ${name}/adopted | grep 'no longer holds'`,
  );
  await type(notes, `skep up -f ${name}.yaml --yes`);
}

async function syncFromFullPool(notes: Notes): Promise<void> {
  await type(
    notes,
    `skep volume add busy --host h1 && skep run busy ${testImage} -v busy:/data --stop-grace 0s -- sh -c 'while sleep 0.2; do touch /data; done'`,
  );
  await must(
    'h1',
    `cd ${root}; fallocate -l $(($(df --output=avail . | tail -n 1) - 4096))K filler; cat /dev/zero >>filler; true`,
  );
  await check(notes, 'a full pool still syncs', laptop, 'skep volume standby busy --host h2 --now --yes');

  await must('h1', `rm ${root}/filler`);
  await type(notes, 'skep rm busy --yes && skep volume rm busy --yes');
}

async function growAndAdopt(notes: Notes): Promise<void> {
  const container = (await must('h1', 'docker ps -qf label=skep.guid=early_counter')).trim();
  await type(notes, 'skep host storage h1 --size 3G --yes', 'h1');
  await check(notes, 'the pool grows', 'h1', `df -h --output=size ${root} | grep 3.0G`);
  await checkRefusal(notes, 'h1 --size 2G', 'cannot shrink');
  await check(
    notes,
    'the host page shows the pool',
    laptop,
    'skep host show h1 | grep "pool.img has .* of 2.9G"',
  );
  await check(
    notes,
    'the doctor shows the pool, and skips the laptop',
    laptop,
    'skep doctor >report; grep volumes.pool report && ! grep "^this host" report',
  );

  await deployCounter(notes, 'late');
  await type(notes, 'skep host storage h1 --size 3G --yes');
  await checkCounter(notes, 'late', 'moving into an existing pool');
  await check(
    notes,
    'the stop is not reported as a crash',
    laptop,
    'skep events late_counter >events && ! grep crashed events',
  );
  await checkAdopted(notes, 'late');
  await check(notes, 'services in the pool keep running', 'h1', `docker exec ${container} true`);
}

async function failToMount(notes: Notes): Promise<void> {
  await must('h1', `mv ${poolFile} ${poolFile}.away`);
  await rig('reboot', 'h1');
  await poll('the agent reports the missing pool', () => must(laptop, 'skep status | grep skep-pool'));
  await type(
    notes,
    `skep volume add fresh --host h1; skep run fresh ${testImage} -v fresh:/data -d -- sleep 9999; sleep 15; skep status; true`,
  );
  await check(notes, 'nothing starts without the pool', 'h1', `[ -z "$(docker ps -q; ls -A ${root})" ]`);
  await checkRefusal(notes, 'h1 --delete-originals', 'not mounted');
  await shell(laptop, 'skep rm fresh --yes; skep volume rm fresh --yes');

  const read = `mount -o loop,ro ${poolFile}.away /mnt && grep original /mnt/*/data/file && umount /mnt`;
  await check(notes, 'the data is readable without Skep', 'h1', read);
  await must('h1', `mv ${poolFile}.away ${poolFile} && systemctl restart skep`);
  await checkCounter(notes, 'early', 'the pool is mounted again');

  await type(notes, 'skep host storage h1 --delete-originals --yes');
  const originals = `find ${root}.pool /var/lib/docker/*volumes -name '*original*'`;
  await check(
    notes,
    'the originals are deleted',
    'h1',
    `[ -z "$(${originals})" ] && ! docker volume rm late_adopted`,
  );
  await checkCounter(notes, 'late', 'deleting the originals');
}

async function convertMirrorHost(notes: Notes, device: string): Promise<void> {
  await loadImage('postgres', hosts);
  const db = {
    image: imageOf('postgres'),
    restart: 'always',
    environment: { POSTGRES_PASSWORD: 'not-a-secret' },
    volumes: ['data:/var/lib/postgresql/data'],
  };
  const project = {
    name: 'shop',
    'x-skep': { failover: 'lossless' },
    services: { db },
    volumes: { data: {} },
  };
  writeFileSync(fileOn(laptop, 'root/shop.yaml'), JSON.stringify(project));
  await type(notes, 'skep volume add shop/data --host h2 && skep up -f shop.yaml --yes');

  const waitForMirror = (on: RegExp) =>
    poll('the database is mirrored', async () => {
      const {
        failsOverTo = '',
        epoch,
        mirror,
      } = (await listVolumes()).find(({ text }) => text === 'shop/data') ?? {};
      if (!on.test(failsOverTo)) throw new Error(JSON.stringify(mirror));
      return `${epoch} ${mirror?.pairedWith}`;
    });
  await waitForMirror(/h/);

  await must('h2', `mkswap ${device}`);
  await checkRefusal(notes, `h2 --device ${device}`, 'is not empty');
  await must('h2', `wipefs --all ${device}`);
  await checkRefusal(notes, `h2 --device ${device}`, 'would fail over');

  await type(notes, 'skep volume move shop/data h1 --yes');
  const before = await waitForMirror(/h2/);
  await type(notes, `skep host storage h2 --device ${device} --yes && sleep 20`);
  notes.holds('the same mirror resumes in the pool', (await waitForMirror(/h/)) === before);

  await must('h2', 'echo damaged >/var/lib/skep/pool.json');
  await must('h2', `truncate -s 3G ${spareImage} && losetup --set-capacity ${device}`);
  await type(notes, `skep host storage h2 --device ${device} --yes`);
  await check(notes, 'the pool grows with its device', 'h2', `df -h --output=size ${root} | grep 3.0G`);
}

async function uninstall(notes: Notes, device: string): Promise<void> {
  const purge = '--uninstall --no-drain --purge --yes';
  const isGone = '[ -z "$(ls -A /var/lib/skep; find /etc/systemd -name "skep-pool*")" ]';
  await check(
    notes,
    'deleting the volumes frees the device',
    'h2',
    `${installer} ${purge} --delete-volumes && ${isGone} && ! blkid -p ${device}`,
  );

  await check(
    notes,
    'uninstalling keeps an unmounted pool',
    'h3',
    `umount -l ${root} && ${installer} ${purge} && ls ${poolFile}`,
  );

  await type(notes, `${installer} --uninstall --no-drain --yes`, 'h1');
  await rig('reboot', 'h1');
  // The rig returns once SSH is up, which can be before the pool's unit has run.
  await poll('h1 finishes booting', () => must('h1', 'systemctl is-active multi-user.target'));
  await check(notes, 'the pool still mounts after uninstalling', 'h1', `grep original ${root}/*/data/file`);
  await check(
    notes,
    'deleting the volumes removes the file',
    'h1',
    `sh /var/lib/skep-install/install.sh ${purge} --delete-volumes && ${isGone}`,
  );
}
