/** Containers and programs that Skep does not manage write to the same data, on two real hosts. The CLI runs on h1. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type NetworkHosts, networkHosts } from '../../kit/networking/network-hosts.ts';
import { whyNoHosts } from '../../kit/rig.ts';
import { because } from '../../kit/skips.ts';
import { eventually } from '../../kit/wait.ts';

const image = 'skep-test/busybox:1';
const box = {
  image,
  command: ['sleep', '9999'],
  pull_policy: 'never',
  stop_grace_period: '0s',
  'x-skep': { update: { steadyMs: 0, watchMs: 0 } },
};
const caseMs = 900_000;

describe.skipIf(because(await whyNoHosts()))('unmanaged containers', { timeout: caseMs }, () => {
  let cluster: NetworkHosts;
  beforeAll(async () => {
    cluster = await networkHosts({ servers: 1, count: 2 });
    await on(
      'h2',
      `sed -i 's|"cell":{|&"allowFolders":["/srv"],|' /etc/skep/agent.yaml; kill -HUP $(cat /run/agent.pid)`,
    );
  }, caseMs);
  afterAll(() => cluster?.remove(), caseMs);

  const on = (host: string, script: string) => cluster.rig.must(host, script);
  const skep = (line: string) => cluster.insist([...line.split(' '), '--yes']);
  const read = (service: string, path: string) => cluster.insist(['exec', service, '--', 'cat', path]);
  const write = (directory: string, file: object) =>
    on('h1', `mkdir -p ${directory}; cat >${directory}/compose.yaml <<'END'\n${JSON.stringify(file)}\nEND`);
  const runAsCompose = (host: string, project: string, options: string) =>
    on(
      host,
      `docker run -d --pull=never --stop-signal KILL --name ${project}-web-1 -l com.docker.compose.project=${project} -l com.docker.compose.service=web ${options} sleep 9999`,
    );

  test('an import and the deployment after it miss no write to the directory', async () => {
    const services = { web: { ...box, volumes: ['/srv/app:/d'] } };
    await write('/root/app', { services, 'x-skep': { bindsAsVolumes: ['/srv/app'] } });
    const importing = 'volume import app/srv-app.host --host h2 --host-path /srv/app';
    const up = 'up -f /root/app/compose.yaml';
    await on('h2', 'mkdir -p /srv/app; echo 1 >/srv/app/rows; ln -s app /srv/link');

    await runAsCompose('h2', 'old', `-v /srv/link:/d ${image}`);
    await expect(skep(importing)).rejects.toThrow('container old-web-1 can write to /srv/app');
    await on('h2', 'docker stop old-web-1');
    await skep(importing);

    await on('h2', 'docker start old-web-1');
    await expect(skep(up)).rejects.toThrow('old-web-1 can still write to /srv/app on h2');
    await on('h2', 'docker rm -f old-web-1; echo 2 >/srv/app/rows');
    await expect(skep(up)).rejects.toThrow(importing);

    await skep(importing);
    await skep(up);
    expect(await read('app_web', '/d/rows')).toBe('2\n');

    await write('/root/app', { services });
    const { stdout } = await cluster.skep([...up.split(' '), '--plan']);
    expect(stdout).toContain('skep volume export app/srv-app.host');
    await skep('down app -d');
  });

  test("a deployment does not start without the project's directory on another host", async () => {
    await on('h2', 'mkdir -p /root/far/data; echo 1 >/root/far/data/upload');
    await runAsCompose('h2', 'far', `-p 8080:80 -v /root/far/data:/d ${image}`);
    await write('/root/far', { services: { web: { ...box, ports: ['8080:80'], volumes: ['./data:/d'] } } });
    const up = 'up -f /root/far/compose.yaml';
    await expect(skep(up)).rejects.toThrow('--take-over');

    await on('h2', 'docker stop far-web-1');
    await expect(skep(up)).rejects.toThrow('/root/far/data on h2');
    await on('h1', 'mkdir -p /root/far/data; touch /root/far/data/.gitkeep');
    await expect(skep(up)).rejects.toThrow('/root/far/data on h2');

    await skep(`${up} --empty data.folder`);
    await skep('down far -d');
  });

  test('a migration keeps the running image and directory, and reports a second writer', async () => {
    const build = (version: string) =>
      on(
        'h1',
        `printf 'FROM ${image}\\nRUN echo ${version} >/v' | docker build -q -t skep-test/wiki:latest -`,
      );
    await build('v1');
    await on('h1', 'mkdir -p /root/wiki/data /root/other/wiki/data; echo 1 >/root/wiki/data/upload');
    await on('h1', 'touch /root/other/wiki/data/.gitkeep');
    await runAsCompose('h1', 'wiki', '-v /root/wiki/data:/d -v wiki_db:/db skep-test/wiki');
    await build('v2');

    const web = { ...box, image: 'skep-test/wiki:latest', volumes: ['./data:/d', 'db:/db'] };
    for (const directory of ['/root/wiki', '/root/other/wiki'])
      await write(directory, { services: { web }, volumes: { db: {} } });
    // The agent refuses, so this migration uses the caller's Docker access.
    await on(
      'h1',
      `sed -i 's|"cell":{|&"allowAdopting":["wiki_db"],|' /etc/skep/agent.yaml; kill -HUP $(cat /run/agent.pid)`,
    );
    await eventually('the agent has reloaded its settings', () =>
      expect(skep('up -f /root/other/wiki/compose.yaml --take-over --plan')).rejects.toThrow(
        '/root/wiki/data',
      ),
    );

    const up = 'up -f /root/wiki/compose.yaml';
    await skep(`${up} --take-over`);
    expect([await read('wiki_web', '/v'), await read('wiki_web', '/d/upload')]).toEqual(['v1\n', '1\n']);
    expect(await skep(`${up} --plan`)).toContain('is up to date');

    const status = async () => (await cluster.skep(['status'])).stdout;
    await expect(on('h1', 'docker start wiki-web-1')).rejects.toThrow(/too many (links|levels)/);
    await on(
      'h1',
      `docker run -d --name stray -v $(echo /var/lib/docker/skep-volumes/*):/db ${image} sleep 9999`,
    );
    await eventually('the writer is reported', async () =>
      expect(await status()).toContain('docker kill stray'),
    );
    for (const line of ['volume move wiki/db h2', 'volume export wiki/db /root/db.tar'])
      await expect(skep(line)).rejects.toThrow('stray');
    await on('h1', 'docker rm -f stray');

    await eventually('the problem is resolved', async () => expect(await status()).not.toContain('stray'));

    await skep('volume move wiki/db h2');
    expect(await read('wiki_web', '/v')).toBe('v1\n');
    await skep('image push skep-test/wiki:latest');
    await skep(up);
    expect(await read('wiki_web', '/v')).toBe('v2\n');
    await skep('down wiki -d');
  });

  test("without a migration record, 'skep down' returns an adopted volume to its container", async () => {
    await runAsCompose('h2', 'pad', `-v pad_db:/db ${image}`);
    await on('h2', 'docker stop pad-web-1');
    await write('/root/pad', { services: { web: { ...box, volumes: ['db:/db'] } }, volumes: { db: {} } });
    await skep('up -f /root/pad/compose.yaml');
    await cluster.insist('exec pad_web -- touch /db/later'.split(' '));
    await expect(on('h2', 'docker start pad-web-1')).rejects.toThrow(/too many (links|levels)/);

    await skep('down pad');
    await on('h2', 'docker start pad-web-1 && docker exec pad-web-1 ls /db/later && docker rm -f pad-web-1');
    await expect(on('h2', 'docker volume rm pad_db')).rejects.toThrow('in use');
  });

  test("a migration through the agent keeps another host's image and data, and can be run again", async () => {
    await on('h2', `printf 'FROM ${image}\\nVOLUME /db/inner' | docker build -q -t skep-test/blog -`);
    await runAsCompose(
      'h2',
      'blog',
      '--restart always -e TOKEN=old-s3cret -p 8081:80 -v /root/blog/data:/d -v blog_db:/db skep-test/blog',
    );
    await on(
      'h2',
      `docker tag ${image} skep-test/blog; docker exec blog-web-1 sh -c 'echo 1 | tee /db/f /db/inner/f'`,
    );
    await on('h2', `docker exec -d blog-web-1 sh -c 'while :; do date >>/d/rows; usleep 20000; done'`);

    const web = {
      ...box,
      image: 'skep-test/blog',
      ports: ['8081:80'],
      environment: { TOKEN: 'new-s3cret' },
      volumes: ['./data:/d', 'db:/db'],
    };
    await write('/root/blog', { services: { web, worker: box }, volumes: { db: {} } });
    const up = 'up -f /root/blog/compose.yaml';
    const { stdout: plan } = await cluster.skep(`${up} --take-over --plan`.split(' '));
    expect(plan).toContain('web: variable TOKEN has a different value');
    expect(plan).not.toContain('s3cret');

    const state = () =>
      on('h2', "docker inspect -f '{{.State.Status}} {{.HostConfig.RestartPolicy.Name}}' blog-web-1");
    await runAsCompose('h2', 'sync', `-v /root/blog/data:/d ${image}`);
    await expect(skep(`${up} --take-over`)).rejects.toThrow('sync-web-1 can write');
    expect(await state()).toContain('running always');
    expect(await on('h2', 'docker network ls')).toContain('skep-blog');
    await on('h2', 'docker rm -f sync-web-1');

    await skep(`${up} --take-over`);
    expect(await state()).toContain('exited no');
    expect(await cluster.insist('exec blog_web -- cat /db/f /db/inner/f /d/rows'.split(' '))).toBe(
      `1\n1\n${await on('h2', 'cat /root/blog/data/rows')}`,
    );
    expect(await on('h2', 'docker ps')).toContain('blog_worker');
    expect(await skep(`${up} --plan`)).toContain('is up to date');
    expect(await skep('audit')).toContain('a copy of /root/blog/data');

    await cluster.insist('exec blog_web -- cp /db/f /d/later'.split(' '));
    await skep(`${up} --take-over`);
    expect(await read('blog_web', '/d/later')).toBe('1\n');
    await skep('down blog -d');
  });

  test('concurrent tasks with --build both run, and a rollback skips their deployments', async () => {
    for (const V of ['1', '2']) {
      await write('/root/shop', { services: { web: { ...box, environment: { V } } } });
      await skep('up -f /root/shop/compose.yaml');
    }
    const task = '-f /root/shop/compose.yaml task run --like web --build --yes -- true'.split(' ');
    await Promise.all([cluster.insist(task), cluster.insist(task)]);

    await skep('rollback shop');
    expect(await read('shop_web', '/proc/self/environ')).toContain('V=1');
  });
});
