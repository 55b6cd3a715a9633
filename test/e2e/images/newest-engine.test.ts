/** h1 runs the newest Docker that Debian packages, with the containerd store and buildx. h2 runs this machine's. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { testImage } from '../../kit/e2e-cluster.ts';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const composeFile = `name: shop
services:
  web:
    build: { context: web, dockerfile_inline: 'FROM own.test/base:1' }
    command: sleep 100000
    restart: always
    stop_grace_period: 0s
    deploy: { mode: global, update_config: { parallelism: 2, delay: 0s, monitor: 0s } }`;

describe.skipIf(because(await whyNoHosts()))('the newest Docker', () => {
  let cluster: NetworkHosts;
  const onH1 = (command: string) => cluster.rig.must('h1', command);

  beforeAll(async () => {
    cluster = await networkHosts({ servers: 1, count: 2, platforms: { RIG_ENGINE: 'newest default' } });
    expect(await onH1("docker info -f '{{.DriverStatus}}'")).toContain('io.containerd.snapshotter');
  }, 900_000);
  afterAll(() => cluster?.remove());

  const build = (image: string, version: string, { from = testImage, flags = '' } = {}) =>
    onH1(`mkdir -p image && echo ${version} >image/version &&
      printf 'FROM ${from}\\nCOPY version /' | docker buildx build ${flags} -t ${image} -f - image`);

  async function expectVersion(version: string): Promise<void> {
    const read =
      'docker exec $(docker ps -ql --filter label=skep.kind=lrp --filter status=running) cat /version';
    for (const host of cluster.hosts) expect(await cluster.rig.must(host, read)).toBe(`${version}\n`);
  }

  test('builds, pushes and deploys, picks up a rebuilt base image, and rolls back', async () => {
    await onH1(`mkdir web && cat >compose.yaml <<'END'\n${composeFile}\nEND`);

    for (const [version, ...flags] of [['v1'], ['v2'], ['v3', '--pull']] as const) {
      await build('own.test/base:1', version);
      await cluster.insist(['up', '--yes', '-f', '/root/compose.yaml', ...flags]);
      await expectVersion(version);
    }

    await cluster.insist(['rollback', 'shop', '--yes']);
    await expectVersion('v2');
  }, 600_000);

  test('a push keeps the tag on the original multi-platform image', async () => {
    const image = 'own.test/multi:1';
    const inspect = () => onH1(`docker image inspect -f '{{.Id}}' ${image}`);
    await build(image, 'v1', { from: 'scratch', flags: '--platform linux/amd64,linux/arm64' });
    const original = await inspect();

    await cluster.insist(['image', 'push', image]);
    expect(await inspect()).toBe(original);
    await cluster.rig.must('h2', `docker image inspect ${image}`);
  });

  test('a push replaces an image that has the same layers but other settings', async () => {
    const image = 'own.test/labelled:1';
    await build(image, 'v1', { flags: '--label edition=first' });
    await onH1(`docker save -o first.tar ${image}`);
    await build(image, 'v1', { flags: '--label edition=second' });

    await cluster.insist(['image', 'load', '/root/first.tar']);
    expect(await onH1(`docker image inspect -f '{{.Config.Labels.edition}}' ${image}`)).toBe('first\n');
  });

  test("a container's files do not count as images", async () => {
    await onH1(`docker run --name writer ${testImage} dd if=/dev/zero of=/big bs=1M count=100`);

    const consumers = await eventually('the scan finishes', async () => {
      const limits = { signal: AbortSignal.timeout(60_000) };
      const disks = await cluster.api().call('getHostDisks', { params: { id: 'h1' } }, limits);
      const found = disks.fileSystems.flatMap((disk) => disk.consumers);
      expect(found.find(({ name }) => name === 'writer')?.bytes).toBeGreaterThan(100e6);
      return found;
    });
    expect(consumers.find(({ kind }) => kind === 'images')?.bytes).toBeLessThan(50e6);
  });
});
