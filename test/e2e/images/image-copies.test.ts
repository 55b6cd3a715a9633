/** Images on three hosts with an engine each. h1 builds them. The last test cuts the power of h2. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { testImage } from '../../kit/e2e-cluster.ts';
import { noRegistry } from '../../kit/images/docker-registry.ts';
import { addLayer, registryOn } from '../../kit/images/host-images.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const reason = noRegistry ?? (await whyNoHosts());
const hostTest = test.skipIf(because(reason));
let net: NetworkHosts;

beforeAll(async () => {
  if (reason === undefined) net = await networkHosts({ servers: 1 });
});
afterAll(() => net?.remove());

const skep = (words: string, ...more: string[]) => net.insist([...words.split(' '), ...more]);
const build = (to: string, version: string) =>
  addLayer(net.rig, 'h1', { from: testImage, to, name: 'version', command: `printf ${version}` });
const idle = ['--', 'sh', '-c', 'trap exit TERM; sleep 9999 & wait'];

/** Waits until the one container of an LRP on this host has this content. */
const runs = (host: string, guid: string, version: string) =>
  eventually(`${host} runs ${version}`, async () => {
    const command = `docker exec $(docker ps -q --filter label=skep.guid=${guid}) cat /version`;
    expect(await net.rig.must(host, command)).toBe(version);
  });

hostTest(
  'an image that was pushed to one host is copied to a second one once a service uses it',
  async () => {
    const image = '127.0.0.1:1/proxy:1';
    await build(image, 'proxy');
    const [{ id }] = JSON.parse(await skep(`image push ${image} --host h2 -o json`));
    await net.rig.must('h1', `docker rmi ${image}`);
    await skep(`run proxy ${image} --constraint node.id==h2`, ...idle);

    await eventually('h1 has a copy', () => net.rig.must('h1', `docker image inspect ${id}`));
    await eventually('the status has checked it', async () =>
      expect(await skep('status')).not.toMatch(/image 127|images have not been checked/),
    );
    await net.clear();
  },
  400_000,
);

hostTest(
  'an image that was built on a host is copied without its tag, and other hosts never start an outdated build',
  async () => {
    const image = '127.0.0.1:1/local:1';
    await build(image, 'one');
    await skep(`run local ${image} --constraint node.id==h1`, ...idle);
    await eventually('h2 has a copy', () => net.rig.must('h2', 'docker images | grep skep-copy-of-1'));
    expect(await net.rig.must('h2', `docker images -q ${image}`)).toBe('');

    await build(image, 'two');
    await skep(`run other ${image} --constraint node.id==h2`, ...idle);
    await runs('h2', 'other', 'two');
    await net.clear();
  },
  400_000,
);

hostTest(
  'a tag that is pushed again rolls out, and a rollback copies the old image from another cell',
  async () => {
    const image = '127.0.0.1:1/web:1';
    await Promise.all(['h1', 'h2'].map((host) => skep(`cell cordon ${host}`)));
    await build(image, 'one');
    const [pushed] = JSON.parse(await skep(`image push ${image} --host h2 -o json`));
    expect(pushed.cells).toEqual([{ cellId: 'h2', bytes: 2_048 }]);
    await net.rig.must('h1', `docker rmi ${image}`);
    await skep(`run web ${image}`, ...idle);
    await runs('h3', 'web', 'one');

    await build(image, 'two');
    await net.rig.must('h1', `docker save ${image} | gzip -1 >web.tar.gz; docker rmi ${image}`);
    await skep('image load /root/web.tar.gz --host h2');
    await skep(`update web --image ${image} --healthy-for 0s --yes -d`);
    await runs('h3', 'web', 'two');

    await eventually('h3 gives up the old image', () => net.rig.must('h3', `docker rmi ${pushed.id}`));
    await skep('rollback web --yes -d');
    await runs('h3', 'web', 'one');
    expect(await net.rig.must('h3', 'cat /var/log/agent.log')).not.toContain('image.pull');
  },
  400_000,
);

hostTest(
  'a replacement instance gets its image from another host while the private registry is down',
  async () => {
    const registry = await registryOn(net.rig, 'h1', ['h1']);
    const image = `${registry.address}/team/shop:1`;
    await build(image, 'private');
    await net.rig.must('h1', `docker push ${image} && docker rmi ${image}`);
    await net.rig.must(
      'h1',
      `echo secret | ${process.execPath} /opt/skep/skep.mjs registry login ${registry.address} -u ann --password-stdin --ca ca.crt`,
    );
    await skep('cell uncordon h2');
    await skep(`run shop ${image} -n 2 --max-per-cell 1`, ...idle);
    await runs('h2', 'shop', 'private');
    await registry.stop();
    await skep('cell uncordon h1');
    await net.rig.run(['kill', 'h2']);
    await runs('h1', 'shop', 'private');
  },
  400_000,
);
