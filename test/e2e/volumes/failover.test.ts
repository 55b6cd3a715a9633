/** One automatic failover on real hosts. The longer proofs are reliability scenarios 160 to 162. */
import { expect, onTestFinished, test } from 'vitest';
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import { testImage } from '../../kit/e2e-cluster.ts';
import { networkHosts } from '../../kit/networking/network-hosts.ts';
import { eventually } from '../../kit/wait.ts';

test('a partitioned host fences its service, which fails over, and a waiting client is reset', async () => {
  const hosts = await networkHosts({ servers: 3 });
  onTestFinished(() => hosts.remove());
  const { rig } = hosts;
  const skep = (line: string, ...more: string[]) => hosts.insist([...line.split(' '), ...more]);
  const volume = async () => JSON.parse(await skep('volume show data -o json')) as VolumeView;
  const ask = (host: string) =>
    rig.shell('client', `echo hello | busybox nc -w 3 ${rig.addressOf(host)} 8080`);
  const answers = (host: string) =>
    eventually(`${host} answers`, async () => expect((await ask(host)).stdout).toBe('hello\n'));

  await skep('volume add data --host h3');
  await skep(`run db ${testImage} -v data:/data -p 8080:8080 --stop-grace 0s -- nc -ll -p 8080 -e cat`);
  await answers('h3');
  await skep('exec db -- touch /data/kept');
  await skep('volume failover data 15m --yes');
  await eventually('it is protected', async () => expect((await volume()).failsOverTo).toBeDefined());

  const waitForever = `exec 3<>/dev/tcp/${rig.addressOf('h1')}/8080; echo up >&3; cat <&3; echo reset`;
  await rig.run(['spawn', 'client', 'waiter', 'bash', '-c', waitForever]);
  await eventually('the client is connected', () => rig.must('client', 'grep -x up /var/log/waiter.log'));
  for (const other of ['h1', 'h2']) await rig.run(['partition', 'h3', other]);
  await hosts.at({ host: 'h3', in: 'db' }, 'touch /data/lost');

  await answers('h1');
  expect((await ask('h3')).stdout).toBe('');
  expect(await skep('exec db -- ls /data')).toBe('kept\n');
  await eventually('the client is reset', () => rig.must('client', 'grep -x reset /var/log/waiter.log'));
  expect(await skep('why db --at 1m')).toMatch(/Writes\s+between\s+the\s+last\s+sync/);

  await hosts.insist(['unfence', '--yes'], 'h3');
  await answers('h3');

  await rig.run(['heal']);
  await eventually('the old container stops', async () =>
    expect(await rig.must('h3', 'docker ps -q')).toBe(''),
  );
  await hosts.settled();
  expect(await skep('volume files data@1 --changed')).toContain('lost');
}, 900_000);
