/** End-to-end tests with a private registry (TLS and password) and with misbehaving registries. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { docker } from '../../kit/cells/docker.ts';
import { type E2eCluster, e2eCluster } from '../../kit/e2e-cluster.ts';
import {
  type DockerRegistry,
  dockerRegistry,
  noRegistry,
  pushImage,
} from '../../kit/images/docker-registry.ts';
import { startRegistry } from '../../kit/images/registry.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

describe.skipIf(because(noRegistry))('registries', () => {
  let cluster: E2eCluster;
  let registry: DockerRegistry;
  let host: string;
  beforeAll(async () => {
    [cluster, registry] = await Promise.all([
      e2eCluster({ cells: 1, servers: 1 }),
      dockerRegistry({ wantsLogin: true, hasTls: true }),
    ]);
    ({ host } = registry);
  });
  afterAll(async () => {
    await cluster?.stop();
    await registry?.close();
  });

  /** Runs a command and returns its stdout and stderr. */
  async function skep(line: string, code = 0, input = ''): Promise<string> {
    const result = await cluster.skep(line.split(' '), { input, deadlineMs: 120_000 });
    expect(result.code, result.stderr).toBe(code);
    return result.stdout + result.stderr;
  }
  const login = (more: string, code = 0, password = 'secret\n') =>
    skep(`registry login ${host} --password-stdin ${more}`, code, password);
  const push = (name: string, label: string) =>
    pushImage(`${host}/${name}`, { label, change: `ENV MADE=${label}`, loggedIn: registry.loggedIn });

  test('[diego 39, 313] verifies a login, then uses it for the digest lookup and the pull', async () => {
    const digest = await push('web:1', 'first');
    expect(await login('-u ann', 2, 'wrong')).toContain('rejected the credentials of ann');
    await login(`-u ann --ca ${registry.ca}`);
    let runs = 0;
    // On a slow machine the lookup may time out, leaving the digest unpinned.
    const pins = (wanted: string) =>
      eventually('the digest is pinned', async () =>
        expect(await skep(`run web-${runs++} ${host}/web:1 -m 16 --disk 0 -o json -- sleep 1d`)).toContain(
          wanted,
        ),
      );
    await pins(digest);
    await pins(await push('web:1', 'second'));
  });

  test('[diego 93] reports expired credentials, and the next pull uses the new ones', async () => {
    await push('job:1', 'old');
    registry.allowOnly('bob');
    onTestFinished(() => registry.allowOnly('ann'));
    expect(await skep(`run late ${host}/job:1`, 1)).toContain(`${host} rejected the credentials of ann`);
    await skep('rm late --yes');
    await login('-u bob --no-ca');
    expect(await skep(`task run a ${host}/job:1 -- env`)).toContain('MADE=old');
  });

  test('credentials for a path apply only to the images under it', async () => {
    await push('team/job:1', 'team');
    await push('teams:1', 'other');
    await login('-u bob --no-test');
    await skep(`registry login ${host}/team --password-stdin -u ann`, 0, 'secret');
    expect(await skep(`task run team ${host}/team/job:1 -- env`)).toContain('MADE=team');
    expect(await skep(`task run teams ${host}/teams:1 -- env`, 1)).toContain(
      'rejected the credentials of bob',
    );
  });

  test('a mirror serves the images of a registry that is down, with its own login', async () => {
    await login(`-u ann --ca ${registry.ca}`);
    await push('cache/app:1', 'mirrored');
    await skep(`registry set 127.0.0.1:1 --mirror 127.0.0.1:2 --mirror ${host}/cache`);
    onTestFinished(
      async () => void (await docker('rmi', '-f', await docker('images', '-q', '127.0.0.1:1/app:1'))),
    );
    expect(await skep('task run b 127.0.0.1:1/app:1 -- env')).toContain('MADE=mirrored');
  });

  test('the "always" policy pulls the newest image, falling back to the local one if the registry is down', async () => {
    const old = await docker('images', '-q', `${host}/job:1`);
    await push('job:1', 'new');
    await docker('tag', old, `${host}/job:1`);
    expect(await skep(`task run c ${host}/job:1 --pull always -- env`)).toContain('MADE=new');
    await registry.stop();
    expect(await skep(`task run d ${host}/job:1 --pull always -- env`)).toContain('MADE=new');
    expect(await skep(`run never ${host}/none:1 --pull never`, 1)).toContain('the pull policy is "never"');
  });

  test('reports a slow pull, an image for another architecture and an error page', async () => {
    const { promise: layersAfter, resolve: send } = Promise.withResolvers<void>();
    const odd = await startRegistry({ architecture: 's390x', layersAfter });
    onTestFinished(() => odd.close());
    await skep(`registry set ${odd.host} --plain-http`);
    const running = skep(`task run slow ${odd.image}`, 1);
    await eventually('the pull shows', async () => expect(await skep('why slow')).toContain('0 of 1 layer'));
    send();
    onTestFinished(async () => void (await docker('rmi', '-f', await docker('images', '-q', odd.image))));
    expect(await running).toMatch(/pulling image \(0 of 1 layer\).*its image is built for s390x/s);
    expect(await skep(`run page ${odd.host}/page/403:1`, 1)).toContain('an error page (HTTP status 403)');
  });
});
