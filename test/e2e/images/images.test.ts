/**
 * Tests that an image tag is resolved to a digest once, when it is specified, from `skep run` through to the container.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { docker } from '../../kit/cells/docker.ts';
import { type E2eCluster, e2eCluster, testImage } from '../../kit/e2e-cluster.ts';
import {
  type DockerRegistry,
  dockerRegistry,
  noRegistry,
  pushImage,
} from '../../kit/images/docker-registry.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const call = () => ({ signal: AbortSignal.timeout(30_000), deadlineMs: 25_000 });
const sleeper = ['--', 'sleep', '1d'];

describe.skipIf(because(noRegistry))('image tags', () => {
  let cluster: E2eCluster;
  let registry: DockerRegistry;
  let image: string;
  beforeAll(async () => {
    [cluster, registry] = await Promise.all([e2eCluster({ cells: 2, servers: 1 }), dockerRegistry()]);
    image = `${registry.host}/team/web:1`;
  });
  afterAll(async () => {
    await cluster?.stop();
    await registry?.close();
  });

  const run = async (name: string, ...more: string[]) => {
    const result = await cluster.skep(['run', name, image, ...more, ...sleeper]);
    expect(result.code, result.stderr).toBe(0);
  };
  const lrp = async (guid: string) =>
    (await cluster.client().call('getLrp', { params: { guid } }, call())).desired;
  /** Returns the push label of the image that each instance runs. */
  async function pushes(name: string): Promise<string[]> {
    const mine = (await cluster.containers()).filter(({ instance }) => instance.startsWith(`${name}/`));
    const labels = mine.map(({ id }) => docker('inspect', '-f', '{{index .Config.Labels "made"}}', id));
    return (await Promise.all(labels)).toSorted();
  }

  test('all instances run the digest that the tag had when it was deployed', async () => {
    const first = await pushImage(image, { label: 'first' });
    await run('web', '-n', '2');
    expect(await lrp('web')).toMatchObject({ image, imageDigest: first });
    const second = await pushImage(image, { label: 'second' });
    expect((await cluster.skep(['scale', 'web', '4'])).code).toBe(0);
    expect(await pushes('web')).toEqual(['first', 'first', 'first', 'first']);

    await run('other');
    expect(await lrp('other')).toMatchObject({ image, imageDigest: second });
    expect(await pushes('other')).toEqual(['second']);
  });

  test('an update to the same tag picks up the new digest, and repeating it changes nothing', async () => {
    const update = async () => {
      const body = { change: { image }, steadyMs: 0, watchMs: 0, atOnce: 4 };
      return await cluster.client().call('startUpdate', { params: { guid: 'web' }, body }, call());
    };
    expect(await update()).toMatchObject({ definition: 2, fields: ['imageDigest'] });
    await eventually('all instances are replaced', async () =>
      expect(await pushes('web')).toEqual(['second', 'second', 'second', 'second']),
    );
    await eventually('the update has ended', async () => {
      const { rollout } = await cluster.client().call('getLrp', { params: { guid: 'web' } }, call());
      expect(rollout?.phase ?? 'ended').toBe('ended');
    });
    expect(await update()).toMatchObject({ definition: 2, fields: [] });
  });

  test('an update to an unknown image keeps the old instances and reports the reason', async () => {
    const before = (await cluster.containers()).map(({ id }) => id);
    const missing = `${registry.host}/team/none:1`;
    const question = { kind: 'update', guid: 'web', change: { image: missing } } as const;
    // A busy host is reported as not responding instead.
    await eventually(async () => {
      const { warnings } = await cluster.client().call('plan', { body: question }, call());
      expect(warnings).toContainEqual(
        expect.stringMatching(
          /^image \S+none:1 is not on any host, and is not available from its registry: .*manifest unknown/,
        ),
      );
    });
    const body = { change: { image: missing }, timeoutMs: 5_000 };
    await cluster.client().call('startUpdate', { params: { guid: 'web' }, body }, call());
    await eventually('the LRP has returned', async () => {
      const { desired } = await cluster.client().call('getLrp', { params: { guid: 'web' } }, call());
      expect(desired).toMatchObject({ image, generation: 2 });
    });
    const { definitions } = await cluster
      .client()
      .call('listDefinitions', { params: { guid: 'web' } }, call());
    expect(definitions[0]?.failed?.text).toMatch(/manifest unknown/);
    expect((await cluster.containers()).map(({ id }) => id)).toEqual(expect.arrayContaining(before));
  });

  test('a host uses its local image when the registry is down', async () => {
    await registry.stop();
    await run('late');
    expect(await lrp('late')).not.toHaveProperty('imageDigest');
    // `pushImage` removed the tag from the first image.
    expect(await pushes('late')).toEqual(['second']);
    await registry.start();
  });

  test('an image that was loaded on the hosts has no digest', async () => {
    const result = await cluster.skep(['run', 'loaded', testImage, ...sleeper]);
    expect(result.code, result.stderr).toBe(0);
    expect(await lrp('loaded')).not.toHaveProperty('imageDigest');
  });
});
