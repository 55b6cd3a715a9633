/** Drills, application moves and a dead Docker on real hosts. The simulator has faster tests of each. */
import { writeFileSync } from 'node:fs';
import { expect, onTestFinished } from 'vitest';
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { longTest } from '../../kit/long-run.ts';
import { databaseFile, MirroredShop } from '../../kit/mirror/database.ts';
import { networkHosts } from '../../kit/networking/network-hosts.ts';
import { eventually } from '../../kit/wait.ts';

async function openHosts() {
  const hosts = await networkHosts({ servers: 3 });
  onTestFinished(() => hosts.remove());
  const skep = (line: string) => hosts.insist(line.split(' '));
  const volume = async (name: string) => JSON.parse(await skep(`volume show ${name} -o json`)) as VolumeView;
  const untilProtected = (name: string) =>
    eventually(`${name} is protected`, async () => expect((await volume(name)).failsOverTo).toBeDefined());
  return { hosts, rig: hosts.rig, skep, volume, untilProtected };
}

const filesService = `  files:
    image: ${testImage}
    command: sleep 1d
    stop_grace_period: 0s
    depends_on: [db]
    volumes: ["uploads:/data"]
volumes: {uploads: {}, `;

longTest(
  'an application with a mirror and a standby copy passes a drill, and moves with one stop',
  async () => {
    const { hosts, rig, skep, volume, untilProtected } = await openHosts();
    const shop = new MirroredShop(rig, hosts);
    await shop.deploy();
    writeFileSync(
      `${rig.rootOf('h1')}/root/compose.yaml`,
      databaseFile('15m').replace('volumes: {', filesService),
    );
    await skep('up --yes -f /root/compose.yaml');
    await untilProtected('shop/uploads');
    await shop.ledger.start();
    const { mirror } = await shop.protected();
    const follower = (await shop.volume()).mirror?.pairedWith;

    const report = await skep('app drill shop --yes');
    expect(report).toMatch(new RegExp(`a copy of the primary database .* on ${mirror}`));
    expect(report).toMatch(/a clone of the standby copy.*passed: became healthy/s);
    expect((await shop.volume()).mirror?.pairedWith).toBe(follower);

    await skep('exec shop_files -- touch /data/latest');
    expect(await skep(`app move shop ${mirror}`)).toContain('Downtime was');
    const [data, uploads] = [await volume('shop/data'), await volume('shop/uploads')];
    expect([data.data, uploads.home, uploads.ended?.['move']?.id]).toEqual([
      follower,
      mirror,
      data.ended?.['move']?.id,
    ]);
    expect(await skep('exec shop_files -- ls /data')).toBe('latest\n');

    await shop.ledger.nextCommit();
    expect((await shop.ledger.audit()).missing).toBe(0);
  },
  1_200_000,
);

longTest(
  'with Docker dead, a stopped service is handed over and a surviving one is fenced',
  async () => {
    const { hosts, rig, skep, volume, untilProtected } = await openHosts();
    const names = ['stopped', 'survivor'];
    for (const name of names) {
      await skep(`volume add ${name} --host h3`);
      await skep(
        `run ${name} ${testImage} -v ${name}:/data --expose 8080 --stop-grace 0s -- nc -ll -p 8080 -e cat`,
      );
      await skep(`volume failover ${name} 15m --yes`);
    }
    for (const name of names) await untilProtected(name);
    for (const name of names) await hosts.at({ host: 'h3', in: name }, 'touch /data/unsynced');

    const inspect = async (name: string, format: string) =>
      (await rig.must('h3', `docker inspect -f '${format}' $(docker ps -qf name=${name})`)).trim();
    const pid = Number(await inspect('stopped', '{{.State.Pid}}'));
    const address = await inspect('survivor', '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}');
    const askSurvivor = async () =>
      (await rig.shell('h3', `echo hello | busybox nc -w 3 ${address} 8080`)).stdout;
    expect(pid).toBeGreaterThan(1);
    await rig.must('h3', `kill -9 "$(cat /run/docker.pid)" ${pid}`);

    await eventually('the stopped service has moved', async () =>
      expect((await volume('stopped')).ended?.['move']).toMatchObject({ outcome: 'done' }),
    );
    expect(await skep('exec stopped -- ls /data')).toBe('unsynced\n');
    expect(JSON.stringify((await volume('survivor')).problems)).toContain('may still be running');
    expect(await askSurvivor()).toBe('hello\n');

    await skep('volume takeover survivor --yes');
    expect(await askSurvivor()).toBe('');
    expect(await rig.must('h3', 'cat /run/skep/fences/skep-fence.tc')).toContain('veth');
    await expect(hosts.insist(['unfence', '--yes'], 'h3')).rejects.toThrow('already failed over');
    await eventually('the survivor is replaced', async () =>
      expect(await skep('exec survivor -- ls /data')).toBe(''),
    );
  },
  1_200_000,
);
